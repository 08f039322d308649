#include "controller/survive/failover/failover_cases.h"

#include <algorithm>
#include <filesystem>

#include "agent/base/list.h"
#include "controller/survive/failover/providers.h"

namespace zq {
namespace {

bool has_failover(const StoreProvider& provider, const UsedStore& store, const ZoneFault& fault) {
  const auto is_it = [&](const std::string& name) { return std::filesystem::path(name).stem() == fault.name; };
  return provider.offers(store.facts.protocol) && std::ranges::any_of(provider.faults, is_it);
}

}  // namespace

Result<std::vector<FailoverCase>> failover_cases(const SurviveSpec& spec, const std::vector<UsedStore>& stores) {
  const FailoverSpec& asked = spec.failover.value();
  ZQ_TRY(const std::vector<StoreProvider> providers, load_store_providers(asked.providers));
  std::vector<std::string> names = asked.providers.empty() ? spec.faults : std::vector<std::string>();
  for (const StoreProvider& provider : providers) {
    if (!asked.providers.empty()) names.append_range(provider.faults);
  }
  ZQ_TRY(const std::vector<ZoneFault> faults, load_zone_faults(names, FaultFamily::kOfStore));
  std::vector<FailoverCase> cases;
  for (const UsedStore& store : stores) {
    for (const ZoneFault& fault : faults) {
      FailoverCase added{
          {.place = store.name, .fault = fault.name, .event = fault.event, .label = fault.label}, fault, store};
      for (const StoreProvider& provider : providers) {
        if (!has_failover(provider, store, fault)) continue;
        added.of.like.push_back(provider.title);
        added.away = std::max(added.away, provider.away);
      }
      if (asked.away || added.of.like.empty()) added.away = asked.away.value_or(kTimeAway);
      if (asked.providers.empty() || !added.of.like.empty()) cases.push_back(std::move(added));
    }
  }
  return cases;
}

bool can_happen_to(const Failover& failover, const UsedStore& store) {
  return !failover.has_old_primary() || has_read_only_form(store.facts.protocol);
}

}  // namespace zq
