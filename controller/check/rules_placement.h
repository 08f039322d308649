// Checks of zone labels and of the placement of masters, voters, schedulers and apps.
#pragma once

#include "controller/check/check.h"

namespace zq::rules {

void zone_tags(const CheckInput& input, CheckResult& result);             // P-01
void zone_level_resources(const CheckInput& input, CheckResult& result);  // P-03
void spare_capacity(const CheckInput& input, CheckResult& result);        // P-04
void scheduler_place(const CheckInput& input, CheckResult& result);       // P-02
void quorum_placement(const CheckInput& input, CheckResult& result);      // P-05
void scheduler_quorum(const CheckInput& input, CheckResult& result);      // P-06
void masters_in_zones(const CheckInput& input, CheckResult& result);      // P-07
void start_at_boot(const CheckInput& input, CheckResult& result);         // P-16
void managed_parts(const CheckInput& input, CheckResult& result);         // P-17

// The checks of how workloads are spread over zones. All apply to Kubernetes, and P-13 also to Marathon.
void workloads(const CheckInput& input, CheckResult& result);    // P-13
void webhooks(const CheckInput& input, CheckResult& result);     // P-14
void cluster_dns(const CheckInput& input, CheckResult& result);  // P-15

}  // namespace zq::rules
