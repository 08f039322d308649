// How a run says that it did not see all that it was to see.
#pragma once

#include <string_view>

namespace zq {

// Kind of the event that a signal of the user's own service told nothing at the run's end. Its node is the one that
// asked, if it was one; its text has the signal and the reason: "errors: connection refused".
inline constexpr std::string_view kSilentEvent = "silent";
// The same of one that was bad already when the first fault came.
inline constexpr std::string_view kBadBeforeEvent = "unwell";
// The same of one that was bad when the run had come to its planned end.
inline constexpr std::string_view kBadAtEndEvent = "unwell-at-end";

}  // namespace zq
