#include "controller/verify/path_request.h"

#include <netinet/in.h>

#include <algorithm>
#include <set>

#include "agent/base/flow.h"
#include "agent/base/list.h"
#include "controller/plan/scopes.h"

namespace zq {
namespace {

bool holds(const std::vector<PortRange>& ranges, std::uint16_t port) {
  return ranges.empty() ||
         std::ranges::any_of(ranges, [&](const PortRange& range) { return range.first <= port && port <= range.last; });
}

// Returns whether a fault's scope (protocol, ports, network, packet size) matches the flow's probes.
bool scope_holds_probe(const Scope& scope, const ProbeFlow& flow) {
  // Probes use only the nodes' first addresses.
  if (scope.network > 1 || scope.pod_set != 0) return false;
  // The probes that measure impairments are small. Large ones only detect packets that evade a fault (see PathProber).
  if (scope.larger_than != 0) return false;
  const std::uint8_t protocol = flow.icmp ? IPPROTO_ICMP : flow.tcp ? IPPROTO_TCP : IPPROTO_UDP;
  if (scope.protocol != 0 && scope.protocol != protocol) return false;
  if (flow.icmp) return !names_ports(scope);
  // The source port of bulk data is not known beforehand.
  const std::uint16_t source_port = flow.tcp ? flow.source_port : flow.port;
  if (source_port == 0 && !scope.source_ports.empty()) return false;
  return (holds(scope.ports, flow.port) || (source_port != 0 && holds(scope.ports, source_port))) &&
         holds(scope.source_ports, source_port) && holds(scope.destination_ports, flow.port);
}

// Returns the timed fault rules that may match a probe, at the sender and at the receiver, in order of precedence.
std::vector<std::vector<const FaultSegment*>> segments_of(const Plan& plan, const ProbeFlow& flow) {
  std::vector<std::vector<const FaultSegment*>> ends;
  const auto add = [&](NodeId at, Direction direction, NodeId peer) {
    std::vector<const FaultSegment*>& end = ends.emplace_back();
    for (const ScheduleEntry& entry : plan.schedules[at].entries) {
      if (entry.direction != direction || entry.peer != plan.schedules[peer].group) continue;
      for (const FaultSegment& segment : entry.segments) {
        if (!segment.to_many && scope_holds_probe(segment.scope, flow)) end.push_back(&segment);
      }
    }
  };
  add(flow.from, Direction::kEgress, flow.to);
  add(flow.to, Direction::kIngress, flow.from);
  return ends;
}

// The state of a path during an interval in which no fault starts or ends.
struct Moment {
  bool cut = false;
  bool mixed = false;
  double flapping = 0;
  const Impairment* impairment = nullptr;
  bool impairment_flaps = false;
  Nanos longest_period{};
};

Moment moment_of(const Plan& plan, const std::vector<std::vector<const FaultSegment*>>& ends, const ProbeFlow& flow,
                 Nanos begin, Nanos end) {
  Moment moment;
  for (const auto& segments : ends) {
    for (const FaultSegment* segment : segments) {
      if (segment->window.from > begin || segment->window.until < end) continue;
      const bool flaps = segment->period > Nanos{0};
      moment.longest_period = std::max(moment.longest_period, segment->period);
      // An interval shorter than one flapping period cannot show the duty cycle.
      if (flaps && end - begin < segment->period) moment.mixed = true;
      const Impairment* impairment =
          segment->treatment == Treatment::kImpair ? &plan.impairments[segment->impairment] : nullptr;
      const bool gray = impairment != nullptr && impairment->gray > 0;
      if (gray && !flow.number) moment.mixed = true;
      // A gray failure drops all packets of some connections. For those, it is an ordinary partition.
      if (impairment != nullptr && !(gray && flow.number && is_gray(*flow.number, impairment->gray))) {
        moment.impairment = impairment;
        moment.impairment_flaps = flaps;
        break;
      }
      if (!flaps) {
        moment.cut = true;
        break;
      }
      moment.flapping = std::max(moment.flapping, to_seconds(segment->on) / to_seconds(segment->period));
    }
  }
  return moment;
}

void add(RequestedPath& requested, const Moment& moment, double weight, bool first) {
  const Impairment none;
  const Impairment& what = moment.impairment != nullptr ? *moment.impairment : none;
  const auto range = [&](double value) { return Range{moment.impairment_flaps ? 0 : value, value}; };
  const double lost = 1 - (1 - moment.flapping) * (1 - what.missing_share());
  const Range loss{moment.impairment_flaps ? moment.flapping : lost, lost};
  const auto put = [&](Range& into, const Range& value) {
    if (first) into = value;
    into.include(value);
  };
  put(requested.delay_ms, range(to_milliseconds(what.delay)));
  put(requested.loss, loss);
  put(requested.duplicate, range(what.doubled_share()));
  put(requested.reorder, range(what.reorder));
  put(requested.corrupt, range(what.corrupt));
  put(requested.rate_bps, range(static_cast<double>(what.rate_bps)));
  requested.mean_delay_ms += weight * to_milliseconds(what.delay);
  requested.mean_loss += weight * lost;
  requested.jitter_ms = std::max(requested.jitter_ms, to_milliseconds(what.jitter));
  requested.flapping = std::max(requested.flapping, moment.flapping);
  requested.longest_period = std::max(requested.longest_period, moment.longest_period);
  requested.impaired = requested.impaired || moment.impairment != nullptr || moment.flapping > 0;
  requested.mixed = requested.mixed || moment.mixed;
}

// Returns `begin`, `end` and every start or end of a FaultSegment (a timed fault rule) between them, sorted.
std::vector<Nanos> edges_between(const std::vector<const FaultSegment*>& segments, Nanos begin, Nanos end) {
  std::set<Nanos> edges{begin, end};
  for (const FaultSegment* segment : segments) {
    for (const Nanos edge : {segment->window.from, segment->window.until}) {
      if (begin < edge && edge < end) edges.insert(edge);
    }
  }
  return {edges.begin(), edges.end()};
}

Range sum(const Range& a, const Range& b) { return {a.low + b.low, a.high + b.high}; }
Range either(const Range& a, const Range& b) {
  return {1 - (1 - a.low) * (1 - b.low), 1 - (1 - a.high) * (1 - b.high)};
}

// Returns whether a hook (a user's fault command) is active on either node. Its effect on the network is unknown.
bool hooked(const Plan& plan, const ProbeFlow& flow, Nanos begin, Nanos end) {
  return std::ranges::any_of(plan.processes, [&](const ProcessStep& step) {
    return !step.hook.empty() && step.at < end && begin < step.undo_at &&
           (contains(step.nodes, flow.from) || contains(step.nodes, flow.to));
  });
}

// Returns the longest delay of any impairment that is active at or just before `at`.
Nanos drain_around(const Plan& plan, const std::vector<const FaultSegment*>& segments, Nanos at) {
  Nanos longest{0};
  for (const FaultSegment* segment : segments) {
    if (segment->treatment != Treatment::kImpair) continue;
    if (segment->window.from > at || segment->window.until < at) continue;
    longest = std::max(longest, drain_bound(plan.impairments[segment->impairment]));
  }
  return longest;
}

}  // namespace

bool probes_starve(const RequestedPath& requested, double probe_rate, bool with_bulk) {
  if (with_bulk && requested.rate_bps.high > 0) return true;
  // A probe and its echo have 160 bytes each; a node probes up to 2 peers per node group in 2 IP families. Doubling
  // that leaves room for the traffic of the system under test.
  constexpr double kProbeBits = 2 * 4 * 2 * 8 * 160;
  return requested.rate_bps.high > 0 && requested.rate_bps.low < kProbeBits * probe_rate;
}

double gray_share(const Plan& plan, const ProbeFlow& flow) {
  double share = 0;
  for (const auto& segments : segments_of(plan, flow)) {
    for (const FaultSegment* segment : segments) {
      if (segment->treatment != Treatment::kImpair) continue;
      share = std::max(share, plan.impairments[segment->impairment].gray);
    }
  }
  return share;
}

RequestedPath requested_of(const Plan& plan, const ProbeFlow& flow, Nanos begin, Nanos end) {
  const auto ends = segments_of(plan, flow);
  std::vector<const FaultSegment*> all;
  for (const auto& segments : ends) all.insert(all.end(), segments.begin(), segments.end());
  const std::vector<Nanos> edges = edges_between(all, begin, end);
  RequestedPath requested;
  std::size_t cuts = 0;
  bool same = true;
  const Impairment* only = nullptr;
  for (std::size_t i = 0; i + 1 < edges.size(); ++i) {
    const Moment moment = moment_of(plan, ends, flow, edges[i], edges[i + 1]);
    if (moment.cut) ++cuts;
    const double weight = to_seconds(edges[i + 1] - edges[i]) / to_seconds(end - begin);
    add(requested, moment, weight, i == 0);
    if (i > 0 && moment.impairment != only) same = false;
    only = moment.impairment;
    same = same && !moment.impairment_flaps && moment.flapping == 0;
  }
  requested.cut = cuts > 0 && cuts == edges.size() - 1;
  requested.mixed = requested.mixed || (cuts > 0 && !requested.cut);
  requested.only = same && cuts == 0 && !requested.mixed ? only : nullptr;
  requested.mixed = requested.mixed || hooked(plan, flow, begin, end);
  return requested;
}

RequestedPath requested_both_ways(const Plan& plan, const ProbeFlow& flow, Nanos begin, Nanos end) {
  const RequestedPath there = requested_of(plan, flow, begin, end);
  ProbeFlow reverse = flow;
  std::swap(reverse.from, reverse.to);
  if (flow.tcp) std::swap(reverse.port, reverse.source_port);
  const RequestedPath back = requested_of(plan, reverse, begin, end);
  RequestedPath both;
  both.impaired = there.impaired || back.impaired;
  both.cut = there.cut || back.cut;
  both.mixed = there.mixed || back.mixed;
  both.delay_ms = sum(there.delay_ms, back.delay_ms);
  both.loss = either(there.loss, back.loss);
  both.corrupt = either(there.corrupt, back.corrupt);
  both.duplicate = either(there.duplicate, back.duplicate);
  both.reorder = {0, std::max(there.reorder.high, back.reorder.high)};
  both.rate_bps = {0, std::max(there.rate_bps.high, back.rate_bps.high)};
  both.mean_delay_ms = there.mean_delay_ms + back.mean_delay_ms;
  both.mean_loss = 1 - (1 - there.mean_loss) * (1 - back.mean_loss);
  both.jitter_ms = there.jitter_ms + back.jitter_ms;
  both.flapping = std::max(there.flapping, back.flapping);
  both.longest_period = std::max(there.longest_period, back.longest_period);
  return both;
}

std::vector<MeasureWindow> measure_windows(const Plan& plan, const PlannedPhase& phase) {
  const auto segments = plan.segments();
  const std::vector<Nanos> edges = edges_between(segments, phase.from, phase.until);
  std::vector<MeasureWindow> windows;
  const auto add = [&](Nanos begin, Nanos end, Nanos drain) {
    const Nanos from = begin + kMeasureSettle + drain;
    const Nanos until = end - kMeasureTail;
    if (until - from < kShortestMeasured) return false;
    windows.push_back({.stage = {}, .from = from, .until = until, .begin = begin, .end = end});
    return true;
  };
  for (std::size_t i = 0; i + 1 < edges.size(); ++i) {
    add(edges[i], edges[i + 1], drain_around(plan, segments, edges[i]));
  }
  const std::string stage = "during:" + phase.name;
  if (windows.empty()) {
    // The faults change too often to measure each interval, so the phase is measured as a whole.
    Nanos drain{0};
    for (const Nanos edge : edges) drain = std::max(drain, drain_around(plan, segments, edge));
    if (!add(phase.from, phase.until, drain) && !add(phase.from, phase.until, Nanos{0})) {
      const Nanos middle = phase.from + (phase.until - phase.from) / 2;
      windows.push_back({.stage = {},
                         .from = std::min(phase.from + kMeasureSettle, middle),
                         .until = std::max(phase.until - kMeasureTail, middle),
                         .begin = phase.from,
                         .end = phase.until});
    }
  }
  for (std::size_t i = 0; i < windows.size(); ++i) {
    windows[i].stage = windows.size() == 1 ? stage : fmt::format("{} {} of {}", stage, i + 1, windows.size());
  }
  return windows;
}

}  // namespace zq
