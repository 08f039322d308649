#include "controller/run/throughput_check.h"

#include <future>

#include "controller/verify/evidence.h"
#include "controller/verify/path_measure.h"

namespace zq {
namespace {

// Above this round trip, TCP is still in slow start when the throughput measurement ends.
constexpr Nanos kLongRoundTrip = std::chrono::milliseconds(50);
constexpr Nanos kWatchEach = std::chrono::milliseconds(50);
constexpr Nanos kThroughputStale = std::chrono::seconds(5);

void take_throughput(const RunContext& run, const Plan& plan, const MeasureWindow& window,
                     const CappedBoundary& boundary, const PerAgent<double>& throughput) {
  double total = 0;
  std::vector<Sample> samples;
  for (const PlannedPath& path : boundary.paths) {
    const Node& from = run.cluster.nodes[path.key.from];
    const Node& to = run.cluster.nodes[path.key.to];
    const Result<double>& bps = throughput[path.key.from];
    if (!bps) {
      run.log.add({FindingCode::kPathNotMeasured,
                   fmt::format("{}: cannot measure the throughput of {} -> {}: {}", window.stage, from.name, to.name,
                               bps.error().message),
                   {},
                   phase_at(plan, window.begin)});
      return;
    }
    total += *bps;
    samples.push_back(
        {signals::kNetThroughput, path_labels(run.cluster, path.key.from, path.key.to), run.clock.now(), *bps / 1e6});
  }
  run.hub.add(samples, kThroughputStale);
  const std::size_t senders = boundary.paths.size();
  const PlannedPath& path = boundary.paths.front();
  run.log.add_measurements(
      {throughput_record(window.stage, run.cluster.nodes[path.key.from].name, run.cluster.nodes[path.key.to].name,
                         senders > 1 ? fmt::format("{} senders at once", senders) : path.address.to_string(),
                         boundary.rate_bps, total, boundary.held_back)},
      phase_at(plan, window.begin));
}

}  // namespace

std::vector<CappedBoundary> boundaries_to_measure(const RunContext& run, const Plan& plan, const MeasureWindow& window,
                                                  const PathSnapshot& reference) {
  if (!run.experiment.verify.throughput) return {};
  bool sum = false;
  for (const Phase& phase : run.experiment.phases) {
    for (const Fault& fault : phase.faults) sum = sum || fault.cross_section_bps > 0;
  }
  std::vector<CappedBoundary> boundaries =
      find_capped_boundaries(run.cluster, plan, run.options.arm.probe_port, window.begin, window.end, sum);
  for (CappedBoundary& boundary : boundaries) {
    for (const PlannedPath& path : boundary.paths) {
      const Nanos before{reference.at(path.key).rtt.p50_ns()};
      boundary.held_back = boundary.held_back || before > kLongRoundTrip;
    }
  }
  return boundaries;
}

Status verify_throughput(const RunContext& run, Watch& watch, const Plan& plan, MonoTime fault_at,
                         const MeasureWindow& window, const std::vector<CappedBoundary>& boundaries,
                         const Watch::Progress& progress) {
  constexpr Nanos kEach = kThroughputTime + kThroughputPause;
  const MonoTime end = fault_at + window.end;
  for (auto at = boundaries.begin(); at != boundaries.end(); ++at) {
    const CappedBoundary& boundary = *at;
    const auto left = boundaries.end() - at;
    if (const MonoTime now = run.clock.now(); now + kEach > end) {
      const PlannedPath& path = boundary.paths.front();
      run.log.add({FindingCode::kPathNotMeasured,
                   fmt::format("{}: the phase is too short to measure the throughput of {} -> {}{}; make it {} "
                               "longer",
                               window.stage, run.cluster.nodes[path.key.from].name, run.cluster.nodes[path.key.to].name,
                               left == 1 ? "" : fmt::format(" and {} more pairs of node groups", left - 1),
                               format_duration(std::chrono::ceil<std::chrono::milliseconds>(now + left * kEach - end))),
                   {},
                   progress.phase});
      break;
    }
    std::map<std::size_t, IpAddress> targets;
    for (const PlannedPath& path : boundary.paths) targets.emplace(path.key.from, path.address);
    // The call blocks until the measurement ends, so it runs on another thread while this one monitors the run.
    std::stop_source ended;
    auto replies = std::async(std::launch::async, [&] {
      return run.fleet.meters().measure_throughput(targets, kThroughputTime, ended.get_token());
    });
    Status watched;
    do {
      watched = catch_exceptions([&] { return watch.wait(run.clock.now() + kWatchEach, progress); });
    } while (watched && replies.wait_for(std::chrono::seconds(0)) != std::future_status::ready);
    if (!watched) ended.request_stop();  // a hung agent must not delay healing
    const PerAgent<double> throughput = replies.get();
    ZQ_RETURN_IF_ERROR(std::move(watched));
    take_throughput(run, plan, window, boundary, throughput);
  }
  return {};
}

}  // namespace zq
