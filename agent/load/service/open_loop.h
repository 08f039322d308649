// Sends a service's requests on schedule, whatever became of the earlier ones, and counts the outcome of each.
//
// A request succeeds only if its response arrives within the deadline of its scheduled time. It times out only after
// the client has run for that long. If a delay of the client itself makes the difference, the request is unknown.
//
// With ServiceClient::turn, the controller decides when each journey begins, in order to aim a fault at it. Those
// journeys count in no objective.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "agent.pb.h"
#include "agent/base/error.h"
#include "agent/load/service/tally.h"
#include "agent/load/service/timing.h"
#include "agent/query/attempt.h"

namespace zq {

// Why a request was no success.
struct RequestFlaw {
  std::string detail;
  zonequake::ServiceReport::Cause cause = zonequake::ServiceReport::RESPONSE;
};

struct LoopState {
  Nanos running{};  // the time on the loop's RunningClock
  bool is_baseline = true;
};

// One kind of request: how it is sent, and what counts as its success. It must outlive its attempts.
class RequestDriver {
 public:
  virtual ~RequestDriver() = default;

  // Sends a request. An earlier one of the same session may still be under way.
  [[nodiscard]] virtual std::unique_ptr<Attempt> send(SessionNumber session) = 0;
  // Lets all attempts make progress, without blocking. The loop calls it before it advances them.
  virtual void perform(const LoopState& state) = 0;
  // Appends the descriptors of what it does besides the attempts, and returns when perform() is due.
  [[nodiscard]] virtual MonoTime prepare_wait(std::vector<DescriptorWait>& /*waits*/) { return MonoTime::max(); }
  // Returns why an ANSWER is no success.
  [[nodiscard]] virtual std::optional<RequestFlaw> flaw_of(const QueryResult& answer) = 0;
  // Adds what the driver has noticed besides the outcomes of requests.
  virtual void complete(zonequake::ServiceReport& /*report*/) {}
};

// It does no I/O of its own, and is not thread-safe.
class OpenLoop {
 public:
  // Returns kInput if the query's streams do not fit its kind of request, or exceed the limits of a client.
  static Status check(const zonequake::Query& query);

  // The query must have passed check(), and only copy_progress() may change it. It and `driver` must outlive the loop.
  OpenLoop(const zonequake::Query& query, RequestDriver& driver, std::function<MonoTime()> now, std::uint32_t seed);

  // Sends the requests that are due and collects responses. Returns a report if that completed an interval.
  [[nodiscard]] std::optional<zonequake::Observation> advance();
  // Appends the descriptors to wait for, and returns when advance() is due. A later call counts as a stall.
  [[nodiscard]] MonoTime prepare_wait(std::vector<DescriptorWait>& waits);

 private:
  struct Request {
    MonoTime scheduled;
    SessionNumber session;
    Nanos started{};  // on the RunningClock
    std::unique_ptr<Attempt> attempt = {};
    std::optional<Remainder> remainder = {};  // set once it has been counted as timed out
  };

  [[nodiscard]] const zonequake::ServiceClient::Stage* stage_at(MonoTime time) const;
  void send(MonoTime scheduled, SessionNumber session);
  // Begins the turn that is due, and returns the one that has just ended.
  [[nodiscard]] std::optional<zonequake::ServiceReport::Turn> advance_turn();
  [[nodiscard]] bool is_over(Request& request, Nanos running);
  [[nodiscard]] Remainder give_up(Request& request);
  void count_result(const Request& request, const QueryResult& result);
  void count_failure(const Request& request, const RequestFlaw& flaw, const QueryResult& result = {});

  const zonequake::ServiceClient& service_;
  RequestDriver& driver_;
  const std::function<MonoTime()> now_;
  const Nanos timeout_;
  const Nanos tolerance_;  // how late the client may send a request
  const MonoTime start_ = now_();
  RequestTally tally_{service_, start_};
  RunningClock clock_{start_};
  RequestTimes fresh_times_, kept_times_;
  MonoTime report_at_;
  std::size_t next_session_ = 0;
  std::uint32_t turns_begun_ = 0;
  std::unique_ptr<Attempt> turn_;
  std::list<Request> requests_;      // those under way, and the remainders of others
  std::set<std::string> addresses_;  // resolved since the last report
};

}  // namespace zq
