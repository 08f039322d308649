#include "controller/verify/evidence.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <tuple>

#include "controller/plan/faults.h"
#include "controller/plan/scopes.h"
#include "controller/verify/path_matrix.h"
#include "controller/verify/records.h"

namespace zq {
namespace {

std::string path_name(const PathRecord& record) {
  return fmt::format("{} -> {} ({})", record.from, record.to, record.address);
}

// Shorter windows may open and close between two probes.
constexpr Nanos kSurelyProbed = std::chrono::seconds(1);
// A process step that begins later than this after its instant counts as late.
constexpr Nanos kLateStep = std::chrono::milliseconds(500);

// A segment as both ends of one border have it: sender's group, receiver's group, when, what.
struct BorderSegment {
  GroupId from = 0, to = 0;
  Window window;
  std::string what;
  auto operator<=>(const BorderSegment&) const = default;
};

// What both ends say of it, over all their nodes.
struct Seen {
  const FaultSegment* segment = nullptr;
  std::uint64_t dropped = 0, impaired = 0;
  std::uint64_t gray = 0, spared = 0;  // connections that a gray failure took, and left alone
};
using Borders = std::map<BorderSegment, Seen>;

// Path probes of a border in the fault phases.
struct Probed {
  bool in_window = false;  // one was sent into a window
  std::uint64_t sent = 0, received = 0;
};
using ProbedBorders = std::map<std::pair<GroupId, GroupId>, Probed>;

BorderSegment border_of(const Plan& plan, GroupId own, const ProgrammeEntry& entry,
                        const FaultSegment& segment) {
  const bool egress = entry.direction == Direction::kEgress;
  // Source and destination ports are those of the packet at both ends, so that the text is the
  // same.
  return {.from = egress ? own : entry.peer,
          .to = egress ? entry.peer : own,
          .window = segment.window,
          .what = to_string(segment, plan.impairments)};
}

// Fills in what the plan does at which border, and names the nodes that do not tell of all their
// segments.
std::vector<std::string> nodes_without_evidence(const Plan& plan, const Cluster& cluster,
                                                const NodeIndex& nodes,
                                                const std::vector<FaultEvidenceRecord>& evidence,
                                                Borders& borders) {
  std::map<std::tuple<NodeId, bool, GroupId>, std::map<std::uint32_t, const FaultEvidenceRecord*>>
      told;
  for (const FaultEvidenceRecord& record : evidence) {
    if (const auto node = nodes.find(record.node)) {
      told[{*node, record.egress(), record.told.group()}][record.told.segment()] = &record;
    }
  }
  std::vector<std::string> missing;
  for (const NodeProgramme& programme : plan.programmes) {
    bool complete = true;
    for (const ProgrammeEntry& entry : programme.entries) {
      const bool egress = entry.direction == Direction::kEgress;
      const auto& records = told[{programme.node, egress, entry.peer}];
      for (std::uint32_t i = 0; i < entry.segments.size(); ++i) {
        const auto found = records.find(i);
        if (found == records.end()) complete = false;
        // Nobody may have sent anything to many, and what is proves nothing of the rest.
        if (entry.segments[i].to_many) continue;
        Seen& seen = borders[border_of(plan, programme.group, entry, entry.segments[i])];
        seen.segment = &entry.segments[i];
        if (found == records.end()) continue;
        seen.dropped += found->second->told.dropped_packets();
        seen.impaired += found->second->told.impaired_packets();
        seen.gray += found->second->told.gray_connections();
        seen.spared += found->second->told.spared_connections();
      }
    }
    if (!complete) missing.push_back(cluster.nodes[programme.node].name);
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

}  // namespace

std::string phase_at(const Plan& plan, Nanos instant) {
  for (const PlannedPhase& phase : plan.phases) {
    if (phase.from <= instant && instant < phase.until) return phase.name;
  }
  return {};
}

FaultStart fault_start(MonoTime fault_at, const std::vector<FaultEvidenceRecord>& evidence) {
  // The conversion of clocks rounds; windows that open at T are told by a millisecond, not exactly.
  constexpr std::int64_t kSameInstant = 1'000'000;
  const std::int64_t t = to_ns(fault_at);
  std::map<std::string, FaultStart::AtNode> nodes;
  for (const FaultEvidenceRecord& record : evidence) {
    const zonequake::WindowEvidence& told = record.told;
    if (std::abs(told.from_mono_ns() - t) > kSameInstant || record.impairs()) continue;
    FaultStart::AtNode& node = nodes[record.node];
    node.node = record.node;
    // Relative to the window's own start, which is T on the node's own clock.
    if (told.last_passed_mono_ns() != 0) {
      const Nanos passed{told.last_passed_mono_ns() - told.from_mono_ns()};
      node.last_passed = std::max(node.last_passed.value_or(passed), passed);
    }
    if (told.first_dropped_mono_ns() != 0) {
      const Nanos dropped{told.first_dropped_mono_ns() - told.from_mono_ns()};
      node.first_dropped = std::min(node.first_dropped.value_or(dropped), dropped);
    }
  }
  FaultStart start;
  std::optional<Nanos> earliest, latest;
  for (auto& [name, node] : nodes) {
    if (node.first_dropped) {
      earliest = std::min(earliest.value_or(*node.first_dropped), *node.first_dropped);
      latest = std::max(latest.value_or(*node.first_dropped), *node.first_dropped);
      if (node.last_passed) {
        const Nanos gap = *node.first_dropped - *node.last_passed;
        start.largest_gap = std::max(start.largest_gap.value_or(gap), gap);
      }
    }
    start.nodes.push_back(std::move(node));
  }
  if (earliest) start.spread = *latest - *earliest;
  return start;
}

std::string FaultStart::to_string() const {
  if (!spread) return "no packet was dropped at T";
  const auto dropped = std::ranges::count_if(
      nodes, [](const AtNode& node) { return node.first_dropped.has_value(); });
  return fmt::format(
      "first drops spread over {} on {} nodes; largest gap between packets around T {}",
      format_duration(*spread), dropped, largest_gap ? format_duration(*largest_gap) : "unknown");
}

namespace {

// Says how silent a path was that should pass.
std::string describe_silence(const PathRecord& record) {
  if (record.received > 0 || record.tried.empty()) {
    return fmt::format(
        "{}: only {} of {} probes arrived on {}, which should pass; check the addresses in the "
        "cluster file",
        record.stage, record.received, record.sent, path_name(record));
  }
  return fmt::format(
      "{}: {} answered none of {} {} of {}, and nothing else can show a cut there; {}",
      record.stage, record.to, record.sent, record.tried, record.from,
      record.tried == "pings"
          ? "name a TCP port that it answers on in the cluster file, as answers_on = 5432"
          : "it neither accepted nor refused: see whether the port is right, and which firewall "
            "is on the way");
}

}  // namespace

Findings assess_paths(const std::vector<PathRecord>& records) {
  Findings findings;
  for (const PathRecord& record : records) {
    if (record.expected_cut) {
      if (record.received_in_window > 0) {
        findings.add(
            {FindingCode::kProbeLeak,
             fmt::format(
                 "{}: {} of {} probes that were sent inside the fault's window on {} arrived",
                 record.stage, record.received_in_window, record.sent_in_window,
                 path_name(record))});
      } else if (record.received > 0) {
        findings.add({FindingCode::kProbeLeak,
                      fmt::format("{}: {} packets arrived on {}, which is cut", record.stage,
                                  record.received, path_name(record))});
      } else if (record.sent == 0) {
        findings.add({FindingCode::kPathNotProbed,
                      fmt::format("{}: nothing was sent on {}, so nothing proves the cut",
                                  record.stage, path_name(record))});
      }
    } else if (record.sent == 0) {
      findings.add({FindingCode::kPathNotProbed,
                    fmt::format("{}: nothing was sent on {}, so nothing proves that it passes",
                                record.stage, path_name(record))});
    } else if (!path_passes(record)) {
      findings.add({FindingCode::kPathBroken, describe_silence(record)});
    }
  }
  return findings;
}

namespace {

ProbedBorders probed_borders(const Plan& plan, const NodeIndex& nodes,
                             const std::vector<PathRecord>& paths) {
  ProbedBorders probed;
  for (const PathRecord& path : paths) {
    const auto from = nodes.find(path.from), to = nodes.find(path.to);
    if (!from || !to || !path.stage.starts_with("during:")) continue;
    Probed& border = probed[{plan.programmes[*from].group, plan.programmes[*to].group}];
    border.in_window = border.in_window || path.sent_in_window > 0;
    border.sent += path.sent;
    border.received += path.received;
  }
  return probed;
}

// Whether the packets of this direction may all be responses, and the same fault dropped the requests. That applies
// to some ports, and to a node without an agent, which sends no path probes.
bool lacks_questions(const Plan& plan, const Borders& borders, const BorderSegment& border,
                     const Seen& seen) {
  const Scope& scope = seen.segment->scope;
  if (scope.ports.empty() && scope.source_ports.empty() && scope.destination_ports.empty() &&
      plan.has_agent(border.from)) {
    return false;
  }
  return std::ranges::any_of(borders, [&](const auto& other) {
    const auto& [back, met] = other;
    return back.from == border.to && back.to == border.from && back.window == border.window &&
           met.segment->treatment == seen.segment->treatment &&
           met.segment->scope == reversed(scope) && met.dropped > 0;
  });
}

// External addresses send no path probes and may be idle. A fault that also separates nodes is proven there, and any
// other by one packet in any direction. Borders of one fault have the same scope, and here a group in common.
bool is_proven_elsewhere(const Plan& plan, const Borders& borders, const BorderSegment& border,
                         const Seen& seen) {
  const FaultSegment& segment = *seen.segment;
  return std::ranges::any_of(borders, [&](const auto& other) {
    const auto& [there, met] = other;
    const bool same_fault =
        there.window == border.window && met.segment->treatment == segment.treatment &&
        (met.segment->scope == segment.scope || met.segment->scope == reversed(segment.scope)) &&
        (there.from == border.from || there.from == border.to || there.to == border.from ||
         there.to == border.to);
    return same_fault &&
           (!plan.is_external(std::max(there.from, there.to)) || met.dropped + met.impaired > 0);
  });
}

void assess_border(const BorderSegment& border, const Seen& seen, const Probed& probed,
                   const std::string& from, const std::string& to, Findings& findings) {
  const FaultSegment& segment = *seen.segment;
  if (segment.treatment == Treatment::kImpair) {
    if (seen.impaired > 0) return;
    findings.add({FindingCode::kFaultNotHit,
                  fmt::format("no packet from {} to {} met '{}', so nothing proves it", from, to,
                              border.what)});
    return;
  }
  const bool whole = segment.scope.everything();
  const bool flaps = segment.period > Nanos{0};
  if (flaps && whole && seen.dropped > 0 && probed.sent > 0 && probed.received == 0) {
    findings.add(
        {FindingCode::kFlapNeverOpened,
         fmt::format("'{}' from {} to {} never let anything pass", border.what, from, to)});
  }
  if (seen.dropped > 0) return;
  const bool surely_probed =
      probed.in_window && border.window.until - border.window.from >= kSurelyProbed;
  if (whole && !flaps && surely_probed) {
    findings.add(
        {FindingCode::kNothingDropped,
         fmt::format("the fault did not bite: no packet from {} to {} was dropped", from, to)});
  } else if (whole) {
    findings.add(
        {FindingCode::kFaultNotHit,
         fmt::format("nothing was sent from {} to {} while that was cut, so nothing proves it",
                     from, to)});
  } else {
    findings.add({FindingCode::kFaultNotHit,
                  fmt::format("no packet from {} to {} met '{}', so nothing proves it", from, to,
                              border.what)});
  }
}

// A gray failure is about a share of all connections. At one border there may be few of them, so that it
// is enough if it took some anywhere.
void assess_gray(const Plan& plan, const Borders& borders, Findings& findings) {
  std::map<std::pair<Window, std::string>, Seen> failures;
  for (const auto& [border, seen] : borders) {
    const FaultSegment& segment = *seen.segment;
    if (segment.treatment != Treatment::kImpair) continue;
    if (plan.impairments[segment.impairment].gray == 0) continue;
    Seen& all = failures[{border.window, border.what}];
    all.gray += seen.gray;
    all.spared += seen.spared;
  }
  for (const auto& [failure, all] : failures) {
    if (all.gray > 0 || all.spared == 0) continue;
    findings.add(
        {FindingCode::kFaultNotHit,
         fmt::format(
             "'{}' took none of the {} connections that there were, so nothing proves it; let "
             "it take more of them, or have more",
             failure.second, all.spared),
         {},
         phase_at(plan, failure.first.from)});
  }
}

}  // namespace

Findings assess_gates(const Plan& plan, const Cluster& cluster, MonoTime fault_at,
                      const std::vector<FaultEvidenceRecord>& evidence,
                      const std::vector<PathRecord>& paths) {
  Findings findings;
  const NodeIndex nodes(cluster);
  Borders borders;
  for (const std::string& node : nodes_without_evidence(plan, cluster, nodes, evidence, borders)) {
    findings.add({FindingCode::kCountersMissing,
                  node + " gave no evidence of every window that it should have opened", node});
  }
  for (const FaultEvidenceRecord& record : evidence) {
    if (record.told.passed_packets() == 0 || record.impairs()) continue;
    findings.add(
        {FindingCode::kGateLeak,
         fmt::format(
             "{} let {} packets pass ({} from or to {}) inside the fault's window: its lease had lapsed",
             record.node, record.told.passed_packets(), record.egress() ? "egress" : "ingress",
             group_name(plan, cluster, record.told.group())),
         record.node});
  }
  ProbedBorders probed = probed_borders(plan, nodes, paths);
  for (const auto& [border, seen] : borders) {
    if (seen.dropped == 0 && lacks_questions(plan, borders, border, seen)) continue;
    if (plan.is_external(std::max(border.from, border.to)) &&
        is_proven_elsewhere(plan, borders, border, seen)) {
      continue;
    }
    Findings found;
    assess_border(border, seen, probed[{border.from, border.to}],
                  group_name(plan, cluster, border.from), group_name(plan, cluster, border.to),
                  found);
    findings.merge(std::move(found), phase_at(plan, border.window.from));
  }
  assess_gray(plan, borders, findings);
  for (const FaultStart::AtNode& start : fault_start(fault_at, evidence).nodes) {
    if (start.first_dropped && *start.first_dropped < Nanos{0}) {
      findings.add({FindingCode::kFaultMistimed,
                    fmt::format("{} dropped a packet {} before T", start.node,
                                format_duration(-*start.first_dropped)),
                    start.node});
    }
    if (start.last_passed && *start.last_passed >= Nanos{0}) {
      findings.add({FindingCode::kFaultMistimed,
                    fmt::format("{} let a packet pass {} after T", start.node,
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
    findings.add(
        {FindingCode::kPacketsNotDelayed,
         fmt::format(
             "{} let {} packets go undelayed because its queues were not served in time; give the "
             "agent more of the machine, or send less through it",
             node, unqueued),
         node});
  }
  return findings;
}

Findings assess_queues(const std::vector<QueueRecord>& queues) {
  Findings findings;
  for (const QueueRecord& queue : queues) {
    if (queue.told.dropped_packets() == 0)
      continue;  // what a cap on the rate drops is not among them
    findings.add(
        {FindingCode::kQueueOverflow,
         fmt::format(
             "{}: the queue for '{}' ({}) overflowed and lost {} packets that nobody asked for (it "
             "holds {}); send less through it, or ask for less delay",
             queue.node, queue.asked, queue.told.lane(), queue.told.dropped_packets(),
             queue.told.limit_packets()),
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
      findings.add({FindingCode::kStepFailed, what + " was never begun", step.node});
    } else if (const Nanos late{*step.began_mono_ns - step.planned_mono_ns}; late > kLateStep) {
      findings.add({FindingCode::kStepLate,
                    fmt::format("{} began {} too late", what, format_duration(late)), step.node});
    } else if (!step.done_mono_ns && !step.undoes()) {
      findings.add(
          {FindingCode::kStepFailed, what + " was not done when the run ended", step.node});
    } else if (step.step == to_string(ProcessVerb::kStop)) {
      const auto start = std::ranges::find_if(steps, [&](const ProcessRecord& other) {
        return other.undoes() && other.target == step.target &&
               other.planned_mono_ns > step.planned_mono_ns;
      });
      if (start == steps.end()) continue;
      const Nanos took{*step.done_mono_ns - step.planned_mono_ns};
      const Nanos lasted{start->planned_mono_ns - step.planned_mono_ns};
      if (2 * took <= lasted) continue;
      findings.add(
          {FindingCode::kSlowStop,
           fmt::format(
               "{} took {} of the fault's {}, in which it may have gone on serving; make the fault "
               "longer, or kill it",
               what, format_duration(std::chrono::round<std::chrono::milliseconds>(took)),
               format_duration(lasted)),
           step.node});
    }
  }
  return findings;
}

}  // namespace zq
