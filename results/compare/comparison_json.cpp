#include "results/compare/comparison_json.h"

#include <fmt/format.h>

#include "agent/base/json.h"

namespace zq::comparison {
namespace {

using nlohmann::json;

json run_json(const RunRecord& run) {
  return {{"id", run.id},
          {"started", format_wall(run.started_wall_ns)},
          {"verdict", verdict_word(run.verdict, run.reason)},
          {"cluster", run.cluster_name},
          {"labels", run.labels},
          {"setup_hash", run.setup_hash},
          {"versions", run.versions}};
}

json side_json(const Side& side, std::size_t index) {
  json runs = json::array(), left_out = json::array();
  for (const RunRecord& run : side.runs) runs.push_back(run_json(run));
  for (const ExcludedRuns& omitted : side.left_out) left_out.push_back({{"why", omitted.why}, {"runs", omitted.runs}});
  return {{"side", letter(index)},
          {"runs", std::move(runs)},
          {"left_out", std::move(left_out)},
          {"setup_differences", side.setup_differences}};
}

json difference_json(const Difference& difference) {
  return {
      {"from", letter(difference.from)},
      {"to", letter(difference.to)},
      {"trend", difference.trend},
      {"word", to_string(difference.word)},
      {"p", difference.probability.either()},
      {"p_above", difference.probability.above},
      {"p_below", difference.probability.below},
      {"p_that_counts", difference.p},
      {"p_adjusted", or_null(difference.adjusted)},
      {"shift", difference.shift.median},
      {"low", difference.shift.low},
      {"high", difference.shift.high},
      {"level", difference.shift.level},
      {"at_least",
       {{"shift", difference.at_least.median}, {"low", difference.at_least.low}, {"high", difference.at_least.high}}},
      {"within", difference.word == DifferenceClass::kSame ? json(difference.within) : json()},
      {"more_runs", difference.more_runs}};
}

json quantity_json(const ComparedQuantity& compared, const std::vector<Side>& sides) {
  const Quantity& quantity = compared.quantity;
  json of_sides = json::array(), differences = json::array();
  for (std::size_t side = 0; side < sides.size(); ++side) {
    json values = json::array();
    for (std::size_t run = 0; run < sides[side].runs.size(); ++run) {
      const Value& value = compared.sides[side][run];
      values.push_back({{"run", sides[side].runs[run].id},
                        {"value", or_null(value.value)},
                        {"not_within", or_null(value.not_within)},
                        {"not_ended", value.value && value.record_ended}});
    }
    const Summary& summary = compared.summaries[side];
    of_sides.push_back({{"side", letter(side)},
                        {"runs", summary.runs},
                        {"unknown", summary.unknown},
                        {"not_within", summary.not_within},
                        {"median", or_null(summary.median)},
                        {"least", or_null(summary.least)},
                        {"most", or_null(summary.most)},
                        {"lower_quartile", or_null(summary.lower_quartile)},
                        {"upper_quartile", or_null(summary.upper_quartile)},
                        {"values", std::move(values)}});
  }
  for (const Difference& difference : compared.differences) {
    differences.push_back(difference_json(difference));
  }
  return {{"id", quantity.id},
          {"title", quantity.title},
          {"unit", quantity.unit},
          {"definition", quantity.definition},
          {"expectation", quantity.yes_or_no},
          {"invariant", quantity.is_invariant},
          {"worse", quantity.less_is_worse_too ? "either"
                    : quantity.more_is_worse   ? "more"
                                               : "less"},
          {"smallest_relevant", {{"share", quantity.relative}, {"absolute", quantity.absolute}}},
          {"limit", or_null(compared.limit)},
          {"sides", std::move(of_sides)},
          {"differences", std::move(differences)}};
}

json experiment_json(const ComparedExperiment& experiment) {
  json sides = json::array(), quantities = json::array();
  for (const Side& side : experiment.sides) sides.push_back(side_json(side, sides.size()));
  for (const ComparedQuantity& compared : experiment.quantities) {
    quantities.push_back(quantity_json(compared, experiment.sides));
  }
  return {{"title", experiment.title},      {"caveat", experiment.caveat},
          {"path", experiment.path},        {"text", fmt::format("{:016x}", experiment.text)},
          {"sides", std::move(sides)},      {"quantities", std::move(quantities)},
          {"warnings", experiment.warnings}};
}

}  // namespace

std::string comparison_json(const Comparison& comparison) {
  json sides = json::array(), experiments = json::array(), not_compared = json::array();
  for (const std::string& argument : comparison.arguments) {
    sides.push_back({{"side", letter(sides.size())}, {"argument", argument}});
  }
  for (const ComparedExperiment& experiment : comparison.experiments) {
    experiments.push_back(experiment_json(experiment));
  }
  for (const SkippedExperiment& skipped : comparison.not_compared) {
    not_compared.push_back({{"title", skipped.title}, {"caveat", skipped.caveat}, {"why", skipped.why}});
  }
  json failures = json::array();
  for (const Failure& failure : comparison.failures) {
    failures.push_back({{"side", letter(failure.side)},
                        {"experiment", failure.experiment},
                        {"id", failure.id},
                        {"text", failure.text},
                        {"fails_run", failure.fails_run},
                        {"compared", failure.is_compared},
                        {"runs", failure.runs},
                        {"of", failure.of}});
  }
  const json document = {{"format", "zonequake-comparison"},
                         {"zonequake_version", ZQ_VERSION},
                         {"sides", std::move(sides)},
                         {"failures", std::move(failures)},
                         {"comparisons", comparison.family.comparisons},
                         {"tested", comparison.family.tested},
                         {"named", comparison.family.significant},
                         {"promise", describe_family(comparison.family)},
                         {"doubts", comparison.doubts()},
                         {"ended_by_limit", comparison.ended_by_limit},
                         {"experiments", std::move(experiments)},
                         {"not_compared", std::move(not_compared)}};
  return json_indented(document) + "\n";
}

}  // namespace zq::comparison
