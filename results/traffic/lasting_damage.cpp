#include "results/traffic/lasting_damage.h"

#include <algorithm>
#include <numeric>
#include <ranges>
#include <tuple>

#include "results/records/replicas.h"
#include "results/store/recorded_run.h"
#include "results/traffic/request_paths.h"

namespace zq {
namespace {

using Kind = LastingDamage::Kind;

// A program may choose another port from here on at each start. It is Linux's default.
constexpr std::uint16_t kFirstEphemeralPort = 32768;
// Two servers have shared the work if neither had more than twice as much as the other.
constexpr double kSpreadOfEquals = 2;
// Health checks go on, and a balancer may bring an instance back slowly.
constexpr double kShareAfterReturn = 0.25;

// A program's listening socket.
struct OpenPort {
  Party party;
  std::uint16_t port = 0;
  std::string program;

  [[nodiscard]] auto key() const { return std::tie(party, port); }
  bool operator<(const OpenPort& other) const { return key() < other.key(); }
};

// The new connections a second that a server got.
struct ServerShare {
  double before = 0, now = 0;
};

// A balancer that has dropped a server spreads its share over all equals. One that sticks to the clients' addresses has
// moved our few clients to just some of them, and would send a new customer to that server again.
bool has_lost_its_share(const Party& server, const std::map<Party, ServerShare>& servers) {
  const ServerShare& own = servers.at(server);
  if (own.before < kLeastRequests || own.now >= kShareAfterReturn * own.before) return false;
  std::vector<double> gains;
  for (const auto& [other, share] : servers) {
    const bool is_equal = share.before <= kSpreadOfEquals * own.before && own.before <= kSpreadOfEquals * share.before;
    if (other != server && is_equal && share.now >= kShareAfterReturn * share.before)
      gains.push_back(share.now - share.before);
  }
  if (gains.empty()) return false;
  const double even = own.before / static_cast<double>(gains.size());
  const auto has_part = [&](double gain) { return gain >= kShareAfterReturn * even; };
  // With many equals, each part is lost in the noise.
  return std::reduce(gains.begin(), gains.end()) >= own.before / kSpreadOfEquals &&
         2 * std::ranges::count_if(gains, has_part) > std::ssize(gains);
}

// The ports that a program calls.
struct WorkerPorts {
  std::set<std::uint16_t> busy, cut;  // before the faults; those of them that a fault has crossed
  std::set<std::uint16_t> now;
};

// Returns whether other instances of the worker use the port, and all of those shared that work with it before.
bool do_equals_go_on(const Party& worker, std::uint16_t port, const std::map<Party, WorkerPorts>& workers) {
  bool has_equal = false;
  for (const auto& [other, ports] : workers) {
    if (without_numbers(other.owner) != without_numbers(worker.owner) || !ports.now.contains(port)) continue;
    if (!ports.busy.contains(port)) return false;
    has_equal = true;
  }
  return has_equal;
}

class DamageSearch {
 public:
  explicit DamageSearch(const RecordedRun& recorded)
      : recorded_(recorded), scene_(scene_after_heal(recorded)), departed_(departed_nodes(recorded)) {
    for (const ConnectionSample& sample : recorded.connections.samples) {
      const MonoTime at = mono_from_ns(sample.at_mono_ns);
      if (at <= scene_.start) last_before_[sample.node] = &sample;
      if (at > scene_.stage.from && at <= scene_.until) last_after_[sample.node] = &sample;
    }
    for (const RecordedFault& fault : recorded.plan.faults) {
      harmed_.insert(fault.lost.begin(), fault.lost.end());
      harmed_.insert(fault.degraded.begin(), fault.degraded.end());
      if (fault.processes) harmed_.insert(fault.hit.begin(), fault.hit.end());
    }
  }

  std::set<LastingDamage> find() {
    add_exits();
    add_closed_ports();
    add_servers_apart();
    add_clients_of_old_primaries();
    add_detached_workers();
    add_unused_servers();
    add_nodes_without_samples();
    return std::move(found_);
  }

 private:
  static std::set<std::string> departed_nodes(const RecordedRun& recorded) {
    return findings_in(recorded.events).nodes(FindingCode::kNodeLost);
  }

  [[nodiscard]] bool is_judged(const Party& party) const {
    return scene_.reached.contains(party) && party.is_of_user() && !party.is_pod() && !party.is_task() &&
           !departed_.contains(party.node);
  }

  [[nodiscard]] bool has_judged_program(const std::string& node) const {
    return std::ranges::any_of(scene_.reached | std::views::keys,
                               [&](const Party& party) { return party.node == node && is_judged(party); });
  }

  // A job may end by itself, and a fault may have ended what the requests do not need.
  void add_exits() {
    for (const InstanceEvent& event : recorded_.instances.events) {
      if (event.trouble != InstanceTrouble::kCrash && event.trouble != InstanceTrouble::kExit) continue;
      const InstanceRecord& instance = recorded_.instances.all[event.instance];
      const Party party{instance.node, instance.owner};
      if (instance.workload_kind == kProgramKind) {
        if (has_judged_program(party.node)) found_.insert({Kind::kProgramEnded, party});
        continue;
      }
      const bool is_crash_of_survivor = event.trouble == InstanceTrouble::kCrash && !harmed_.contains(party.node);
      if (is_crash_of_survivor || is_judged(party)) found_.insert({Kind::kExited, party, 0, event.reason});
    }
  }

  [[nodiscard]] std::set<OpenPort> ports_in(const std::map<std::string, const ConnectionSample*>& samples) const {
    std::set<OpenPort> ports;
    for (const ListenerRecord& listener : recorded_.connections.listeners) {
      const auto sample = samples.find(listener.node);
      if (sample != samples.end() && sample->second->at_mono_ns == listener.at_mono_ns &&
          listens_to_other_hosts(listener))
        ports.insert({{listener.node, listener.owner}, listener.port, listener.program});
    }
    return ports;
  }

  // Only a leader may have a port, and a scheduler may give a replacement another one.
  void add_closed_ports() {
    const std::set<OpenPort> before = ports_in(last_before_), now = ports_in(last_after_);
    std::set<std::pair<Party, std::uint16_t>> called;
    for (const LinkFacts& facts : scene_.links) {
      const PartyLink& link = facts.link;
      if (facts.before.established > 0 || facts.before.opened > 0)
        called.emplace(link.inbound ? link.party : link.peer, link.to.port);
    }
    for (const OpenPort& old : before) {
      const auto sample = last_after_.find(old.party.node);
      if (!is_judged(old.party) || old.port >= kFirstEphemeralPort || !called.contains({old.party, old.port}) ||
          now.contains(old) || sample == last_after_.end() || sample->second->omitted > 0)
        continue;
      const bool is_gone = std::ranges::count(now, old.party, &OpenPort::party) == 0;
      const auto replaces_it = [&](const OpenPort& other) {
        if (before.contains(other)) return false;
        if (other.port == old.port) return may_be_same_program(other.program, old.program);
        return is_gone && other.program == old.program &&
               std::ranges::count(before, other.party, &OpenPort::party) == 0;
      };
      if (std::ranges::none_of(now, replaces_it)) found_.insert({Kind::kNotListening, old.party, old.port});
    }
  }

  // A replica calls its leader. With only two, the former leader is rebuilt by hand once the replica has its clients.
  [[nodiscard]] bool has_replaced_only_peer(const PartyLink& pair) const {
    double gained = 0;
    for (const LinkFacts& facts : scene_.links) {
      const PartyLink& link = facts.link;
      if (link.inbound || link.to.port != pair.to.port) continue;
      if (!scene_.joins_peers(link)) {
        if (link.peer == pair.party) gained += facts.now.delivered() - facts.before.delivered();
      } else if ((link.party == pair.party) != (link.peer == pair.peer) || link.party == pair.peer ||
                 link.peer == pair.party) {
        return false;
      }
    }
    return gained >= kLeastRequests;
  }

  void add_servers_apart() {
    for (const LinkFacts& facts : scene_.links) {
      const PartyLink& link = facts.link;
      if (!scene_.joins_peers(link) || (!is_judged(link.party) && !is_judged(link.peer))) continue;
      if (harmed_.contains(link.peer.node) && has_replaced_only_peer(link)) continue;
      // Either end may be the one that stays alone.
      for (const Party& member : {link.party, link.peer}) {
        if (harmed_.contains(member.node) && scene_.stays_apart(facts, member))
          found_.insert({Kind::kApart, member, link.to.port});
      }
    }
  }

  // Its writes may be those of a job, or of only some requests.
  void add_clients_of_old_primaries() {
    for (const FailoverRecord& store : recorded_.failovers) {
      for (const auto& [node, at] : store.old_primary.last_refusals) {
        if (at >= scene_.from) found_.insert({Kind::kOnOldPrimary, {node, node}, 0, store.node});
      }
    }
  }

  // A connection that a failover has left silent looks like that of a worker that stands by.
  [[nodiscard]] bool may_be_silent(const PartyLink& link) const {
    return std::ranges::any_of(recorded_.failovers, [&](const FailoverRecord& store) {
      return store.node == link.peer.node && !store.failover.resets_connections;
    });
  }

  // A worker that stands by still has a connection, and has left its work to one that stood by before.
  void add_detached_workers() {
    std::map<Party, WorkerPorts> workers;
    std::set<Party> others;
    for (const LinkFacts& facts : scene_.links) {
      const PartyLink& link = facts.link;
      if (link.peer.node == link.party.node) continue;  // a container's health check calls it from inside
      if (link.inbound || scene_.joins_peers(link) || !facts.is_counted) others.insert(link.party);
      WorkerPorts& ports = workers[link.party];
      if ((facts.now.established > 0 && !may_be_silent(link)) || facts.now.delivered() > 0)
        ports.now.insert(link.to.port);
      if (facts.before.established < kMostlyOneSocket || facts.before.received < kBusyReplies) continue;
      ports.busy.insert(link.to.port);
      if (facts.crossed_fault) ports.cut.insert(link.to.port);
    }
    for (const auto& [worker, ports] : workers) {
      if (!is_judged(worker) || others.contains(worker)) continue;
      for (const std::uint16_t port : ports.cut) {
        if (ports.now.empty() || (!ports.now.contains(port) && do_equals_go_on(worker, port, workers)))
          found_.insert({Kind::kDetached, worker, port});
      }
    }
  }

  // Only new connections count, because a pool may keep those that it has. Peers get work according to their roles.
  void add_unused_servers() {
    std::map<std::pair<std::string, std::uint16_t>, std::map<Party, ServerShare>> equals;
    std::set<Party> members;
    for (const LinkFacts& facts : scene_.links) {
      const PartyLink& link = facts.link;
      if (scene_.joins_peers(link) && without_numbers(link.party.owner) == without_numbers(link.peer.owner))
        members.insert({link.party, link.peer});
      if (link.inbound || link.party.owner == kOwnPrograms || !facts.is_counted || !is_judged(link.peer)) continue;
      ServerShare& share = equals[{without_numbers(link.peer.owner), link.to.port}][link.peer];
      share.before += facts.before.opened;
      share.now += facts.now.opened;
    }
    for (const auto& [kind, servers] : equals) {
      for (const auto& [server, share] : servers) {
        if (harmed_.contains(server.node) && !members.contains(server) && has_lost_its_share(server, servers))
          found_.insert({Kind::kUnused, server, kind.second});
      }
    }
  }

  // A large cluster has samples of only some nodes.
  void add_nodes_without_samples() {
    const bool are_all_sampled = recorded_.nodes.size() <= kMostSampledNodes;
    for (const NodeRecord& node : recorded_.nodes) {
      if (node.agentless() || departed_.contains(node.name)) continue;
      const bool had_sample = last_before_.contains(node.name);
      if (had_sample ? !last_after_.contains(node.name) : are_all_sampled || last_before_.empty())
        found_.insert({Kind::kNotSampled, {node.name, ""}});
    }
  }

  const RecordedRun& recorded_;
  const FailureScene scene_;
  const std::set<std::string> departed_;
  std::map<std::string, const ConnectionSample*> last_before_, last_after_;  // by node
  std::set<std::string> harmed_;
  std::set<LastingDamage> found_;
};

}  // namespace

std::vector<LastingDamage> find_lasting_damage(const RecordedRun& recorded) {
  std::vector<LastingDamage> weightiest;
  std::set<std::string> nodes;
  for (const LastingDamage& damage : DamageSearch(recorded).find()) {
    if (nodes.insert(damage.party.node).second) weightiest.push_back(damage);
  }
  return weightiest;
}

}  // namespace zq
