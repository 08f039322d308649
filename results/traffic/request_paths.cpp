#include "results/traffic/request_paths.h"

#include <algorithm>
#include <array>

#include "agent/base/list.h"
#include "experiments/format/cluster/cluster.h"
#include "results/records/replicas.h"
#include "results/store/recorded_run.h"

namespace zq {
namespace {

// The agents sample every 3 to 4 s, and idle replicas exchange a message every 10 s.
constexpr Nanos kEndOfRun = std::chrono::seconds(12);

// Those of ZooKeeper, MySQL, NATS, PostgreSQL, RabbitMQ, Redis, Cassandra, Kafka, memcached, Sentinel and MongoDB.
constexpr auto kPortsWithoutHttp =
    std::to_array<std::uint16_t>({2181, 3306, 4222, 5432, 5672, 6379, 9042, 9092, 11211, 26379, 27017});

// A balancer passes on what it gets, so a web server that calls the members of such a store is their client.
bool may_pass_on_requests(const RecordedPlan& plan, const PartyLink& link) {
  const auto is_of_http = [](const PlannedService& service) {
    return service.target.starts_with("http://") || service.target.starts_with("https://");
  };
  return !contains(kPortsWithoutHttp, link.to.port) || !std::ranges::all_of(plan.services, is_of_http);
}

std::set<std::string> harmed_nodes(const RecordedPlan& plan) {
  std::set<std::string> nodes;
  for (const RecordedFault& fault : plan.faults) {
    nodes.insert(fault.lost.begin(), fault.lost.end());
    nodes.insert(fault.degraded.begin(), fault.degraded.end());
  }
  nodes.erase("");
  return nodes;
}

// That needs no connections, which hosts without an agent do not show.
bool has_shown_effect(const RunResult& result) {
  const auto had_outage = [](const StageResult& judged) { return judged.stage.has_fault && judged.outage > Nanos{}; };
  const auto lost_instances = [](const AppStage& judged) { return judged.lost > 0; };
  return std::ranges::any_of(result.services,
                             [&](const ServiceResult& of) { return std::ranges::any_of(of.stages, had_outage); }) ||
         std::ranges::any_of(result.apps,
                             [&](const AppResult& of) { return std::ranges::any_of(of.stages, lost_instances); });
}

}  // namespace

FailureScene scene_after_heal(const RecordedRun& recorded) {
  const ServiceStage healed{.from = mono_from_ns(recorded.healed_mono_ns()),
                            .until = mono_from_ns(recorded.end_of_phases_mono_ns())};
  return FailureScene::of_all_requests(recorded, healed, std::max(healed.from, healed.until - kEndOfRun));
}

bool has_hit_used_program(const RecordedRun& recorded, const FailureScene& after_heal) {
  if (has_shown_effect(recorded.result)) return true;
  const std::set<std::string> harmed = harmed_nodes(recorded.plan);
  std::set<std::string> used;  // what replicas have in common
  for (const auto& [party, reach] : after_heal.reached) {
    if (party.owner == kOwnPrograms) continue;
    if (harmed.contains(party.node)) return true;
    if (party.is_of_user()) used.insert(without_numbers(party.owner));
  }
  const auto is_lost_replica = [&](const ListenerRecord& listener) {
    return harmed.contains(listener.node) && used.contains(without_numbers(listener.owner));
  };
  const auto was_cut = [&](const LinkFacts& facts) {
    const PartyLink& link = facts.link;
    if (!facts.crossed_fault || link.inbound) return false;
    return after_heal.reached.contains(link.party) ||
           (after_heal.reached.contains(link.peer) && after_heal.joins_peers(link));
  };
  return std::ranges::any_of(recorded.connections.listeners, is_lost_replica) ||
         std::ranges::any_of(after_heal.links, was_cut);
}

std::set<std::string> find_balancers(const RecordedRun& recorded, const FailureScene& after_heal) {
  std::map<std::string, std::string> zone_of;
  for (const NodeRecord& node : recorded.nodes) zone_of[node.name] = node.zone;
  std::map<std::pair<std::string, std::uint16_t>, std::set<std::string>> zones;  // by caller's node and port
  for (const LinkFacts& facts : after_heal.links) {
    const PartyLink& link = facts.link;
    if (link.inbound || link.party.owner == kOwnPrograms || zone_of[link.party.node] != kNeverLostZone) continue;
    if (!may_pass_on_requests(recorded.plan, link)) continue;
    const bool is_own_kind = without_numbers(link.party.node) == without_numbers(link.peer.node);
    const std::string& zone = zone_of[link.peer.node];
    if (!is_own_kind && !zone.empty() && zone != kNeverLostZone) zones[{link.party.node, link.to.port}].insert(zone);
  }
  std::set<std::string> nodes;
  for (const auto& [caller, reached] : zones) {
    if (reached.size() > 1) nodes.insert(caller.first);
  }
  return nodes;
}

std::optional<Party> find_proxy_of_lost_server(const RecordedRun& recorded, const std::string& service,
                                               const ServiceStage& stage) {
  const std::set<Party> entries = entry_parties(recorded.connections, service);
  const FailureScene scene = FailureScene::at_end_of(recorded, stage, stage.until);
  for (const LinkFacts& facts : scene.links) {
    const PartyLink& link = facts.link;
    if (link.inbound || !facts.crosses_fault || !entries.contains(link.party)) continue;
    // A member of a store answers for itself.
    const bool is_own_kind = without_numbers(link.party.owner) == without_numbers(link.peer.owner);
    if (!is_own_kind && !scene.are_peers(link.party, link.peer)) return link.party;
  }
  return std::nullopt;
}

}  // namespace zq
