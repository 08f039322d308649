#include "controller/run/context.h"

#include "controller/verify/evidence.h"
#include "controller/verify/path_measure.h"
#include "experiments/format/experiment/client_nodes.h"

namespace zq {

Status RunContext::check_stop() const {
  if (stop.stop_requested()) return fail(ErrorCode::kCancelled, "stopped by the user");
  return {};
}

void RunContext::record_samples() const {
  recorder.add_samples(hub.series().take_samples());
  recorder.add_operations(hub.clients().take_operations());
  recorder.add_requests(hub.clients().take_requests());
  for (std::string& problem : recorder.take_problems()) {
    if (fleet.faults().may_be_faulty()) {  // Watch will abort and report the finding
      log.add({FindingCode::kStoreFailed, std::move(problem)});
    } else {
      log.invalidate({FindingCode::kStoreFailed, std::move(problem)});
    }
  }
}

PathStage RunContext::path_stage(const std::string& name) const {
  return {.name = name,
          .window = {},
          .port = options.arm.probe_port,
          .probe_rate = options.arm.probe_rate.value_or(kProbeRate),
          .with_bulk = has_bulk(experiment),
          .lost_nodes = log.findings().nodes(FindingCode::kNodeLost)};
}

void RunContext::take_stage(const Plan& plan, const PathSnapshot& reference, const PathStage& stage,
                            const PathSnapshot& first, const PathSnapshot& last) const {
  const MeasureSettings settings{.delay_tolerance = experiment.verify.delay_tolerance};
  const std::vector<MeasurementRecord> requested = measure_requested(
      {.stage = stage, .reference = reference, .first = first, .last = last}, cluster, plan, settings);
  PathMeasurement measurement = measure_paths(stage, cluster, plan, first, last);
  allow_losses(measurement.records, requested);
  const std::string phase = stage.window ? phase_at(plan, stage.window->from_t) : "";
  log.add_paths(std::move(measurement), phase);
  log.add_measurements(requested, phase);
}

LiveCluster RunContext::live_cluster() const {
  return {.leader = [this](const std::string& system) { return hub.leader(system); }};
}

JudgeContext selections_of(const Cluster& cluster, const Plan& plan) {
  const auto names_of = [&cluster](const std::map<std::string, NodeSet>& selections) {
    SelectedNames names;
    for (const auto& [name, selected] : selections) {
      for (const NodeId node : selected) {
        names.nodes[name].insert(cluster.nodes[node].name);
        names.zones[name].insert(cluster.nodes[node].zone);
      }
    }
    return names;
  };
  JudgeContext context;
  context.apps = plan.apps;
  SelectedNames names = names_of(plan.selections);
  context.selected_nodes = std::move(names.nodes);
  context.selected_zones = std::move(names.zones);
  for (const PlannedPhase& phase : plan.phases) {
    if (!phase.selections.empty()) context.selected_in[phase.name] = names_of(phase.selections);
  }
  return context;
}

JudgeContext RunContext::judge_context(const Plan& plan) const {
  JudgeContext context = selections_of(cluster, plan);
  context.phases = records.phases();
  context.variables = records.run().variables;
  context.lost_nodes = log.findings().nodes(FindingCode::kNodeLost);
  return context;
}

JudgeContext RunContext::judge_context_so_far(const Plan& plan, const std::string& phase) const {
  JudgeContext context = judge_context(plan);
  context.uncertainty = Nanos{records.run().uncertainty_ns};
  for (PhaseWindow& window : context.phases) {
    if (window.name == phase) window.until = clock.now();
  }
  return context;
}

}  // namespace zq
