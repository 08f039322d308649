#include "controller/plan/capabilities.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string>
#include <string_view>

#include "agent/base/capability.h"
#include "controller/plan/faults.h"
#include "experiments/format/experiment/client_nodes.h"
#include "experiments/format/refusal.h"

namespace zq {

namespace {

// Names what a node lacks if it has neither capability::kNetem nor kDelayLine. Either one would be enough.
constexpr const char* kNetemOrLine = "netem and no delay-line";

// Maps (missing capability, purpose) to the nodes that lack it.
using MissingCapabilities = std::map<std::pair<std::string, std::string>, std::vector<NodeId>>;

// Explains the capabilities that an agent lacks because of how it is installed.
const char* reason_for(const std::string& missing) {
  if (missing == capability::kHost) {
    return "; an agent in a pod depends on the kubelet and the container runtime, and could not bring them back; "
           "install the agent's package on the node, or use a hook";
  }
  if (missing != capability::kPodProcesses) return "";
  return "; the guardian, which undoes the fault if the agent dies, must outlive the agent's pod; install the Helm "
         "chart with --set agent.processFaults=true";
}

class CapabilityCheck {
 public:
  CapabilityCheck(const PlanInput& input, const Plan& plan) : input_(input), plan_(plan) {}

  Status run() {
    for (const NodeSchedule& schedule : plan_.schedules) {
      if (!schedule.has_agent) continue;
      for (const ScheduleEntry& entry : schedule.entries) {
        for (const FaultSegment& segment : entry.segments) {
          check_segment(schedule.node, entry.direction, segment);
        }
      }
    }
    // A testbed controls its processes itself, so its agents need no capability for that.
    if (!input_.cluster.testbed) {
      for (const ProcessStep& step : plan_.processes) check_step(step);
    }
    for (const ExperimentClient& client : input_.experiment.clients) check_client(client);
    if (missing_.empty()) return {};
    std::string text;
    for (auto& [what, nodes] : missing_) {
      nodes.erase(std::unique(nodes.begin(), nodes.end()), nodes.end());
      text += fmt::format("\n  {}: no {}, which {} needs", list_nodes(input_.cluster, nodes, kNodesShown), what.first,
                          what.second);
      text += reason_for(what.first);
    }
    return fail(RefusalCode::kCapabilityMissing,
                "{}: some nodes lack capabilities that the experiment needs (run `zonequake agents doctor` for "
                "details):{}",
                input_.experiment.path, text);
  }

 private:
  void need(NodeId node, const char* piece, const std::string& purpose) {
    if (!input_.capabilities[node].contains(piece)) missing_[{piece, purpose}].push_back(node);
  }

  void check_segment(NodeId node, Direction direction, const FaultSegment& segment) {
    need(node, capability::kGate, "every network fault");
    if (segment.scope.pod_set != 0) need(node, capability::kPodNetwork, "a network fault on pods");
    if (segment.treatment == Treatment::kReject) need(node, capability::kReject, "reject = true");
    if (segment.treatment == Treatment::kForget) need(node, capability::kReject, "a failover");
    if (segment.treatment != Treatment::kImpair) return;
    const Impairment& impairment = plan_.impairments[segment.impairment];
    for_each_field([&](const auto& field) {
      if (field.set_in(impairment)) check_means(node, direction, field.means, field.key);
    });
  }

  // Records the capabilities that the node lacks for one impairment. `key` is that impairment's key in the file.
  void check_means(NodeId node, Direction direction, Means means, std::string_view key) {
    std::string_view purpose = key;
    if (means == Means::kRate) purpose = "a rate";
    if (means == Means::kDelay) {
      purpose =
          direction == Direction::kEgress ? "a delay of packets that it sends" : "a delay of packets that it receives";
    }
    for (const char* piece : missing_pieces(input_.capabilities[node], direction, means)) {
      missing_[{piece, std::string(purpose)}].push_back(node);
    }
  }

  // check_against() reports invalid clients, so they are skipped here.
  void check_client(const ExperimentClient& client) {
    const auto nodes = client_nodes(input_.cluster, input_.experiment, client);
    for (const NodeId node : nodes.value_or(NodeSet{})) {
      need(node, capability::kLoadProgram, "[[client]]");
    }
  }

  void check_step(const ProcessStep& step) {
    if (!step.hook.empty()) return;
    const bool agents_in_pods = input_.cluster.workload_traits().hosts_agents;
    for (const NodeId node : step.nodes) {
      if (step.pods.contains(node)) {
        need(node, capability::kPodProcesses, "a process fault on pods");
        continue;
      }
      if (agents_in_pods) need(node, capability::kHost, "a process fault outside pods");
      if (const char* const piece = facts_of(step.verb).needs) need(node, piece, std::string(step.name()));
      if (step.component != nullptr || uses_unit(step, node)) {
        need(node, capability::kSystemd, "a process fault on a systemd unit");
      }
    }
  }

  [[nodiscard]] bool uses_unit(const ProcessStep& step, NodeId node) const {
    return std::ranges::any_of(input_.cluster.systems, [&](const SystemSpec& system) {
      if (system.unit_on(input_.cluster.nodes[node]).empty() || (!step.system.empty() && step.system != system.name)) {
        return false;
      }
      const auto nodes = system.nodes.resolve(input_.cluster, {}, nullptr);
      return nodes && nodes->contains(node);
    });
  }

  const PlanInput& input_;
  const Plan& plan_;
  MissingCapabilities missing_;
};

}  // namespace

std::vector<const char*> missing_pieces(const std::set<std::string>& present, Direction direction, Means means) {
  const auto has = [&](const char* name) { return present.contains(name); };
  const bool netem = has(capability::kNetem) && has(capability::kQueues);
  std::vector<const char*> missing;
  switch (means) {
    case Means::kGate:
      break;  // needed by every fault
    case Means::kDelay:
      if (direction == Direction::kEgress) {
        if (!netem && !has(capability::kDelayLine)) missing.push_back(kNetemOrLine);
        break;
      }
      [[fallthrough]];
    case Means::kNetem:
      if (!netem) missing.push_back(capability::kNetem);
      break;
    case Means::kRate:
      for (const char* name : {capability::kHtb, capability::kQueues}) {
        if (!has(name)) missing.push_back(name);
      }
  }
  return missing;
}

Status check_capabilities(const PlanInput& input, const Plan& plan) {
  if (input.capabilities.empty()) return {};
  if (input.capabilities.size() != input.cluster.nodes.size()) {
    return fail(ErrorCode::kInternal, "got the capabilities of {} nodes, but the cluster has {}",
                input.capabilities.size(), input.cluster.nodes.size());
  }
  return CapabilityCheck(input, plan).run();
}

}  // namespace zq
