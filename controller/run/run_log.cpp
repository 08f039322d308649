#include "controller/run/run_log.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>

#include "agent/base/assert.h"
#include "controller/verify/evidence.h"
#include "controller/verify/path_measure.h"

namespace zq {

void RunLog::event(EventKind kind, const std::string& text, const std::string& node) {
  recorder_.add_event({.at_mono_ns = to_ns(clock_.now()), .kind = kind, .node = node, .text = text});
}

void RunLog::announce(EventKind kind, const std::string& text, const std::string& node) {
  event(kind, text, node);
  listener_.step(text);
}

void RunLog::invalidate(RunFinding finding) {
  constexpr std::size_t kReported = 3;
  event(EventKind::kViolation, finding.text);
  const std::size_t earlier = invalidations_[finding.code]++;
  if (earlier < kReported || !digest_.is_large()) {
    listener_.trouble(finding.text);
  } else if (earlier == kReported) {
    listener_.trouble(fmt::format("the verdict lists further findings [{}]", to_string(finding.code)));
  }
  findings_.add(std::move(finding));
}

std::unexpected<Error> RunLog::end_with(RunFinding finding) {
  ZQ_ASSERT(finding.effect() == FindingEffect::kInvalid || finding.effect() == FindingEffect::kAborted);
  auto error = fail(ErrorCode::kUnavailable, "{}", finding.text);
  ended_by_ = {};
  ended_by_.add(std::move(finding));
  return error;
}

Status RunLog::end_if_invalid() {
  if (!findings_.has(FindingEffect::kInvalid)) return {};
  ended_by_ = findings_.take(FindingEffect::kInvalid);
  return fail(ErrorCode::kUnavailable, "{}", fmt::join(digest_.texts(ended_by_, FindingEffect::kInvalid), "; "));
}

void RunLog::add_paths(PathMeasurement measurement, const std::string& phase) {
  findings_.merge(assess_paths(measurement.records), phase);
  recorder_.put("paths", &Store::add_paths, measurement.records);
  for (std::string& why : measurement.unmeasured) {
    findings_.add({FindingCode::kPathNotMeasured, std::move(why), {}, phase});
  }
  std::ranges::move(measurement.records, std::back_inserter(paths_));
}

void RunLog::add_measurements(const std::vector<MeasurementRecord>& requested, const std::string& phase) {
  findings_.merge(assess_measurements(requested), phase);
  recorder_.put("measurements", &Store::add_measurements, requested);
}

void RunRecords::widen_uncertainty(Nanos least) { run_.uncertainty_ns = std::max(run_.uncertainty_ns, least.count()); }

void RunRecords::put_nodes(std::vector<NodeRecord> nodes) {
  nodes_ = std::move(nodes);
  recorder_.put("nodes", &Store::put_nodes, nodes_);
}

void RunRecords::put_phase(const PlannedPhase& phase, MonoTime from, MonoTime until) {
  const auto known = std::ranges::find(phases_, phase.name, &PhaseWindow::name);
  if (known != phases_.end()) {
    known->until = until;
  } else {
    phases_.push_back({.name = phase.name, .from = from, .until = until});
  }
  const PhaseRecord record{.name = phase.name,
                           .planned_from_ns = phase.from.count(),
                           .planned_until_ns = phase.until.count(),
                           .from_mono_ns = to_ns(from),
                           .until_mono_ns = to_ns(until)};
  recorder_.put("phases", &Store::put_phases, std::vector{record});
}

}  // namespace zq
