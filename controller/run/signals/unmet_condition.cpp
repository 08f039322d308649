#include "controller/run/signals/unmet_condition.h"

#include <algorithm>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "controller/systems/common/request_query.h"
#include "results/store/redact.h"

namespace zq {
namespace {

constexpr std::size_t kUnwellNodesShown = 3;

// Returns the words for nodes on which a signal is 0, or an empty string if that is no sign of trouble.
std::string describe_zero(const std::string& signal, const std::string& nodes) {
  static const std::map<std::string, const char*> kWords{
      {signals::kMasterServes, "the master on {} does not serve"},
      {signals::kCoordinatorServes, "the coordinator on {} does not serve"},
      {signals::kComponentServes, "a component on {} is not healthy"},
      {signals::kSchedulerAccepts, "the scheduler on {} accepts no update"},
      {signals::kMemberState, "the masters do not list {} as healthy"},
      {signals::kLaunchAccepts, "no master accepts the tasks from {}"},
      {signals::kAppReachable, "the app's Service does not answer on {}"}};
  return kWords.contains(signal) ? fmt::format(fmt::runtime(kWords.at(signal)), nodes) : "";
}

// The nodes of an aggregate's series, by their values.
struct NodesByValue {
  std::vector<std::string> unknown, zero, positive;
  double sum = 0;
};

std::string describe_values(const AggregateExpr& aggregate, const NodesByValue& nodes) {
  const auto listed = [](std::vector<std::string> names) { return join_first(std::move(names), kUnwellNodesShown); };
  if (!nodes.zero.empty()) {
    if (std::string words = describe_zero(aggregate.signal, listed(nodes.zero)); !words.empty()) return words;
  }
  if (!nodes.unknown.empty() && !aggregate.known)
    return fmt::format("{} has no data from {}", aggregate.signal, listed(nodes.unknown));
  if (signals::is_leadership(aggregate.signal))
    return nodes.positive.empty() ? "no node leads" : "the lead is claimed by " + listed(nodes.positive);
  if (aggregate.signal != signals::kAppAnswers) return "";
  if (nodes.positive.empty()) return "no instance answers";
  return fmt::format("the instances on {} answer, {:g} in all", listed(nodes.positive), nodes.sum);
}

}  // namespace

std::string describe_unmet(const Expression& condition, const JudgeContext& context, std::span<const Series> series,
                           MonoTime at, const std::map<std::size_t, std::string>& errors) {
  const auto* const comparison = std::get_if<CompareExpr>(&condition.root().value);
  const auto* const aggregate = comparison == nullptr ? nullptr : std::get_if<AggregateExpr>(&comparison->left->value);
  if (aggregate == nullptr || own_signal(aggregate->signal)) return "";
  NodesByValue nodes;
  std::string first_error;
  for (const Series* const member : selected_series(*aggregate, context, series)) {
    const std::optional<double> value = member->at(at);
    const std::string node = label_of(*member, "node"), seen_by = label_of(*member, "seen_by");
    add_once(!value ? nodes.unknown : *value == 0 ? nodes.zero : nodes.positive, node.empty() ? seen_by : node);
    nodes.sum += value.value_or(0);
    // Most ports of an app have no instance, so their queries fail by design.
    const bool is_unwell = !value || (*value == 0 && aggregate->signal != signals::kAppAnswers);
    const auto error = errors.find(static_cast<std::size_t>(member - series.data()));
    if (is_unwell && first_error.empty() && error != errors.end() && !error->second.empty())
      first_error =
          fmt::format(" ({}: {})", seen_by.empty() ? node : seen_by, printable_excerpt(redact_line(error->second)));
  }
  const std::string words = describe_values(*aggregate, nodes);
  return words.empty() ? "" : words + first_error;
}

}  // namespace zq
