// One pass through the steps of a service, which the open loop counts as one request.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "agent/load/service/journey/step_sender.h"

namespace zq {

// The end of one attempt of a step.
struct StepEnd {
  const JourneyStep& step;
  const QueryResult& response;   // or why there is none
  const QueryResult* failure;    // null for a success
  const nlohmann::json& values;  // with those that it has kept
  MonoTime from;
};

// Its result is the ANSWER of its last step, or else a failure with the name of its step.
class RunningJourney : public Attempt {
 public:
  struct Route {
    std::vector<const JourneyStep*> once, each;  // it runs those of the first that its session has not done
    bool checks_last = true;                     // if not, any ANSWER to the last step is the result
  };
  // `sender` and the steps must outlive it.
  RunningJourney(StepSender& sender, Route route, std::shared_ptr<UserSession> session, nlohmann::json values,
                 std::function<void(const StepEnd&)> on_step);
  ~RunningJourney() override { release_session(); }

  [[nodiscard]] std::set<std::string> addresses() const override { return addresses_; }
  void collect(std::vector<DescriptorWait>& waits) const override;
  [[nodiscard]] MonoTime wake_at() const override;
  std::optional<QueryResult> advance() override;
  [[nodiscard]] bool is_overdue() const override;
  QueryResult time_out() override;
  [[nodiscard]] Remainder give_up() override { return attempt_ ? attempt_->give_up() : Remainder::kNothing; }
  [[nodiscard]] const nlohmann::json& values() const { return values_; }

 private:
  [[nodiscard]] const JourneyStep& step() const { return *steps_[at_]; }
  [[nodiscard]] Nanos time_left() const;
  bool take_session();
  void release_session();
  std::optional<QueryResult> end_attempt(const QueryResult& response);
  void finish_step();

  StepSender& sender_;
  const Route route_;
  const std::shared_ptr<UserSession> session_;
  nlohmann::json values_;
  const std::function<void(const StepEnd&)> on_step_;
  std::vector<const JourneyStep*> steps_;  // empty while another journey starts the session
  std::size_t at_ = 0;
  bool starts_session_ = false, is_over_ = false;
  std::uint64_t next_message_ = 0;
  std::optional<Nanos> step_began_;  // these two are on the RunningClock
  Nanos attempt_began_{};
  MonoTime sent_at_{}, repeat_at_{};
  std::optional<QueryResult> failure_;  // the latest of this step
  std::set<std::string> addresses_;
  std::unique_ptr<Attempt> attempt_;  // declared last, because it uses the other members
};

}  // namespace zq
