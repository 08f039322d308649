// Checks an experiment against a cluster file.
#include "experiments/format/experiment/experiment_check.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>

#include "agent/base/list.h"
#include "agent/toml/toml_reader.h"
#include "experiments/format/experiment/client_nodes.h"
#include "experiments/format/experiment/experiment.h"
#include "experiments/format/experiment/process_target.h"
#include "experiments/format/expression/label_check.h"
#include "experiments/format/expression/signal_names.h"
#include "experiments/format/refusal.h"

namespace zq {
namespace {

class Checker {
 public:
  Checker(const Experiment& experiment, const Cluster& cluster, TomlReport& report)
      : experiment_(experiment), cluster_(cluster), report_(report) {
    // Any node can stand in for the leader: the check only validates the names in dynamic selectors.
    leader_.leader = [this](const std::string& system) -> Result<NodeId> {
      ZQ_TRY(const SystemSpec* spec, find_system_by(cluster_, system));
      ZQ_TRY(const NodeSet nodes, spec->nodes.resolve(cluster_, {}, nullptr));
      return nodes.empty() ? 0 : *nodes.begin();
    };
  }

  void check() {
    check_needs();
    // Stop here, because an unsuitable cluster would cause many follow-up errors.
    if (!report_.empty()) return;
    if (experiment_.expectations.empty() && experiment_.invariants.empty() && cluster_.services.empty() &&
        !cluster_.has_own_apps()) {
      report_.add(Position{experiment_.path, 1, 1},
                  "the experiment has no [[expect]]; add at least one, or add a [[service]] to the cluster file");
    }
    check_selections();
    for (const ExperimentClient& client : experiment_.clients) check_client(client);
    if (report_.empty()) check_bulk();
    for (const Phase& phase : experiment_.phases) {
      check_expression(phase.lasts);
      if (phase.shorten_to) check_expression(*phase.shorten_to);
      if (phase.until) check_expression(*phase.until);
      for (const Fault& fault : phase.faults) check_fault(fault);
    }
    for (const Expression& condition : experiment_.steady.holds) check_expression(condition);
    for (const Premise& premise : experiment_.premises) check_expression(premise.condition);
    if (experiment_.limits.abort_if) check_expression(*experiment_.limits.abort_if);
    for (const Expectation& expectation : experiment_.expectations) {
      check_expression(expectation.condition);
      if (expectation.within) check_expression(*expectation.within);
    }
  }

 private:
  void check_needs() {
    const Needs& needs = experiment_.needs;
    for (const std::string& kind : needs.systems) {
      const auto serves = [&](const SystemSpec& system) { return meets_need(system.kind, system.traits, kind); };
      if (std::none_of(cluster_.systems.begin(), cluster_.systems.end(), serves)) {
        report_.add(needs.position, "the experiment needs a system of kind '{}', but cluster '{}' has {}", kind,
                    cluster_.name, describe_systems());
      }
    }
    if ((needs.masters_in || contains(needs.systems, "master")) && has_managed_control_plane()) {
      return report_.add(
          needs.position,
          "the experiment needs to observe masters, but cluster '{}' has a managed control "
          "plane: no master has an agent; `zonequake catalogue --cluster FILE` lists the experiments that fit",
          cluster_.name);
    }
    if (needs.zones && cluster_.zones.size() < *needs.zones) {
      report_.add(needs.position, "the experiment needs {} zones, but cluster '{}' has {}", *needs.zones, cluster_.name,
                  cluster_.zones.size());
    }
    if (needs.regions && cluster_.regions.size() < *needs.regions) {
      report_.add(needs.position, "the experiment needs {} regions, but cluster '{}' has {}", *needs.regions,
                  cluster_.name, cluster_.regions.size());
    }
    if (needs.networks) check_networks(*needs.networks);
    if (needs.masters_in) check_masters(*needs.masters_in);
  }

  bool has_managed_control_plane() const {
    return std::ranges::any_of(cluster_.systems, [](const SystemSpec& system) { return system.traits.pods; }) &&
           std::ranges::none_of(cluster_.nodes,
                                [](const Node& node) { return node.has_role("master") && node.has_agent(); });
  }

  void check_networks(unsigned wanted) {
    for (const Node& node : cluster_.nodes) {
      if (node.networks() >= wanted) continue;
      report_.add(experiment_.needs.position,
                  "the experiment needs {} networks that join all nodes, but node '{}' of cluster "
                  "'{}' has addresses in {}",
                  wanted, node.name, cluster_.name, node.networks());
      return;
    }
  }

  std::string describe_systems() const {
    if (cluster_.systems.empty()) return "none";
    std::string words;
    for (const SystemSpec& system : cluster_.systems) {
      words += fmt::format("{}'{}' ({})", words.empty() ? "only " : ", ", system.name, system.kind);
    }
    return words;
  }

  void check_masters(const std::string& masters_in) {
    std::map<std::string, std::size_t> masters;  // number of masters by zone
    std::set<std::string> regions;
    std::size_t total = 0;
    for (const Node& node : cluster_.nodes) {
      if (!node.has_role("master")) continue;
      ++masters[node.zone];
      regions.insert(node.region);
      ++total;
    }
    if (total == 0) {
      report_.add(experiment_.needs.position,
                  "the experiment needs masters, but cluster '{}' has no node with the role master", cluster_.name);
      return;
    }
    const auto most = std::max_element(masters.begin(), masters.end(),
                                       [](const auto& a, const auto& b) { return a.second < b.second; });
    if (masters_in == "one zone" && masters.size() > 1) {
      report_.add(experiment_.needs.position,
                  "the experiment needs all masters in one zone, but those of cluster '{}' are in "
                  "{} zones",
                  cluster_.name, masters.size());
    }
    if (masters_in == "one region" && regions.size() > 1) {
      report_.add(experiment_.needs.position,
                  "the experiment needs all masters in one region, but those of cluster '{}' are in "
                  "{} regions",
                  cluster_.name, regions.size());
    }
    if (masters_in == "different zones" && most->second > total / 2) {
      report_.add(experiment_.needs.position,
                  "the experiment needs masters in different zones, so that none holds a majority "
                  "of them, but zone '{}' of cluster '{}' holds {} of {}",
                  most->first, cluster_.name, most->second, total);
    }
  }

  void check_selections() {
    for (const NamedSelector& entry : experiment_.select) {
      check_ambiguity(entry);
      const auto nodes = check_selector(entry.selector);
      named_[entry.name] = nodes.value_or(NodeSet{});
      if (!nodes || !is_settled(entry.selector)) unsettled_.insert(entry.name);
    }
  }

  // An unquoted label value can name a zone, a node or a selection, so these names must not collide.
  void check_ambiguity(const NamedSelector& entry) {
    const bool zone = std::ranges::count(cluster_.zones, entry.name, &Zone::name) > 0;
    if (!zone && cluster_.find_node(entry.name) == nullptr) return;
    report_.add(entry.selector.position(),
                "selection '{}' has the name of a {} of cluster '{}', so that '{}' in a label "
                "could be either; rename the selection",
                entry.name, zone ? "zone" : "node", cluster_.name, entry.name);
  }

  bool is_settled(const Selector& selector) const {
    return !selector.is_dynamic() && std::ranges::none_of(selector.referenced_names(), [&](const std::string& name) {
      return unsettled_.contains(name);
    });
  }

  // A selector that uses `outside` (addresses in no zone) may match no node; the planner decides if that is valid.
  bool may_be_outside(const Selector& selector) const {
    const auto names = selector.referenced_names();
    return selector.mentions_outside() || std::ranges::any_of(experiment_.select, [&](const NamedSelector& entry) {
             return std::ranges::count(names, entry.name) > 0 && may_be_outside(entry.selector);
           });
  }

  // Returns the selected nodes, or nothing after reporting an error.
  std::optional<NodeSet> check_selector(const Selector& selector) {
    const TomlString text{selector.text(), selector.position()};
    const auto nodes = selector.resolve(cluster_, named_, &leader_);
    if (!nodes) {
      report_.add_inside(text, nodes.error());
      return std::nullopt;
    }
    if (nodes->empty() && is_settled(selector) && !may_be_outside(selector)) {
      report_.add(selector.position(), "'{}' selects no node of cluster '{}'", selector.text(), cluster_.name);
      return std::nullopt;
    }
    return *nodes;
  }

  // Checks the limits on all bulk clients together. Call it after checking each one.
  void check_bulk() {
    if (const auto flows = bulk_flows(cluster_, experiment_); !flows) {
      const auto last = std::find_if(experiment_.clients.rbegin(), experiment_.clients.rend(),
                                     [](const ExperimentClient& client) { return client.kind == LoadKind::kBulk; });
      report_.add(last->position, "[[client]]: {}", flows.error().message);
    }
  }

  void check_client(const ExperimentClient& client) {
    if (client.kind == LoadKind::kBulk) {
      if (const auto flows = bulk_flows(cluster_, experiment_, client); !flows)
        report_.add(client.position, "[[client]]: {}", flows.error().message);
      return;
    }
    const auto system = find_system_by(cluster_, client.system);
    if (!system) {
      report_.add(client.position, "[[client]]: {}", system.error().message);
      return;
    }
    const bool launches = client.kind == LoadKind::kLaunches;
    if (launches ? !(*system)->traits.launches : !(*system)->traits.writes) {
      report_.add(client.position, "[[client]]: there is no {} client for system '{}' of kind {}",
                  launches ? "launch" : "write", (*system)->name, (*system)->kind);
    }
    for (const ClientKind further : client.also) {
      if ((*system)->traits.promises.supports(further)) continue;
      report_.add(client.position,
                  "[[client]]: cannot run the client '{}' on {}, which promises nothing that it tests; see "
                  "[promises] in 'zonequake help system'",
                  to_string(further), (*system)->kind);
    }
    if (!launches) return;
    if (const auto from = client_nodes(cluster_, experiment_, client.from, "from"); !from)
      report_.add(client.position, "[[client]]: {}", from.error().message);
  }

  void check_fault(const Fault& fault) {
    std::vector<std::pair<const Selector*, NodeSet>> known;
    for (const Selector* side : selectors_of(fault)) {
      auto nodes = check_selector(*side);
      if (nodes && is_settled(*side)) known.emplace_back(side, *std::move(nodes));
    }
    if (fault.of_processes()) return check_processes(fault, known.empty() ? NodeSet{} : known[0].second);
    for (std::size_t i = 1; i < known.size(); ++i) {
      for (std::size_t j = 0; j < i; ++j) check_apart(known[j], known[i]);
    }
  }

  void check_apart(const std::pair<const Selector*, NodeSet>& left, const std::pair<const Selector*, NodeSet>& right) {
    const auto shared = std::ranges::find_if(left.second, [&](NodeId id) { return right.second.contains(id); });
    if (shared == left.second.end()) return;
    report_.add(right.first->position(), "'{}' and '{}' overlap: node '{}' is on both sides of the fault",
                left.first->text(), right.first->text(), cluster_.nodes[*shared].name);
  }

  // `nodes` is empty if they depend on the live cluster; the planner checks them in that case.
  void check_processes(const Fault& fault, const NodeSet& nodes) {
    if (nodes.empty() && fault.kind != FaultKind::kHook) {
      if (fault.system.empty()) return;
      const auto system = find_system_by(cluster_, fault.system);
      if (!system) report_.add(fault.position, "{}", system.error().message);
      return;
    }
    const auto chosen = process_nodes(cluster_, fault, nodes);
    if (!chosen) report_.add(fault.position, "{}", chosen.error().message);
  }

  void check_expression(const Expression& expression) {
    check_labels(expression, cluster_, names_of(experiment_.select), report_);
    if (expression.empty()) return;
    for_each_node(expression.root(), [&](const ExprNode& node) {
      const auto* aggregate = std::get_if<AggregateExpr>(&node.value);
      if (aggregate == nullptr) return;
      for (const auto& [family, kind, name] : {std::tuple(signals::kWriteFamily, LoadKind::kWrites, "writes"),
                                               std::tuple(signals::kLaunchFamily, LoadKind::kLaunches, "launches")}) {
        if (!family.has(aggregate->signal) ||
            std::ranges::count(experiment_.clients, kind, &ExperimentClient::kind) > 0)
          continue;
        report_.add_in({expression.text(), expression.position()}, node.column - 1,
                       "signal '{}' has no source; add a [[client]] of kind \"{}\"", aggregate->signal, name);
      }
      const auto reads = [](const ExperimentClient& client) { return contains(client.also, ClientKind::kReads); };
      if (aggregate->signal == signals::kReadSucceeds && std::ranges::none_of(experiment_.clients, reads)) {
        report_.add_in({expression.text(), expression.position()}, node.column - 1,
                       "signal '{}' has no source; set also = [\"reads\"] in the [[client]]", aggregate->signal);
      }
    });
  }

  const Experiment& experiment_;
  const Cluster& cluster_;
  TomlReport& report_;
  LiveCluster leader_;
  std::map<std::string, NodeSet> named_;
  std::set<std::string> unsettled_;  // selections that depend on a leader or are invalid
};

}  // namespace

Status check_against(const Experiment& experiment, const Cluster& cluster) {
  TomlReport report(experiment.written_text, experiment.path);
  Checker(experiment, cluster, report).check();
  if (report.empty()) return {};
  return fail(RefusalCode::kNeedsNotMet, "{}", report.status().error().message);
}

}  // namespace zq
