#include "agent/load/service/open_loop.h"

#include <algorithm>
#include <utility>

#include "agent/api/protocol.h"

namespace zq {
namespace {

using zonequake::Observation;
using zonequake::ServiceReport;

// The most connections or commands that a hanging service may cause. Stalls prolong requests, so twice as many can be
// open before the client stops sending.
constexpr std::size_t kMostInFlight = 2'000;
constexpr double kLeastStreamRate = 1e-6;  // keeps the scheduled times within MonoTime
// While requests are in flight, the loop wakes up this often during a timeout, in order to notice stalls.
constexpr int kChecksPerTimeout = 20;
constexpr std::size_t kLongestDetail = 1024;  // see ServiceReport.Failure

bool is_rate_within(double rate, double most) { return rate == 0 || (rate >= kLeastStreamRate && rate <= most); }

// `rates` is the query's service, or one of its stages.
Status check_rates(const zonequake::Query& query, const auto& rates) {
  const zonequake::ServiceClient& service = query.service();
  const bool is_program = service.protocol() == zonequake::ServiceClient::PROGRAM;
  const bool has_request = query.has_http() || query.has_tcp() || !query.exec().argv().empty();
  const bool has_sessions =
      service.sessions() > 0 && (query.has_http() || is_program || (query.has_tcp() && service.has_journey()));
  if (!has_request || query.timeout_ms() == 0 || service.sessions() > kMostSessions ||
      (query.has_exec() && !service.has_journey()) || (rates.kept_rate() > 0 && !has_sessions) ||
      (rates.fresh_rate() > 0 && is_program))
    return fail(ErrorCode::kInput, "this agent does not support this kind of client");
  const double timeout = to_seconds(std::chrono::milliseconds(query.timeout_ms()));
  const double most_fresh = std::min(kMostFreshRate, static_cast<double>(kMostInFlight) / timeout);
  if (is_rate_within(rates.fresh_rate(), most_fresh) && is_rate_within(rates.kept_rate(), kMostRequestRate)) return {};
  return fail(ErrorCode::kInput,
              "cannot send at this rate: with this 'timeout', a client starts at most {:.0f} connections or commands a "
              "second; lower 'rate', or send from more nodes",
              most_fresh);
}

RequestFlaw own_stall() { return {"the client stalled; its machine may be short of CPU", ServiceReport::NOT_SENT}; }

// Takes any result but an ANSWER.
RequestFlaw flaw_of_error(const QueryResult& result) {
  if (result.outcome == Observation::FAILED) return {result.error, ServiceReport::NOT_SENT};
  return {result.error, result.outcome == Observation::TIMED_OUT ? ServiceReport::TIMEOUT : result.cause};
}

RequestFailure failure_of_request(const RequestFlaw& flaw, const QueryResult& result) {
  RequestFailure failure;
  failure.set_cause(flaw.cause);
  failure.set_status(result.status);
  failure.set_peer(result.peer);
  failure.set_step(result.step);
  failure.set_detail(flaw.detail.substr(0, kLongestDetail));
  return failure;
}

}  // namespace

Status OpenLoop::check(const zonequake::Query& query) {
  for (const auto& stage : query.service().stages()) ZQ_RETURN_IF_ERROR(check_rates(query, stage));
  return check_rates(query, query.service());
}

OpenLoop::OpenLoop(const zonequake::Query& query, RequestDriver& driver, std::function<MonoTime()> now,
                   std::uint32_t seed)
    : service_(query.service()),
      driver_(driver),
      now_(std::move(now)),
      timeout_(std::chrono::milliseconds(query.timeout_ms())),
      tolerance_(std::max(timeout_ / 4, kThreadJitter)),
      fresh_times_(start_, service_.fresh_rate(), seed),
      kept_times_(start_, service_.kept_rate(), ~seed) {}

std::optional<Observation> OpenLoop::advance() {
  const MonoTime now = now_();
  for (; fresh_times_.next() <= now; fresh_times_.advance()) send(fresh_times_.next(), std::nullopt);
  // Sessions take strict turns. Preferring idle ones would hide those that the service leaves hanging.
  for (; kept_times_.next() <= now; kept_times_.advance())
    send(kept_times_.next(), next_session_++ % service_.sessions());
  const auto* const stage = stage_at(now);
  const double share = service_.reads_back() || service_.has_turn() ? 0 : 1;
  fresh_times_.set_rate(now, share * (stage != nullptr ? stage->fresh_rate() : service_.fresh_rate()));
  kept_times_.set_rate(now, share * (stage != nullptr ? stage->kept_rate() : service_.kept_rate()));

  // Read before the responses are, so that no request expires while its response lies unread.
  const Nanos running = clock_.read(now_());
  driver_.perform({.running = running, .is_baseline = stage == nullptr});
  for (auto request = requests_.begin(); request != requests_.end();)
    request = is_over(*request, running) ? requests_.erase(request) : std::next(request);

  report_at_ = tally_.interval_end(now);
  std::optional<ServiceReport> report = tally_.take(now);
  if (auto turn = advance_turn()) *(report ? *report : report.emplace()).mutable_turn() = *std::move(turn);
  if (!report) return std::nullopt;
  driver_.complete(*report);
  Observation seen = observation_of({.outcome = Observation::ANSWER, .addresses = std::exchange(addresses_, {})});
  *seen.mutable_service() = std::move(*report);
  return seen;
}

MonoTime OpenLoop::prepare_wait(std::vector<DescriptorWait>& waits) {
  const MonoTime now = now_();
  const Nanos running = clock_.read(now);
  MonoTime until = std::min({fresh_times_.next(), kept_times_.next(), report_at_, driver_.prepare_wait(waits)});
  for (const Request& request : requests_) {
    request.attempt->collect(waits);
    until = std::min(until, request.attempt->wake_at());
    if (!request.remainder)
      until = std::min({until, now + timeout_ / kChecksPerTimeout, now + timeout_ - (running - request.started)});
  }
  if (turn_) {
    turn_->collect(waits);
    until = std::min(until, turn_->wake_at());
  }
  clock_.will_wait(until);
  return until;
}

// Returns null in the baseline.
const zonequake::ServiceClient::Stage* OpenLoop::stage_at(MonoTime time) const {
  const zonequake::ServiceClient::Stage* found = nullptr;
  for (const auto& stage : service_.stages()) {
    if (stage.from_mono_ns() <= to_ns(time)) found = &stage;
  }
  return found;
}

void OpenLoop::send(MonoTime scheduled, SessionNumber session) {
  Request request{.scheduled = scheduled, .session = session, .started = clock_.read(now_())};
  tally_.expect(scheduled);
  // Catching up after a stall would hit the service with a burst.
  if (now_() - scheduled > tolerance_ || requests_.size() >= 2 * kMostInFlight)
    return count_failure(request, own_stall());
  for (const Request& earlier : requests_) {
    if (earlier.session == session && earlier.remainder == Remainder::kWork)
      return count_failure(request, {"the session still waits for an earlier response", ServiceReport::TIMEOUT},
                           earlier.attempt->time_out());
  }
  request.attempt = driver_.send(session);
  requests_.push_back(std::move(request));
}

std::optional<ServiceReport::Turn> OpenLoop::advance_turn() {
  if (!turn_ && service_.turn() > turns_begun_) {
    turns_begun_ = service_.turn();
    turn_ = driver_.send(service_.sessions() > 0 ? SessionNumber(0) : std::nullopt);
  }
  if (!turn_) return std::nullopt;
  std::optional<QueryResult> result = turn_->advance();
  if (!result && turn_->is_overdue()) result = turn_->time_out();
  if (!result) return std::nullopt;
  turn_.reset();
  ServiceReport::Turn turn;
  turn.set_number(turns_begun_);
  if (result->outcome != Observation::ANSWER)
    *turn.mutable_failure() = failure_of_request(flaw_of_error(*result), *result);
  return turn;
}

bool OpenLoop::is_over(Request& request, Nanos running) {
  const std::optional<QueryResult> result = request.attempt->advance();
  if (request.remainder) {
    if (request.remainder == Remainder::kConnection) tally_.add_hanging(now_(), running - request.started);
    return result.has_value();
  }
  if (!result && running - request.started < timeout_ && !request.attempt->is_overdue()) return false;
  addresses_.merge(request.attempt->addresses());
  if (result) {
    count_result(request, *result);
    return true;
  }
  const QueryResult silence = request.attempt->time_out();
  count_failure(request, flaw_of_error(silence), silence);
  request.remainder = give_up(request);
  return request.remainder == Remainder::kNothing;
}

Remainder OpenLoop::give_up(Request& request) {
  if (!request.session) return Remainder::kNothing;
  const auto counts_at = [this](MonoTime time) { return stage_at(time) == nullptr || stage_at(time)->counts(); };
  const bool counts = counts_at(request.scheduled) && counts_at(now_());
  if (service_.waits_forever() && counts) return Remainder::kWork;
  const Remainder left = request.attempt->give_up();
  // A connection that stays open only to see how long it hangs takes from the server's limits, so there is just one.
  const bool may_watch = counts && std::ranges::count(requests_, Remainder::kConnection, &Request::remainder) == 0;
  return left == Remainder::kConnection && !may_watch ? Remainder::kNothing : left;
}

void OpenLoop::count_result(const Request& request, const QueryResult& result) {
  const MonoTime now = now_();
  const std::optional<RequestFlaw> flaw =
      result.outcome == Observation::ANSWER ? driver_.flaw_of(result) : flaw_of_error(result);
  if (flaw) return count_failure(request, *flaw, result);
  const Nanos latency = now - request.scheduled;
  if (latency <= timeout_) return tally_.add_success(request.scheduled, request.session, latency);
  const Nanos own_delay = latency - (clock_.read(now) - request.started);
  if (own_delay > kThreadJitter) return count_failure(request, own_stall());
  count_failure(request, {"the response came too late", ServiceReport::TIMEOUT}, {.peer = result.peer});
}

void OpenLoop::count_failure(const Request& request, const RequestFlaw& flaw, const QueryResult& result) {
  tally_.add_failure(request.scheduled, request.session, failure_of_request(flaw, result));
}

}  // namespace zq
