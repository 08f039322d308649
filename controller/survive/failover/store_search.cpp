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

Status check_has_zone(const Cluster& cluster, const UsedStore& store) {
  const std::string& zone = zone_of_store(cluster, store);
  if (!zone.empty() && zone != kNeverLostZone) return {};
  return fail(ErrorCode::kInput,
              "cannot fail {0} over with its zone, as it has none; give it one, as with --place {0}=ZONE", store.name);
}

}  // namespace

std::vector<std::string> store_names(const SurviveSpec& spec) {
  return spec.failover ? spec.failover->stores : names_of(spec.managed);
}

Result<FoundStores> declared_stores(const Cluster& cluster, const SurviveSpec& spec) {
  if (!spec.failover && spec.managed.empty()) return FoundStores();
  const Result<const FailoverMeans*> means = failover_means(cluster, platforms_of(cluster));
  std::vector<std::string> names = store_names(spec);
  for (const External& external : cluster.externals) {
    if (!means && store_names(spec).empty() && external.kind == ExternalKind::kDatabase) names.push_back(external.name);
  }
  FoundStores declared;
  ZQ_TRY(declared.stores, stores_named(cluster, names));
  for (UsedStore& store : declared.stores) store.is_real |= !means;
  if (needs_search(spec, declared)) ZQ_RETURN_IF_ERROR(means);
  if (std::ranges::all_of(cluster.services, &ServiceSpec::is_probe)) {
    return fail(
        ErrorCode::kInput,
        "cannot tell what has to recover; pass a URL that needs the stores, such as http://web:3000/orders, or a "
        "file of steps");
  }
  if (spec.failover)
    return failover_cases(*spec.failover, spec.faults, {}).transform([&](const auto&) { return declared; });
  for (const UsedStore& store : declared.stores) ZQ_RETURN_IF_ERROR(check_has_zone(cluster, store));
  return declared;
}

bool needs_search(const SurviveSpec& spec, const FoundStores& declared) {
  return (spec.failover && declared.stores.empty()) || !std::ranges::all_of(declared.stores, &UsedStore::is_real);
}

std::string describe_failovers(const Cluster& cluster) {
  return fmt::format("Sending requests to {} in a copy of {}, and failing its stores over one at a time.\n",
                     join_and(names_of(cluster.services)), cluster.name);
}

Result<StoreSearch> search_stores(Campaign& campaign, ClusterTarget& target, const FoundStores& declared,
                                  RunOptions options, const PrintLine& print) {
  ZQ_TRY(const Experiment experiment, experiment_to_find_stores());
  options.pace = kBriskPace;
  options.lead = kBriskLead;
  options.judges_baseline = false;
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
  ZQ_TRY(search.found, find_used_stores(cluster, declared.stores, recorded, *means));
  for (const UsedStore& store : search.found->stores) {
    const StoreProtocol protocol = store.facts.value_or(ServerFacts()).protocol;
    const bool is_known = protocol != StoreProtocol::kUnknown;
    print(fmt::format("store {}: {}", store.name, is_known ? to_string(protocol) : "a TCP server"));
  }
  for (const auto& [name, why] : search.found->left_out) print(fmt::format("left out: {} ({})", name, why));
  return search;
}

}  // namespace zq
