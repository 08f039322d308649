#include "experiments/format/expression/label_check.h"

#include <algorithm>
#include <array>
#include <optional>

#include "agent/base/list.h"
#include "agent/base/pattern.h"
#include "agent/toml/hint.h"
#include "experiments/format/expression/bound.h"
#include "experiments/format/expression/signal.h"

namespace zq {
namespace {

// A family of signals that only systems with a certain trait report.
struct FamilySource {
  signals::Family family;
  bool SystemTraits::* trait;
  std::string_view of;
};
constexpr std::array<FamilySource, 3> kFamilySources{
    {{signals::kMasterFamily, &SystemTraits::masters, "masters"},
     {signals::kSchedulerFamily, &SystemTraits::scheduler, "a scheduler"},
     {signals::kCoordinatorFamily, &SystemTraits::coordinator, "coordinators"}}};

// A [[service]] or [[signal]].
struct OwnSource {
  std::string title;                  // "[[service]] 'shop'"
  std::vector<std::string> suffixes;  // of its signals, such as ".ok"
  NodeSet nodes;                      // those that have series
};

std::optional<OwnSource> find_own_source(const Cluster& cluster, std::string_view name) {
  for (const ServiceSpec& service : cluster.services) {
    if (service.name != name) continue;
    return OwnSource{
        fmt::format("[[service]] '{}'", name),
        {signals::kOwnOk, signals::kOwnLatency, signals::kOwnSuccess, signals::kOwnMedian, signals::kOwnP99},
        client_nodes(cluster, service)};
  }
  const auto found = std::ranges::find(cluster.signals, name, &SignalSpec::name);
  if (found == cluster.signals.end()) return std::nullopt;
  std::vector<std::string> suffixes{signals::kOwnOk, signals::kOwnValue};
  if (found->is_measurement) suffixes = {signals::kOwnValue};
  if (found->is_alerts) suffixes = {signals::kAlertFiring, signals::kAlertPreexisting};
  return OwnSource{fmt::format("[[signal]] '{}'", name), suffixes, found->from};
}

class LabelChecker {
 public:
  LabelChecker(const Expression& expression, const Cluster& cluster, const std::vector<std::string>& selections,
               TomlReport& report)
      : text_{expression.text(), expression.position()}, cluster_(cluster), selections_(selections), report_(report) {}

  void check(const ExprNode& node) {
    const std::size_t at = node.column - 1;
    if (const auto* variable = std::get_if<VariableExpr>(&node.value)) {
      check_variable(variable->name, at);
      return;
    }
    const auto* aggregate = std::get_if<AggregateExpr>(&node.value);
    if (aggregate == nullptr) return;
    if (signals::kAppFamily.has(aggregate->signal) && cluster_.apps.empty()) {
      add(at, "signal '{}' needs an app, but cluster '{}' has no [[app]]", aggregate->signal, cluster_.name);
      return;
    }
    for (const FamilySource& source : kFamilySources) {
      if (!source.family.has(aggregate->signal) ||
          std::ranges::any_of(cluster_.systems, [&](const SystemSpec& system) { return system.traits.*source.trait; }))
        continue;
      add(at, "signal '{}' has no source: cluster '{}' has no system with {}", aggregate->signal, cluster_.name,
          source.of);
      return;
    }
    std::optional<OwnSource> own;
    if (const auto name = own_signal(aggregate->signal)) {
      own = find_own(*name, aggregate->signal.substr(name->size()), at);
      if (!own) return;
    }
    for (const LabelMatcher& matcher : aggregate->matchers) check_matcher(matcher, own);
  }

 private:
  template <class... Args>
  void add(std::size_t offset, fmt::format_string<Args...> format, Args&&... args) {
    report_.add_in(text_, offset, format, std::forward<Args>(args)...);
  }

  void check_variable(const std::string& name, std::size_t at) {
    if (name == "replicas") {
      if (cluster_.apps.empty()) {
        add(at, "'replicas' needs an app, but cluster '{}' has no [[app]]", cluster_.name);
      }
      return;
    }
    if (name == kRecoverMax) {
      if (cluster_.services.empty() && !cluster_.has_own_apps())
        add(at, "'{}' needs a service, but cluster '{}' has no [[service]]", name, cluster_.name);
      return;
    }
    // Other names are bounds (time limits). System-specific ones are known only at run time, but none resembles a
    // bound that all systems provide, so a near match to one of those is a typo.
    static const std::vector<std::string> kWords = [] {
      std::vector<std::string> words{"baseline"};
      words.insert(words.end(), kCountVariables.begin(), kCountVariables.end());
      for (const BoundInfo& bound : kCommonBounds) words.emplace_back(bound.name);
      return words;
    }();
    const std::string_view meant = nearest_name(name, kWords);
    if (!meant.empty() && meant != name) add(at, "unknown name '{}'; did you mean '{}'?", name, meant);
  }

  // Returns the source `name` if it provides the suffix `end`, such as ".ok". Otherwise reports an error.
  std::optional<OwnSource> find_own(std::string_view name, const std::string& end, std::size_t at) {
    std::optional<OwnSource> found = find_own_source(cluster_, name);
    if (!found) {
      std::vector<std::string> known = names_of(cluster_.services);
      for (const SignalSpec& signal : cluster_.signals) known.push_back(signal.name);
      add(at, "cluster '{}' has no [[service]] or [[signal]] '{}'{}", cluster_.name, name,
          nearest_hint(name, known, "there are"));
      return std::nullopt;
    }
    if (contains(found->suffixes, end)) return found;
    for (std::string& suffix : found->suffixes) suffix.insert(0, name);
    add(at, "the {} of cluster '{}' has no {}{}; it has {}{}", found->title, cluster_.name, name, end,
        fmt::join(found->suffixes, ", "), end == signals::kOwnLatency ? "; use a [[service]] for response times" : "");
    return std::nullopt;
  }

  void check_runs_on(const LabelMatcher& matcher, const OwnSource& own) {
    if (matcher.op != MatchOp::kEqual || (!matcher.quoted && contains(selections_, matcher.value))) return;
    std::vector<std::string> checkers;
    for (const NodeId id : own.nodes) {
      const Node& node = cluster_.nodes[id];
      add_once(checkers, matcher.label == "zone" ? node.zone : node.name);
    }
    if (contains(checkers, matcher.value)) return;
    add(matcher.offset, "{} '{}' does not run the check of {}{}", matcher.label, matcher.value, own.title,
        checkers.empty() ? std::string("; the controller runs it, so it has no node or zone")
                         : nearest_hint("", checkers, "these do"));
  }

  // Returns the label's possible values, or nothing if they are not known before the run.
  std::optional<std::vector<std::string>> values(const std::string& label) const {
    if (label == "zone" || label == "from_zone" || label == "to_zone") {
      return names_of(cluster_.zones);
    }
    if (label == "node" || label == "from" || label == "to" || label == "seen_by") {
      return names_of(cluster_.nodes);
    }
    if (label == "app") return names_of(cluster_.apps);
    if (label == "system") return names_of(cluster_.systems);
    if (label == "source") return std::vector<std::string>{"scheduler", "master", "node", "probe"};
    if (label == "component") return std::vector<std::string>{"dns", "router", "health"};
    return std::nullopt;
  }

  static bool takes_selections(const std::string& label) {
    return label != "app" && label != "system" && label != "source" && label != "component";
  }

  void check_matcher(const LabelMatcher& matcher, const std::optional<OwnSource>& own) {
    auto known = values(matcher.label);
    if (!known) return;
    if (matcher.op == MatchOp::kNotMatches) return;
    if (matcher.op == MatchOp::kMatches) {
      if (matches_none(matcher.value, *known)) {
        add(matcher.offset, "no {} of cluster '{}' matches \"{}\"{}", matcher.label, cluster_.name, matcher.value,
            nearest_hint("", *known, "there are"));
      }
      return;
    }
    if (!matcher.quoted && takes_selections(matcher.label)) {
      known->insert(known->end(), selections_.begin(), selections_.end());
    }
    if (contains(*known, matcher.value)) {
      if (own) check_runs_on(matcher, *own);
      return;
    }
    const bool selection = matcher.quoted && takes_selections(matcher.label) && contains(selections_, matcher.value);
    add(matcher.offset, "cluster '{}' has no value '{}' for label '{}'{}", cluster_.name, matcher.value, matcher.label,
        selection ? std::string("; write the name of a selection without quotes")
                  : nearest_hint(matcher.value, *known, "there are"));
  }

  static bool matches_none(const std::string& pattern, const std::vector<std::string>& values) {
    const auto compiled = Pattern::compile(pattern);  // the parser has validated it
    return std::none_of(values.begin(), values.end(),
                        [&](const std::string& value) { return compiled->matches(value); });
  }

  TomlString text_;
  const Cluster& cluster_;
  const std::vector<std::string>& selections_;
  TomlReport& report_;
};

}  // namespace

void check_labels(const Expression& expression, const Cluster& cluster, const std::vector<std::string>& selections,
                  TomlReport& report) {
  if (expression.empty()) return;
  LabelChecker checker(expression, cluster, selections, report);
  for_each_node(expression.root(), [&](const ExprNode& node) { checker.check(node); });
}

}  // namespace zq
