// Checks of zone labels and of the placement of masters, voters, schedulers and apps.
#pragma once

#include "controller/check/check.h"

namespace zq::rules {

// Returns whether there are apps to check. Adds what is unknown about them to the result.
bool runs_apps_here(const CheckInput& input, CheckResult& result);

void zone_tags(const CheckInput& input, CheckResult& result);             // P-01
void zone_level_resources(const CheckInput& input, CheckResult& result);  // P-03
void spare_capacity(const CheckInput& input, CheckResult& result);        // P-04
void scheduler_place(const CheckInput& input, CheckResult& result);       // P-02
void quorum_placement(const CheckInput& input, CheckResult& result);      // P-05
void scheduler_quorum(const CheckInput& input, CheckResult& result);      // P-06
void masters_in_zones(const CheckInput& input, CheckResult& result);      // P-07

}  // namespace zq::rules
