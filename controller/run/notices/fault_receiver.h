// Turns the start and end of a fault into a message, a Grafana annotation or an Alertmanager silence.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "controller/run/notices/receiver.h"

namespace zq {

// A silence expires after this time unless the run renews it, because a fault does not outlive its controller either.
inline constexpr Nanos kSilenceLease = std::chrono::seconds(30);

// The state of one fault of a run.
struct FaultUpdate {
  enum class State {
    kStarted,
    kInForce,  // renews a silence
    kEnded,
    kAborted,     // the run ended the fault early
    kHealFailed,  // a node did not confirm the heal, or a step failed
  };
  State state = State::kStarted;
  std::size_t fault = 0;   // index into Plan::faults
  Nanos from{}, until{};   // since 1970; `until` is the planned end while the fault lasts
  std::string title = {};  // describes the fault whatever its state
  std::vector<std::string> tags = {};
  nlohmann::json message = {};  // a result of notice_message()

  [[nodiscard]] bool is_over() const { return state != State::kStarted && state != State::kInForce; }
};

class FaultReceiver {
 public:
  explicit FaultReceiver(NoticeSpec notice) : notice_(std::move(notice)) {}

  [[nodiscard]] const NoticeSpec& notice() const { return notice_; }
  // Blocks until `deadline` at most. Calls must not overlap.
  Status deliver(const FaultUpdate& update, MonoTime deadline);

 private:
  Status annotate(const FaultUpdate& update, MonoTime deadline);
  Status silence(const FaultUpdate& update, MonoTime deadline);

  NoticeSpec notice_;
  std::map<std::size_t, std::string> ids_;  // of each fault's annotation or silence
};

}  // namespace zq
