#include "controller/run/settlement.h"

#include <algorithm>
#include <iterator>
#include <set>

#include "agent/base/list.h"
#include "agent/base/network_changes.h"
#include "controller/run/agent_messages.h"
#include "controller/run/causes/log_collection.h"
#include "controller/run/undeclared.h"
#include "controller/verify/evidence.h"
#include "controller/verify/exempted.h"
#include "controller/verify/fresh_contact.h"
#include "controller/verify/gateways.h"
#include "controller/verify/impairment_witness.h"
#include "controller/verify/process_witness.h"
#include "controller/verify/unattributed.h"

namespace zq {
namespace {

constexpr Nanos kEvidenceTimeout = std::chrono::seconds(3);
// An agent that is still alive this long after a process step (such as a kill) was due is assumed to have executed it.
constexpr Nanos kSurelyTaken = std::chrono::seconds(2);

// Compares a node's network configuration before and after the run. Leftovers of zonequake make the run invalid.
// Changes by other programs are only noted; if one affects an active fault, the agent reports a violation.
void compare_network(const RunContext& run, const NodeRecord& node, const zonequake::DisarmReply& disarmed) {
  NetworkChanges changes;
  if (!node.dump_before.empty()) changes = changes_between(node.dump_before, node.dump_after);
  // A restarted agent forgets the changes it saw, so the network configurations before and after are compared too.
  std::set<std::string> others(disarmed.other_changes().begin(), disarmed.other_changes().end());
  others.insert(changes.others.begin(), changes.others.end());
  for (const std::string& change : others) {
    run.log.event(EventKind::kNote, "changed by another program during the run: " + change, node.name);
  }
  for (const std::string& dead : disarmed.dead()) {
    run.log.event(EventKind::kNote, "killed and not restarted: " + dead, node.name);
  }
  changes.left.insert(changes.left.end(), disarmed.left().begin(), disarmed.left().end());
  if (changes.left.empty()) return;
  run.log.invalidate({FindingCode::kNotRestored,
                      fmt::format("{} was not fully restored: {}", node.name, fmt::join(changes.left, "; ")),
                      node.name});
}

// Returns whether the node was halted. `zonequake halt` has then already reported the node's state to the user.
template <class Reply>
bool was_halted(const Result<Reply>& reply) {
  return !reply && reply.error().code == ErrorCode::kCancelled;
}

// Looks for traffic that only the gates of the lost and new nodes could have filtered.
void settle_churn(const RunContext& run, Watch& watch, const Plan& plan, const UnattributedTraffic& traffic) {
  if (auto refused = watch.churn().review(/*is_last=*/true)) run.log.invalidate(std::move(*refused));
  const auto& rule = watch.churn().rule();
  if (!rule) return;
  run.log.merge(traffic.find_multicast(plan, run.cluster, rule->untreated()));
  for (const auto& [address, holders] : watch.addresses()->shared()) {
    const Status filtered = rule->check_shared(address, holders, traffic.has_peer(address));
    if (!filtered) run.log.invalidate({FindingCode::kChurnRefused, filtered.error().message});
  }
}

std::map<NodeId, zonequake::EvidenceReply> take_evidence(const RunContext& run, Watch& watch, const Plan& plan,
                                                         const FaultInForce* fault, bool completed) {
  ExemptedTraffic exempted;
  UnattributedTraffic unattributed;
  std::map<NodeId, zonequake::EvidenceReply> counters;
  if (fault != nullptr) counters = fault->counters;
  const auto replies = run.fleet.meters().read_evidence(watch.allow(kEvidenceTimeout));
  for (std::size_t i = 0; i < replies.size(); ++i) {
    const std::string& name = run.cluster.nodes[i].name;
    if (replies[i]) {
      counters[static_cast<NodeId>(i)] = *replies[i];
      exempted.add(name, *replies[i]);
      unattributed.add(name, *replies[i]);
      run.log.merge(assess_counters(name, *replies[i]));
    } else if (run.fleet.has_agent(i) && !watch.has_lost(name) && !was_halted(replies[i]) && fault != nullptr &&
               !watch.excuse(i, replies[i].error())) {
      run.log.invalidate({FindingCode::kGateFailed,
                          fmt::format("cannot read the packet counters of {}: {}", name, replies[i].error().message),
                          name});
    }
  }
  settle_churn(run, watch, plan, unattributed);
  // For lost and halted nodes, use their last packet counters. Filter rules planned for after the heal prove nothing.
  const PacketCounters counted(run, plan, counters);
  if (fault != nullptr && !counted.evidence.empty()) {
    counted.record(run.recorder);
    run.log.event(EventKind::kFault, fault_start(fault->at, counted.evidence).to_string());
  }
  for (const std::string& line : exempted.lines(run.cluster)) run.log.event(EventKind::kFault, line);
  for (const std::string& line : unattributed.lines()) run.log.event(EventKind::kExternalTraffic, line);
  if (const auto& addresses = watch.addresses()) {
    run.log.merge(unattributed.findings(plan, run.cluster, addresses->left_out(), run.hub.systems().unlisted()));
    run.log.merge(assess_ungated(plan, addresses->ungated()));
    run.log.merge(find_undeclared(run, plan, *addresses, counters));
    run.log.merge(assess_shared_addresses(plan, run.cluster, addresses->shared(), counters));
  }
  if (fault != nullptr) run.log.merge(assess_gateways(run.cluster, plan, counters));
  run.log.merge(assess_queues(counted.queues));
  if (fault != nullptr && completed) {
    run.log.merge(assess_gates(plan, run.cluster, fault->at, counted.evidence, run.log.paths(),
                               run.log.findings().nodes(FindingCode::kNodeLost)));
    for (const auto& [system, contacts] : run.hub.systems().contacts()) {
      run.log.merge(assess_contacts(plan, run.cluster, fault->at, system, contacts, counters));
    }
    if (run.options.repeat) run.log.merge(exempted.assess_spared(run.cluster, run.options.repeat->spared));
    run.log.merge(assess_offload(plan, counted.evidence));
    run.log.merge(assess_shaping(counted.evidence, counted.queues));
  }
  return counters;
}

// Collects the results of the process steps (such as kills) from the agents that answer.
std::vector<ProcessRecord> take_process_steps(const RunContext& run, const Watch& watch,
                                              const std::vector<AgentStep>& steps, MonoTime fault_at, bool completed) {
  std::vector<ProcessRecord> all;
  if (steps.empty()) return all;
  const auto replies = run.fleet.meters().read_process_results(watch.allow(kEvidenceTimeout));
  const auto health = run.fleet.streams().health();
  for (std::size_t i = 0; i < replies.size(); ++i) {
    const std::string& name = run.cluster.nodes[i].name;
    if (std::ranges::find(steps, i, &AgentStep::node) == steps.end()) continue;
    if (was_halted(replies[i])) continue;
    const auto report_stopped = [&](const std::vector<std::string>& stopped) {
      if (stopped.empty()) return;
      run.log.invalidate({FindingCode::kNotRestored,
                          fmt::format("may still be stopped: {} on {}", fmt::join(stopped, ", "), name), name});
    };
    if (!replies[i]) {
      const Nanos heard = health[i].last_reply.value_or(fault_at) - fault_at;
      report_stopped(may_be_stopped(steps, static_cast<NodeId>(i), heard, run.clock.now() - fault_at));
      if (watch.has_lost(name)) continue;
      run.log.invalidate(
          {FindingCode::kStepNotConfirmed,
           fmt::format("cannot read the results of the process faults on {}: {}", name, replies[i].error().message),
           name});
      continue;
    }
    const auto records = process_records(name, *replies[i], Nanos{run.records.nodes()[i].clock_offset_ns});
    for (const ProcessRecord& record : records) run.recorder.put("a process action", &Store::put_process, record);
    if (completed) run.log.merge(assess_steps(records));
    report_stopped(not_back_yet(records));
    all.insert(all.end(), records.begin(), records.end());
  }
  return all;
}

void take_witnesses(const RunContext& run, const Plan& plan, const FaultInForce& fault, const HookTargets& targets,
                    std::vector<ProcessRecord> steps) {
  std::ranges::move(fault.steps->records(), std::back_inserter(steps));
  ProcessEvidence evidence{
      .fault_at = fault.at, .clock_uncertainty = Nanos{run.records.run().uncertainty_ns}, .steps = std::move(steps)};
  run.hub.liveness().add_to(evidence);
  evidence.silent_agents = targets.silences();
  ProcessWitnesses found = find_process_witnesses(plan, run.cluster, evidence);
  for (const auto& [node, text] : found.witnesses) run.log.event(EventKind::kProcess, text, node);
  run.log.merge(std::move(found.findings));
}

// Evaluates the network path measurements that were waiting for the counters of disconnected agents.
void take_disconnected(const RunContext& run, Watch& watch, const Plan& plan, const FaultInForce& fault) {
  if (!watch.disconnected().take_in()) {
    run.log.add(
        {FindingCode::kObservationsLost, "some disconnected agents did not deliver all their buffered observations"});
  }
  for (const DisconnectedAgents::KeptStage& kept : watch.disconnected().take_stages()) {
    run.take_stage(plan, fault.before.reference, kept.stage, kept.first, kept.last);
  }
}

void find_dead_processes(const RunContext& run) {
  const auto processes = run.site.status();
  if (!processes) return;  // a missing testbed is reported elsewhere
  for (const Site::ProcessInfo& process : *processes) {
    if (process.alive || process.name == kTestbedAgent) continue;
    run.log.event(EventKind::kNote, fmt::format("process {} is no longer running", process.name), process.node);
  }
}

void disarm(const RunContext& run, Watch& watch) {
  run.listener.step("disarming");
  const auto disarmed = run.fleet.faults().disarm(watch.allow(FaultControl::kDisarmTimeout));
  std::vector<NodeRecord> nodes = run.records.nodes();
  for (std::size_t i = 0; i < disarmed.size(); ++i) {
    NodeRecord& node = nodes[i];
    if (node.agentless()) continue;
    if (!disarmed[i]) {
      // The node was never armed, or it is away, which has already been reported.
      if (node.dump_before.empty() || run.fleet.streams().is_away(i)) continue;
      if (watch.churn().excuse(i, disarmed[i].error())) continue;
      run.log.invalidate({FindingCode::kHealFailed,
                          fmt::format("cannot detach the packet filter of {} ({}); it passes all traffic, and the "
                                      "agent removes the filter at its next start",
                                      node.name, disarmed[i].error().message),
                          node.name});
      continue;
    }
    node.dump_after = disarmed[i]->dump();
    compare_network(run, node, *disarmed[i]);
  }
  run.records.put_nodes(std::move(nodes));
}

}  // namespace

PacketCounters::PacketCounters(const RunContext& run, const Plan& plan,
                               const std::map<NodeId, zonequake::EvidenceReply>& replies) {
  for (const auto& [node, reply] : replies) {
    // The fault schedule was loaded with this clock offset, so the agent's times convert back exactly.
    const Nanos offset{run.records.nodes()[node].clock_offset_ns};
    std::ranges::move(evidence_records(run.cluster, plan, node, reply, offset), std::back_inserter(evidence));
    std::ranges::move(queue_records(run.cluster, plan, node, reply), std::back_inserter(queues));
  }
}

void PacketCounters::record(Recorder& recorder) const {
  recorder.put("evidence", &Store::put_evidence, evidence);
  recorder.put("queues", &Store::put_queues, queues);
}

std::vector<std::string> may_be_stopped(const std::vector<AgentStep>& steps, NodeId node, Nanos heard, Nanos now) {
  std::vector<std::string> found;
  for (const AgentStep& step : steps) {
    if (step.node != node || undoes(step.verb) || step.at > now) continue;
    // Without an undo step on the agent, the unit or cgroup is restarted by something else or not at all.
    const auto back = std::ranges::find_if(steps, [&](const AgentStep& other) {
      return other.node == node && other.at >= step.at && other.target.unit == step.target.unit &&
             other.target.cgroup == step.target.cgroup && undoes(other.verb);
    });
    if (back == steps.end() || back->at + kSurelyTaken <= heard) continue;
    const ProcessTarget& target = step.target;
    add_once(found, !target.unit.empty()     ? "unit " + target.unit
                    : !target.pod.empty()    ? "pod " + target.pod
                    : !target.cgroup.empty() ? "cgroup " + target.cgroup
                    : !target.disk.empty()   ? "disk " + target.disk
                                             : "containers and virtual machines");
  }
  return found;
}

std::vector<std::string> not_back_yet(const std::vector<ProcessRecord>& steps) {
  std::vector<std::string> targets;
  for (const ProcessRecord& step : steps) {
    if (step.heals && step.began_mono_ns && !step.done_mono_ns) add_once(targets, step.target);
  }
  return targets;
}

std::map<NodeId, zonequake::EvidenceReply> settle(const RunContext& run, Watch& watch, const Preparation& preparation,
                                                  const FaultInForce* fault, bool completed) {
  if (fault != nullptr) take_disconnected(run, watch, preparation.plan, *fault);
  auto counters = take_evidence(run, watch, preparation.plan, fault, completed);
  if (fault != nullptr) {
    auto steps = take_process_steps(run, watch, preparation.steps.agents, fault->at, completed);
    if (completed) take_witnesses(run, preparation.plan, *fault, watch.hook_targets(), std::move(steps));
  }
  watch.take_pushed_paths();
  find_dead_processes(run);
  if (fault != nullptr) record_logs(run, watch, fault->before.logs, fault->at);
  watch.hook_targets().report_missing(completed);
  disarm(run, watch);
  return counters;
}

}  // namespace zq
