#include "results/traffic/risks.h"

#include <fmt/format.h>

#include <algorithm>

#include "agent/base/list.h"
#include "agent/base/url.h"
#include "results/records/replicas.h"
#include "results/store/recorded_run.h"
#include "results/traffic/failure_scene.h"
#include "results/traffic/request_paths.h"

namespace zq {
namespace {

Risk risk_of_link(RiskKind kind, const FailureScene& scene, const PartyLink& link) {
  const InstanceRecord* const instance = link.party.is_task() ? nullptr : scene.index.find(link.party);
  return {kind, fmt::format("{} on {}", instance != nullptr ? instance->name : link.party.owner, link.party.node),
          join_host_port(link.peer.node.empty() ? link.to.address : link.peer.node, link.to.port)};
}

// Peers and the instances of one application do the same work, however the load has changed since the baseline. But a
// shard has the name of the others too, so its caller must have let go of it.
bool does_same_work(const FailureScene& scene, const LinkFacts& facts, const LinkFacts& other) {
  const Party &lost = facts.link.peer, &heir = other.link.peer;
  const bool only_checks = facts.now.established < kMostlyOneSocket && facts.now.attempts < kLeastRequests;
  const bool is_instance = lost.is_of_user() && without_numbers(lost.owner) == without_numbers(heir.owner);
  return scene.are_peers(heir, lost) || (is_instance && only_checks);
}

// A server on the same port may hold other data, as one Redis for the cache and another for the sessions do. Health
// checks are too rare to show where the work went.
bool is_replaced(const FailureScene& scene, const LinkFacts& facts) {
  constexpr double kShareOfWork = 0.25;
  const double lost = facts.before.delivered();
  if (scene.has_lost_its_server(facts)) return false;
  if (lost < kLeastRequests || facts.now.delivered() > 0 || !facts.is_counted || facts.link.inbound ||
      !facts.link.party.is_of_user() || facts.link.to.kind != SocketKind::kTcp || scene.joins_peers(facts.link))
    return true;
  double taken_over = 0;
  for (const LinkFacts* const other : scene.siblings(facts)) {
    if (other->now.delivered() > 0 && does_same_work(scene, facts, *other)) return true;
    taken_over += other->now.delivered() - other->before.delivered();
  }
  return taken_over >= kShareOfWork * lost;
}

bool does_nothing_else(const FailureScene& scene, const Party& party) {
  return std::ranges::none_of(scene.links, [&](const LinkFacts& facts) {
    // A container's health check calls it from inside.
    const bool is_work = facts.link.party == party && facts.link.peer.node != party.node;
    return is_work && (facts.now.delivered() > 0 || facts.now.attempts > 0);
  });
}

std::optional<RiskKind> risk_in_fault(const FailureScene& scene, const LinkFacts& facts) {
  const PartyLink& link = facts.link;
  if (!facts.crosses_fault || facts.only_sends() || is_replaced(scene, facts)) return std::nullopt;
  // A member of a cluster is right to keep calling the one that it has lost, or to leave its old socket open.
  if (scene.are_peers(link.party, link.peer)) return std::nullopt;
  const bool is_client = scene.reached.contains(link.party);
  if (facts.now.established >= kMostlyOneSocket &&
      (facts.now.stalled + facts.now.awaiting >= kMostlyOneSocket || facts.before.received >= kBusyReplies))
    return is_client && does_nothing_else(scene, link.party) ? RiskKind::kOnlyWaited : RiskKind::kStillWaiting;
  if (facts.now.attempts == 0) return std::nullopt;
  if (facts.before.received > 0) return RiskKind::kStillWaiting;
  // A health check connects too, but did so in the baseline.
  const bool is_new = facts.before.offered() == 0 && facts.before.established == 0;
  return is_new && is_client ? std::optional(RiskKind::kKeptFailing) : std::nullopt;
}

// A program that only checks a lost server, or is its peer, complains about it for good reasons.
void add_repeated_errors(const RecordedRun& recorded, const FailureScene& scene, std::set<Risk>& risks) {
  constexpr std::uint64_t kRepeatedErrors = 3;
  // A baseline of seconds misses an error that the program logs now and then, with or without a fault.
  const MonoTime end = mono_from_ns(recorded.end_of_phases_mono_ns());
  const MonoTime settled = end - (end - mono_from_ns(recorded.healed_mono_ns())) / 2;
  for (const LogPattern& pattern : recorded.logs.patterns) {
    const Party writer{pattern.node, pattern.owner};
    if (scene.stage.lost.contains(writer.node) || !scene.reached.contains(writer) ||
        pattern.count(scene.from, scene.until) < kRepeatedErrors ||
        log_severity(pattern.example) == LogSeverity::kOther)
      continue;
    const auto misses_peer_or_backend = [&](const LinkFacts& facts) {
      return facts.link.party == writer && facts.crosses_fault &&
             (scene.are_peers(writer, facts.link.peer) || (facts.now.attempts > 0 && is_replaced(scene, facts)));
    };
    const RiskKind kind = pattern.count(settled, end) > 0 ? RiskKind::kLastingError : RiskKind::kRepeatedError;
    if (std::ranges::none_of(scene.links, misses_peer_or_backend))
      risks.insert({kind, risk_of_link({}, scene, {writer, {}}).program, ""});
  }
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

// After any other fault, such a connection only waits for its next retransmission.
bool is_stuck_after_failover(const RecordedRun& recorded, const LinkFacts& facts) {
  const auto hanging = [](const LinkLoad& load) { return load.stalled + load.awaiting + load.connecting; };
  return !facts.link.inbound && facts.link.party.is_of_user() && hanging(facts.now) >= hanging(facts.before) + 1 &&
         std::ranges::contains(recorded.failovers, facts.link.peer.node, &FailoverRecord::node);
}

void add_restarts(const RecordedRun& recorded, std::set<Risk>& risks) {
  for (const InstanceEvent& event : recorded.instances.events) {
    const InstanceRecord& instance = recorded.instances.all[event.instance];
    const auto has_hit_it = [&](const RecordedFault& fault) {
      return fault.processes && contains(fault.nodes, instance.node);
    };
    if (event.trouble == InstanceTrouble::kRestart && event.last_mono_ns >= recorded.run.fault_mono_ns &&
        std::ranges::none_of(recorded.plan.faults, has_hit_it))
      risks.insert({RiskKind::kRestarted, instance.name, ""});
  }
}

}  // namespace

std::string Risk::text() const {
  if (kind == RiskKind::kOnlyWaited)
    return fmt::format("{} did nothing but wait for {} when the fault ended", program, server);
  if (kind == RiskKind::kKeptFailing)
    return fmt::format("{} began to need {} during the fault, and kept failing to reach it", program, server);
  if (kind == RiskKind::kRepeatedError) return fmt::format("{} repeated a new error until the heal", program);
  if (kind == RiskKind::kLastingError)
    return fmt::format("{} repeated a new error during the fault, and still logged it after the heal", program);
  if (kind == RiskKind::kStillStuck)
    return fmt::format("{} still hung on old connections to {}; under more load, they could be all it has", program,
                       server);
  if (kind == RiskKind::kRestarted)
    return fmt::format("{} ended and was restarted, so the result depends on how long its start takes", program);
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
    if (scene.stays_apart(facts, facts.link.peer))
      risks.insert({RiskKind::kNeverRejoined, "", risk_of_link({}, scene, facts.link).server});
  }
  return risks;
}

std::vector<Risk> find_risks(const RecordedRun& recorded) {
  if (recorded.run.verdict != RunVerdict::kPassed || recorded.connections.samples.empty()) return {};
  const std::vector<ServiceStage> stages = stages_of_run(recorded.result);
  if (stages.empty()) return {};
  std::set<Risk> risks = find_servers_apart(recorded);
  add_restarts(recorded, risks);
  for (const ServiceStage& stage : stages) {
    const bool is_heal = !stage.has_fault && !stage.is_undisturbed && &stage == &stages.back();
    if ((stage.lost.empty() || stage.lacks_store) && !is_heal) continue;
    const auto scene = FailureScene::of_all_requests(recorded, stage, stage.until - (stage.until - stage.from) / 3);
    for (const LinkFacts& facts : scene.links) {
      if (is_heal && is_stuck_after_failover(recorded, facts))
        risks.insert(risk_of_link(RiskKind::kStillStuck, scene, facts.link));
      if (is_heal && scene.has_never_returned(facts))
        risks.insert(risk_of_link(RiskKind::kNeverReturned, scene, facts.link));
      if (const auto kind = is_heal ? std::nullopt : risk_in_fault(scene, facts))
        risks.insert(risk_of_link(*kind, scene, facts.link));
    }
    if (is_heal) continue;
    add_lost_servers(recorded, scene, risks);
    add_repeated_errors(recorded, scene, risks);
  }
  std::vector<Risk> first;
  for (const Risk& risk : risks) {
    const auto is_same = [&](const Risk& other) {
      return other.program == risk.program && (other.server == risk.server || risk.server.empty());
    };
    if (first.size() < kMaxRisks && std::ranges::none_of(first, is_same)) first.push_back(risk);
  }
  return first;
}

}  // namespace zq
