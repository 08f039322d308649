#include "controller/verify/path_matrix.h"

#include <netinet/in.h>

#include <algorithm>
#include <cmath>

#include "agent/base/flow.h"
#include "agent/base/text.h"
#include "results/records/records.h"

namespace zq {
namespace {

bool wire_is_v4(const std::string& wire) {
  return wire.size() == 16 && wire.compare(0, 12, std::string(10, '\0') + "\xff\xff") == 0;
}

std::string path_name(const Cluster& cluster, const PathSnapshot::Key& key) {
  return fmt::format("{} -> {} (IPv{})", cluster.nodes[key.from].name, cluster.nodes[key.to].name, key.v4 ? 4 : 6);
}

// Probe counters only grow, so a smaller later value means that the agent has restarted.
std::uint64_t growth(std::uint64_t before, std::uint64_t after) { return after >= before ? after - before : after; }

// Returns why the two snapshots of the probe counters cannot measure the path, or an empty string if they can.
std::string unmeasured_because(const PathStage& stage, const Cluster& cluster, const PlannedPath& path,
                               const PathSnapshot& before, const PathSnapshot& after) {
  for (const NodeId node : {path.key.from, path.key.to}) {
    if (node == path.key.to && path.agentless) continue;
    const auto first = before.answered(node), last = after.answered(node);
    if (!first || !last) {
      return fmt::format("the agent of {} did not answer in time", cluster.nodes[node].name);
    }
    if (stage.window && (*first < stage.window->from || *last >= stage.window->until)) {
      return fmt::format("the agent of {} reported its probe counts outside the measured phase",
                         cluster.nodes[node].name);
    }
  }
  return {};
}

// Returns the nodes, protocol and ports of the path's probes. It leaves `number`, the hash for gray failures, unset.
ProbeFlow flow_of(const PlannedPath& path, std::uint16_t port) {
  const bool tcp = path.tcp_port != 0;
  return {.from = path.key.from,
          .to = path.key.to,
          .port = tcp ? path.tcp_port : port,
          .icmp = path.agentless && !tcp,
          .tcp = tcp,
          .source_port = tcp ? port : std::uint16_t{0}};
}

// Returns the probes' 5-tuple. UDP probes use the same port at both ends, and ICMP echo requests have none.
Flow connection_of(const PlannedPath& path, std::uint16_t port) {
  if (path.tcp_port != 0) return {{path.own, port}, {path.address, path.tcp_port}, IPPROTO_TCP};
  if (!path.agentless) return {{path.own, port}, {path.address, port}, IPPROTO_UDP};
  const int protocol = path.key.v4 ? int{IPPROTO_ICMP} : int{IPPROTO_ICMPV6};
  return {{path.own}, {path.address}, static_cast<std::uint8_t>(protocol)};
}

}  // namespace

NodeIndex::NodeIndex(const Cluster& cluster) {
  for (NodeId id = 0; id < cluster.nodes.size(); ++id) ids_.emplace(cluster.nodes[id].name, id);
}

std::optional<NodeId> NodeIndex::find(const std::string& name) const {
  const auto found = ids_.find(name);
  return found == ids_.end() ? std::nullopt : std::optional(found->second);
}

void PathSnapshot::add(const NodeIndex& nodes, NodeId node, const zonequake::PathsReply& reply, MonoTime at,
                       const ClockEstimate& clock) {
  answered_[node] = at;
  clocks_[node] = clock;
  for (const zonequake::PathSent& sent : reply.sent()) {
    const auto peer = nodes.find(sent.node());
    if (!peer) continue;
    Counters& counters = paths_[{.from = node, .to = *peer, .v4 = wire_is_v4(sent.address())}];
    counters.sent = sent.sent();
    counters.sent_in_window = sent.sent_in_window();
    counters.echoed = sent.echoed();
    counters.rtt_p50_ns = sent.rtt_p50_ns();
    counters.rtt = sent.stage_rtt();
    if (!sent.agentless()) continue;
    counters.agentless = true;
    counters.received = sent.echoed();
    counters.received_in_window = sent.echoed_in_window();
  }
  for (const zonequake::PathReceived& received : reply.received()) {
    const auto peer = nodes.find(received.node());
    if (!peer) continue;
    Counters& counters = paths_[{.from = *peer, .to = node, .v4 = wire_is_v4(received.address())}];
    counters.received = received.received();
    counters.received_in_window = received.received_in_window();
    counters.duplicates = received.duplicates();
    counters.out_of_order = received.out_of_order();
    counters.one_way = received.stage_one_way();
  }
}

std::optional<MonoTime> PathSnapshot::answered(NodeId node) const {
  const auto found = answered_.find(node);
  return found == answered_.end() ? std::nullopt : std::optional(found->second);
}

const PathSnapshot::Counters& PathSnapshot::at(const Key& key) const {
  static const Counters kNone;
  const auto found = paths_.find(key);
  return found == paths_.end() ? kNone : found->second;
}

PathSnapshot::Counters PathSnapshot::Counters::since(const Counters& first) const {
  Counters grown = *this;
  for (const auto counter : {&Counters::sent, &Counters::sent_in_window, &Counters::echoed, &Counters::received,
                             &Counters::received_in_window, &Counters::duplicates, &Counters::out_of_order}) {
    grown.*counter = growth(first.*counter, this->*counter);
  }
  return grown;
}

PathSnapshot PathSnapshot::since(const PathSnapshot& first) const {
  PathSnapshot difference = *this;
  for (auto& [key, counters] : difference.paths_) counters = counters.since(first.at(key));
  return difference;
}

ClockEstimate PathSnapshot::clock(NodeId node) const {
  const auto found = clocks_.find(node);
  return found == clocks_.end() ? ClockEstimate{} : found->second;
}

std::vector<PlannedPath> planned_paths(const Cluster& cluster, const Plan& plan) {
  std::vector<PlannedPath> paths;
  for (const NodeSchedule& schedule : plan.schedules) {
    if (!cluster.nodes[schedule.node].has_agent()) continue;
    for (const NodeId target : schedule.path_targets) {
      for (const bool v4 : {true, false}) {
        const auto own = cluster.address_between(target, schedule.node, v4);
        const auto address = cluster.address_between(schedule.node, target, v4);
        if (!own || !address) continue;
        paths.push_back({.key = {.from = schedule.node, .to = target, .v4 = v4},
                         .own = *own,
                         .address = *address,
                         .agentless = !cluster.nodes[target].has_agent(),
                         .tcp_port = cluster.nodes[target].tcp_probe_port});
      }
    }
  }
  return paths;
}

bool all_flow(const std::vector<PlannedPath>& paths, const PathSnapshot& now) {
  return std::ranges::all_of(paths, [&](const PlannedPath& path) { return now.at(path.key).received > 0; });
}

std::uint32_t choose_flow_seed(const Cluster& cluster, const Plan& plan, const std::string& run, std::uint16_t port) {
  struct Probe {
    Flow flow;
    double share;
  };
  std::vector<Probe> probes;
  for (const PlannedPath& path : planned_paths(cluster, plan)) {
    const double share = gray_share(plan, flow_of(path, port));
    if (share > 0) probes.push_back({connection_of(path, port), share});
  }
  const auto first = static_cast<std::uint32_t>(short_hash(run));
  std::optional<std::uint32_t> takes_all;
  constexpr std::uint32_t kSeedsTried = 1000;
  for (std::uint32_t seed = first; seed != first + kSeedsTried && !probes.empty(); ++seed) {
    const auto taken = static_cast<std::size_t>(std::ranges::count_if(
        probes, [&](const Probe& probe) { return is_gray(flow_number(probe.flow, seed), probe.share); }));
    if (taken > 0 && taken < probes.size()) return seed;
    if (taken > 0 && !takes_all) takes_all = seed;
  }
  return takes_all.value_or(first);
}

RequestedPath requested_in(const PathStage& stage, const Plan& plan, const PlannedPath& path) {
  if (!stage.window) return {};
  ProbeFlow flow = flow_of(path, stage.port);
  if (stage.flow_seed) flow.number = flow_number(connection_of(path, stage.port), *stage.flow_seed);
  return path.agentless ? requested_both_ways(plan, flow, stage.window->from_t, stage.window->until_t)
                        : requested_of(plan, flow, stage.window->from_t, stage.window->until_t);
}

double counting_skew(const PathSnapshot::Key& key, const PathSnapshot& before, const PathSnapshot& after) {
  double seconds = 0;
  for (const PathSnapshot* snapshot : {&before, &after}) {
    const auto sender = snapshot->answered(key.from), receiver = snapshot->answered(key.to);
    if (sender && receiver) seconds += std::abs(to_seconds(*sender - *receiver));
  }
  return seconds;
}

PathMeasurement measure_paths(const PathStage& stage, const Cluster& cluster, const Plan& plan,
                              const PathSnapshot& before, const PathSnapshot& after) {
  PathMeasurement measured;
  for (const PlannedPath& path : planned_paths(cluster, plan)) {
    const PathSnapshot::Key& key = path.key;
    const RequestedPath requested = requested_in(stage, plan, path);
    if (requested.mixed) continue;
    const std::string why = unmeasured_because(stage, cluster, path, before, after);
    if (!why.empty()) {
      if (stage.lost_nodes.contains(cluster.nodes[key.from].name) ||
          stage.lost_nodes.contains(cluster.nodes[key.to].name))
        continue;
      measured.unmeasured.push_back(
          fmt::format("{}: {} was not measured: {}", stage.name, path_name(cluster, key), why));
      continue;
    }
    const PathSnapshot::Counters counted = after.at(key).since(before.at(key));
    measured.records.push_back({.stage = stage.name,
                                .from = cluster.nodes[key.from].name,
                                .to = cluster.nodes[key.to].name,
                                .address = path.address.to_string(),
                                .expected_cut = requested.cut,
                                .sent = counted.sent,
                                .received = counted.received,
                                .sent_in_window = counted.sent_in_window,
                                .received_in_window = counted.received_in_window,
                                .rtt_p50_ns = counted.rtt.p50_ns()});
    PathRecord& record = measured.records.back();
    if (path.tcp_port != 0) {
      record.tried = fmt::format("connection attempts to port {}", path.tcp_port);
    } else if (path.agentless) {
      record.tried = "pings";
    }
    if (probes_starve(requested, stage.probe_rate, stage.with_bulk)) {
      record.allowed_loss = 1;
    } else if (record.sent > 0 && !path.agentless) {
      const double between = stage.probe_rate * counting_skew(key, before, after);
      record.allowed_loss = std::min(0.5, kAllowedLoss + between / static_cast<double>(record.sent));
    }
  }
  return measured;
}

Findings leaks(const Cluster& cluster, const PathSnapshot& last) {
  Findings found;
  for (const auto& [key, counters] : last.paths()) {
    if (counters.received_in_window == 0) continue;
    found.add({FindingCode::kPartitionLeak,
               fmt::format("{} of {} probes sent during the fault on {} arrived instead of being dropped",
                           counters.received_in_window, counters.sent_in_window, path_name(cluster, key))});
  }
  return found;
}

Labels path_labels(const Cluster& cluster, NodeId from, NodeId to) {
  return {{"from", cluster.nodes[from].name},
          {"to", cluster.nodes[to].name},
          {"from_zone", cluster.nodes[from].zone},
          {"to_zone", cluster.nodes[to].zone}};
}

std::vector<PathValue> path_values(const PathSnapshot& before, const PathSnapshot& after,
                                   const std::set<NodeId>& elsewhere) {
  // IPv4 and IPv6 share one time series per node pair; the pair counts as reachable only if every family in use works.
  struct Pair {
    NodeId from = 0, to = 0;
    bool known = false;
    bool counted = true;  // both ends reported counters
    bool reachable = true;
    double rtt_ms = 0;
    std::uint64_t sent = 0, received = 0;
  };
  std::vector<Pair> pairs;
  for (const auto& [key, now] : after.paths()) {
    if (!now.agentless && elsewhere.contains(key.to)) continue;
    const PathSnapshot::Counters& then = before.at(key);
    if (pairs.empty() || pairs.back().from != key.from || pairs.back().to != key.to)
      pairs.push_back({key.from, key.to});
    Pair& pair = pairs.back();
    const bool reported_twice = before.answered(key.to) && after.answered(key.to);
    if (elsewhere.contains(key.from)) {
      pair.known = reported_twice;
      pair.counted = false;
      pair.reachable = pair.reachable && now.received > then.received;
      continue;
    }
    const bool both_twice = before.answered(key.from) && after.answered(key.from) && (now.agentless || reported_twice);
    if (!both_twice || now.sent <= then.sent) continue;
    pair.known = true;
    pair.reachable = pair.reachable && now.received > then.received;
    pair.sent += now.sent - then.sent;
    pair.received += growth(then.received, now.received);
    pair.rtt_ms = std::max(pair.rtt_ms, static_cast<double>(now.rtt_p50_ns) / 1e6);
  }
  std::vector<PathValue> values;
  for (const Pair& pair : pairs) {
    std::optional<double> reachable;
    if (pair.known) reachable = pair.reachable ? 1 : 0;
    values.push_back({pair.from, pair.to, PathValue::kReachable, reachable});
    std::optional<double> loss;
    if (pair.known && !pair.counted) {
      if (!pair.reachable) loss = 1;
    } else if (pair.known) {
      // The two agents read their counters at different times, so one or two probes may be in flight.
      const bool whole = pair.received + 2 >= pair.sent;
      loss = whole ? 0 : 1 - static_cast<double>(pair.received) / static_cast<double>(pair.sent);
    }
    values.push_back({pair.from, pair.to, PathValue::kLoss, loss});
    if (pair.rtt_ms > 0) values.push_back({pair.from, pair.to, PathValue::kRtt, pair.rtt_ms});
  }
  return values;
}

}  // namespace zq
