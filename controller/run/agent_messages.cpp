#include "controller/run/agent_messages.h"

#include <netinet/in.h>

#include <nlohmann/json.hpp>

#include "agent/api/arm_codec.h"
#include "agent/api/process_codec.h"
#include "agent/api/schedule_codec.h"
#include "agent/base/capability.h"
#include "agent/base/json.h"
#include "agent/base/list.h"
#include "agent/base/schedule.h"
#include "controller/verify/path_matrix.h"
#include "results/store/message_json.h"

namespace zq {
namespace {

std::uint8_t protocol_number(const std::string& protocol) {
  if (protocol == "tcp") return IPPROTO_TCP;
  if (protocol == "udp") return IPPROTO_UDP;
  return 0;
}

void exempt_control_path(const ControlPath& control, ArmOrder& order) {
  for (const std::uint16_t port : control.ports)
    order.exempt.push_back({.prefix = {}, .any_address = true, .protocol = IPPROTO_TCP, .port = port});
  if (!control.tunnels) return;
  for (const auto& [server, port] : *control.tunnels)
    order.exempt.push_back(
        {.prefix = IpPrefix::host(server), .any_address = false, .protocol = IPPROTO_TCP, .port = port});
}

// Returns the planned filter rule that the packet counters in `window` belong to, or null.
const FaultSegment* planned_segment(const Plan& plan, NodeId node, const zonequake::WindowEvidence& window) {
  for (const ScheduleEntry& entry : plan.schedules[node].entries) {
    const auto direction = static_cast<Direction>(window.direction());
    if (entry.direction != direction || entry.peer != window.group()) continue;
    if (window.segment() < entry.segments.size()) return &entry.segments[window.segment()];
  }
  return nullptr;
}

}  // namespace

ArmRequests arm_requests(const Cluster& cluster, const Plan& plan, const zonequake::RunRef& run,
                         const ArmSettings& settings, const ControlPath& control) {
  ArmOrder common;
  common.run = run.run();
  common.epoch = run.epoch();
  common.groups = plan.group_count();
  common.external = plan.external_ids;
  common.probe_rate = settings.probe_rate.value_or(kProbeRate);
  common.probe_port = settings.probe_port;
  common.flow_seed = choose_flow_seed(cluster, plan, run.run(), settings.probe_port);
  common.lease = settings.lease;
  common.orphan = settings.orphan;
  common.address_map = plan.address_map;
  for (const Exemption& exemption : cluster.exempt) {
    common.exempt.push_back({.prefix = exemption.prefix.value_or(IpPrefix{}),
                             .any_address = !exemption.prefix,
                             .protocol = protocol_number(exemption.protocol),
                             .port = exemption.port});
  }
  if (!plan.cuts_control) exempt_control_path(control, common);
  ArmRequests requests{.common = to_wire(common), .own = {}};
  requests.common.set_control_is_cut(plan.cuts_control);
  requests.common.set_filters_loopback(std::ranges::any_of(plan.faults, &PlannedFault::is_of_dns));
  for (const NodeSchedule& schedule : plan.schedules) {
    ArmOrder own;
    own.group = schedule.group;
    for (const bool v4 : {true, false}) {
      const auto address = cluster.nodes[schedule.node].host(v4);
      if (!address) continue;
      own.own.push_back(*address);
      for (const NodeId target : schedule.path_targets) {
        const Node& peer = cluster.nodes[target];
        if (const auto there = cluster.address_between(schedule.node, target, v4)) {
          own.targets.push_back({.node = peer.name,
                                 .address = *there,
                                 .group = plan.schedules[target].group,
                                 .agentless = !peer.has_agent(),
                                 .tcp_port = peer.tcp_probe_port});
        }
      }
    }
    if (!cluster.networks.empty()) {  // the node is probed in each of them
      for (const IpPrefix& host : cluster.nodes[schedule.node].addresses) add_once(own.own, host.address());
    }
    requests.own.push_back(to_wire(own));
  }
  return requests;
}

zonequake::Disconnection disconnection_of(const Cluster& cluster, const Plan& plan, std::uint32_t stage) {
  zonequake::Disconnection disconnection;
  if (plan.disconnected.empty()) return disconnection;
  for (const auto& [node, from] : plan.disconnected) disconnection.add_nodes(cluster.nodes[node].name);
  for (std::size_t i = 1; i + 1 < plan.phases.size(); ++i) {
    for (const MeasureWindow& window : measure_windows(plan, plan.phases[i])) {
      zonequake::PathCount& first = *disconnection.add_counts();
      first.set_at_ns(window.from.count());
      first.set_begins_stage(stage++);
      disconnection.add_counts()->set_at_ns(window.until.count());
    }
  }
  return disconnection;
}

std::vector<zonequake::LoadRequest> load_requests(const Plan& plan, const zonequake::RunRef& run, MonoTime fault_at,
                                                  const std::vector<ClockEstimate>& clocks,
                                                  const std::vector<AgentStep>& steps,
                                                  const zonequake::Disconnection& disconnection) {
  // The nodes of a group have the same fault schedule, except for the start time on their own clocks.
  std::vector<zonequake::LoadRequest> of_groups(plan.groups.size());
  for (std::size_t group = 0; group < plan.groups.size(); ++group) {
    const NodeSchedule& schedule = plan.schedules[plan.groups[group].front()];
    *of_groups[group].mutable_run() = run;
    *of_groups[group].mutable_schedule() =
        to_wire(FaultSchedule{.entries = schedule.entries, .impairments = plan.impairments});
  }
  std::vector<zonequake::LoadRequest> requests;
  requests.reserve(plan.schedules.size());
  for (const NodeSchedule& schedule : plan.schedules) {
    requests.push_back(of_groups[schedule.group]);
    requests.back().mutable_schedule()->set_start_mono_ns(to_ns(fault_at + clocks[schedule.node].offset));
    if (disconnection.nodes().empty()) continue;
    *requests.back().mutable_disconnection() = disconnection;
    requests.back().mutable_disconnection()->set_until_mono_ns(
        to_ns(fault_at + clocks[schedule.node].offset + plan.phases.back().from));
  }
  for (const AgentStep& step : steps) {
    *requests[step.node].add_processes() = to_wire(ProcessAction{.verb = step.verb,
                                                                 .unit = step.target.unit,
                                                                 .cgroup = step.target.cgroup,
                                                                 .at = fault_at + clocks[step.node].offset + step.at,
                                                                 .pod = step.target.pod,
                                                                 .disk = step.target.disk});
  }
  return requests;
}

std::vector<FaultEvidenceRecord> evidence_records(const Cluster& cluster, const Plan& plan, NodeId node,
                                                  const zonequake::EvidenceReply& reply, Nanos offset) {
  std::vector<FaultEvidenceRecord> records;
  for (const zonequake::WindowEvidence& window : reply.windows()) {
    FaultEvidenceRecord& record = records.emplace_back();
    record.node = cluster.nodes[node].name;
    record.reported = window;
    to_controller_time(record.reported, offset);
    if (const FaultSegment* segment = planned_segment(plan, node, window)) {
      record.scope = to_string(segment->scope);
      record.requested = to_string(*segment, plan.impairments);
    }
  }
  return records;
}

std::vector<QueueRecord> queue_records(const Cluster& cluster, const Plan& plan, NodeId node,
                                       const zonequake::EvidenceReply& reply) {
  std::vector<QueueRecord> records;
  for (const zonequake::QueueEvidence& queue : reply.queues()) {
    QueueRecord& record = records.emplace_back();
    record.node = cluster.nodes[node].name;
    record.reported = queue;
    if (queue.impairment() < plan.impairments.size()) {
      const Impairment& impairment = plan.impairments[queue.impairment()];
      record.requested = to_string(impairment);
      record.rate_bps = impairment.rate_bps;
    }
  }
  return records;
}

std::vector<ProcessRecord> process_records(const std::string& node, const zonequake::ProcessReply& reply,
                                           Nanos offset) {
  std::vector<ProcessRecord> records;
  const auto local = [&](std::int64_t agent_ns) {
    return agent_ns == 0 ? std::nullopt : std::optional(agent_ns - offset.count());
  };
  for (const zonequake::ProcessResult& result : reply.results()) {
    const zonequake::ProcessAction& action = result.action();
    ProcessRecord& record = records.emplace_back();
    record.node = node;
    record.step = action.verb();
    const std::optional<ProcessVerb> verb = find_process_verb(action.verb());
    record.heals = verb && undoes(*verb);
    record.target = action.unit().empty() ? action.cgroup() : action.unit();
    if (!action.pod().empty()) record.target = "pod " + action.pod();
    if (record.target.empty() && !action.disk().empty()) record.target = "disk " + action.disk();
    if (record.target.empty()) record.target = "the node's containers";
    record.began_mono_ns = local(result.began_mono_ns());
    record.done_mono_ns = local(result.done_mono_ns());
    record.planned_mono_ns = local(action.at_mono_ns()).value_or(record.began_mono_ns.value_or(0));
    record.by_agent = true;
    record.processes = result.processes();
    record.error = result.error();
  }
  return records;
}

std::string capabilities_text(const zonequake::DescribeReply& reply) {
  auto list = nlohmann::json::array();
  for (const zonequake::Capability& capability : reply.capabilities()) {
    list.push_back({{"name", capability.name()}, {"present", capability.present()}, {"text", capability.text()}});
  }
  return json_line(list);
}

std::set<std::string> capability_names(const zonequake::DescribeReply& reply) {
  std::set<std::string> names;
  for (const zonequake::Capability& capability : reply.capabilities()) {
    if (capability.present()) names.insert(capability.name());
  }
  return names;
}

}  // namespace zq
