// An HTTP connection that stays open between requests.
#pragma once

#include <curl/curl.h>

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "agent/base/time.h"
#include "agent/os/names.h"
#include "agent/os/unique_fd.h"

namespace zq {

// The kernel gives up on a kept-alive connection after it has waited this long for an acknowledgement. By default it
// would wait for 15 minutes, and no service whose clients connect to a lost node could pass.
inline constexpr std::chrono::milliseconds kDeadPeerTimeout = std::chrono::seconds(10);

// libcurl takes any idle connection from its cache, so each KeptConnection is a cache of its own. It serves one request
// at a time, and has one socket for each server to which redirects lead. It must outlive its transfers.
class KeptConnection {
 public:
  KeptConnection();
  KeptConnection(const KeptConnection&) = delete;
  KeptConnection& operator=(const KeptConnection&) = delete;

  // Makes a transfer use this connection. Returns false if libcurl rejects that.
  [[nodiscard]] bool attach(CURL* easy);
  // Applies kDeadPeerTimeout to a TCP socket that an attached transfer has created.
  void watch(int socket, std::string peer);
  // Returns the "ADDRESS:PORT" of each socket that was closed because of kDeadPeerTimeout since the last call.
  [[nodiscard]] std::vector<std::string> take_dead_peers() { return std::exchange(dead_peers_, {}); }
  // The addresses that its hosts had when it last connected.
  [[nodiscard]] PinnedNames& names() { return names_; }

 private:
  static int close_socket(void* self, curl_socket_t socket);

  PinnedNames names_;
  std::map<int, std::string> peers_;  // by socket
  std::vector<std::string> dead_peers_;
  std::unique_ptr<CURLSH, FreedBy<curl_share_cleanup>> cache_;  // declared last, because it calls close_socket()
};

}  // namespace zq
