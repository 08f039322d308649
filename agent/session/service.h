// The gRPC face of the agent: requests to the session and the probe engine, errors to statuses. One
// thread per call under way; an agent has one controller.
#pragma once

#include <grpcpp/grpcpp.h>
#include <grpcpp/impl/service_type.h>

#include <memory>
#include <optional>
#include <string>

#include "agent/session/permissions.h"
#include "agent/session/session.h"

namespace zq {

struct ServiceSettings {
  std::string node;
  std::string load_program;  // path of zonequake-load
  std::string identity;      // the agent's, whose end it tells; see agent/api/tls.h
  std::shared_ptr<const Permissions> permissions;
  const int* control_port;  // of TCP, once it listens there; else 0. Outlives the service
};
// `session` outlives the service.
std::unique_ptr<grpc::Service> make_service(Session& session, ServiceSettings settings);

// The exemption that keeps a TCP control connection alive, from gRPC's words for its other end
// ("ipv4:10.0.0.1:4711", "ipv6:%5Bfd66::1%5D:4711"). Empty for a unix socket.
[[nodiscard]] std::optional<GateExemption> control_exemption(const std::string& peer,
                                                             int control_port);

}  // namespace zq
