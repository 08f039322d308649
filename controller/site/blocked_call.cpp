#include "controller/site/blocked_call.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <vector>

#include "agent/base/list.h"
#include "agent/base/url.h"
#include "agent/toml/hint.h"

namespace zq {

std::string BlockedCall::to_string() const {
  return (port == 0 ? host : join_host_port(host, port)) + (is_this_machine ? " (this machine)" : "");
}

std::string explain_blocked(const std::set<BlockedCall>& calls) {
  constexpr std::size_t kShown = 8;
  std::vector<std::string> texts, options;
  for (const BlockedCall& call : calls) {
    texts.push_back(call.to_string());
    if (options.size() < kShown) add_once(options, "--exclude " + call.host);
  }
  return fmt::format(
      "the copy is a sandbox, so its calls to {} were refused; if it needs a host, and may change data there, allow "
      "it with `{}` or an [[external]]",
      join_and(std::move(texts), kShown), fmt::join(options, " "));
}

}  // namespace zq
