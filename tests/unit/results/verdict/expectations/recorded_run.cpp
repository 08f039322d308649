#include "tests/unit/results/verdict/expectations/recorded_run.h"

#include <algorithm>
#include <fstream>
#include <nlohmann/json.hpp>
#include <stdexcept>

#include "controller/systems/files.h"
#include "results/verdict/expectations/compiled_expression.h"

namespace zq::test {
namespace {

using nlohmann::json;

constexpr Nanos kAfterTheEnd = std::chrono::minutes(5);

template <class T>
T value_or_throw(Result<T> result) {
  if (!result) throw std::runtime_error(result.error().message);
  return std::move(*result);
}

// Recorded instants are microseconds after the fault.
MonoTime instant(const json& microseconds) {
  return mono_from_ns(1'000'000'000'000) + std::chrono::microseconds(microseconds.get<std::int64_t>());
}

Series read_series(const json& root) {
  Series series{root.at(0), root.at(1), std::chrono::microseconds(root.at(2).get<std::int64_t>()), {}};
  for (const json& segment : root.at(3)) {
    const json& value = segment.at(2);
    series.segments.push_back({instant(segment.at(0)), instant(segment.at(1)),
                               value.is_null() ? std::nullopt : std::optional(value.get<double>())});
  }
  return series;
}

std::vector<std::size_t> matching(const CalibrationRun& run, const Which& which) {
  const Expression parsed =
      value_or_throw(Expression::parse_condition("count(" + which.selector + ") >= 0", {"a test", 1, 1}));
  const auto& comparison = std::get<CompareExpr>(parsed.root().value);
  const auto& aggregate = std::get<AggregateExpr>(comparison.left->value);
  std::vector<std::size_t> found;
  for (const Series* series : matching_series(aggregate, run.context, refs_to(run.series))) {
    if (which.begun_in != nullptr && series->segments.front().from < run.at(which.begun_in, 0)) {
      continue;
    }
    found.push_back(static_cast<std::size_t>(series - run.series.data()));
  }
  // A change that changes nothing would be refuted by luck.
  if (found.empty()) throw std::runtime_error("nothing recorded is " + which.selector);
  return found;
}

void set_from(Series& series, MonoTime from, MonoTime until, std::optional<double> value) {
  std::vector<Segment>& segments = series.segments;
  from = std::max(from, segments.front().from);
  std::erase_if(segments, [&](const Segment& segment) { return segment.from >= from; });
  if (!segments.empty()) segments.back().last = std::min(segments.back().last, from - Nanos{1});
  segments.push_back({from, until, value});
}

Series another(const Series& instance, MonoTime from, MonoTime until) {
  Series series = instance;
  series.labels["instance"] += "-another";
  series.segments = {{from, until, 1}};
  return series;
}

}  // namespace

CalibrationRun CalibrationRun::load(const std::string& experiment) {
  const std::string root = ZQ_SOURCE_DIR;
  const std::string path = root + "/tests/unit/results/verdict/expectations/recorded/" + experiment + ".json";
  std::ifstream file(path);
  if (!file) throw std::runtime_error("cannot read " + path);
  const json recorded = json::parse(file);
  CalibrationRun run;
  run.experiment = value_or_throw(load_experiment(root + "/experiments/catalogue/" + experiment + ".toml"));
  run.context.variables = recorded.at("variables");
  run.context.selected_nodes = recorded.at("nodes");
  run.context.selected_zones = recorded.at("zones");
  run.context.uncertainty = Nanos{recorded.at("uncertainty_ns").get<std::int64_t>()};
  for (const json& phase : recorded.at("phases")) {
    run.context.phases.push_back({phase.at(0), instant(phase.at(1)), instant(phase.at(2))});
  }
  for (const json& series : recorded.at("series")) run.series.push_back(read_series(series));
  // A run ends as soon as all expectations hold, so its last values are extended to cover every bound.
  for (Series& series : run.series) {
    Segment& newest = series.segments.back();
    if (newest.last + series.stale_after >= run.end()) newest.last = run.end() + kAfterTheEnd;
  }
  run.context.phases.back().until += kAfterTheEnd;
  return run;
}

MonoTime CalibrationRun::at(const std::string& phase, double seconds) const {
  const auto found = std::ranges::find(context.phases, phase, &PhaseWindow::name);
  if (found == context.phases.end()) throw std::runtime_error("no phase was named " + phase);
  return found->from + from_seconds(seconds);
}

std::vector<std::string> CalibrationRun::with_verdict(VerdictKind kind) const {
  std::vector<std::string> ids;
  for (const Verdict& verdict : judge_all(experiment, context, series)) {
    if (verdict.kind == kind) ids.push_back(verdict.expectation);
  }
  return ids;
}

Change becomes(Which which, const char* phase, double seconds, std::optional<double> value) {
  return [=](CalibrationRun& run) {
    for (const std::size_t index : matching(run, which)) {
      set_from(run.series[index], run.at(phase, seconds), run.end(), value);
    }
  };
}

Change stays(Which which, const char* phase, double seconds) {
  return [=](CalibrationRun& run) {
    const MonoTime from = run.at(phase, seconds);
    for (const std::size_t index : matching(run, which)) {
      Series& series = run.series[index];
      if (const auto value = series.at(from)) set_from(series, from, run.end(), value);
    }
  };
}

Change begins_later(Which which, double seconds) {
  return [=](CalibrationRun& run) {
    for (const std::size_t index : matching(run, which)) {
      std::vector<Segment>& segments = run.series[index].segments;
      const MonoTime begin = segments.front().from + from_seconds(seconds);
      std::erase_if(segments, [&](const Segment& segment) { return segment.last < begin; });
      if (!segments.empty()) segments.front().from = begin;
    }
    std::erase_if(run.series, [](const Series& series) { return series.segments.empty(); });
  };
}

Change never_begins(Which which) { return begins_later(std::move(which), 1e6); }

Change restarts(Which which, const char* phase, double seconds, double pause) {
  return [=](CalibrationRun& run) {
    const MonoTime end = run.at(phase, seconds);
    for (const std::size_t index : matching(run, which)) {
      if (run.series[index].at(end) != 1) continue;
      run.series.push_back(another(run.series[index], end + from_seconds(pause), run.end()));
      set_from(run.series[index], end, run.end(), 0);
    }
  };
}

Change doubles(Which which, const char* phase, double seconds) {
  return [=](CalibrationRun& run) {
    const MonoTime from = run.at(phase, seconds);
    for (const std::size_t index : matching(run, which)) {
      if (run.series[index].at(from) != 1) continue;
      run.series.push_back(another(run.series[index], from, run.end()));
    }
  };
}

}  // namespace zq::test
