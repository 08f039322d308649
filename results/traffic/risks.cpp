#include "results/traffic/risks.h"

#include <fmt/format.h>

#include <algorithm>

#include "agent/base/url.h"
#include "results/traffic/failure_scene.h"
#include "results/store/recorded_run.h"

namespace zq {
namespace {

Risk risk_of_link(RiskKind kind, const FailureScene& scene, const PartyLink& link) {
  const InstanceRecord* const instance = link.party.is_task() ? nullptr : scene.index.find(link.party);
  return {kind, fmt::format("{} on {}", instance != nullptr ? instance->name : link.party.owner, link.party.node),
          join_host_port(link.peer.node.empty() ? link.to.address : link.peer.node, link.to.port)};
}

bool is_still_waiting(const FailureScene& scene, const LinkFacts& facts) {
  if (!facts.crosses_fault || facts.only_sends()) return false;
  const bool waits =
      facts.now.established >= kMostlyOneSocket &&
      (facts.now.stalled + facts.now.awaiting >= kMostlyOneSocket || facts.before.received >= kBusyReplies);
  // A health check connects too, but has had no reply with data.
  const bool keeps_trying = facts.now.attempts > 0 && facts.before.received > 0;
  return (waits || keeps_trying) && scene.has_lost_its_server(facts);
}

void add_lost_servers(const RecordedRun& recorded, const FailureScene& scene, std::set<Risk>& risks) {
  std::set<std::string> sampled, surviving_owners;
  for (const ConnectionSample& sample : recorded.connections.samples) sampled.insert(sample.node);
  const auto is_known = [&](const NodeRecord& node) { return node.agentless() || sampled.contains(node.name); };
  if (!std::ranges::all_of(recorded.nodes, is_known)) return;
  std::set<std::pair<std::uint16_t, std::string>> surviving_ports;  // with their programs
  std::map<Party, std::set<std::pair<std::uint16_t, std::string>>> lost;
  for (const ListenerRecord& listener : recorded.connections.listeners) {
    if (!listens_to_other_hosts(listener)) continue;
    if (scene.stage.lost.contains(listener.node)) {
      lost[{listener.node, listener.owner}].emplace(listener.port, listener.program);
    } else {
      surviving_owners.insert(listener.owner);
      surviving_ports.emplace(listener.port, listener.program);
    }
  }
  const auto is_same_server = [](const auto& port, const auto& other) {
    return port.first == other.first && may_be_same_program(port.second, other.second);
  };
  for (const auto& [server, ports] : lost) {
    bool is_used = false, gets_reports = false;
    for (const LinkFacts& facts : scene.links) {
      if (!facts.link.inbound && facts.link.peer == server && facts.link.party.owner != kOwnPrograms)
        (facts.only_sends() ? gets_reports : is_used) = true;
    }
    if (gets_reports && !is_used) continue;
    const InstanceRecord* const instance = scene.index.find(server);
    // A shared cluster has many single instances, which the prompt has listed.
    if (instance != nullptr ? !is_used || !scene.are_all_lost(scene.index.replicas_of(*instance))
                            : server.is_pod() || surviving_owners.contains(server.owner) ||
                                  std::ranges::find_first_of(ports, surviving_ports, is_same_server) != ports.end())
      continue;
    const std::string name = instance != nullptr ? workload_name_of(*instance) : server.owner;
    if (std::ranges::count(risks, name, &Risk::program) > 0) continue;
    risks.insert({is_used ? RiskKind::kUsedServerLost : RiskKind::kServerLost, name,
                  join_host_port(server.node, ports.begin()->first)});
  }
}

}  // namespace

std::string Risk::text() const {
  if (kind == RiskKind::kStillWaiting)
    return fmt::format("{} still waited for {} when the fault ended, and used no other server", program, server);
  if (kind == RiskKind::kNeverReturned)
    return fmt::format("{} was busy with {} before the fault, but used no such server after the heal", program, server);
  if (kind == RiskKind::kNeverRejoined)
    return fmt::format("{} exchanged no data with its peers after the heal, so their data may differ", server);
  return fmt::format("all instances of {} ({}) were lost{}", program, server,
                     kind == RiskKind::kUsedServerLost ? ", and survivors use it; a cache may have hidden that" : "");
}

std::set<Risk> find_servers_apart(const RecordedRun& recorded) {
  const ServiceStage healed{.from = mono_from_ns(recorded.healed_mono_ns()),
                            .until = mono_from_ns(recorded.end_of_phases_mono_ns())};
  // It may rejoin while the writes settle, which is after the last phase.
  const FailureScene scene = FailureScene::at_end_of(recorded, healed, MonoTime::max());
  std::set<Risk> risks;
  for (const LinkFacts& facts : scene.links) {
    if (scene.has_never_rejoined(facts))
      risks.insert({RiskKind::kNeverRejoined, "", risk_of_link({}, scene, facts.link).server});
  }
  return risks;
}

std::vector<Risk> find_risks(const RecordedRun& recorded) {
  if (recorded.run.verdict != RunVerdict::kPassed || recorded.connections.samples.empty()) return {};
  const std::vector<ServiceStage> stages = stages_of_run(recorded.result);
  if (stages.empty()) return {};
  std::set<Risk> risks = find_servers_apart(recorded);
  for (const ServiceStage& stage : stages) {
    const bool is_heal = !stage.has_fault && !stage.is_undisturbed && &stage == &stages.back();
    if (stage.lost.empty() && !is_heal) continue;
    const FailureScene scene = FailureScene::at_end_of(recorded, stage, stage.until);
    for (const LinkFacts& facts : scene.links) {
      if (is_heal ? scene.has_never_returned(facts) : is_still_waiting(scene, facts))
        risks.insert(risk_of_link(is_heal ? RiskKind::kNeverReturned : RiskKind::kStillWaiting, scene, facts.link));
    }
    if (!is_heal) add_lost_servers(recorded, scene, risks);
  }
  std::vector<Risk> first;
  for (const Risk& risk : risks) {
    const auto is_same = [&](const Risk& other) {
      return other.program == risk.program && other.server == risk.server;
    };
    if (first.size() < kMaxRisks && std::ranges::none_of(first, is_same)) first.push_back(risk);
  }
  return first;
}

}  // namespace zq
