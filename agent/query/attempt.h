// One attempt of one query. The query engine's thread starts, polls and cancels it, and it never blocks that thread.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agent.pb.h"
#include "agent/base/time.h"

namespace zq {

struct QueryResult {
  zonequake::Observation::Outcome outcome = zonequake::Observation::FAILED;
  int status = 0;                                // HTTP status, exit code
  std::string body{};                            // the complete response
  std::string error{};                           // why there is no response; the same cause gives the same text
  std::map<std::string, std::string> headers{};  // the requested response headers
  std::string redirect{};                        // the absolute target URL of an HTTP redirect
  // With FAILED: the cause is the server or the network, not the query.
  bool clients_fail_too = false;
  std::set<std::string> addresses{};  // the final value of Attempt::addresses()
  bool was_accepted = false;          // see Observation
  std::string peer{};                 // "ADDRESS:PORT" of an HTTP server, if known
  // Without a response: whether the name, the connection or TLS failed.
  zonequake::ServiceReport::Cause cause = zonequake::ServiceReport::CONNECTION;
  bool needs_connection = false;       // see HttpTransport::only_reuses
  std::string final_url{};             // where redirects led; empty if there was none
  bool is_of_later_get = false;        // a redirect has turned the request into a GET
  std::string step{};                  // the name of the journey's step that failed
  std::vector<std::string> cookies{};  // with HttpTransport::is_like_browser: all it has now, as lines of a cookie file
};

// A file descriptor that an attempt waits for.
struct DescriptorWait {
  int fd = -1;
  bool writable = false;  // true: wait until it is writable; false: until it is readable
};

// What is left of an attempt after its caller has stopped waiting.
enum class Remainder {
  kNothing,
  kConnection,  // no request will use it again; advance() returns a result once the server responds or closes it
  kWork,        // it cannot be cancelled, and holds up its session until advance() returns a result
};

class Attempt {
 public:
  Attempt() = default;
  virtual ~Attempt() = default;  // cancels the attempt and frees its resources
  Attempt(const Attempt&) = delete;
  Attempt& operator=(const Attempt&) = delete;

  // Returns the IP addresses that the query's host names have resolved to so far, for Observation.addresses.
  [[nodiscard]] virtual std::set<std::string> addresses() const { return {}; }

  // Appends the descriptors to wait for, except those of the HttpClient's transfers.
  virtual void collect(std::vector<DescriptorWait>& waits) const { (void)waits; }
  // Returns the latest time at which advance() must be called, even if no descriptor is ready.
  [[nodiscard]] virtual MonoTime wake_at() const { return MonoTime::max(); }
  // Makes progress without blocking. Returns the result once there is one. Spurious calls are harmless.
  virtual std::optional<QueryResult> advance() = 0;
  // Returns whether a part of it has missed a deadline of its own, which counts as the timeout of the whole.
  [[nodiscard]] virtual bool is_overdue() const { return false; }
  // Returns the result to report when the timeout expires before advance() has returned one.
  virtual QueryResult time_out() = 0;
  // Gives the attempt up after time_out(), as a caller with a deadline does.
  [[nodiscard]] virtual Remainder give_up() { return Remainder::kNothing; }
};

// Returns an attempt with a fixed result, for queries that cannot run.
std::unique_ptr<Attempt> start_known(QueryResult result);

// Converts an errno of connect, send or recv to a result with the kernel's error text.
QueryResult result_of_errno(int error_number);
// Returns a FAILED result: the query could not run, which says nothing about its target.
QueryResult failed_result(std::string why);
// Converts a result to a message, without the query's id and the times.
zonequake::Observation observation_of(QueryResult result);

}  // namespace zq
