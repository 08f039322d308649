#include "agent/load/service/journey/journey_driver.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <random>

#include "agent/base/json.h"
#include "agent/load/service/journey/failure_proof.h"
#include "agent/load/service/journey/running_journey.h"
#include "agent/load/service/journey/shown_mark.h"
#include "agent/load/service/journey/write_ledger.h"

namespace zq {
namespace {

using nlohmann::json;
using zonequake::Observation;
using zonequake::ServiceReport;
using Task = WriteLedger::Task;

// A client reads back and removes at most this much faster than it wrote, with so many requests at a time.
constexpr double kSpeedOfReading = 10;
constexpr std::size_t kReaders = 4;
// A service may show an expired login an empty page, which would look like a loss.
constexpr Nanos kLongestSessionOfReader = std::chrono::seconds(5);
// A balancer keeps a session on one server, and the reads must reach all. This many need no more logins a second than
// the journeys did, of which half have a new session.
constexpr unsigned kTasksOfSession = 20;
constexpr Nanos kIdleReaders = std::chrono::milliseconds(100);
constexpr std::size_t kLongestExchange = 4096;

bool is_rejection(const QueryResult& result) {
  return result.outcome == Observation::CLIENT_ERROR && result.status >= 200 && result.status < 500;
}

// Begins once more if a response may mean that the session has expired. Its writes then have another unique value.
class JourneyWithNewLogin : public Attempt {
 public:
  explicit JourneyWithNewLogin(std::function<std::unique_ptr<Attempt>()> begin)
      : begin_(std::move(begin)), journey_(begin_()) {}

  [[nodiscard]] std::set<std::string> addresses() const override { return journey_->addresses(); }
  void collect(std::vector<DescriptorWait>& waits) const override { journey_->collect(waits); }
  [[nodiscard]] MonoTime wake_at() const override { return journey_->wake_at(); }
  [[nodiscard]] bool is_overdue() const override { return journey_->is_overdue(); }
  [[nodiscard]] Remainder give_up() override { return journey_->give_up(); }
  QueryResult time_out() override {
    begin_ = nullptr;
    return journey_->time_out();
  }
  std::optional<QueryResult> advance() override {
    std::optional<QueryResult> result = journey_->advance();
    if (!result || !is_rejection(*result) || !begin_) return result;
    journey_ = std::exchange(begin_, nullptr)();
    return journey_->advance();
  }

 private:
  std::function<std::unique_ptr<Attempt>()> begin_;  // null once it has had its chance
  std::unique_ptr<Attempt> journey_;
};

std::string keys_of_object(const std::string& text) {
  std::string keys;
  if (const json body = parse_exact_json(text); body.is_object()) {
    for (const auto& [key, value] : body.items()) keys += value.is_null() ? "" : key + " ";
  }
  return keys;
}

const char* title_of_task(Task::Kind kind) {
  if (kind == Task::Kind::kRemove) return "remove";
  if (kind == Task::Kind::kFindTarget) return "what remove would delete";
  if (kind == Task::Kind::kFindOtherMark) return "read_back with another {unique}";
  return kind == Task::Kind::kFindUnwritten ? "read_back of a write that was never made" : "read_back";
}

JourneyStep as_read(const JourneyStep& request) {
  JourneyStep read;
  *read.mutable_http() = request.http();
  read.mutable_http()->set_method("GET");
  read.mutable_http()->clear_body();
  read.set_timeout_ms(request.timeout_ms());
  return read;
}

bool is_of_proof(Task::Kind kind) {
  return kind == Task::Kind::kFindKnown || kind == Task::Kind::kFindOtherMark || kind == Task::Kind::kFindUnwritten;
}

class JourneyDriver : public RequestDriver {
 public:
  JourneyDriver(const zonequake::Query& query, HttpClient& http)
      : service_(query.service()), sender_(query, http), ledger_(service_.journey()), sessions_(service_.sessions()) {
    for (const JourneyStep& step : service_.journey().steps()) {
      const bool is_of_readers = step.operation() == kReadBackOperation;
      (is_of_readers ? login_of_readers_ : step.once() ? route_.once : route_.each).push_back(&step);
    }
    // Readers log in with as many of the journeys' steps as need no stream.
    login_on_own_node_.assign(route_.once.begin(), route_.once.begin() + std::ssize(login_of_readers_));
  }

  std::unique_ptr<Attempt> send(SessionNumber number) override {
    const bool may_have_expired =
        number && sessions_.at(*number) && service_.journey().new_login() && !service_.has_turn();
    if (!may_have_expired) return begin_journey(number);
    return std::make_unique<JourneyWithNewLogin>([this, number] { return begin_journey(number); });
  }

  void perform(const LoopState& state) override {
    sender_.perform(state);
    ledger_.follow(service_.earlier());
    if (service_.reads_back()) ledger_.read_back(mono_now());
    if (service_.reads_back() && service_.journey().settle_ms() == 0) ledger_.abandon(mono_now());
    for (Reader& reader : readers_) {
      if (reader.journey) advance_task(reader);
      if (!reader.journey && mono_now() >= next_task_at_) begin_task(reader);
    }
  }

  MonoTime prepare_wait(std::vector<DescriptorWait>& waits) override {
    MonoTime until = sender_.prepare_wait(waits);
    for (const Reader& reader : readers_) {
      if (reader.journey) reader.journey->collect(waits);
      until = std::min(until, reader.journey ? reader.journey->wake_at() : next_task_at_);
    }
    return until;
  }

  // A journey has checked each of its steps.
  std::optional<RequestFlaw> flaw_of(const QueryResult& /*answer*/) override { return std::nullopt; }

  void complete(ServiceReport& report) override {
    sender_.describe_pages(report);
    ledger_.report(report);
    report.MergeFrom(std::exchange(exchanges_, {}));
  }

  void read_back_at_once() { ledger_.read_back(MonoTime{}); }
  [[nodiscard]] std::uint32_t removable() const { return ledger_.removable(); }

 private:
  // A session of its own for reads and removals, which runs one task at a time.
  struct Reader {
    std::shared_ptr<UserSession> session = {};
    MonoTime began = {};
    unsigned tasks = 0;  // of this session
    int account = 0;
    bool is_on_own_node = false;
    std::optional<Task> task = {};
    JourneyStep read_of_target = {};
    std::unique_ptr<RunningJourney> journey = {};
  };

  std::unique_ptr<Attempt> begin_journey(SessionNumber number) {
    if (number && !sessions_.at(*number)) sessions_[*number] = sender_.new_session(*number);
    std::shared_ptr<UserSession> session = number ? sessions_[*number] : sender_.new_session(++last_caller_);
    // The length is fixed, so that no value contains another. Random digits reach every shard of a range.
    const json values = sender_.first_values(*session, fmt::format("zonequake{:015x}", random_() >> 4U));
    const auto on_step = [this, number, user = session.get()](const StepEnd& end) {
      note_write(end, *user);
      note_exchange(end.step.name(), end);
      const bool is_final =
          end.failure != nullptr && end.failure->outcome != Observation::FAILED && end.step.within_ms() == 0;
      user->has_been_served |= end.failure == nullptr && !end.step.once() && &end.step == route_.each.back();
      // Only a session that has worked can show that the service forgets sessions. WordPress, for one, drops logins
      // that come at the same time. Turns are about single messages, and not about sessions.
      const bool must_last = user->has_been_served && !service_.has_turn();
      const bool logs_in_again =
          is_final && (service_.journey().new_login() || (!must_last && is_rejection(*end.failure)));
      if (logs_in_again && number && sessions_[*number].get() == user) sessions_[*number].reset();
    };
    return std::make_unique<RunningJourney>(sender_, route_, std::move(session), values, on_step);
  }

  void note_write(const StepEnd& end, const UserSession& session) {
    const JourneyStep& step = end.step;
    const bool saw_wrong_data = step.kind() == JourneyStep::PROGRAM
                                    ? end.response.status == kWrongDataStatus
                                    : end.failure != nullptr && end.failure->cause == ServiceReport::WRONG_DATA;
    if (!step.has_read_back() && step.unique().empty() && !saw_wrong_data) return;
    WriteLedger::Write write{&step, ServiceReport::Write::ACKNOWLEDGED, end.from, mono_now(), end.response.peer};
    if (end.failure != nullptr) write.outcome = ServiceReport::Write::UNANSWERED;
    if (end.failure != nullptr && sender_.is_refusal(step, end.response, end.values))
      write.outcome = ServiceReport::Write::REFUSED;
    if (saw_wrong_data) write.outcome = ServiceReport::Write::WRONG_DATA;
    json values = end.values;
    for (const auto& [name, value] : session.values.items()) values.erase(name);
    ledger_.add(std::move(write), values, saw_wrong_data ? end.failure->error.substr(0, kLongestExchange) : "");
  }

  void note_exchange(const std::string& name, const StepEnd& end) {
    if (!service_.is_trial()) return;
    const json account{{kAccountValue, end.values.value(kAccountValue, 0)}};
    const auto shown = [&](const std::string& text) {
      return sender_.masked(text, account).substr(0, kLongestExchange);
    };
    ServiceReport::Exchange& exchange = *exchanges_.add_exchanges();
    exchange.set_step(name);
    exchange.set_request(shown(sender_.describe(end.step, end.values)));
    const QueryResult& response = end.response;
    if (response.outcome == Observation::ANSWER) {
      const std::string status = end.step.kind() != JourneyStep::HTTP
                                     ? ""
                                     : fmt::format("status {}{}{}\n", response.status,
                                                   response.final_url.empty() ? "" : " from ", response.final_url);
      exchange.set_response(shown(status + response.body));
    }
    if (end.failure != nullptr) {
      const bool is_refusal =
          end.failure->status != 0 && (response.outcome != Observation::ANSWER || end.failure->error == response.body);
      exchange.set_failure(is_refusal ? fmt::format("status {}", end.failure->status) : shown(end.failure->error));
      return;
    }
    for (const auto& [value, expression] : end.step.keep())
      (*exchange.mutable_kept())[value] = shown(text_of_value(end.values.at(value)));
  }

  void begin_task(Reader& reader) {
    const MonoTime now = mono_now();
    reader.task = ledger_.take(now);
    const Nanos pause =
        from_seconds(1 / (kSpeedOfReading * std::max(service_.fresh_rate() + service_.kept_rate(), 1.0)));
    // The loop wakes up only every millisecond, so it may catch up by as many tasks as there are readers.
    next_task_at_ =
        reader.task ? std::max(next_task_at_, now - pause * std::ssize(readers_)) + pause : now + kIdleReaders;
    if (!reader.task) return;
    // A program chooses its servers itself, and may be slow to start.
    const bool is_worn = reader.task->step->kind() != JourneyStep::PROGRAM &&
                         (reader.tasks >= kTasksOfSession || now - reader.began > kLongestSessionOfReader ||
                          reader.is_on_own_node != (reader.task->kind == Task::Kind::kFindEarlier));
    // Only the account that has made a write may be able to read it.
    const int account = reader.task->values.value(kAccountValue, 0);
    if (!reader.session || is_worn || reader.account != account)
      reader = {.session = sender_.new_session(++last_caller_), .began = now, .task = std::move(reader.task)};
    reader.account = account;
    reader.is_on_own_node = reader.task->kind == Task::Kind::kFindEarlier;
    send_task(reader);
  }

  void send_task(Reader& reader) {
    ++reader.tasks;
    const bool removes = reader.task->kind == Task::Kind::kRemove;
    RunningJourney::Route route{.once = login_of_readers_,
                                .each = {removes ? &reader.task->step->remove() : &reader.task->step->read_back()},
                                .checks_last = removes};
    // The node on which this client reads its own writes back may be lost.
    if (const JourneyStep& write = *reader.task->step; reader.task->kind == Task::Kind::kFindEarlier) {
      route.once = login_on_own_node_;
      if (write.has_read_on_own_node()) route.each = {&write.read_on_own_node()};
    }
    if (reader.task->kind == Task::Kind::kFindTarget) {
      reader.read_of_target = as_read(reader.task->step->remove());
      route.each = {&reader.read_of_target};
    }
    const auto on_step = [this, kind = reader.task->kind](const StepEnd& end) {
      const bool is_repeat = kind == Task::Kind::kRead || kind == Task::Kind::kFindToRemove;
      if ((!end.step.once() && !is_repeat) || end.failure != nullptr) note_exchange(title_of_task(kind), end);
    };
    reader.journey =
        std::make_unique<RunningJourney>(sender_, std::move(route), reader.session, reader.task->values, on_step);
    advance_task(reader);
  }

  void advance_task(Reader& reader) {
    std::optional<QueryResult> result = reader.journey->advance();
    if (!result && reader.journey->is_overdue()) result = reader.journey->time_out();
    if (!result) return;
    const Result<WriteLedger::Reading> reading = reading_of(reader, *result);
    reader.journey.reset();
    if (reading && is_of_proof(reader.task->kind) && !exchanges_.exchanges().empty())
      (*exchanges_.mutable_exchanges()->rbegin()->mutable_kept())["found"] =
          std::to_string(ledger_.copies_in(*reader.task, *reading));
    if (!reading) reader.session.reset();
    reader.task = ledger_.finish(*reader.task, reading, mono_now());
    if (reader.task) send_task(reader);
  }

  Result<WriteLedger::Reading> reading_of(const Reader& reader, const QueryResult& result) {
    if (result.outcome != Observation::ANSWER) {
      const bool is_response = result.cause == ServiceReport::RESPONSE && result.status != 0;
      return fail(ErrorCode::kUnavailable, "{}{}{}", result.step, result.step.empty() ? "" : ": ",
                  is_response ? fmt::format("status {}", result.status) : result.error);
    }
    if (reader.task->kind == Task::Kind::kRemove) return WriteLedger::Reading{};
    const json& values = reader.journey->values();
    const std::string mark = text_of_value(values.at(kUniqueValue));
    if (reader.task->kind == Task::Kind::kFindTarget) {
      const bool is_there = result.status / 100 == 2 && result.final_url.empty();
      return WriteLedger::Reading{.copies = is_there ? 1U : 0U, .shows_mark = shows_mark(result.body, mark)};
    }
    const Result<std::uint32_t> copies = sender_.count_copies(*reader.task->step, result, values);
    if (!copies) return fail(ErrorCode::kUnavailable, "{}", sender_.masked(copies.error().message, values));
    WriteLedger::Reading reading{*copies, result.status, !result.final_url.empty(), keys_of_object(result.body)};
    if (result.status / 100 == 2) {
      const Result<bool> is_wrong = sender_.has_wrong_data(reader.task->step->read_back(), result, values);
      if (!is_wrong) return fail(ErrorCode::kUnavailable, "{}", sender_.masked(is_wrong.error().message, values));
      reading.is_wrong = *is_wrong;
    }
    reading.shows_mark = shows_mark(result.body, mark);
    const std::vector<std::string> name = name_in_removal(*reader.task->step, values);
    reading.shows_name = !name.empty() && shows_beside_mark(result.body, mark, name);
    return reading;
  }

  const zonequake::ServiceClient& service_;
  StepSender sender_;
  WriteLedger ledger_;
  RunningJourney::Route route_;
  std::vector<const JourneyStep*> login_of_readers_, login_on_own_node_;
  std::mt19937_64 random_{std::uint64_t{std::random_device()()} << 32U | std::random_device()()};
  std::vector<std::shared_ptr<UserSession>> sessions_;  // null until their next turn
  std::size_t last_caller_ = service_.sessions();
  std::array<Reader, kReaders> readers_;
  MonoTime next_task_at_{};
  ServiceReport exchanges_;
};

// `removable` are the writes that `remove` has left.
Observation outcome_of_trial(const zonequake::Query& query, const QueryResult& result, std::uint32_t removable,
                             ServiceReport report) {
  // A store that must not be used has no exchange to show.
  if (result.outcome == Observation::FAILED && query.service().journey().steps(0).kind() == JourneyStep::STORE)
    return observation_of(result);
  if (result.outcome != Observation::ANSWER) {
    report.add_failures()->set_step(result.step);
    report.mutable_failures(0)->set_status(result.status);
  }
  if (report.has_read_back()) {
    ServiceReport::ReadBack& state = *report.mutable_read_back();
    state.set_not_removed(removable);
    if (!state.has_pending() && !state.problem().empty()) state.set_is_proven(false);  // no run could pass
  }
  Observation seen;
  *seen.mutable_service() = std::move(report);
  return seen;
}

}  // namespace

std::unique_ptr<RequestDriver> make_journey_driver(const zonequake::Query& query, HttpClient& http) {
  return std::make_unique<JourneyDriver>(query, http);
}

Observation try_journey(const zonequake::Query& query, HttpClient& http) {
  if (const Status proven = prove_program_can_fail(query, http); !proven) {
    if (proven.error().code != ErrorCode::kInput) return observation_of(failed_result(proven.error().message));
    Observation seen;
    ServiceReport::Failure& failure = *seen.mutable_service()->add_failures();
    failure.set_status(200);  // no wait for the service would help
    failure.set_detail(proven.error().message);
    return seen;
  }
  JourneyDriver driver(query, http);
  const MonoTime start = mono_now();
  const std::unique_ptr<Attempt> journey = driver.send(std::nullopt);
  ServiceReport report;
  for (std::optional<QueryResult> result;;) {
    driver.perform({.running = mono_now() - start});
    if (!result) result = journey->advance();
    if (!result && journey->is_overdue()) result = journey->time_out();
    ServiceReport news;
    driver.complete(news);
    if (news.has_read_back()) *report.mutable_read_back() = news.read_back();
    report.mutable_exchanges()->MergeFrom(news.exchanges());
    const ServiceReport::ReadBack& state = news.read_back();
    const bool has_failed = result && result->outcome != Observation::ANSWER;
    const bool is_over = !news.has_read_back() || !state.problem().empty() ||
                         (state.has_pending() && state.pending() == 0) || (has_failed && driver.removable() == 0);
    if (result && is_over) return outcome_of_trial(query, *result, driver.removable(), std::move(report));
    if (result && state.is_proven()) driver.read_back_at_once();
    std::vector<DescriptorWait> waits;
    if (!result) journey->collect(waits);
    const MonoTime until = driver.prepare_wait(waits);
    http.wait(waits, std::min({until, result ? MonoTime::max() : journey->wake_at(), mono_now() + kIdleReaders}));
  }
}

}  // namespace zq
