#include "controller/check/rules_spread.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "controller/check/rules.h"
#include "controller/check/rules_placement.h"

namespace zq::rules {
namespace {

// Returns the zones of the pods if there are several. Otherwise records why not. A node without a label proves no zone.
std::set<std::string> expect_several_zones(const CheckInput& input, CheckResult& result, const std::string& name,
                                           const std::vector<std::string>& running_on) {
  std::set<std::string> zones;
  for (const std::string& id : running_on) {
    const auto member = std::ranges::find(input.facts.members, id, &MemberFacts::id);
    zones.insert(member == input.facts.members.end() ? "" : member->zone.value_or(""));
  }
  const bool has_unknown = zones.erase("") > 0;
  if (zones.size() > 1) return zones;
  if (has_unknown) {
    result.unknown.push_back(name + " runs on a node whose zone is unknown");
  } else {
    blame(result, name + (zones.empty() ? " has no ready pod" : " runs only in zone " + *zones.begin()));
  }
  return {};
}

void check_services(const CheckInput& input, CheckResult& result, ServiceFacts::Kind kind) {
  for (const ServiceFacts& service : input.facts.services) {
    if (service.kind != kind) continue;
    if (!service.unknown.empty()) {
      result.unknown.push_back(fmt::format("{}: {}", service.name, service.unknown));
      continue;
    }
    const auto zones = expect_several_zones(input, result, service.name, service.running_on);
    if (!zones.empty()) result.seen.push_back(fmt::format("{} runs in zones {}", service.name, fmt::join(zones, ", ")));
  }
}

}  // namespace

void spread(const CheckInput& input, CheckResult& result) {
  if (!runs_apps_here(input, result)) return;
  std::size_t replicated = 0, wide = 0;
  for (const AppFacts& app : input.facts.apps) {
    if (app.instances > 1) {
      ++replicated;
      if (!expect_several_zones(input, result, app.id, app.running_on).empty()) ++wide;
    }
    if (app.spread.empty()) continue;
    AppFacts unlimited = app;
    unlimited.spread.clear();
    std::set<std::string> blocked = places_of(input, app, false);
    std::erase_if(blocked, [&](const std::string& zone) {
      return predict_with_room(input.cluster, input.facts, app, zone).waiting <=
             predict_with_room(input.cluster, input.facts, unlimited, zone).waiting;
    });
    if (blocked.empty()) continue;
    blame(result, fmt::format("{}: its spread constraint leaves new pods Pending when zone {} is lost", app.id,
                              fmt::join(blocked, " or ")));
  }
  result.seen.push_back(fmt::format("{} of {} apps with several pods run in several zones", wide, replicated));
}

void webhooks(const CheckInput& input, CheckResult& result) {
  check_services(input, result, ServiceFacts::Kind::kWebhook);
  if (result.seen.empty() && result.unknown.empty())
    result.seen.emplace_back("no webhook with failurePolicy Fail depends on pods");
}

void cluster_dns(const CheckInput& input, CheckResult& result) {
  check_services(input, result, ServiceFacts::Kind::kDns);
}

}  // namespace zq::rules
