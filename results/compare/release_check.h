// Compares the answer of `survive` or `failover` with that for an earlier release, from one run of each step. It reads
// both as their JSON, because the report is all that a team keeps of the earlier one.
#pragma once

#include <map>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "results/store/run_verdict.h"

namespace zq::comparison {

// What a release check needs of an answer.
struct ReleaseResults {
  // All runs of one fault in one place.
  struct Step {
    std::string title;
    bool has_passed = true, is_decided = true;  // in each run
    // For each thing that was judged, as a sentence about its failure: whether it has failed in any run.
    std::map<std::string, bool> failed = {};
    std::map<std::string, Nanos> recoveries = {};  // by service, the longest during the fault
  };

  std::map<std::string, Step> steps;
  std::vector<std::string> held = {};  // what each zone held
  bool is_in_doubt = false;            // it has ended early, or its passes show too little

  // Fails with kInput if the document is no answer.
  static Result<ReleaseResults> of(const nlohmann::json& answer);
};

// Reads the JSON of an answer, or the page that has it. Fails with kInput.
Result<ReleaseResults> read_release_results(const std::string& path);

struct ReleaseCheck {
  struct Item {
    std::string step, what;
    bool was_tested = true;  // in the earlier release
  };
  struct Time {
    std::string step, service;
    Nanos before, now;
  };

  std::vector<Item> fails_newly, repaired, still_fails;
  std::vector<Time> times;
  std::vector<std::string> doubts;  // why a new failure may have been missed
  bool has_other_placement = false;

  [[nodiscard]] static ReleaseCheck of(const ReleaseResults& before, const ReleaseResults& now);

  // Only a new failure fails it. Times never do, as one run cannot tell a change from chance.
  [[nodiscard]] RunVerdict verdict() const;
};

}  // namespace zq::comparison
