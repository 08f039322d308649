#include "agent/base/pattern.h"

namespace zq {

Result<Pattern> Pattern::compile(const std::string& text) {
  if (text.size() > kLongest) {
    return fail(ErrorCode::kInput, "a regular expression may have at most {} characters", kLongest);
  }
  try {
    return Pattern(std::regex(text, std::regex::ECMAScript | std::regex_constants::__polynomial));
  } catch (const std::regex_error& error) {
    return fail(ErrorCode::kInput, "'{}' is not a regular expression: {}", text, error.what());
  }
}

}  // namespace zq
