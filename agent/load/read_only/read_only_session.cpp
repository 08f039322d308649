#include "agent/load/read_only/read_only_session.h"

#include "agent/base/text.h"

namespace zq {

void replace_in_any_case(std::string& text, std::string_view what, std::string_view by) {
  const std::string lower = lower_case(text);
  // From the end, so that the earlier positions stay the same.
  for (std::size_t at = lower.rfind(what); at != std::string::npos; at = lower.rfind(what, at - what.size())) {
    text.replace(at, what.size(), by);
    if (at < what.size()) break;
  }
}

void keep_transaction_read_only(std::string& statement) {
  const std::string start = lower_case(trim(statement).substr(0, 5));
  if (start == "begin" || start == "start" || start.starts_with("set"))
    replace_in_any_case(statement, "read write", "READ ONLY");
}

}  // namespace zq
