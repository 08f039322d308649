#include "experiments/format/experiment/cuts.h"

#include "agent/base/text.h"

namespace zq {

Result<CutChoice> CutChoice::parse(std::string_view text) {
  const std::vector<std::string_view> parts = split(text, ':');
  const std::size_t exchange = parse_integer<std::size_t>(parts.front()).value_or(0);
  if (parts.size() == 3 && exchange > 0) {
    const CutChoice choice{exchange, parts[1] == "reply", parts[2] == "silence"};
    if (choice.to_string() == text) return choice;
  }
  return fail(ErrorCode::kInput, "'{}' is no cut; expected one like 3:reply:reset or 1:request:silence", text);
}

std::string CutChoice::to_string() const {
  return fmt::format("{}:{}:{}", exchange, loses_reply ? "reply" : "request", is_silent ? "silence" : "reset");
}

}  // namespace zq
