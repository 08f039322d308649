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

}  // namespace zq::test
