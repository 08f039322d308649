#include "agent/load/service/journey/running_journey.h"

#include <algorithm>

namespace zq {
namespace {

using std::chrono::milliseconds;
using zonequake::Observation;

// A step wakes up this often during its timeout, so that the loop notices its own stalls. It also repeats this often
// within its `within`, as far as the pauses allow.
constexpr int kTurnsOfStep = 20;
constexpr Nanos kShortestRepeatPause = milliseconds(100), kLongestRepeatPause = std::chrono::seconds(1);

// Returns the index of the step that opens the stream, or the number of steps.
std::size_t index_of_stream(const std::vector<const JourneyStep*>& steps) {
  const auto is_plain = [](const JourneyStep* step) { return step->kind() == JourneyStep::HTTP; };
  return static_cast<std::size_t>(std::ranges::find_if_not(steps, is_plain) - steps.begin());
}

}  // namespace

RunningJourney::RunningJourney(StepSender& sender, Route route, std::shared_ptr<UserSession> session,
                               nlohmann::json values, std::function<void(const StepEnd&)> on_step)
    : sender_(sender),
      route_(std::move(route)),
      session_(std::move(session)),
      values_(std::move(values)),
      on_step_(std::move(on_step)) {}

bool RunningJourney::take_session() {
  UserSession& session = *session_;
  if (session.is_starting) return false;
  // A session reconnects as real clients do, without a new login.
  if (!session.stream || !session.stream->is_open())
    session.steps_done = std::min(session.steps_done, index_of_stream(route_.once));
  steps_.assign(route_.once.begin() + static_cast<std::ptrdiff_t>(session.steps_done), route_.once.end());
  session.is_starting = starts_session_ = !steps_.empty();
  steps_.insert(steps_.end(), route_.each.begin(), route_.each.end());
  values_.update(session.values);
  if (session.stream) next_message_ = session.stream->received();
  return true;
}

void RunningJourney::release_session() {
  if (!std::exchange(starts_session_, false)) return;
  session_->is_starting = false;
  if (session_->steps_done == route_.once.size()) return;
  // A login or a handshake that failed halfway begins again.
  const std::size_t stream = index_of_stream(route_.once);
  session_->steps_done = session_->steps_done < stream ? 0 : stream;
}

void RunningJourney::finish_step() {
  // A journey may renew a value of its session, such as the token of its forms.
  for (const auto& [name, expression] : step().keep()) {
    if (starts_session_ || session_->values.contains(name)) session_->values[name] = values_.at(name);
  }
  if (starts_session_ && ++session_->steps_done == route_.once.size()) release_session();
  ++at_;
  step_began_.reset();
  failure_.reset();
  repeat_at_ = {};
}

std::optional<QueryResult> RunningJourney::advance() {
  if (is_over_) return attempt_ ? attempt_->advance() : failure_;
  if (steps_.empty() && !take_session()) return std::nullopt;
  while (attempt_ || mono_now() >= repeat_at_) {
    if (!attempt_) {
      attempt_began_ = sender_.running();
      step_began_ = step_began_.value_or(attempt_began_);
      sent_at_ = mono_now();
      attempt_ = sender_.start(step(), *session_, values_, next_message_);
    }
    std::optional<QueryResult> response = attempt_->advance();
    addresses_.merge(attempt_->addresses());
    const bool is_late = sender_.running() - attempt_began_ >= milliseconds(step().timeout_ms());
    if (!response && is_late && step().within_ms() > 0) response = attempt_->time_out();
    if (!response) break;
    attempt_.reset();
    if (std::optional<QueryResult> result = end_attempt(*response)) return result;
  }
  return std::nullopt;
}

// Returns the journey's result, unless it goes on.
std::optional<QueryResult> RunningJourney::end_attempt(const QueryResult& response) {
  const bool is_last = at_ + 1 == steps_.size();
  if (response.outcome != Observation::ANSWER) {
    failure_ = response;
  } else {
    failure_ = is_last && !route_.checks_last ? std::nullopt : sender_.check(step(), response, values_);
  }
  on_step_({step(), response, failure_ ? &*failure_ : nullptr, values_, sent_at_});
  if (!failure_) {
    finish_step();
    is_over_ = is_last;
    return is_last ? std::optional(response) : std::nullopt;
  }
  failure_->step = step().name();
  failure_->error = sender_.masked(std::move(failure_->error), values_);
  if (step().within_ms() > 0 && failure_->outcome != Observation::FAILED && !is_over_) {
    repeat_at_ = mono_now() + std::clamp<Nanos>(milliseconds(step().within_ms()) / kTurnsOfStep, kShortestRepeatPause,
                                                kLongestRepeatPause);
    return std::nullopt;
  }
  is_over_ = true;
  release_session();
  return failure_;
}

Nanos RunningJourney::time_left() const {
  const Nanos time = step().within_ms() > 0 ? milliseconds(step().within_ms()) : sender_.timeout_of(step());
  return time - (sender_.running() - *step_began_);
}

bool RunningJourney::is_overdue() const { return step_began_ && time_left() <= Nanos{}; }

QueryResult RunningJourney::time_out() {
  if (std::exchange(is_over_, true) && failure_) return *failure_;
  // The last response says more than a repeat that has only just begun.
  if (attempt_ && !failure_) return *end_attempt(attempt_->time_out());
  release_session();
  if (!failure_) failure_ = {.outcome = Observation::TIMED_OUT, .error = "the session still waits for its login"};
  return *failure_;
}

void RunningJourney::collect(std::vector<DescriptorWait>& waits) const {
  if (attempt_) attempt_->collect(waits);
}

MonoTime RunningJourney::wake_at() const {
  if (is_over_) return attempt_ ? attempt_->wake_at() : MonoTime::max();
  if (!step_began_) return session_->is_starting ? MonoTime::max() : mono_now();
  const Nanos turn = std::min<Nanos>(time_left(), Nanos(milliseconds(step().timeout_ms())) / kTurnsOfStep);
  return std::min(mono_now() + turn, attempt_ ? attempt_->wake_at() : repeat_at_);
}

}  // namespace zq
