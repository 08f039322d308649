#include "controller/survive/failover/failover_cases.h"

#include <algorithm>
#include <filesystem>

#include "agent/base/list.h"
#include "agent/toml/toml_edit.h"
#include "controller/survive/failover/providers.h"
#include "experiments/format/experiment/fault_parse.h"

namespace zq {
namespace {

// A provider that the user has named is taken to offer a store whose protocol is unknown.
bool has_failover(const StoreProvider& provider, bool is_named, const UsedStore& store, const ZoneFault& fault) {
  const auto is_it = [&](const std::string& name) { return std::filesystem::path(name).stem() == fault.name; };
  return (store.facts ? provider.offers(store.facts->protocol) : is_named || provider.stores.empty()) &&
         std::ranges::any_of(provider.faults, is_it);
}

void set_text(TomlValue& table, const std::string& key, const std::string& text) {
  const Position at = table.position;
  overlay(table, {at, TomlEntries{{key, at, {at, text}}}});
}

// Sets `added` and `why_not`. Returns whether such a store can fail over like that at all.
Result<bool> read_failovers(FailoverCase& each) {
  const UsedStore& store = each.store;
  TomlReport report(each.fault.text);
  for (TomlValue& table : each.fault.faults_with(each.values())) {
    if (member_of(table, "lasts") == nullptr) set_text(table, "lasts", format_duration(each.away));
    TomlTable reader(table, "a fault", report);
    const Fault fault = read_fault(reader, {});
    const Failover failover = fault.failover.value_or(Failover());
    if (failover.has_old_primary() && store.facts && !has_read_only_form(store.facts->protocol)) return false;
    if (failover.moves_name && store.facts) each.why_not = store.facts->why_name_stays;
    if (failover.moves_name && store.is_real) each.why_not = "only a copy of a Compose project has a name to move";
    each.added.outage = std::max(each.added.outage, fault.after + fault.lasts.value_or(Nanos{}) + failover.lingers());
    if (store.is_real) {
      erase_member(table, "nodes");
      set_text(table, "server", store.node);
    }
    each.added.faults.push_back(std::move(table));
  }
  return report.status().transform([] { return true; });
}

}  // namespace

PlaceholderValues FailoverCase::values() const {
  return {{ZoneFault::kStore, "node:" + store.node}, {ZoneFault::kAway, format_duration(away)}};
}

Result<std::vector<FailoverCase>> failover_cases(const FailoverSpec& asked, const std::vector<std::string>& faults,
                                                 const std::vector<UsedStore>& stores) {
  const bool has_providers = !asked.providers.empty();
  ZQ_TRY(const std::vector<StoreProvider> providers, load_store_providers(asked.providers));
  std::vector<std::string> names = has_providers ? std::vector<std::string>() : faults;
  for (const StoreProvider& provider : providers) {
    if (has_providers) names.append_range(provider.faults);
  }
  ZQ_TRY(std::vector<ZoneFault> files, load_zone_faults(names, FaultFamily::kOfStore));
  std::vector<FailoverCase> cases;
  for (const UsedStore& store : stores) {
    for (ZoneFault& fault : files) {
      fault.is_optional |= has_providers;
      FailoverCase added{{.place = store.name,
                          .fault = fault.name,
                          .event = fault.event,
                          .label = fault.label,
                          .has_real_store = store.is_real},
                         fault,
                         store};
      for (const StoreProvider& provider : providers) {
        if (!has_failover(provider, has_providers, store, fault)) continue;
        added.of.like.push_back(provider.title);
        added.away = std::max(added.away, provider.away);
      }
      if (asked.away || added.of.like.empty()) added.away = asked.away.value_or(kTimeAway);
      ZQ_TRY(const bool can_happen, read_failovers(added));
      if (can_happen && (!has_providers || !added.of.like.empty())) cases.push_back(std::move(added));
    }
  }
  return cases;
}

Result<std::vector<ZoneFailover>> zone_failovers(const SurviveSpec& spec, const ZoneCase& of,
                                                 const std::vector<UsedStore>& stores) {
  std::vector<FailoverCase> cases, fallbacks;
  for (const UsedStore& store : stores) {
    FailoverSpec asked;
    if (const std::string& provider = spec.managed.at(store.asked_as); !provider.empty()) asked.providers = {provider};
    ZQ_TRY(std::vector<FailoverCase> own, failover_cases(asked, {SurviveSpec::kAll}, {store}));
    std::erase_if(own, [](const FailoverCase& each) { return each.fault.cuts_messages(); });
    const auto possible = std::ranges::find(own, "", &FailoverCase::why_not);
    if (possible == own.end()) {
      return fail(ErrorCode::kInput, "cannot fail {} over like {}: {}; omit the provider", store.name,
                  spec.managed.at(store.asked_as), own.empty() ? "that has no such store" : own.front().why_not);
    }
    fallbacks.push_back(*possible);
    cases.append_range(own);
  }
  std::vector<ZoneFailover> all;
  for (const FailoverCase& first : cases) {
    if (std::ranges::contains(all, first.fault.name, [](const ZoneFailover& each) { return each.of.failover; }))
      continue;
    ZoneFailover& added = all.emplace_back(ZoneFailover{of, {}, first.why_not});
    added.of.failover = first.fault.name;
    added.of.label = first.fault.label;
    for (const FailoverCase& fallback : fallbacks) {
      const auto own = std::ranges::find_if(cases, [&](const FailoverCase& each) {
        return each.store.node == fallback.store.node && each.fault.name == first.fault.name && each.why_not.empty();
      });
      if (own != cases.end()) added.why_not.clear();
      const FailoverCase& chosen = own != cases.end() ? *own : fallback;
      added.of.stores.push_back(chosen.store.name);
      added.of.has_real_store |= chosen.store.is_real;
      added.added.faults.append_range(chosen.added.faults);
      added.added.outage = std::max(added.added.outage, chosen.added.outage);
    }
  }
  return all;
}

}  // namespace zq
