#include "controller/run/pod_canaries.h"

#include <algorithm>

#include "controller/fleet/session.h"
#include "experiments/format/refusal.h"

namespace zq {

Result<kubernetes::RunObjects> unused_run_objects(const Cluster& cluster, const Testbed* testbed,
                                                  const std::stop_token& stop) {
  ZQ_TRY(kubernetes::Client client, kubernetes::Client::connect(cluster, testbed));
  FleetSession fleet(cluster, agent_addresses(cluster, testbed), "canary-" + cluster.name);
  for (const NodeDiagnosis& node : fleet.describe(std::chrono::seconds(10))) {
    if (node.reply.holder().empty()) continue;
    return fail(RefusalCode::kNodeInUse, "run {} is using node {}; wait until that run has ended", node.reply.holder(),
                node.node);
  }
  return kubernetes::RunObjects(std::move(client), cluster, stop);
}

Status PodCanaries::deploy(const Cluster& cluster, const Testbed* testbed, const std::stop_token& stop) {
  if (kubernetes::pod_system(cluster) == nullptr) return {};
  ZQ_TRY(kubernetes::RunObjects objects, unused_run_objects(cluster, testbed, stop));
  ZQ_RETURN_IF_ERROR(objects.claim());
  if (std::ranges::any_of(cluster.apps, &AppSpec::is_canary)) listener_.step("deploying the canaries");
  return claimed_.emplace(std::move(objects)).deploy();
}

PodCanaries::~PodCanaries() {
  if (const Status removed = claimed_ ? claimed_->remove() : Status(); !removed) {
    listener_.trouble(
        fmt::format("cannot remove the canaries: {}; run `zonequake canary remove`", removed.error().message));
  }
}

}  // namespace zq
