// Asserts the code of a refusal, and the names and numbers in its message.
#pragma once

#include <gmock/gmock.h>

#include "experiments/format/refusal.h"

namespace zq::test {

// Matches the text that message_with_code() returns.
template <class... Values>
auto is_refusal(RefusalCode code, const Values&... values) {
  return testing::AllOf(testing::EndsWith(fmt::format("[{}]", type_of(code).code)), testing::HasSubstr(values)...);
}

// Matches that text if the faults exceed this key of [limits].
inline auto exceeds(const char* key) { return is_refusal(RefusalCode::kBeyondLimits, key); }

// Returns that text for the error of a Result, and nothing for a value.
std::string refusal_of(const auto& result) { return result ? "" : message_with_code(result.error()); }

}  // namespace zq::test
