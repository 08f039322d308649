#include "controller/survive/failover/store_search.h"

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "controller/platforms/registry.h"
#include "controller/run/failover/failovers.h"
#include "controller/survive/failover/failover_cases.h"

namespace zq {
namespace {

// Shows what the run says in words, but not its phases and numbers.
class StepsOnly final : public RunListener {
 public:
  explicit StepsOnly(PrintLine print) : print_(std::move(print)) {}
  void step(const std::string& text) override { print_(text); }

 private:
  PrintLine print_;
};

// The search needs no more than some requests that work. Checking their writes would take most of its time, and is
// needed only to remove those that would outlive the copy.
std::vector<ServiceSpec> services_for_search(const ClusterTarget& target) {
  constexpr double kSuccessInSearch = 0.9;
  std::vector<ServiceSpec> services = target.cluster().services;
  for (ServiceSpec& service : services) {
    service.success = std::min(service.success, kSuccessInSearch);
    if (!target.is_replaceable() || !target.cluster().externals.empty()) continue;
    service.operations.clear();
    for (StepSpec& step : service.steps) {
      step.read_back.clear();
      step.remove.clear();
      step.unique.clear();
    }
  }
  return services;
}

}  // namespace

Status check_failovers(const Cluster& cluster, const SurviveSpec& spec) {
  ZQ_RETURN_IF_ERROR(failover_means(cluster, platforms_of(cluster)));
  if (cluster.services.empty()) {
    return fail(
        ErrorCode::kInput,
        "cannot tell what has to recover; pass a URL that needs the stores, such as http://web:3000/orders, or a "
        "file of steps");
  }
  ZQ_RETURN_IF_ERROR(check_store_names(cluster, spec.failover->stores));
  ZQ_RETURN_IF_ERROR(failover_cases(spec, {}));
  return {};
}

std::string describe_failovers(const Cluster& cluster) {
  return fmt::format("Sending requests to {} in a copy of {}, and failing its stores over one at a time.\n",
                     join_and(names_of(cluster.services)), cluster.name);
}

Result<StoreSearch> search_stores(Campaign& campaign, ClusterTarget& target, const SurviveSpec& spec,
                                  RunOptions options, const PrintLine& print) {
  ZQ_TRY(const Experiment experiment, experiment_to_find_stores());
  options.pace.paths_before = options.pace.paths_after = std::chrono::seconds(1);
  StepsOnly listener(print);
  StoreSearch search;
  const std::vector<ServiceSpec> services = target.cluster().services;
  target.use_services(services_for_search(target));
  Result<RunOutcome> outcome = campaign.run({target, experiment, options}, &listener);
  target.use_services(services);
  ZQ_TRY(search.run, std::move(outcome));
  ZQ_TRY(const RecordedRun recorded, RecordedRun::load(campaign.store(), search.run.id, is_used_by_result));
  // The later runs judge the requests, and only need to know that those worked.
  if (recorded.run.end_cause) return search;
  const Cluster& cluster = target.cluster();
  ZQ_TRY(const FailoverMeans* const means, failover_means(cluster, platforms_of(cluster)));
  ZQ_TRY(search.found, find_used_stores(cluster, spec.failover->stores, recorded, *means));
  for (const UsedStore& store : search.found->stores) {
    const bool is_known = store.facts.protocol != StoreProtocol::kUnknown;
    print(fmt::format("store {}: {}", store.name, is_known ? to_string(store.facts.protocol) : "a TCP server"));
  }
  for (const auto& [name, why] : search.found->left_out) print(fmt::format("left out: {} ({})", name, why));
  return search;
}

}  // namespace zq
