#include "controller/inspect/inspector.h"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>

#include "agent/base/mutex.h"
#include "agent/base/text.h"
#include "agent/os/clocks.h"
#include "controller/check/ports.h"
#include "controller/check/rules.h"
#include "controller/fleet/session.h"
#include "controller/plan/plan.h"
#include "controller/run/agent_messages.h"
#include "controller/run/causes/connections.h"
#include "controller/run/signals/names.h"
#include "controller/verify/boot.h"
#include "experiments/format/refusal.h"

namespace zq {
namespace {

constexpr Nanos kDescribe = std::chrono::seconds(5);
constexpr Nanos kCommand = std::chrono::seconds(10);
constexpr Nanos kInspectReportTimeout = std::chrono::seconds(20);  // for the systems' configuration, and for ports
constexpr double kInspectProbeRate = 100;                          // per second and target
constexpr Nanos kInspectPollInterval = std::chrono::milliseconds(100);
constexpr Nanos kLateEchoes = std::chrono::seconds(2);  // time for late replies
constexpr Nanos kThroughput = std::chrono::seconds(3);
constexpr std::uint64_t kEchoesUnderWay = 2;  // echo requests in flight per node pair
constexpr std::uint32_t kQueryEveryMs = 2000, kQueryTimeoutMs = 2000;
constexpr std::string_view kPortQuery = "check/tcp/";  // query ID prefix; an index follows

Status require_inspection_wanted(const std::stop_token& stop) {
  if (!stop.stop_requested()) return {};
  return fail(ErrorCode::kCancelled, "stopped; nothing was changed");
}

Status add_platform_facts(const Cluster& cluster, const Hosting& hosting, const std::stop_token& stop, Facts& facts) {
  for (const Platform* const platform : hosting.platforms)
    ZQ_RETURN_IF_ERROR(platform->add_facts(cluster, hosting.site, stop, facts));
  return require_inspection_wanted(stop);
}

// Tests TCP ports with agent queries and collects the results.
class PortTrials {
 public:
  // Adds a query for each port to its node's query set. Call it before the sets are sent.
  void add(const std::vector<PortFacts>& ports, std::vector<zonequake::QuerySet>& sets) {
    const MutexLock lock(mutex_);
    for (const PortFacts& port : ports) {
      zonequake::Query& query = *sets[port.from].add_queries();
      query.set_id(fmt::format("{}{}", kPortQuery, trials_.size()));
      query.set_interval_ms(kQueryEveryMs);
      query.set_timeout_ms(kQueryTimeoutMs);
      query.mutable_tcp()->set_host(port.address);
      query.mutable_tcp()->set_port(port.port);
      trials_.push_back({.port = port});
    }
  }

  // Records the result of a port query and ignores other observations. Any thread may call it.
  void take(const zonequake::Observation& seen) {
    const std::string_view name = seen.query();
    if (!name.starts_with(kPortQuery)) return;
    const MutexLock lock(mutex_);
    const std::size_t number = parse_integer<std::size_t>(name.substr(kPortQuery.size())).value_or(trials_.size());
    if (number >= trials_.size()) return;
    Trial& trial = trials_[number];
    trial.tried = true;
    trial.port.connects = seen.outcome() == zonequake::Observation::ANSWER;
    trial.port.refused = seen.outcome() == zonequake::Observation::REFUSED;
    trial.port.error = seen.error().empty() ? "no answer" : seen.error();
  }

  // Returns whether every port has a result, except those of nodes in facts.unchecked.
  [[nodiscard]] bool complete(const Facts& facts) const {
    const MutexLock lock(mutex_);
    return std::ranges::all_of(
        trials_, [&facts](const Trial& trial) { return trial.tried || facts.unchecked.contains(trial.port.from); });
  }

  // Adds the tested ports to facts.ports and the others to facts.missing.
  void add_to(Facts& facts, const Cluster& cluster) const {
    const MutexLock lock(mutex_);
    for (const auto& [port, tried] : trials_) {
      if (tried) {
        facts.ports.push_back(port);
      } else if (!facts.unchecked.contains(port.from)) {
        facts.missing.push_back(fmt::format("{} did not report if it can reach port {} of {}",
                                            cluster.nodes[port.from].name, port.port, port.address));
      }
    }
  }

 private:
  struct Trial {
    PortFacts port;
    bool tried = false;
  };
  mutable Mutex mutex_;
  std::vector<Trial> trials_ ZQ_GUARDED_BY(mutex_);  // indexed by the number in the query's ID
};

class Inspector {
 public:
  Inspector(const Cluster& cluster, const Hosting& hosting, const InspectOptions& options)
      : cluster_(cluster),
        hosting_(hosting),
        options_(options),
        fleet_(hosting.connect(cluster, "check-" + cluster.name)) {}

  Result<Facts> inspect() {
    ZQ_TRY(hub_, make_read_only_hub(cluster_, hosting_));
    ZQ_RETURN_IF_ERROR(describe());
    if (facts_.unchecked.size() < cluster_.nodes.size()) ZQ_RETURN_IF_ERROR(query_agents());
    ZQ_RETURN_IF_ERROR(add_platform_facts(cluster_, hosting_, options_.stop, facts_));
    return std::move(facts_);
  }

 private:
  // Describes the systems that have yet to report. Only the agents of masters query Kubernetes.
  [[nodiscard]] std::vector<std::string> awaited_systems() const {
    const auto is_absent = [&](NodeId id) { return facts_.unchecked.contains(id); };
    const bool is_queried =
        hub_->systems().agents_login().has_value() && !std::ranges::all_of(rules::master_nodes(cluster_), is_absent);
    if (is_queried || !cluster_.workload_traits().has_api) return hub_->not_ready();
    return hub_->not_ready(/*except=*/cluster_.workload_system()->name);
  }

  Status query_agents() {
    facts_.missing = pin_names(cluster_, fleet_, *hub_).problems;
    if (const Status login = hub_->systems().agents_login(); !login) facts_.missing.push_back(login.error().message);
    watch();
    ZQ_RETURN_IF_ERROR(wait_for_systems());
    if (options_.connections > Nanos{0}) ZQ_RETURN_IF_ERROR(sample_connections());
    if (options_.ports) ZQ_RETURN_IF_ERROR(try_instances());
    if (options_.paths > Nanos{0} || options_.throughput) {
      if (arm()) {
        ZQ_RETURN_IF_ERROR(measure_paths());
        if (options_.throughput) measure_throughput();
      }
      fleet_.faults().disarm();
    }
    add_nodes();
    hub_->systems().add_facts(facts_);
    ports_.add_to(facts_, cluster_);
    return {};
  }

  Status describe() {
    const auto nodes = fleet_.describe(kDescribe);
    facts_.units = boot_units(cluster_, nodes);
    for (NodeId id = 0; id < nodes.size(); ++id) {
      const NodeDiagnosis& node = nodes[id];
      if (node.address.empty()) {
        facts_.unchecked[id] = "it has no agent";
      } else if (!node.error.empty()) {
        facts_.unchecked[id] = node.error;
      } else if (!node.reply.holder().empty()) {
        return fail(RefusalCode::kNodeInUse, "node {} is in use by run {}; check again after that run ends", node.node,
                    node.reply.holder());
      }
    }
    if (facts_.unchecked.size() == cluster_.nodes.size() && !cluster_.workload_traits().has_api) {
      return fail(ErrorCode::kUnavailable, "no agent of the cluster answers: {}", facts_.unchecked.begin()->second);
    }
    return {};
  }

  void watch() {
    fleet_.streams().hold();
    hub_->seed(mono_now());
    queries_ = hub_->query_sets(fleet_.run());
    if (options_.ports) ports_.add(ports_to_try(cluster_), queries_);
    fleet_.streams().start_observing(queries_, [this](std::size_t index, const auto& batch) {
      for (const zonequake::Observation& seen : batch.observations()) ports_.take(seen);
      const ClockEstimate clock = fleet_.streams().clock(index).value_or(ClockEstimate{});
      hub_->on_batch(static_cast<NodeId>(index), batch, clock.offset);
    });
  }

  // Adds what the heartbeats reported for each node: its addresses, and its wall clock's offset from the controller's.
  void add_nodes() {
    const Nanos our_wall = read_clocks().wall;
    const std::vector<AgentHealth> health = fleet_.streams().health();
    for (NodeId id = 0; id < health.size(); ++id) {
      const AgentHealth& agent = health[id];
      if (agent.clock) {
        facts_.clock_offset_s[id] = to_seconds(agent.clock->offset + agent.clocks.wall - our_wall);
      }
      if (!agent.inventory) continue;
      for (const LocalAddress& local : agent.inventory->addresses) {
        if (local.device != "lo") facts_.held[id].push_back(local.address);
      }
    }
  }

  Status check_stop() const { return require_inspection_wanted(options_.stop); }

  Status pause(Nanos length) const {
    sleep_unless_stopped(length, options_.stop);
    return check_stop();
  }

  // Fails if an observation stream is broken. An agent that rejects one query runs none of them.
  [[nodiscard]] Status check_observers() {
    const std::vector<AgentHealth> health = fleet_.streams().health();
    for (NodeId id = 0; id < health.size(); ++id) {
      // If the heartbeats have ended too, the agent is down, and the check continues with the other agents.
      if (health[id].blind.empty() || health[id].error || !health[id].last_reply) continue;
      return fail(ErrorCode::kUnavailable, "{}: {}", cluster_.nodes[id].name, health[id].blind);
    }
    return {};
  }

  void send_changed_queries() {
    std::set<NodeId> nodes;
    for (const NodeQuery& changed : hub_->take_changed_queries()) {
      if (changed.node == kController) continue;
      for (zonequake::Query& query : *queries_[changed.node].mutable_queries()) {
        if (query.id() == changed.query.id()) query = changed.query;
      }
      nodes.insert(changed.node);
    }
    for (const NodeId node : nodes) fleet_.streams().update_queries(node, queries_[node]);
  }

  // Waits until all systems have reported their configuration, and a little longer for late replies.
  Status wait_for_systems() {
    const MonoTime deadline = mono_now() + kInspectReportTimeout;
    while (mono_now() < deadline) {
      ZQ_RETURN_IF_ERROR(pause(kInspectPollInterval));
      ZQ_RETURN_IF_ERROR(check_observers());
      send_changed_queries();
      Facts reported;
      hub_->systems().add_facts(reported);
      if (awaited_systems().empty() && reported.missing.empty() && ports_.complete(facts_)) break;
    }
    for (const std::string& system : awaited_systems()) {
      facts_.missing.push_back(
          fmt::format("{} did not report its version and timeouts; check that it is running and "
                      "that its endpoint is correct",
                      system));
    }
    return pause(kLateEchoes);
  }

  Status sample_connections() {
    facts_.connections = watch_connections(cluster_, hosting_.platforms, fleet_, options_.connections, options_.stop);
    facts_.connections.entries = service_entries(cluster_, fleet_, *hub_);
    return check_stop();
  }

  // Tests the ports of app instances, whose addresses are known only after the systems have reported them.
  Status try_instances() {
    Facts reported;
    reported.unchecked = facts_.unchecked;
    hub_->systems().add_facts(reported);
    const std::vector<PortFacts> instances = instances_to_try(cluster_, reported);
    if (instances.empty()) return {};
    ports_.add(instances, queries_);
    for (std::size_t i = 0; i < queries_.size(); ++i) fleet_.streams().update_queries(i, queries_[i]);
    for (const MonoTime until = mono_now() + kInspectReportTimeout; !ports_.complete(facts_) && mono_now() < until;) {
      ZQ_RETURN_IF_ERROR(pause(kInspectPollInterval));
    }
    return {};
  }

  [[nodiscard]] Plan bare_plan() const {
    Plan plan = plan_without_faults(cluster_);
    const std::map<std::string, NodeId> first = first_of_zones(cluster_, facts_);
    for (NodeSchedule& schedule : plan.schedules) {
      if (!facts_.unchecked.contains(schedule.node)) schedule.path_targets = targets(schedule.node, first);
    }
    return plan;
  }

  // Returns the nodes that `from` probes. Masters, schedulers and coordinators probe each other, and one node of each
  // zone probes one node of every other zone.
  [[nodiscard]] std::vector<NodeId> targets(NodeId from, const std::map<std::string, NodeId>& first) const {
    std::set<NodeId> targets;
    if (rules::coordinates_others(cluster_.nodes[from])) {
      for (NodeId id = 0; id < cluster_.nodes.size(); ++id) {
        if (rules::coordinates_others(cluster_.nodes[id])) targets.insert(id);
      }
    }
    if (first.at(cluster_.nodes[from].zone) == from) {
      for (const auto& [zone, node] : first) targets.insert(node);
    }
    targets.erase(from);
    return {targets.begin(), targets.end()};
  }

  bool arm() {
    const auto requests = arm_requests(cluster_, bare_plan(), fleet_.run(), {.probe_rate = kInspectProbeRate});
    const auto replies = fleet_.faults().arm(requests, /*needs_all=*/false, options_.stop);
    bool any = false;
    for (std::size_t i = 0; i < replies.size(); ++i) {
      if (facts_.unchecked.contains(static_cast<NodeId>(i))) continue;
      if (replies[i]) {
        any = true;
      } else {
        facts_.missing.push_back("paths were not measured: " + replies[i].error().message);
      }
    }
    return any;
  }

  Status measure_paths() {
    ZQ_RETURN_IF_ERROR(pause(std::chrono::seconds(1)));  // the first probes may wait for ARP or NDP
    const PathSnapshot before = fleet_.meters().measure_paths(kCommand, 1);
    ZQ_RETURN_IF_ERROR(pause(options_.paths));
    PathSnapshot after = fleet_.meters().measure_paths(kCommand);
    const auto misses_replies = [](const PathFacts& path) { return path.sent - path.received > kEchoesUnderWay; };
    // Probe replies that an agent has not read yet would look lost, so its probe counters are polled again for a while.
    for (const MonoTime until = mono_now() + kLateEchoes;
         std::ranges::any_of(paths_between(before, after), misses_replies) && mono_now() < until;) {
      ZQ_RETURN_IF_ERROR(pause(kInspectPollInterval));
      after = fleet_.meters().measure_paths(kCommand);
    }
    for (const PathFacts& path : paths_between(before, after)) facts_.paths.push_back(path);
    return {};
  }

  // Returns loss and latency per node pair between two readings of the probe counters, for the senders in both.
  [[nodiscard]] std::vector<PathFacts> paths_between(const PathSnapshot& before, const PathSnapshot& after) const {
    std::vector<PathFacts> paths;
    const PathSnapshot between = after.since(before);
    for (const auto& [key, counted] : between.paths()) {
      const auto address = cluster_.address_between(key.from, key.to, key.v4);
      if (!address || !before.answered(key.from) || !after.answered(key.from)) continue;
      PathFacts& path = paths.emplace_back();
      path.from = key.from;
      path.to = key.to;
      path.address = address->to_string();
      path.sent = counted.sent;
      path.received = std::min(counted.sent, counted.echoed);
      if (counted.rtt.count() > 0) {
        path.rtt_p50_ms = static_cast<double>(counted.rtt.p50_ns()) / 1e6;
        path.rtt_p99_ms = static_cast<double>(counted.rtt.p99_ns()) / 1e6;
      }
    }
    return paths;
  }

  // Measures one pair of zones at a time, so that the measurements do not compete for bandwidth.
  void measure_throughput() {
    const std::map<std::string, NodeId> first = first_of_zones(cluster_, facts_);
    for (const auto& [zone, from] : first) {
      for (const auto& [other, to] : first) {
        if (zone == other || options_.stop.stop_requested()) continue;
        const Node& target = cluster_.nodes[to];
        const auto address = cluster_.address_between(from, to);
        if (!address) continue;
        const auto bps = fleet_.meters().measure_throughput({{from, *address}}, kThroughput)[from];
        if (!bps) {
          facts_.missing.push_back(
              fmt::format("cannot measure the throughput of {} -> {}", cluster_.nodes[from].name, target.name));
          continue;
        }
        PathFacts& path = facts_.paths.emplace_back();
        path.from = from;
        path.to = to;
        path.address = address->to_string();
        path.throughput_mbps = *bps / 1e6;
      }
    }
  }

  const Cluster& cluster_;
  const Hosting& hosting_;
  const InspectOptions& options_;
  std::unique_ptr<SignalHub> hub_;
  std::vector<zonequake::QuerySet> queries_;
  PortTrials ports_;

  Facts facts_;
  FleetSession fleet_;  // declared last: its streams write to the members above
};

}  // namespace

Plan plan_without_faults(const Cluster& cluster) {
  Plan plan;
  plan.groups.resize(cluster.zones.size());
  for (NodeId id = 0; id < cluster.nodes.size(); ++id) {
    const Node& node = cluster.nodes[id];
    const auto zone = std::ranges::find(cluster.zones, node.zone, &Zone::name);
    const auto group = static_cast<GroupId>(zone - cluster.zones.begin());
    plan.groups[group].push_back(id);
    for (const IpPrefix& prefix : node.addresses) plan.address_map.push_back({prefix, group});
    NodeSchedule& schedule = plan.schedules.emplace_back();
    schedule.node = id;
    schedule.group = group;
  }
  std::ranges::sort(plan.address_map, {}, &MappedPrefix::prefix);
  return plan;
}

Result<Facts> gather_facts(const Cluster& cluster, const Hosting& hosting, const InspectOptions& options) {
  return Inspector(cluster, hosting, options).inspect();
}

Result<Facts> gather_workload_facts(const Cluster& cluster, const Hosting& hosting, const std::stop_token& stop) {
  if (!cluster.workload_traits().has_api)
    return gather_facts(cluster, hosting, {.paths = Nanos{0}, .connections = Nanos{0}, .ports = false, .stop = stop});
  Facts facts;
  ZQ_RETURN_IF_ERROR(add_platform_facts(cluster, hosting, stop, facts));
  return facts;
}

}  // namespace zq
