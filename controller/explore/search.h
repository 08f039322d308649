// The search of `zonequake explore`: a control trial, trials in the order of search_order(), and for each finding its
// confirmation, shrinking and rate. It runs no trial that the lab has already recorded.
#pragma once

#include "controller/explore/lab.h"
#include "controller/explore/trial.h"

namespace zq::explore {

struct SearchOptions {
  Nanos time{};  // the last third is for following up findings, if there are any
  std::uint32_t seed = 1;
  std::size_t shard = 0, shards = 1;
  std::vector<Trial> only = {};         // if set, these are repeated instead of the search order
  std::optional<Invariant> until = {};  // follow up only this, as soon as it is seen, and then end
  bool may_damage = true;               // violations of safety and lasting damage may be repeated
  std::string until_family = {};        // `until` counts only if it needs this StepKind::family; empty = any
};

// Fails with the reason if the subject's allowance or the cluster rules the trial out.
Status check_allowed(const Subject& subject, const Lab& lab, const Trial& trial);

// Returns when the time is up or no trial is left. It starts no trial whose faults would last beyond that time.
Status search(const Subject& subject, const SearchOptions& options, Lab& lab);

}  // namespace zq::explore
