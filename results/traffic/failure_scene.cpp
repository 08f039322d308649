#include "results/traffic/failure_scene.h"

#include <algorithm>

#include "agent/base/list.h"
#include "results/store/recorded_run.h"

namespace zq {
namespace {

// An outage ends with this share of its failures, so that a stray one much later does not prolong it.
constexpr double kBulkOfFailures = 0.95;
// A run may end a fault just after the deadline. Counts of requests and log lines need a few seconds.
constexpr Nanos kShortestFailure = std::chrono::seconds(3);
// Stands in for the failed requests a second of a workload that gets none.
constexpr double kProbesOfWorkload = 1;

// The samples that describe one time.
class SampledTime {
 public:
  // Takes those in [from, until]. A node without one has its last since `earliest`, before which nothing is counted.
  SampledTime(std::span<const ConnectionSample> samples, MonoTime earliest, MonoTime from, MonoTime until) {
    for (const ConnectionSample& sample : samples) {
      const MonoTime at = mono_from_ns(sample.at_mono_ns);
      if (at < earliest || at > until) continue;
      OfNode& node = nodes_[sample.node];
      if (!node.all.empty() && mono_from_ns(*node.all.begin()) < from) node = OfNode();
      node.all.insert(sample.at_mono_ns);
      if (sample.interval_ns <= 0 || at - Nanos{sample.interval_ns} < earliest) continue;
      node.counted.insert(sample.at_mono_ns);
      node.seconds += to_seconds(Nanos{sample.interval_ns});
    }
  }

  [[nodiscard]] bool empty() const { return nodes_.empty(); }
  [[nodiscard]] bool has(const std::string& node) const { return nodes_.contains(node); }
  [[nodiscard]] bool has_counts(const std::string& node) const { return has(node) && !nodes_.at(node).counted.empty(); }

  // Returns the weight of a sample in the mean of its node, which is 0 for one of another time.
  [[nodiscard]] double share(const std::string& node, std::int64_t at_mono_ns) const {
    const auto found = nodes_.find(node);
    if (found == nodes_.end() || !found->second.all.contains(at_mono_ns)) return 0;
    return 1 / static_cast<double>(found->second.all.size());
  }

  [[nodiscard]] LinkLoad load(const PartyLink& link) const {
    LinkLoad total = sum(link.groups);
    // A short connection leaves a trace only on the side that closed it first.
    total.opened = std::max(total.opened, sum(link.at_server).opened);
    return total;
  }

 private:
  struct OfNode {
    std::set<std::int64_t> all, counted;
    double seconds = 0;  // of the intervals of `counted`
  };

  [[nodiscard]] LinkLoad sum(const std::vector<const ConnectionGroup*>& groups) const {
    LinkLoad total;
    for (const ConnectionGroup* const group : groups) {
      const double weight = share(group->node, group->at_mono_ns);
      if (weight == 0) continue;
      (group->kind == SocketKind::kUdp ? total.connecting : total.established) += weight * group->established;
      total.connecting += weight * group->connecting;
      total.stalled += weight * group->stalled;
      total.awaiting += weight * group->awaiting;
      const OfNode& node = nodes_.at(group->node);
      if (!node.counted.contains(group->at_mono_ns)) continue;
      total.opened += group->opened / node.seconds;
      total.sent += static_cast<double>(group->sent) / node.seconds;
      total.received += static_cast<double>(group->received) / node.seconds;
      total.dropped += static_cast<double>(group->dropped) / node.seconds;
      total.attempts += static_cast<double>(group->attempts) / node.seconds;
    }
    return total;
  }

  std::map<std::string, OfNode> nodes_;
};

void find_failing_time(FailureScene& scene, std::span<const RequestInterval> requests, const StageResult& missed) {
  // Returns the failures from `from` to the end of the scene, as the sum up to the end of each interval.
  const auto failures_since = [&](MonoTime from) {
    std::map<double, MonoTime> sums{{0.0, scene.until}};
    for (const RequestInterval& interval : requests) {
      if (interval.service != scene.service || !scene.stage.counts(interval.node)) continue;
      if (interval.until() <= from || interval.from() >= scene.until) continue;
      sums.try_emplace(sums.rbegin()->first + static_cast<double>(interval.failed()), interval.until());
    }
    return sums;
  };
  const MonoTime due = missed.missed_at.value_or(scene.stage.from);
  scene.until = scene.stage.until;
  if (missed.miss == ObjectiveMiss::kLate) {
    scene.until = scene.stage.from + *missed.recovered_after;
  } else if (missed.miss != ObjectiveMiss::kNoRecovery) {
    const std::map<double, MonoTime> sums = failures_since(due);
    scene.until = std::min(scene.until, sums.lower_bound(kBulkOfFailures * sums.rbegin()->first)->second);
  }
  scene.from = std::max(scene.stage.from, std::min(due, scene.until - kShortestFailure));
  const Nanos length = std::max<Nanos>(scene.until - scene.from, kRequestInterval);
  scene.failure_rate = failures_since(scene.from).rbegin()->first / to_seconds(length);
}

void mark_crossing_links(FailureScene& scene, std::span<const RecordedFault> faults) {
  for (LinkFacts& facts : scene.links) {
    const std::string& peer = facts.link.peer.node;
    // Only drops show the zone of a host outside the cluster, and TCP retransmits ever more rarely.
    const auto has_drops = [&](const ConnectionGroup* group) {
      const MonoTime at = mono_from_ns(group->at_mono_ns);
      return group->dropped > 0 && at > scene.stage.from && at <= scene.until;
    };
    const bool is_lost =
        peer.empty() ? std::ranges::any_of(facts.link.groups, has_drops) : scene.stage.lost.contains(peer);
    facts.crosses_fault = scene.stage.has_fault && (is_lost || facts.now.dropped > 0);
    facts.crossed_fault = facts.crosses_fault || facts.between.dropped > 0;
  }
  for (const RecordedFault& fault : faults) {
    if (scene.start + Nanos{fault.from_ns} >= scene.until) continue;
    const bool is_in_force = scene.stage.has_fault && Nanos{fault.until_ns} > scene.stage.from - scene.start;
    if (!is_in_force) scene.returned.insert(fault.lost.begin(), fault.lost.end());
    // A partition of some ports takes their servers away for good, unlike one that flaps.
    const bool flaps = fault.is_partial && !fault.lost.empty();
    if (is_in_force && (!fault.requests.empty() || !fault.degraded.empty() || flaps)) scene.is_impaired = true;
    const FaultDivide divide(fault);
    for (LinkFacts& facts : scene.links) {
      if (!divide.separates(facts.link.party.node, facts.link.peer.node)) continue;
      facts.crossed_fault = true;
      if (is_in_force) facts.crosses_fault = true;
    }
  }
}

void measure_server_queues(FailureScene& scene, std::span<const ListenerRecord> listeners, const SampledTime& before,
                           const SampledTime& now) {
  for (const ListenerRecord& listener : listeners) {
    ServerQueue& queue = scene.servers[{listener.kind, listener.port}][{listener.node, listener.owner}];
    if (!listener.program.empty()) queue.program = listener.program;
    const double waiting = std::max(listener.queued, listener.unread);
    queue.before += waiting * before.share(listener.node, listener.at_mono_ns);
    const double share = now.share(listener.node, listener.at_mono_ns);
    queue.now += waiting * share;
    if (share > 0 || !now.has(listener.node)) queue.is_present = true;
    if (share > 0 && listener.queued > listener.backlog) queue.was_full = true;
  }
}

// Returns where the requests of a service without known instances reach the nodes: at its address, or else behind its
// balancer, or else wherever a client program or any other caller from outside arrives.
std::set<Party> first_servers(const std::string& service, bool has_instances, const RecordedConnections& connections,
                              std::span<const PartyLink> links) {
  std::set<Party> servers = entry_parties(connections, service);
  if (!servers.empty() || has_instances) return servers;
  std::set<std::string> balancer;
  for (const PartyLink& entry : entry_links(connections, service)) balancer.insert(entry.to.address);
  servers = servers_called_from(links, [&](const PartyLink& link) { return balancer.contains(link.to.address); });
  if (!servers.empty()) return servers;
  servers = servers_called_from(links, [](const PartyLink& link) { return link.peer.node.empty(); });
  for (const PartyLink& link : links) {
    if (balancer.empty() && link.party.owner == kOwnPrograms) servers.insert(link.party);
  }
  return servers;
}

// A consumer calls its broker, just as the producer does. So any busy client of a server on the path may be behind it.
std::set<Party> possible_consumers(const FailureScene& scene) {
  const auto is_call = [](const PartyLink& link) {
    return !link.inbound && link.to.kind == SocketKind::kTcp && link.party.is_of_user();
  };
  std::set<ServerPort> brokers;
  for (const LinkFacts& facts : scene.links) {
    if (is_call(facts.link) && scene.reached.contains(facts.link.party)) brokers.insert(facts.link.to);
  }
  std::set<Party> consumers;
  for (const LinkFacts& facts : scene.links) {
    const bool is_busy = facts.before.received >= std::max(kBusyReplies, kShareOfConsumer * scene.failure_rate);
    if (is_call(facts.link) && brokers.contains(facts.link.to) && is_busy) consumers.insert(facts.link.party);
  }
  return consumers;
}

void find_reached_parties(FailureScene& scene, const RecordedConnections& connections, std::span<const PartyLink> links,
                          std::span<const std::string> services) {
  std::set<Party> entries;
  for (const std::string& service : services)
    entries.merge(first_servers(service, !scene.apps.empty(), connections, links));
  for (const InstanceRecord* const backend : scene.backends) {
    // If no socket has the name of a task, the samples do not show where it connects.
    const Party party{backend->node, backend->owner};
    if (party.is_pod() || party.is_task()) entries.insert(party);
  }
  std::erase_if(entries, [&](const Party& entry) { return scene.stage.lost.contains(entry.node); });
  scene.reached = reached_parties(links, entries, scene.stage.lost);
  for (const auto& [party, reach] : reached_parties(links, possible_consumers(scene), scene.stage.lost))
    scene.reached.try_emplace(party, PartyReach{reach.guesses + 1, reach.hops + 1});
}

// A run without the system's ports takes any server for a member.
bool is_member_of_system(const FailureScene& scene, const PartyLink& link, const RecordedPlan& plan,
                         const std::string& name) {
  const auto system = std::ranges::find(plan.systems, name, &RecordedSystem::name);
  if (system == plan.systems.end() || system->ports.empty()) return true;
  return std::ranges::any_of(system->ports, [&](std::uint16_t port) {
    const auto on_port = scene.servers.find({SocketKind::kTcp, port});
    return port == link.to.port ||
           (link.peer.is_of_user() && on_port != scene.servers.end() && on_port->second.contains(link.peer));
  });
}

void find_successors(FailureScene& scene, const RecordedRun& recorded) {
  using Role = std::pair<std::string, std::string>;  // the signal and the system
  std::multimap<std::string, Role> former;           // by node
  std::map<Role, NewLeader> elected;
  for (const Series& series : recorded.series) {
    if (!signals::is_leadership(series.signal)) continue;
    const std::string node = label_of(series, "node");
    const Role role{series.signal, label_of(series, "system")};
    const bool leads = series.at(scene.until) == 1.0 && !scene.stage.lost.contains(node);
    if (series.at(scene.start) == 1.0) {
      if (!leads) former.emplace(node, role);
      continue;
    }
    const auto first = std::ranges::find_if(
        series.segments, [&](const Segment& segment) { return segment.from > scene.start && segment.value == 1.0; });
    if (leads && first != series.segments.end()) elected[role] = {node, first->from - scene.start};
  }
  for (LinkFacts& facts : scene.links) {
    for (const auto& [node, role] : former) {
      if (node == facts.link.peer.node && elected.contains(role) &&
          is_member_of_system(scene, facts.link, recorded.plan, role.second))
        facts.successors.push_back(elected.at(role));
    }
  }
}

std::string program_of_link(const PartyLink& link) {
  for (const ConnectionGroup* const group : link.groups) {
    if (!group->program.empty()) return group->program;
  }
  return "";
}

void narrow_backends(FailureScene& scene, const VirtualAddress& service) {
  InstanceList selected = scene.index.behind(service);
  if (selected.empty()) return;
  scene.backends = std::move(selected);
  scene.backends_via = service.name;
}

void name_instances_of_links(FailureScene& scene) {
  std::set<ServerPort> entries;  // their links come first
  for (LinkFacts& facts : scene.links) {
    const PartyLink& link = facts.link;
    if (facts.is_entry) entries.insert(link.to);
    facts.server = scene.index.find(link.peer, link.to.address);
    for (const ConnectionGroup* const group : link.groups) {
      const VirtualAddress* const dialed = scene.index.service_at(group->dialed_address);
      if (dialed == nullptr || facts.is_of_clients) continue;
      facts.via = dialed;
      facts.is_of_clients =
          link.party.owner == kOwnPrograms && entries.contains({link.to.kind, dialed->address, group->dialed_port});
    }
  }
}

// A Service without endpoints translates nothing, and its rejections are rate-limited, so connections hang on its own
// address. If its instances were lost, those connections count for one of them. Otherwise their events are the cause.
void resolve_empty_services(FailureScene& scene) {
  const auto untranslated = [&](const LinkFacts& facts) {
    const VirtualAddress* const service = scene.index.service_at(facts.link.to.address);
    return facts.is_entry || service == nullptr || scene.index.behind(*service).empty() ? nullptr : service;
  };
  for (LinkFacts& facts : scene.links) {
    const VirtualAddress* const service = untranslated(facts);
    if (service == nullptr || !scene.are_all_lost(scene.index.behind(*service))) continue;
    const auto translated = std::ranges::find_if(scene.links, [&](const LinkFacts& other) {
      return other.via == service && other.link.party == facts.link.party;
    });
    if (translated != scene.links.end()) {
      translated->now.connecting += facts.now.connecting;
      continue;
    }
    facts.via = service;
    facts.server = scene.index.behind(*service).front();
    facts.link.peer = {facts.server->node, facts.server->owner};
  }
  std::erase_if(scene.links,
                [&](const LinkFacts& facts) { return facts.via == nullptr && untranslated(facts) != nullptr; });
}

// The scene must have its times, its backends and the links of its entries. It follows the requests of the `services`.
void add_sampled_links(FailureScene& scene, const RecordedRun& recorded, const std::vector<std::string>& services) {
  const RecordedConnections& connections = recorded.connections;
  const MonoTime start = scene.start = mono_from_ns(recorded.run.fault_mono_ns.value_or(0));
  const SampledTime before(connections.samples, MonoTime::min(), MonoTime::min(), start);
  const SampledTime between(connections.samples, start, start, scene.stage.from);
  const SampledTime now(connections.samples, scene.stage.from, scene.from, scene.until);
  scene.has_samples = !now.empty();

  const std::vector<PartyLink> all = party_links(connections);
  for (const PartyLink& link : all) {
    if (scene.stage.lost.contains(link.party.node)) continue;
    scene.links.push_back({.link = link,
                           .program = program_of_link(link),
                           .before = before.load(link),
                           .between = between.load(link),
                           .now = now.load(link),
                           .is_sampled = now.has(link.party.node),
                           .is_counted = now.has_counts(link.party.node)});
  }
  name_instances_of_links(scene);
  resolve_empty_services(scene);
  mark_crossing_links(scene, recorded.plan.faults);
  measure_server_queues(scene, connections.listeners, before, now);
  find_reached_parties(scene, connections, all, services);
  find_successors(scene, recorded);
}

// Pods of all kinds use the same few ports.
bool may_lead_to_replicas(const LinkFacts& facts, const LinkFacts& other) {
  if (facts.via != nullptr && other.via != nullptr) return facts.via == other.via;
  return facts.server == nullptr || other.server == nullptr || facts.server->is_replica_of(*other.server);
}

const Party& party_of_facts(const LinkFacts& facts) { return facts.link.party; }

}  // namespace

double LinkLoad::offered() const { return std::max(sent, opened); }

double LinkLoad::answered() const {
  const bool connects = attempts == 0 && connecting < 1;
  return std::max(std::min(sent, received), connects ? opened : 0);
}

double LinkLoad::delivered() const { return std::max(received, answered()); }

FailureScene FailureScene::of(const RecordedRun& recorded, const PlannedService& planned, const StageResult& missed) {
  FailureScene scene{.index = InstanceIndex(recorded.instances), .service = planned.name, .stage = missed.stage};
  find_failing_time(scene, recorded.requests, missed);
  for (const PlannedApp& app : recorded.plan.apps) {
    if (contains(app.services, planned.name)) scene.apps.push_back(app.name);
  }
  scene.backends = scene.index.of_apps(scene.apps);
  for (const PartyLink& link : entry_links(recorded.connections, planned.name)) {
    scene.links.push_back({.link = link, .is_entry = true});
    if (const VirtualAddress* const entry = scene.index.service_at(link.to.address)) narrow_backends(scene, *entry);
  }
  add_sampled_links(scene, recorded, {scene.service});
  return scene;
}

FailureScene FailureScene::of(const RecordedRun& recorded, const PlannedApp& planned, const AppStage& missed) {
  const ServiceStage& time = missed.stage;
  FailureScene scene{
      .index = InstanceIndex(recorded.instances),
      .service = planned.name,
      .stage = time,
      .from = std::max(time.from, std::min(missed.missed_at.value_or(time.from), time.until - kShortestFailure)),
      .until = time.until,
      .failure_rate = kProbesOfWorkload,
      .apps = {planned.name},
      .lacks_instances = missed.outcome == AppOutcome::kNotReplaced || missed.outcome == AppOutcome::kNotRestored,
      .restarts = missed.restarts};
  scene.backends = scene.index.of_apps(scene.apps);
  narrow_backends(scene, {missed.empty_balancer, planned.name_space, ""});
  add_sampled_links(scene, recorded, {scene.service});
  return scene;
}

FailureScene FailureScene::at_end_of(const RecordedRun& recorded, const ServiceStage& stage, MonoTime until) {
  FailureScene scene{.index = InstanceIndex(recorded.instances),
                     .service = "",
                     .stage = stage,
                     .from = stage.until - (stage.until - stage.from) / 3,
                     .until = until};
  add_sampled_links(scene, recorded, {scene.service});
  return scene;
}

FailureScene FailureScene::of_all_requests(const RecordedRun& recorded, const ServiceStage& stage, MonoTime from) {
  FailureScene scene{
      .index = InstanceIndex(recorded.instances), .service = "", .stage = stage, .from = from, .until = stage.until};
  scene.apps = names_of(recorded.plan.apps);
  scene.backends = scene.index.of_apps(scene.apps);
  add_sampled_links(scene, recorded, names_of(recorded.plan.services));
  return scene;
}

bool FailureScene::is_only_guessed(const Party& party) const {
  const auto found = reached.find(party);
  return party.is_of_user() && found != reached.end() && found->second.guesses > 0;
}

bool FailureScene::are_all_lost(const InstanceList& instances) const {
  const auto is_lost = [this](const InstanceRecord* instance) { return stage.lost.contains(instance->node); };
  return stage.has_fault && !instances.empty() && std::ranges::all_of(instances, is_lost);
}

InstanceList FailureScene::servers_like(const LinkFacts& facts) const {
  if (facts.server == nullptr || facts.link.inbound) return {};
  // A Service without a selector has none.
  const InstanceList selected = facts.via == nullptr ? InstanceList() : index.behind(*facts.via);
  return selected.empty() ? index.replicas_of(*facts.server) : selected;
}

std::vector<const LinkFacts*> FailureScene::siblings(const LinkFacts& facts) const {
  std::vector<const LinkFacts*> found;
  if (facts.link.inbound) return found;
  for (const LinkFacts& other : std::ranges::equal_range(links, facts.link.party, {}, party_of_facts)) {
    if (&other == &facts || other.link.inbound || other.crosses_fault || !may_lead_to_replicas(facts, other)) continue;
    if (other.link.to.kind == facts.link.to.kind && other.link.to.port == facts.link.to.port) found.push_back(&other);
  }
  return found;
}

std::vector<std::string> FailureScene::alternatives(const LinkFacts& facts) const {
  const PartyLink& link = facts.link;
  if (link.inbound || link.to.kind == SocketKind::kUnix) return {};
  const std::string program = queue_of(link).program;
  std::set<std::string> nodes;
  for (const InstanceRecord* const replica : servers_like(facts)) nodes.insert(replica->node);
  // A published port has no listener.
  if (const auto on_port = servers.find({link.to.kind, link.to.port});
      facts.server == nullptr && on_port != servers.end()) {
    for (const auto& [server, queue] : on_port->second) {
      const bool is_alike = may_be_same_program(program, queue.program);
      // A client and its server may share both the port and the interpreter.
      const bool is_client =
          server == link.party || (server.owner == link.party.owner && server.owner != link.peer.owner);
      if (is_alike && queue.is_present && !is_client) nodes.insert(server.node);
    }
  }
  for (const LinkFacts* const sibling : siblings(facts)) nodes.insert(sibling->link.peer.node);
  std::erase_if(nodes, [&](const std::string& node) {
    return node.empty() || node == link.peer.node || stage.lost.contains(node);
  });
  return {nodes.begin(), nodes.end()};
}

bool FailureScene::has_lost_its_server(const LinkFacts& facts) const {
  const PartyLink& link = facts.link;
  if (link.inbound || link.to.kind != SocketKind::kTcp || !link.party.is_of_user() || !facts.is_counted) return false;
  const auto is_used = [](const LinkFacts* other) { return other->now.delivered() > 0; };
  return !is_used(&facts) && std::ranges::none_of(siblings(facts), is_used);
}

bool FailureScene::has_never_returned(const LinkFacts& facts) const {
  const PartyLink& link = facts.link;
  if (!facts.crossed_fault || facts.before.delivered() < kBusyReplies || !has_lost_its_server(facts)) return false;
  // The members of a system call each other according to their roles, which the fault has changed.
  const auto on_port = servers.find({link.to.kind, link.to.port});
  if (on_port != servers.end() && on_port->second.contains(link.party)) return false;
  bool exists = false, was_called = false, is_called = false;
  for (const LinkFacts& own : std::ranges::equal_range(links, link.party, {}, party_of_facts)) {
    exists |= own.now.established > 0 || own.now.opened > 0;
    was_called |= own.link.inbound && own.before.delivered() > 0;
    is_called |= own.link.inbound && own.now.delivered() > 0;
  }
  return exists && (is_called || !was_called);  // without requests, a server needs nothing
}

bool FailureScene::joins_peers(const PartyLink& link) const {
  const auto members = servers.find({link.to.kind, link.to.port});
  if (link.inbound || members == servers.end() || link.party.node == link.peer.node) return false;
  const auto caller = members->second.find(link.party), called = members->second.find(link.peer);
  // A balancer often has the port of its servers.
  return caller != members->second.end() && called != members->second.end() &&
         may_be_same_program(caller->second.program, called->second.program);
}

bool FailureScene::are_peers(const Party& party, const Party& other) const {
  const auto calls = [this](const Party& caller, const Party& called) {
    return std::ranges::any_of(std::ranges::equal_range(links, caller, {}, party_of_facts), [&](const LinkFacts& own) {
      if (own.link.peer != called) return false;
      // The links of a lost node show only at their servers.
      return joins_peers(own.link.inbound ? PartyLink{called, caller, false, own.link.to} : own.link);
    });
  };
  return calls(party, other) || calls(other, party);
}

bool FailureScene::stays_apart(const LinkFacts& facts, const Party& member) const {
  const PartyLink& link = facts.link;
  if (!facts.crossed_fault || facts.before.delivered() < kBusyReplies || !joins_peers(link)) return false;
  if (!facts.is_counted || !servers.at({link.to.kind, link.to.port}).at(member).is_present) return false;
  // A member that is turned away connects again and again, so only a connection that lasts replaces one that did.
  const bool was_kept = facts.before.established >= kMostlyOneSocket;
  const auto carries_data = [&](const LinkLoad& load) {
    return load.delivered() > 0 && (!was_kept || load.established >= kMostlyOneSocket);
  };
  return std::ranges::none_of(links, [&](const LinkFacts& other) {
    const PartyLink& each = other.link;
    return each.to.kind == link.to.kind && each.to.port == link.to.port && joins_peers(each) &&
           (each.party == member || each.peer == member) && (carries_data(other.now) || !other.is_counted);
  });
}

ServerQueue FailureScene::queue_of(const PartyLink& link) const {
  const auto on_port = servers.find({link.to.kind, link.to.port});
  if (on_port == servers.end()) return {};
  const auto found = on_port->second.find(link.inbound ? link.party : link.peer);
  return found == on_port->second.end() ? ServerQueue() : found->second;
}

}  // namespace zq
