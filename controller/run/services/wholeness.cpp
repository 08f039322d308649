#include "controller/run/services/wholeness.h"

#include <algorithm>

#include "agent/base/list.h"
#include "agent/toml/hint.h"
#include "controller/run/causes/connections.h"
#include "controller/run/services/service_progress.h"
#include "results/store/recorded_run.h"
#include "results/traffic/lasting_damage.h"

namespace zq {
namespace {

// The wait loop stands still during a sample, so each is short.
constexpr Nanos kLengthOfSample = std::chrono::seconds(2);
// A node that gives no sample in this many tries has none to give.
constexpr int kTriesOfSample = 2;
constexpr std::size_t kNodesNamed = 4;

// Returns what the judge would get if the run ended now, as far as find_lasting_damage() reads it.
RecordedRun recording_so_far(const RunContext& run, const FaultInForce& fault, MonoTime healed) {
  RecordedRun recorded;
  recorded.run = run.records.run();
  recorded.plan = RecordedPlan::parse(recorded.run.plan_json);
  recorded.phases.push_back({.name = "", .from_mono_ns = to_ns(healed), .until_mono_ns = to_ns(run.clock.now())});
  recorded.nodes = run.records.nodes();
  for (const RunFinding& finding : run.log.findings().all()) recorded.events.push_back(finding_event(0, finding));
  recorded.connections = fault.before.sampled.all;
  return recorded;
}

bool has_any_service_failed(const RunContext& run, const Plan& plan, MonoTime start) {
  return std::ranges::any_of(planned_stages(plan, start), [&](const ServiceStage& stage) {
    return has_to_serve(plan, stage) && find_failed_service(run, plan, stage) != nullptr;
  });
}

}  // namespace

Status await_whole_service(const RunContext& run, Watch& watch, const Preparation& preparation, FaultInForce& fault,
                           Failovers& failovers) {
  using Kind = LastingDamage::Kind;
  SampledConnections& sampled = fault.before.sampled;
  std::erase_if(sampled.nodes, [&](NodeId node) { return watch.has_lost(run.cluster.nodes[node].name); });
  end_sampling_connections(run, preparation.inventories, sampled);
  const PlannedPhase& phase = preparation.plan.phases.back();
  const MonoTime healed = fault.at + phase.from;
  for (int tries = 0;; ++tries) {
    RecordedRun recorded = recording_so_far(run, fault, healed);
    recorded.failovers = failovers.records();
    std::vector<LastingDamage> damage = find_lasting_damage(recorded);
    if (tries >= kTriesOfSample) std::erase_if(damage, [](const auto& of) { return of.kind == Kind::kNotSampled; });
    if (damage.empty() || run.clock.now() >= healed + kTimeToComeBack) return {};
    for (const auto& platform : fault.before.platforms) platform->add_ended_instances(recorded.instances);
    const bool has_crashed =
        !recorded.instances.events.empty() && find_lasting_damage(recorded)[0].kind == Kind::kExited;
    if (has_crashed || has_any_service_failed(run, preparation.plan, fault.at)) return {};
    if (tries == 0) {
      std::vector<std::string> nodes;
      for (const LastingDamage& each : damage) add_once(nodes, each.party.node);
      run.listener.step(fmt::format("waiting until {} as before the fault",
                                    join_and(nodes, kNodesNamed) + (nodes.size() == 1 ? " is" : " are")));
    }
    sample_connections_again(run, preparation.inventories, kLengthOfSample, sampled);
    ZQ_RETURN_IF_ERROR(watch.wait(run.clock.now() + kRequestInterval, {phase.name, healed, kTimeToComeBack}));
  }
}

}  // namespace zq
