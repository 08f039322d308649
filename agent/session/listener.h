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
  // Opens the addresses without serving yet: any number of "unix:/PATH" and at most one "HOST:PORT". The node need not
  // have that IP address yet. TCP requires `identity` (see agent/api/tls.h), even on loopback. Returns kInput for an
  // invalid address or a missing identity, kRefused if a Unix socket is in use, and kKernel if the TCP port is.
  static Result<std::unique_ptr<Listener>> open(const std::vector<std::string>& addresses, const std::string& identity);
  // Validates the addresses and the identity like open(), but opens nothing.
  static Status check(const std::vector<std::string>& addresses, const std::string& identity);
  ~Listener();  // cancels calls in progress
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

  // Starts serving. Sets `port` to the TCP port before the first request. `service` must outlive this. Call it once.
  Status serve(grpc::Service& service, int& port);

 private:
  struct Socket {
    std::string path;  // empty for TCP
    UniqueFd fd;
    std::shared_ptr<grpc::ServerCredentials> credentials;
    std::unique_ptr<grpc::experimental::ExternalConnectionAcceptor> acceptor = nullptr;
  };
  Listener() = default;
  // Passes connections to gRPC, which can neither check a Unix socket's peer nor listen on an address that comes later.
  void accept_connections(const std::stop_token& stop);

  std::vector<Socket> sockets_;
  std::unique_ptr<grpc::Server> server_;
  Thread accept_thread_;
};

}  // namespace zq
