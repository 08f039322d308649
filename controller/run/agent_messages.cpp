#include "controller/run/agent_messages.h"

#include <netinet/in.h>

#include <nlohmann/json.hpp>

#include "agent/api/arm_codec.h"
#include "agent/api/process_codec.h"
#include "agent/api/programme_codec.h"
#include "agent/base/capability.h"
#include "agent/base/programme.h"
#include "controller/verify/path_matrix.h"
#include "results/store/message_json.h"

namespace zq {
namespace {

std::uint8_t protocol_number(const std::string& protocol) {
  if (protocol == "tcp") return IPPROTO_TCP;
  if (protocol == "udp") return IPPROTO_UDP;
  return 0;
}

// The segment of the plan that the evidence is about.
const FaultSegment* planned_segment(const Plan& plan, NodeId node,
                                    const zonequake::WindowEvidence& window) {
  for (const ProgrammeEntry& entry : plan.programmes[node].entries) {
    const auto direction = static_cast<Direction>(window.direction());
    if (entry.direction != direction || entry.peer != window.group()) continue;
    if (window.segment() < entry.segments.size()) return &entry.segments[window.segment()];
  }
  return nullptr;
}

}  // namespace

std::vector<zonequake::ArmRequest> arm_requests(const Cluster& cluster, const Plan& plan,
                                                const zonequake::RunRef& run,
                                                const ArmSettings& settings) {
  // What is the same on every node is written once and copied.
  ArmOrder common;
  common.run = run.run();
  common.epoch = run.epoch();
  common.groups = plan.group_count();
  common.external = plan.external_ids;
  common.probe_rate = settings.probe_rate;
  common.probe_port = settings.probe_port;
  common.flow_seed = choose_flow_seed(cluster, plan, run.run(), settings.probe_port);
  common.lease = settings.lease;
  common.orphan = settings.orphan;
  common.book = plan.address_book;
  for (const Exemption& exemption : cluster.exempt) {
    common.exempt.push_back({.prefix = exemption.prefix.value_or(IpPrefix{}),
                             .any_address = !exemption.prefix,
                             .protocol = protocol_number(exemption.protocol),
                             .port = exemption.port});
  }
  zonequake::ArmRequest written = to_wire(common);
  written.set_control_is_cut(plan.cuts_control);
  std::vector<zonequake::ArmRequest> requests;
  requests.reserve(plan.programmes.size());
  for (const NodeProgramme& programme : plan.programmes) {
    ArmOrder own;
    own.group = programme.group;
    for (const bool v4 : {true, false}) {
      const auto address = cluster.nodes[programme.node].host(v4);
      if (!address) continue;
      own.own.push_back(*address);
      for (const NodeId target : programme.path_targets) {
        const Node& peer = cluster.nodes[target];
        if (const auto there = peer.host(v4)) {
          own.targets.push_back({.node = peer.name,
                                 .address = *there,
                                 .group = plan.programmes[target].group,
                                 .agentless = !peer.has_agent(),
                                 .tcp_port = peer.answers_on});
        }
      }
    }
    requests.emplace_back(written).MergeFrom(to_wire(own));
  }
  return requests;
}

zonequake::Severance severance_of(const Cluster& cluster, const Plan& plan, std::uint32_t stage) {
  zonequake::Severance severance;
  if (plan.severed.empty()) return severance;
  for (const auto& [node, from] : plan.severed) severance.add_nodes(cluster.nodes[node].name);
  for (std::size_t i = 1; i + 1 < plan.phases.size(); ++i) {
    for (const MeasureWindow& window : measure_windows(plan, plan.phases[i])) {
      zonequake::PathCount& first = *severance.add_counts();
      first.set_at_ns(window.from.count());
      first.set_begins_stage(stage++);
      severance.add_counts()->set_at_ns(window.until.count());
    }
  }
  return severance;
}

std::vector<zonequake::LoadRequest> load_requests(const Plan& plan, const zonequake::RunRef& run,
                                                  MonoTime fault_at,
                                                  const std::vector<ClockEstimate>& clocks,
                                                  const std::vector<AgentStep>& steps,
                                                  const zonequake::Severance& severance) {
  // The nodes of a group have the same programme, but for the clock.
  std::vector<zonequake::LoadRequest> of_groups(plan.groups.size());
  for (std::size_t group = 0; group < plan.groups.size(); ++group) {
    const NodeProgramme& programme = plan.programmes[plan.groups[group].front()];
    *of_groups[group].mutable_run() = run;
    *of_groups[group].mutable_programme() =
        to_wire(Programme{.entries = programme.entries, .impairments = plan.impairments});
  }
  std::vector<zonequake::LoadRequest> requests;
  requests.reserve(plan.programmes.size());
  for (const NodeProgramme& programme : plan.programmes) {
    requests.push_back(of_groups[programme.group]);
    requests.back().mutable_programme()->set_start_mono_ns(
        to_ns(fault_at + clocks[programme.node].offset));
    if (severance.nodes().empty()) continue;
    *requests.back().mutable_severance() = severance;
    requests.back().mutable_severance()->set_until_mono_ns(
        to_ns(fault_at + clocks[programme.node].offset + plan.phases.back().from));
  }
  for (const AgentStep& step : steps) {
    *requests[step.node].add_processes() =
        to_wire(ProcessAction{.verb = step.verb,
                              .unit = step.target.unit,
                              .cgroup = step.target.cgroup,
                              .at = fault_at + clocks[step.node].offset + step.at});
  }
  return requests;
}

std::vector<FaultEvidenceRecord> evidence_records(const Cluster& cluster, const Plan& plan,
                                                  NodeId node,
                                                  const zonequake::EvidenceReply& reply,
                                                  Nanos offset) {
  std::vector<FaultEvidenceRecord> records;
  for (const zonequake::WindowEvidence& window : reply.windows()) {
    FaultEvidenceRecord& record = records.emplace_back();
    record.node = cluster.nodes[node].name;
    record.told = window;
    to_controller_time(record.told, offset);
    if (const FaultSegment* segment = planned_segment(plan, node, window)) {
      record.scope = to_string(segment->scope);
      record.asked = to_string(*segment, plan.impairments);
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
    record.told = queue;
    if (queue.impairment() < plan.impairments.size()) {
      const Impairment& impairment = plan.impairments[queue.impairment()];
      record.asked = to_string(impairment);
      record.rate_bps = impairment.rate_bps;
    }
  }
  return records;
}

std::vector<ProcessRecord> process_records(const std::string& node,
                                           const zonequake::ProcessReply& reply, Nanos offset) {
  std::vector<ProcessRecord> records;
  const auto local = [&](std::int64_t agent_ns) {
    return agent_ns == 0 ? std::nullopt : std::optional(agent_ns - offset.count());
  };
  for (const zonequake::ProcessResult& result : reply.results()) {
    const zonequake::ProcessAction& action = result.action();
    ProcessRecord& record = records.emplace_back();
    record.node = node;
    record.step = action.verb();
    record.target = action.unit().empty() ? action.cgroup() : action.unit();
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
  for (const zonequake::Capability& one : reply.capabilities()) {
    list.push_back({{"name", one.name()}, {"present", one.present()}, {"text", one.text()}});
  }
  return list.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::set<std::string> capability_names(const zonequake::DescribeReply& reply) {
  std::set<std::string> names;
  for (const zonequake::Capability& one : reply.capabilities()) {
    if (one.present()) names.insert(one.name());
  }
  return names;
}

}  // namespace zq
