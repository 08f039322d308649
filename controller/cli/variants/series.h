// Runs the experiments on all variants until each has enough runs, and compares the variants.
#pragma once

#include <cstdio>
#include <functional>
#include <map>
#include <span>
#include <stop_token>
#include <string>
#include <vector>

#include "controller/cli/result_files.h"
#include "controller/cli/variants/order.h"
#include "controller/run/runner.h"
#include "results/compare/compared_runs.h"
#include "results/report/run_summary.h"

namespace zq {

// What `zonequake run --variant` is to do.
struct VariantSeries {
  struct Side {
    const Cluster& cluster;
    std::map<std::string, std::string> labels;  // of its runs, including kVariantLabel
  };
  std::vector<Side> sides = {};  // one for each variant, the baseline first
  std::span<const Experiment> experiments;
  std::size_t repeat = 1;
  bool resume = false;
  // Performs and records one run. Its result is ignored once `stop` is requested.
  std::function<Result<RunOutcome>(VariantOrder::Turn)> run;
  std::stop_token stop;
  std::FILE* out = stdout;  // for the progress
};

struct ComparedVariants {
  comparison::Comparison comparison;
  std::vector<std::string> selectors;  // select the same runs for `compare` and `report`
};

// Compares only the runs that it performs and, with `resume`, the recorded ones of the same files and labels. Fails
// with kCancelled if it is stopped, and with kUnavailable if a variant got no run at all.
Result<ComparedVariants> compare_variants(const VariantSeries& series, const Store& store);

// Prints the comparison, its verdict and the command for its web page, and adds the comparison to `files`.
void report_variants(const ComparedVariants& compared, RunVerdict verdict, const Invocation& own, std::FILE* out,
                     ResultFiles& files);

}  // namespace zq
