#include "results/verdict/expectations/lost_nodes.h"

#include <algorithm>
#include <array>

#include "agent/base/list.h"
#include "results/verdict/expectations/rescheduling.h"

namespace zq {

bool has_departed(const Series& series, const JudgeContext& context, MonoTime at) {
  const auto names_lost_node = [&](const char* label) {
    const auto node = series.labels.find(label);
    return node != series.labels.end() && context.lost_nodes.contains(node->second);
  };
  return !series.at(at) && std::ranges::any_of(std::array{"node", "seen_by", "from", "to"}, names_lost_node);
}

std::vector<Series> remaining_series(const Expectation& expectation, const JudgeContext& context,
                                     std::span<const Series> series, MonoTime since) {
  std::vector<std::string> signals = expectation.condition.signals();
  signals.emplace_back(signals::kAppDesired);  // for `replicas`
  if (expectation.within) std::ranges::copy(expectation.within->signals(), std::back_inserter(signals));
  if (awaits_rescheduling(expectation)) signals.insert(signals.end(), kLaunchSignals.begin(), kLaunchSignals.end());
  const MonoTime end = context.phases.back().until;
  std::vector<Series> remaining;
  for (const Series& time_series : series) {
    if (!contains(signals, time_series.signal)) continue;
    std::vector<Segment>& segments = remaining.emplace_back(time_series).segments;
    if (!has_departed(time_series, context, end)) continue;
    while (!segments.empty() && !segments.back().value) segments.pop_back();
    if (segments.empty() || !segments.back().queried_since(since)) {
      remaining.pop_back();
    } else {
      segments.back().last = std::max(segments.back().last, end);
    }
  }
  return remaining;
}

}  // namespace zq
