#include "agent/processes/faults/node_fault.h"

#include <array>

namespace zq {

const NodeAction& node_action(ProcessVerb verb) {
  static constexpr std::array kByVerb{&kKillAction,      &kStopAction,     &kPauseAction,
                                      &kResumeAction,    &kStartAction,    &kRestartAction,
                                      &kDiskStallAction, &kDiskThawAction, &kPowerOffAction};
  static_assert(kByVerb.size() == kProcessVerbs.size());
  return *kByVerb.at(static_cast<std::size_t>(verb));
}

}  // namespace zq
