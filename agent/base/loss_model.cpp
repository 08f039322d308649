#include "agent/base/loss_model.h"

#include <algorithm>
#include <cmath>
#include <limits>

#include "agent/base/text.h"

namespace zq {
namespace {

// Returns the long-run loss rate of tc-netem's Markov chain. Its states are 1 (received), 2 (received within a burst),
// 3 (lost within a burst) and 4 (isolated loss).
double four_state_loss(const std::array<double, 5>& parameters) {
  const auto [p13, p31, p32, p23, p14] = parameters;
  if (p13 == 0) return p14 / (1 + p14);  // the chain uses only states 1 and 4
  if (p31 == 0) {                        // the chain never returns to state 1
    if (p32 == 0) return 1;
    return p23 / (p23 + p32);
  }
  if (p32 > 0 && p23 == 0) return 0;  // the chain ends up in state 2 and stays there
  const double state3 = p13 / p31;    // relative to state 1
  const double state2 = p32 > 0 ? state3 * p32 / p23 : 0;
  return (state3 + p14) / (1 + state2 + state3 + p14);
}

Status check_sum(std::string_view first, double first_share, std::string_view second, double second_share) {
  if (first_share + second_share <= 1) return {};
  return fail(ErrorCode::kInput, "loss: {} and {} together are {}; expected at most 100%", first, second,
              format_share(first_share + second_share));
}

}  // namespace

std::uint32_t random_threshold(double probability) {
  constexpr double kAlways = std::numeric_limits<std::uint32_t>::max();
  return static_cast<std::uint32_t>(std::round(std::clamp(probability, 0.0, 1.0) * kAlways));
}

double LossModel::expected() const {
  switch (kind) {
    case Kind::kNone:
      return 0;
    case Kind::kRandom:
      return parameters[0];
    case Kind::kGilbertElliott: {
      const auto [p, r, bad, good, unused] = parameters;
      if (p + r == 0) return good;  // the state never changes
      return (p * bad + r * good) / (p + r);
    }
    case Kind::kFourState:
      return four_state_loss(parameters);
  }
  return 0;
}

std::string_view to_string(LossModel::Kind kind) {
  static constexpr std::array<std::string_view, 4> kNames{"none", "random", "gilbert-elliott", "4-state"};
  return kNames.at(static_cast<std::size_t>(kind));
}

std::string to_string(const LossModel& loss) {
  const auto value = [&](std::size_t place) { return format_share(loss.parameters.at(place)); };
  switch (loss.kind) {
    case LossModel::Kind::kNone:
      return "";
    case LossModel::Kind::kRandom:
      return "loss " + value(0) + (loss.parameters[1] > 0 ? " correlation " + value(1) : "");
    case LossModel::Kind::kGilbertElliott:
      return fmt::format("loss gilbert-elliott p {} r {} bad {} good {} ({} in the long run)", value(0), value(1),
                         value(2), value(3), format_share(loss.expected()));
    case LossModel::Kind::kFourState:
      return fmt::format("loss 4-state p13 {} p31 {} p32 {} p23 {} p14 {} ({} in the long run)", value(0), value(1),
                         value(2), value(3), value(4), format_share(loss.expected()));
  }
  return "";
}

Status check(const LossModel& loss) {
  const auto& value = loss.parameters;
  for (const double probability : value) {
    if (probability >= 0 && probability <= 1) continue;  // false for NaN too
    return fail(ErrorCode::kInput, "a loss parameter is {}; expected 0 to 1 (0% to 100%)", probability);
  }
  if (loss.kind == LossModel::Kind::kRandom && value[1] > 0 && value[0] == 0) {
    return fail(ErrorCode::kInput, "loss has a correlation, but no probability");
  }
  if (loss.kind == LossModel::Kind::kFourState) {
    ZQ_RETURN_IF_ERROR(check_sum("p13", value[0], "p14", value[4]));
    ZQ_RETURN_IF_ERROR(check_sum("p31", value[1], "p32", value[2]));
  }
  return {};
}

}  // namespace zq
