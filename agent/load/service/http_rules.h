// What a service's single request and the steps of a journey have in common: how callers connect, and which responses
// they accept. docs/services.md has the rules.
#pragma once

#include <optional>
#include <vector>

#include "agent/load/service/expected_page.h"
#include "agent/load/service/open_loop.h"
#include "agent/query/client_attempt.h"

namespace zq {

// The callers that one client stands for. It must outlive their attempts.
class Callers {
 public:
  explicit Callers(const zonequake::ServiceClient& service);

  // Returns whether their connections need keepalives, because a missed deadline does not close them.
  [[nodiscard]] bool detect_dead_peer() const { return detect_dead_peer_; }
  // Returns the options for a request of the caller with that number. `kept` may be null.
  [[nodiscard]] ClientOptions options(std::size_t caller, KeptConnection* kept);

 private:
  bool uses_http2_, varies_source_, detect_dead_peer_;
  std::vector<IpPrefix> declared_;
  RecentLookUps look_ups_;
};

// Returns whether the method is one that may change data, so that the request must never be sent twice.
[[nodiscard]] bool may_write(const zonequake::HttpQuery& request);
// `wanted` is as in ServiceClient::status.
[[nodiscard]] bool has_wanted_status(const zonequake::HttpQuery& request, std::uint32_t wanted,
                                     const QueryResult& answer);
// Returns why a response came from another page than in the baseline, or is of another kind.
[[nodiscard]] std::optional<RequestFlaw> flaw_of_page(ExpectedPage& page, const zonequake::HttpQuery& request,
                                                      const QueryResult& answer, bool is_baseline);
// Tells the controller if the baseline has ended on another page than the user named.
void describe_page(const ExpectedPage& page, zonequake::ServiceReport& report);

}  // namespace zq
