#include "results/verdict/services/restarts.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "results/records/replicas.h"
#include "results/records/rounded.h"
#include "results/store/recorded_run.h"

namespace zq {
namespace {

// The agents sample every 3 to 4 s, so this time has a few samples.
constexpr Nanos kTimeOfTraffic = std::chrono::seconds(12);
// A balancer may bring an instance back slowly, and a worker's heartbeat must not be enough.
constexpr double kShareOfTraffic = 0.5;
// It gets a third less once the zone has returned, and may start only then.
constexpr double kShareAfterHeal = 0.25;
// Below so many segments and connections a second, requests cannot be told from health checks.
constexpr double kLeastTraffic = 3;

// The sockets of the programs that were restarted on one node.
class RestartedInstance {
 public:
  RestartedInstance(const RecordedRun& recorded, std::string node, MonoTime at)
      : connections_(recorded.connections),
        node_(std::move(node)),
        owners_(owners_named_by_steps(recorded)),
        ports_(listening_ports(at).value_or(std::set<std::uint16_t>())) {}

  [[nodiscard]] const std::set<std::uint16_t>& ports() const { return ports_; }

  // Returns those of the last sample before the instant, or nothing without a recent and complete one.
  [[nodiscard]] std::optional<std::set<std::uint16_t>> listening_ports(MonoTime instant) const {
    const ConnectionSample* last = nullptr;
    for (const ConnectionSample& sample : connections_.samples) {
      if (sample.node == node_ && is_shortly_before(sample.at_mono_ns, instant)) last = &sample;
    }
    if (last == nullptr || last->omitted > 0) return std::nullopt;
    std::set<std::uint16_t> ports;
    for (const ListenerRecord& listener : connections_.listeners) {
      // A program may choose another ephemeral port at each start.
      if (listener.node == node_ && listener.at_mono_ns == last->at_mono_ns && listener.kind == SocketKind::kTcp &&
          listener.port < kFirstEphemeralPort && is_own(listener.owner))
        ports.insert(listener.port);
    }
    return ports;
  }

  // Returns the data segments and new connections a second before the instant: those to its ports, or for a program
  // without any, all that it has.
  [[nodiscard]] double traffic(MonoTime instant) const { return traffic_of(node_, instant); }

  // Returns the same for the other instances that have its ports, except those on the `lost` nodes.
  [[nodiscard]] double traffic_of_others(MonoTime instant, const std::set<std::string>& lost) const {
    std::map<std::string, std::set<std::string>> nodes;  // by application
    for (const ListenerRecord& listener : connections_.listeners) {
      if (ports_.contains(listener.port) && !lost.contains(listener.node))
        nodes[without_numbers(listener.owner)].insert(listener.node);
    }
    std::set<std::string> others;
    for (auto& [application, instances] : nodes) {
      if (instances.erase(node_) > 0) others.merge(instances);
    }
    double sum = 0;
    for (const std::string& node : others) sum += traffic_of(node, instant);
    return sum;
  }

  // Returns whether it sent anything that the faults dropped in that time.
  [[nodiscard]] bool tried_lost_zone(MonoTime from, MonoTime until) const {
    return std::ranges::any_of(connections_.groups, [&](const ConnectionGroup& group) {
      return group.node == node_ && !group.inbound && group.dropped > 0 && is_own(group.owner) &&
             group.at_mono_ns > to_ns(from) && group.at_mono_ns <= to_ns(until);
    });
  }

 private:
  static constexpr std::uint16_t kFirstEphemeralPort = 32768;  // Linux's default

  // Either end may be the only one to see a closed connection.
  [[nodiscard]] double traffic_of(const std::string& node, MonoTime instant) const {
    std::map<std::string, double> seconds;  // by the node of the sample
    for (const ConnectionSample& sample : connections_.samples) {
      if (is_shortly_before(sample.at_mono_ns, instant)) seconds[sample.node] += to_seconds(Nanos{sample.interval_ns});
    }
    double at_server = 0, at_callers = 0;
    for (const ConnectionGroup& group : connections_.groups) {
      if (group.kind != SocketKind::kTcp || !is_shortly_before(group.at_mono_ns, instant) || seconds[group.node] == 0)
        continue;
      const double rate = static_cast<double>(group.opened + group.sent + group.received) / seconds[group.node];
      const bool is_to_port = ports_.contains(group.port);
      if (group.node == node && (ports_.empty() ? is_own(group.owner) : group.inbound && is_to_port)) at_server += rate;
      if (!group.inbound && group.peer_node == node && is_to_port) at_callers += rate;
    }
    return std::max(at_server, at_callers);
  }

  [[nodiscard]] static bool is_shortly_before(std::int64_t at_mono_ns, MonoTime instant) {
    return at_mono_ns <= to_ns(instant) && at_mono_ns > to_ns(instant - kTimeOfTraffic);
  }

  // A step names a systemd unit as its sockets do. A container has the node to itself.
  [[nodiscard]] std::set<std::string> owners_named_by_steps(const RecordedRun& recorded) const {
    std::set<std::string> owners;
    for (const ProcessRecord& step : recorded.processes) {
      for (const ConnectionGroup& group : connections_.groups) {
        if (step.node == node_ && group.node == node_ && !group.owner.empty() && step.target.ends_with(group.owner))
          owners.insert(group.owner);
      }
    }
    return owners;
  }

  [[nodiscard]] bool is_own(const std::string& owner) const {
    return owners_.empty() ? owner != kOwnPrograms : owners_.contains(owner);
  }

  const RecordedConnections& connections_;
  const std::string node_;
  const std::set<std::string> owners_;  // empty = all of the node
  const std::set<std::uint16_t> ports_;
};

std::pair<VerdictCode, std::string> judge_restart(const RecordedRun& recorded, const RestartedInstance& instance,
                                                  MonoTime at) {
  const MonoTime healed = mono_from_ns(recorded.healed_mono_ns());
  const std::string when = rounded(healed - at) + " after its restart";
  const auto listening = instance.listening_ports(healed);
  if (healed - at < kTimeOfTraffic) return {VerdictCode::kPhaseTooShort, "the faults ended " + when};
  if (!listening || !instance.listening_ports(at)) return {VerdictCode::kNoData, "its sockets were not sampled"};
  // A slow start and a balancer's hold-down also end only after the heal, so a failure needs this evidence.
  const bool tried = instance.tried_lost_zone(at, healed);
  const auto missed = [&](const std::string& what) {
    return tried ? std::pair(VerdictCode::kViolated, what)
                 : std::pair(VerdictCode::kNoData,
                             what + ", but it did not try the lost zone; if it just needs longer, raise --measure");
  };
  std::vector<std::uint16_t> closed;
  std::ranges::set_difference(instance.ports(), *listening, std::back_inserter(closed));
  if (!closed.empty()) return missed(fmt::format("it did not listen on port {} {}", fmt::join(closed, ", "), when));
  const double before = instance.traffic(at), during = instance.traffic(healed);
  if (before < kLeastTraffic) {
    return {
        VerdictCode::kNoData,
        fmt::format("it had too little traffic, and {} the lost zone; add a request that uses it, or raise the rate",
                    tried ? "tried" : "did not try")};
  }
  const std::string share = fmt::format("it had {:.0f}% of its traffic {}", 100 * during / before, when);
  if (during < kShareOfTraffic * before) {
    const double after = instance.traffic(mono_from_ns(recorded.end_of_phases_mono_ns()));
    if (instance.ports().empty() || after > std::max(during, kShareAfterHeal * before)) return missed(share);
    return {VerdictCode::kNoData, share + ", and no more after the heal; its callers may have stayed with the others"};
  }
  // Errors are traffic too, and a proxy hides them by repeating each request elsewhere.
  std::set<std::string> lost;
  for (const RecordedFault& fault : recorded.plan.faults) {
    if (fault.packets) lost.insert(fault.lost.begin(), fault.lost.end());
  }
  const double taken_over = instance.traffic_of_others(healed, lost) - instance.traffic_of_others(at, lost);
  if (before - taken_over >= kShareOfTraffic * std::min(before, during)) return {VerdictCode::kHeld, share};
  return {VerdictCode::kNoData,
          share + ", but the others still did its work; its log may show that it answered with errors"};
}

Check check_of_restart(const RecordedRun& recorded, const std::string& node, const std::string& system, MonoTime at) {
  Check check = Check::of(CheckKind::kService, system.empty() ? node : system, Question::kRestarted);
  check.title = (system.empty() ? node : system + " on " + node) + " served again after its restart";
  check.definition = "it listens on its ports again, and has its traffic back before the heal";
  check.needed_cpu = {at, mono_from_ns(recorded.healed_mono_ns())};
  auto [code, evidence] = judge_restart(recorded, {recorded, node, at}, at);
  check.decide(code);
  check.evidence = std::move(evidence);
  return check;
}

}  // namespace

std::vector<Check> check_restarts(const RecordedRun& recorded) {
  if (!recorded.run.fault_mono_ns) return {};
  std::vector<Check> checks;
  for (const RecordedStep& step : recorded.plan.steps) {
    if (step.at_ns != step.undo_at_ns) continue;
    const MonoTime at = mono_from_ns(*recorded.run.fault_mono_ns + step.at_ns);
    for (const std::string& node : step.nodes) checks.push_back(check_of_restart(recorded, node, step.system, at));
  }
  return checks;
}

}  // namespace zq
