// How a run tells of packets that no gate could attribute to a node.
#pragma once

#include <string_view>

namespace zq {

// Kind of the event that such packets passed while faults were in force. Its text is a sentence for people; up to the
// first comma it says how many they were, and then whose.
inline constexpr std::string_view kStrangersEvent = "strangers";

}  // namespace zq
