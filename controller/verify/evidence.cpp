#include "controller/verify/evidence.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "agent/api/protocol.h"
#include "agent/base/text.h"
#include "controller/plan/faults.h"
#include "controller/plan/scopes.h"
#include "controller/verify/path_matrix.h"
#include "results/records/records.h"

namespace zq {
namespace {

std::string path_name(const PathRecord& record) {
  return fmt::format("{} -> {} ({})", record.from, record.to, record.address);
}

// A fault that is shorter than this may start and end between two probes.
constexpr Nanos kSurelyProbed = std::chrono::seconds(1);
// An action of a process fault (kill, stop, ...) counts as late if it begins more than this after its planned time.
constexpr Nanos kLateStep = std::chrono::milliseconds(500);

// Identifies one timed filter rule (segment) between two node groups. Sender and receiver yield the same key.
struct BoundarySegment {
  GroupId from = 0, to = 0;
  Window window;
  std::string what;
  auto operator<=>(const BoundarySegment&) const = default;
};

// The packet counters of one filter rule, summed over all nodes at both ends.
struct RuleCounters {
  const FaultSegment* segment = nullptr;
  std::uint64_t dropped = 0, impaired = 0;
  std::uint64_t gray = 0, spared = 0;  // connections that a gray failure hit and spared
};
using Boundaries = std::map<BoundarySegment, RuleCounters>;

// The path probes between two node groups during the fault phases.
struct ProbeCounters {
  bool in_window = false;  // a probe was sent during a fault window
  std::uint64_t sent = 0, received = 0;
};
using ProbedBoundaries = std::map<std::pair<GroupId, GroupId>, ProbeCounters>;

BoundarySegment boundary_of(const Plan& plan, GroupId own, const ScheduleEntry& entry, const FaultSegment& segment) {
  const bool egress = entry.direction == Direction::kEgress;
  // Source and destination ports refer to the packet, so sender and receiver describe the filter rule alike.
  return {.from = egress ? own : entry.peer,
          .to = egress ? entry.peer : own,
          .window = segment.window,
          .what = to_string(segment, plan.impairments)};
}

// Fills `boundaries` with the planned filter rules and their packet counters. Returns the nodes that omitted a rule.
std::vector<std::string> nodes_without_evidence(const Plan& plan, const Cluster& cluster, const NodeIndex& nodes,
                                                const std::vector<FaultEvidenceRecord>& evidence,
                                                Boundaries& boundaries) {
  std::map<std::tuple<NodeId, bool, GroupId>, std::map<std::uint32_t, const FaultEvidenceRecord*>> reported;
  for (const FaultEvidenceRecord& record : evidence) {
    if (const auto node = nodes.find(record.node)) {
      reported[{*node, record.egress(), record.reported.group()}][record.reported.segment()] = &record;
    }
  }
  std::vector<std::string> missing;
  for (const NodeSchedule& schedule : plan.schedules) {
    bool complete = true;
    for (const ScheduleEntry& entry : schedule.entries) {
      const bool egress = entry.direction == Direction::kEgress;
      const auto& records = reported[{schedule.node, egress, entry.peer}];
      for (std::uint32_t i = 0; i < entry.segments.size(); ++i) {
        const auto found = records.find(i);
        if (found == records.end()) complete = false;
        // Rules for multicast and broadcast are skipped: they may see no traffic, and prove nothing about unicast.
        if (entry.segments[i].to_many) continue;
        RuleCounters& seen = boundaries[boundary_of(plan, schedule.group, entry, entry.segments[i])];
        seen.segment = &entry.segments[i];
        if (found == records.end()) continue;
        seen.dropped += found->second->reported.dropped_packets();
        seen.impaired += found->second->reported.impaired_packets();
        seen.gray += found->second->reported.gray_connections();
        seen.spared += found->second->reported.spared_connections();
      }
    }
    if (!complete) missing.push_back(cluster.nodes[schedule.node].name);
  }
  return missing;
}

std::string group_name(const Plan& plan, const Cluster& cluster, GroupId group) {
  if (plan.is_external(group)) return name_group(cluster, plan, group, 1);
  const auto& nodes = plan.groups[group];
  std::string name = "{";
  for (std::size_t i = 0; i < std::min<std::size_t>(nodes.size(), 4); ++i) {
    name += (i == 0 ? "" : " ") + cluster.nodes[nodes[i]].name;
  }
  if (nodes.size() > 4) name += fmt::format(" and {} more", nodes.size() - 4);
  return name + "}";
}

// Describes a path that should work but lost too many probes.
std::string describe_silence(const PathRecord& record) {
  if (record.received > 0 || record.tried.empty()) {
    return fmt::format(
        "{}: only {} of {} probes arrived on {}, which should be reachable; check the addresses in the "
        "cluster file, and that firewalls pass {}",
        record.stage, record.received, record.sent, path_name(record),
        record.tried.empty() ? fmt::format("UDP port {}", kPathPort) : record.tried);
  }
  return fmt::format("{}: {} answered none of {} {} from {}, so a partition cannot be verified there; {}", record.stage,
                     record.to, record.sent, record.tried, record.from,
                     record.tried == "pings"
                         ? "set one of its TCP ports in the cluster file, such as tcp_probe_port = 5432"
                         : "it neither accepted nor refused the connection: check the port and any firewall "
                           "on the path");
}

ProbedBoundaries probed_boundaries(const Plan& plan, const NodeIndex& nodes, const std::vector<PathRecord>& paths) {
  ProbedBoundaries probed;
  for (const PathRecord& path : paths) {
    const auto from = nodes.find(path.from), to = nodes.find(path.to);
    if (!from || !to || !path.stage.starts_with("during:")) continue;
    ProbeCounters& boundary = probed[{plan.schedules[*from].group, plan.schedules[*to].group}];
    boundary.in_window = boundary.in_window || path.sent_in_window > 0;
    boundary.sent += path.sent;
    boundary.received += path.received;
  }
  return probed;
}

// Returns whether the packets in this direction may all be responses to requests that the same fault dropped. That
// applies to faults on specific ports, and to a node without an agent, which sends no path probes.
bool requests_were_dropped(const Plan& plan, const Boundaries& boundaries, const BoundarySegment& boundary,
                           const RuleCounters& seen) {
  const Scope& scope = seen.segment->scope;
  if (!names_ports(scope) && plan.has_agent(boundary.from)) {
    return false;
  }
  return std::ranges::any_of(boundaries, [&](const auto& other) {
    const auto& [back, met] = other;
    return back.from == boundary.to && back.to == boundary.from && back.window == boundary.window &&
           met.segment->treatment == seen.segment->treatment && met.segment->scope == reversed(scope) &&
           met.dropped > 0;
  });
}

// External addresses and pods send no path probes, few nodes are name servers, and a store only answers.
bool may_be_idle(const Plan& plan, const BoundarySegment& boundary, const RuleCounters& seen) {
  const auto is_its_dns_fault = [&](const PlannedFault& fault) {
    return fault.is_of_dns() && fault.window.from <= boundary.window.from &&
           boundary.window.until <= fault.window.until;
  };
  const Scope& scope = seen.segment->scope;
  return plan.is_external(std::max(boundary.from, boundary.to)) || scope.pod_set != 0 ||
         seen.segment->treatment == Treatment::kForget ||
         (std::ranges::count(scope.source_ports, kDnsPort, &PortRange::first) > 0 &&
          std::ranges::any_of(plan.faults, is_its_dns_fault));
}

// Returns whether a fault on external addresses or pods, which may be idle, is proven by other means: it
// also applies between two groups of nodes, where it is checked, or it hit a packet between any pair of its groups.
// Two pairs belong to the same fault if they match the same packets at the same time and have a group in common.
bool is_proven_elsewhere(const Plan& plan, const Boundaries& boundaries, const BoundarySegment& boundary,
                         const RuleCounters& seen) {
  const FaultSegment& segment = *seen.segment;
  return std::ranges::any_of(boundaries, [&](const auto& other) {
    const auto& [there, met] = other;
    const bool same_fault = there.window == boundary.window && met.segment->treatment == segment.treatment &&
                            (met.segment->scope == segment.scope || met.segment->scope == reversed(segment.scope)) &&
                            (there.from == boundary.from || there.from == boundary.to || there.to == boundary.from ||
                             there.to == boundary.to);
    return same_fault && (!may_be_idle(plan, there, met) || met.dropped + met.impaired > 0);
  });
}

// Returns whether the nodes at one end are in a zone-down. Their processes are gone, which has a witness of its own.
bool has_end_without_power(const Plan& plan, const BoundarySegment& boundary) {
  const GroupId nodes = std::min(boundary.from, boundary.to);
  return !plan.is_external(nodes) && std::ranges::any_of(plan.faults, [&](const PlannedFault& fault) {
    return fault.packets && fault.processes && fault.nodes.contains(plan.groups[nodes].front()) &&
           fault.window.from <= boundary.window.from && boundary.window.until <= fault.window.until;
  });
}

void assess_boundary(const BoundarySegment& boundary, const RuleCounters& seen, const ProbeCounters& probed,
                     const std::string& from, const std::string& to, Findings& findings) {
  const FaultSegment& segment = *seen.segment;
  const auto add_unmatched = [&] {
    findings.add(
        {FindingCode::kFaultNotHit,
         fmt::format("no packet from {} to {} matched the fault '{}', so it is unproven", from, to, boundary.what)});
  };
  if (segment.treatment == Treatment::kImpair) {
    if (seen.impaired == 0) add_unmatched();
    return;
  }
  const bool whole = segment.scope.everything();
  const bool flaps = segment.period > Nanos{0};
  if (flaps && whole && seen.dropped > 0 && probed.sent > 0 && probed.received == 0) {
    findings.add({FindingCode::kPathBroken, fmt::format("the flapping fault '{}' from {} to {} never let a packet pass",
                                                        boundary.what, from, to)});
  }
  if (seen.dropped > 0) return;
  const bool surely_probed = probed.in_window && boundary.window.until - boundary.window.from >= kSurelyProbed;
  if (whole && !flaps && surely_probed) {
    findings.add({FindingCode::kPartitionLeak,
                  fmt::format("the fault had no effect: no packet from {} to {} was dropped", from, to)});
  } else if (whole) {
    findings.add({FindingCode::kFaultNotHit,
                  fmt::format("no packet was sent from {} to {} during the partition, so it is unproven", from, to)});
  } else {
    add_unmatched();
  }
}

// A gray failure hits a share of all connections. One pair of node groups may have few, so any pair may prove it.
void assess_gray(const Plan& plan, const Boundaries& boundaries, Findings& findings) {
  std::map<std::pair<Window, std::string>, RuleCounters> failures;
  for (const auto& [boundary, seen] : boundaries) {
    const FaultSegment& segment = *seen.segment;
    if (segment.treatment != Treatment::kImpair) continue;
    if (plan.impairments[segment.impairment].gray == 0) continue;
    RuleCounters& all = failures[{boundary.window, boundary.what}];
    all.gray += seen.gray;
    all.spared += seen.spared;
  }
  for (const auto& [failure, all] : failures) {
    if (all.gray > 0 || all.spared == 0) continue;
    findings.add({FindingCode::kFaultNotHit,
                  fmt::format("the fault '{}' hit none of the {} connections, so it is unproven; raise the share of "
                              "connections that it affects, "
                              "or open more connections",
                              failure.second, all.spared),
                  {},
                  phase_at(plan, failure.first.from)});
  }
}

const char* why_packets_passed(const zonequake::WindowEvidence& window) {
  const bool has_lapsed = window.first_passed_mono_ns() > 0 && window.first_passed_mono_ns() < window.until_mono_ns();
  if (window.treatment() == zonequake::FORGET && !has_lapsed)
    return "its list of the connections that were opened since the store's return was full; lower the rate";
  return "its lease had expired (a fault ends by itself unless the agent keeps renewing it)";
}

}  // namespace

std::string phase_at(const Plan& plan, Nanos instant) {
  for (const PlannedPhase& phase : plan.phases) {
    if (phase.from <= instant && instant < phase.until) return phase.name;
  }
  return {};
}

Findings assess_paths(const std::vector<PathRecord>& records) {
  Findings findings;
  // One firewall rule silences all paths between agents.
  std::map<std::string, std::vector<const PathRecord*>> silent;  // by stage
  for (const PathRecord& record : records) {
    if (record.expected_cut && record.received_in_window > 0) {
      findings.add({FindingCode::kPartitionLeak,
                    fmt::format("{}: {} of {} probes sent during the fault on {} arrived instead of being dropped",
                                record.stage, record.received_in_window, record.sent_in_window, path_name(record))});
    } else if (record.expected_cut && record.received > 0) {
      findings.add(
          {FindingCode::kPartitionLeak, fmt::format("{}: {} packets arrived on {}, which should be partitioned",
                                                    record.stage, record.received, path_name(record))});
    } else if (record.sent == 0) {
      const char* const result = record.expected_cut ? "the partition is unproven" : "its reachability is unknown";
      findings.add({FindingCode::kPathNotMeasured,
                    fmt::format("{}: no probes were sent on {}, so {}", record.stage, path_name(record), result)});
    } else if (!record.expected_cut && !path_passes(record)) {
      if (record.received == 0 && record.tried.empty()) {
        silent[record.stage].push_back(&record);
      } else {
        findings.add({FindingCode::kPathBroken, describe_silence(record)});
      }
    }
  }
  for (const auto& [stage, paths] : silent) {
    const std::string others =
        paths.size() > 1 ? fmt::format(" (also on {})", plural(paths.size() - 1, "other path")) : "";
    findings.add({FindingCode::kPathBroken, describe_silence(*paths.front()) + others});
  }
  return findings;
}

Findings assess_gates(const Plan& plan, const Cluster& cluster, MonoTime fault_at,
                      const std::vector<FaultEvidenceRecord>& evidence, const std::vector<PathRecord>& paths,
                      const std::set<std::string>& lost_nodes) {
  Findings findings;
  const NodeIndex nodes(cluster);
  Boundaries boundaries;
  for (const std::string& node : nodes_without_evidence(plan, cluster, nodes, evidence, boundaries)) {
    if (lost_nodes.contains(node)) continue;
    findings.add({FindingCode::kGateFailed, node + " did not report packet counters for all of its faults", node});
  }
  for (const FaultEvidenceRecord& record : evidence) {
    if (record.reported.passed_packets() == 0 || record.impairs()) continue;
    findings.add({FindingCode::kGateFailed,
                  fmt::format("{} let {} packets pass ({}, peer {}) during the fault because {}", record.node,
                              record.reported.passed_packets(), record.egress() ? "egress" : "ingress",
                              group_name(plan, cluster, record.reported.group()), why_packets_passed(record.reported)),
                  record.node});
  }
  ProbedBoundaries probed = probed_boundaries(plan, nodes, paths);
  for (const auto& [boundary, seen] : boundaries) {
    if (seen.dropped == 0 && requests_were_dropped(plan, boundaries, boundary, seen)) continue;
    if (may_be_idle(plan, boundary, seen) &&
        (has_end_without_power(plan, boundary) || is_proven_elsewhere(plan, boundaries, boundary, seen))) {
      continue;
    }
    Findings found;
    assess_boundary(boundary, seen, probed[{boundary.from, boundary.to}], group_name(plan, cluster, boundary.from),
                    group_name(plan, cluster, boundary.to), found);
    findings.merge(std::move(found), phase_at(plan, boundary.window.from));
  }
  assess_gray(plan, boundaries, findings);
  for (const FaultStart::AtNode& start : fault_start(fault_at, evidence).nodes) {
    if (start.first_dropped && *start.first_dropped < Nanos{0}) {
      findings.add({FindingCode::kGateFailed,
                    fmt::format("{} dropped a packet {} before the fault's start", start.node,
                                format_duration(-*start.first_dropped)),
                    start.node});
    }
    if (start.last_passed && *start.last_passed >= Nanos{0}) {
      findings.add({FindingCode::kGateFailed,
                    fmt::format("{} let a packet pass {} after the fault's start", start.node,
                                format_duration(*start.last_passed)),
                    start.node});
    }
  }
  return findings;
}

Findings assess_counters(const std::string& node, const zonequake::EvidenceReply& reply) {
  Findings findings;
  std::uint64_t unqueued = 0;
  for (const zonequake::GateCounter& counter : reply.counters()) {
    unqueued += counter.unqueued_packets();
  }
  if (unqueued > 0) {
    findings.add({FindingCode::kGateFailed,
                  fmt::format("{} did not delay {} packets because its delay queues fell behind; give the agent more "
                              "CPU, or reduce the traffic",
                              node, unqueued),
                  node});
  }
  return findings;
}

Findings assess_queues(const std::vector<QueueRecord>& queues) {
  Findings findings;
  for (const QueueRecord& queue : queues) {
    if (queue.reported.dropped_packets() == 0)
      continue;  // the counter excludes requested drops, such as those of a rate limit
    findings.add({FindingCode::kGateFailed,
                  fmt::format("{}: the queue for '{}' ({}) overflowed and dropped {} packets (its limit is {}); "
                              "reduce the traffic or the delay",
                              queue.node, queue.requested, queue.reported.shaping_device(),
                              queue.reported.dropped_packets(), queue.reported.limit_packets()),
                  queue.node});
  }
  return findings;
}

Findings assess_steps(const std::vector<ProcessRecord>& steps) {
  Findings findings;
  for (const ProcessRecord& step : steps) {
    const std::string what = fmt::format("{}: {} of {}", step.node, step.step, step.target);
    if (!step.error.empty()) {
      findings.add({FindingCode::kStepFailed, what + " failed: " + step.error, step.node});
    } else if (!step.began_mono_ns) {
      findings.add({FindingCode::kStepFailed, what + " never started", step.node});
    } else if (const Nanos late{*step.began_mono_ns - step.planned_mono_ns}; late > kLateStep) {
      findings.add({FindingCode::kStepNotConfirmed, fmt::format("{} began {} too late", what, format_duration(late)),
                    step.node});
    } else if (!step.done_mono_ns && !step.heals) {
      findings.add({FindingCode::kStepFailed, what + " had not finished when the run ended", step.node});
    } else if (const auto verb = find_process_verb(step.step);
               verb && facts_of(*verb).keeps_down() && !facts_of(*verb).kills()) {
      const auto start = std::ranges::find_if(steps, [&](const ProcessRecord& other) {
        return other.heals && other.target == step.target && other.planned_mono_ns > step.planned_mono_ns;
      });
      if (start == steps.end()) continue;
      const Nanos took{*step.done_mono_ns - step.planned_mono_ns};
      const Nanos lasted{start->planned_mono_ns - step.planned_mono_ns};
      if (2 * took <= lasted) continue;
      findings.add({FindingCode::kNoProcessWitness,
                    fmt::format("{} took {} of the fault's {}, and the service may have kept serving meanwhile; make "
                                "the fault longer, or use kill instead of stop",
                                what, format_duration(std::chrono::round<std::chrono::milliseconds>(took)),
                                format_duration(lasted)),
                    step.node});
    }
  }
  return findings;
}

}  // namespace zq
