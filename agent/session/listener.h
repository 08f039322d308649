// Accepts connections from controllers: on Unix sockets from the local root user, and on TCP from clients with a
// certificate of the site's CA.
#pragma once

#include <grpcpp/grpcpp.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/os/thread.h"
#include "agent/os/unique_fd.h"

namespace zq {

class Listener {
 public:
  // Opens the addresses without serving yet: any number of "unix:/PATH" and at most one "HOST:PORT". TCP requires
  // `identity` (see agent/api/tls.h), even on loopback. Returns kInput for an invalid or unusable address or a missing
  // identity, and kRefused if another process listens there.
  static Result<std::unique_ptr<Listener>> open(const std::vector<std::string>& addresses, const std::string& identity);
  // Validates the addresses and the identity like open(), but opens nothing.
  static Status check(const std::vector<std::string>& addresses, const std::string& identity);
  ~Listener();  // cancels calls in progress
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

  // Starts serving. Sets `port` to the TCP port before the first request. `service` must outlive this. Call it once.
  Status serve(grpc::Service& service, int& port);

 private:
  struct UnixSocket {
    std::string path;
    UniqueFd socket;
  };
  Listener() = default;
  // Accepts Unix socket connections from root and from the agent's own user, and passes them to gRPC.
  void accept_connections(const std::stop_token& stop);

  std::vector<UnixSocket> unix_sockets_;
  std::string tcp_;                                                           // empty = none
  std::shared_ptr<grpc::ServerCredentials> credentials_;                      // of tcp_
  std::unique_ptr<grpc::experimental::ExternalConnectionAcceptor> acceptor_;  // Unix sockets
  std::unique_ptr<grpc::Server> server_;
  Thread accept_thread_;
};

}  // namespace zq
