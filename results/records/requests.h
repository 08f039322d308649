// The services of a run: what was planned for them, and what their clients saw. A client is named after its node. That
// of the controller has an empty node and zone. Times are on the controller's monotonic clock.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agent/api/protocol.h"
#include "agent/base/time.h"
#include "results/records/enum_names.h"

namespace zq {

// Clients recover within a time of each fault and of the heal. From then on, a share of their requests succeeds.
struct Objective {
  Nanos recover_within{};
  double success = 0;     // 0 to 1
  Nanos timeout{};        // the deadline of a request
  Nanos rejoin_within{};  // how long a healed node may need to learn where the service now runs; 0 = no time

  // Returns the time from a change of the faults, or else from a heal.
  [[nodiscard]] Nanos time_to_recover(bool has_fault) const {
    return has_fault ? recover_within : std::max(recover_within, rejoin_within);
  }
};

struct PlannedClient {
  std::string node, zone;
  double fresh_rate = 0, kept_rate = 0;  // requests a second; a kind of connection with 0 has no intervals
  unsigned sessions = 0;                 // that share `kept_rate`; runs of 0.3 did not count by session

  [[nodiscard]] double rate() const { return fresh_rate + kept_rate; }
};

struct PlannedService {
  std::string name;
  std::string target = {};  // the URL, address or program, for messages
  Objective objective = {};
  std::vector<PlannedClient> clients = {};
  bool has_steps = false;      // a request is a journey, and the objective's timeout is the sum of its steps' times
  bool checks_writes = false;  // see ServiceSpec
  std::optional<Nanos> allowed_loss = {};  // the longest window of lost writes that passes
  bool only_connects = false;              // a request is an accepted TCP connection

  [[nodiscard]] double rate() const;  // of all clients; during a fault, of those that count
};

// The outcomes of the requests that one client scheduled on one kind of connection during one kRequestInterval. Empty
// intervals are recorded too, so time without one was not observed. Neighbours may be apart or overlap by the
// uncertainty of the clocks.
struct RequestInterval {
  std::string service, node;
  bool kept = false;  // on kept-alive connections
  std::int64_t from_mono_ns = 0;
  std::uint32_t ok = 0;
  std::uint32_t wrong = 0;      // a response in time, with the wrong status, body or exit code
  std::uint32_t timed_out = 0;  // also because its session still waited for an earlier response
  std::uint32_t errors = 0;     // of the name, the connection or TLS
  std::uint32_t unknown = 0;    // our client could not send it, or read its response, in time
  // RequestLatencies::packed() of the successes, measured from their scheduled times.
  std::vector<std::uint32_t> latencies = {};
  // The known outcomes of kept requests by the number of their session, without trailing zeros.
  std::vector<std::uint32_t> ok_by_session = {}, failed_by_session = {};
  // The age of the oldest request that had missed its deadline and still had no response. Clients watch only a few.
  std::int64_t hanging_ns = 0;

  [[nodiscard]] std::uint64_t failed() const { return std::uint64_t{wrong} + timed_out + errors; }
  [[nodiscard]] MonoTime from() const { return mono_from_ns(from_mono_ns); }
  [[nodiscard]] MonoTime until() const { return from() + kRequestInterval; }
  bool operator==(const RequestInterval&) const = default;
};

// The values are those of zonequake::ServiceReport::Cause.
enum class FailureCause {
  kResponse,
  kTimeout,
  kConnection,
  kName,
  kTls,
  kNotSent,      // why a request is unknown
  kPage,         // the response came from another URL than in the baseline, or is of another kind
  kSimilarPage,  // only the node or the value of a parameter in that URL differs
  kWrongData,    // the step's `wrong` holds
};
[[nodiscard]] inline std::string_view to_string(FailureCause cause) { return enum_name(cause); }

// An example of a failure. Only a few are recorded, so they explain the counts but do not add up to them.
struct FailedRequest {
  std::string service, node;
  bool kept = false;
  std::int64_t at_mono_ns = 0;  // when the request was scheduled
  FailureCause cause = FailureCause::kResponse;
  std::int32_t status = 0;  // kResponse: the HTTP status or exit code
  std::string peer = {};    // "ADDRESS:PORT", if known
  std::string detail = {};  // the start of the body, or the error: one short line, redacted
  std::string step = {};    // of a journey

  // Returns a description such as "status 503". It quotes no response, as verdicts and findings get published.
  [[nodiscard]] std::string text() const;
  bool operator==(const FailedRequest&) const = default;
};

// The values are those of zonequake::ServiceReport::Write::Outcome.
enum class WriteOutcome {
  kAcknowledged,
  kRefused,     // by a response that the file says has had no effect
  kUnanswered,  // or with any other failure, so it may have either result
  kWrongData,   // no write: a step or the user's program has seen wrong data
};
[[nodiscard]] inline std::string_view to_string(WriteOutcome outcome) { return enum_name(outcome); }

// What a surviving client has seen of a write from before the first fault, once the time to recover was over.
// The values are those of zonequake::ServiceReport::ReadBack::Reach.
enum class WriteReach {
  kUnread,
  kFound,
  kMissed,      // a server has said that it is not there
  kUnanswered,  // its reads have failed, or took too long
};
[[nodiscard]] inline std::string_view to_string(WriteReach reach) { return enum_name(reach); }

// One write of a journey. A later record with the same service, unique value and step replaces it.
struct ServiceWrite {
  std::string service, node;
  std::string unique = {}, step = {};
  WriteOutcome outcome = WriteOutcome::kAcknowledged;
  std::int64_t from_mono_ns = 0, until_mono_ns = 0;  // of its request
  std::string peer = {};                             // as in FailedRequest
  bool must_be_read = false;
  std::optional<std::uint32_t> copies = {};  // how often the read-back has found it
  // Of a wrong write, and redacted: the kept values that identify it, or what the program has reported. Of one that was
  // read but has no `copies`: why it is undecided.
  std::string detail = {};
  std::string repeats = {};  // a value that had to be unique, and that an earlier write also got: "number 17"
  std::optional<WriteReach> reach = {};  // only of those that EarlierWrites has chosen
  bool is_partly_found = false;          // some reads of the read-back have found it, and others have not

  bool operator==(const ServiceWrite&) const = default;
};

}  // namespace zq
