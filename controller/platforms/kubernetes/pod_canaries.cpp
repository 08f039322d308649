#include "controller/platforms/kubernetes/pod_canaries.h"

#include <algorithm>

#include "controller/fleet/session.h"
#include "controller/platforms/registry.h"
#include "experiments/format/refusal.h"

namespace zq {
namespace {

class PodCanaries final : public Deployment {
 public:
  PodCanaries(kubernetes::RunObjects claimed, RunListener& listener)
      : claimed_(std::move(claimed)), listener_(listener) {}
  PodCanaries(const PodCanaries&) = delete;
  ~PodCanaries() override {
    if (const Status removed = claimed_.remove(); !removed) {
      listener_.trouble(
          fmt::format("cannot remove the canaries: {}; run `zonequake canary remove`", removed.error().message));
    }
  }

  Status deploy() { return claimed_.deploy(); }

 private:
  kubernetes::RunObjects claimed_;
  RunListener& listener_;
};

}  // namespace

Result<kubernetes::RunObjects> unused_run_objects(const Cluster& cluster, const Site* testbed,
                                                  const std::stop_token& stop) {
  ZQ_TRY(kubernetes::Client client, kubernetes::Client::connect(cluster, testbed));
  FleetSession fleet = hosting_of(cluster, testbed).connect(cluster, "canary-" + cluster.name);
  for (const NodeDiagnosis& node : fleet.describe(std::chrono::seconds(10))) {
    if (node.reply.holder().empty()) continue;
    return fail(RefusalCode::kNodeInUse, "run {} is using node {}; wait until that run has ended", node.reply.holder(),
                node.node);
  }
  return kubernetes::RunObjects(std::move(client), cluster, stop);
}

Result<std::unique_ptr<Deployment>> deploy_pod_canaries(const Cluster& cluster, const Site* testbed,
                                                        RunListener& listener, const std::stop_token& stop) {
  ZQ_TRY(kubernetes::RunObjects objects, unused_run_objects(cluster, testbed, stop));
  ZQ_RETURN_IF_ERROR(objects.claim());
  if (std::ranges::any_of(cluster.apps, &AppSpec::is_canary)) listener.step("deploying the canaries");
  if (std::ranges::any_of(cluster.services, [](const ServiceSpec& service) { return service.client_pods.has_value(); }))
    listener.step("starting the clients' pods");
  auto canaries = std::make_unique<PodCanaries>(std::move(objects), listener);
  ZQ_RETURN_IF_ERROR(canaries->deploy());
  return std::unique_ptr<Deployment>(std::move(canaries));
}

}  // namespace zq
