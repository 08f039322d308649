// The checks of how pods are spread over zones. They apply only to Kubernetes.
#pragma once

#include "controller/check/check.h"

namespace zq::rules {

void spread(const CheckInput& input, CheckResult& result);       // P-13
void webhooks(const CheckInput& input, CheckResult& result);     // P-14
void cluster_dns(const CheckInput& input, CheckResult& result);  // P-15

}  // namespace zq::rules
