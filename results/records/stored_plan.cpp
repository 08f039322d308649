#include "results/records/stored_plan.h"

#include "agent/base/json.h"
#include "results/records/plan_keys.h"

namespace zq {

// NOLINTBEGIN(misc-use-anonymous-namespace): PlanKeys finds them by ADL
static std::vector<std::string> stored_names(Invariant /*any*/) {
  std::vector<std::string> names;
  for (const InvariantType& type : invariant_types()) names.emplace_back(type.name);
  return names;
}
static std::vector<std::string> stored_names(DocumentedWhen /*any*/) {
  return {kDocumentedWhenNames.begin(), kDocumentedWhenNames.end()};
}
static std::vector<std::string> stored_names(Consistency /*any*/) {
  return {kConsistencyNames.begin(), kConsistencyNames.end()};
}
static std::vector<std::string> stored_names(Watches /*any*/) { return {kWatchesNames.begin(), kWatchesNames.end()}; }
static std::vector<std::string> stored_names(SettingOrigin /*any*/) {
  return {kSettingOriginNames.begin(), kSettingOriginNames.end()};
}
static std::vector<std::string> stored_names(NoRequests /*any*/) {
  return {kNoRequestsNames.begin(), kNoRequestsNames.end()};
}

static void list_keys(PlanKeys& keys, RecordedFault& fault) {
  keys.required("kind", fault.kind);
  keys.required("phase", fault.phase);
  keys.required("index", fault.index);
  keys.required("packets", fault.packets);
  keys.required("processes", fault.processes);
  keys.required("nodes", fault.nodes);
  keys.required("hit", fault.hit);
  keys.required("requests", fault.requests);
  keys.required("sides", fault.sides);
  keys.required("from_ns", fault.from_ns);
  keys.required("until_ns", fault.until_ns);
  keys.sparse("lost", fault.lost);
  keys.sparse("degraded", fault.degraded);
  keys.sparse("is_partial", fault.is_partial);
  keys.sparse("outage_ns", fault.outage_ns);
}

static void list_keys(PlanKeys& keys, StoredStep& step) {
  keys.required("what", step.what);
  keys.required("nodes", step.nodes);
  keys.required("system", step.system);
  keys.added("hook", step.hook);
  keys.sparse("part", step.part);
  keys.required("at_ns", step.at);
  keys.required("undo_at_ns", step.undo_at);
}

static void list_keys(PlanKeys& keys, VersionRange& range) {
  keys.required("from", range.from);
  keys.required("until", range.until);
}

static void list_keys(PlanKeys& keys, DocumentedWeakness& weakness) {
  keys.required("code", weakness.invariant);
  keys.required("reason", weakness.reason);
  keys.required("versions", weakness.versions.ranges);
  keys.sparse("max_writes", weakness.max_writes);
  keys.sparse("max_time_ns", weakness.max_time);
  if (!keys.has_group(true, {"when", "lag_ns"})) return;  // older versions had no limits
  keys.required("when", weakness.when);
  keys.required("lag_ns", weakness.lag);
}

static void list_keys(PlanKeys& keys, RecordedSystem& system) {
  keys.required("name", system.name);
  keys.required("voters", system.voters);
  keys.added("unobserved_voters", system.unobserved_voters);
  keys.added("ports", system.ports);
  keys.added("may_lose_writes", system.may_lose_writes);
  keys.required("consistency", system.promises.consistency);
  keys.required("watches", system.promises.watches);
  keys.required("exits_by_design", system.promises.exits_by_design);
  keys.required("documented", system.documented);
}

static void list_keys(PlanKeys& keys, StoredSetting& setting) {
  keys.required("system", setting.system);
  keys.required("option", setting.option);
  keys.required("origin", setting.origin);
  keys.sparse("enabled", setting.enabled);
  if (!setting.enabled) keys.required("bounds", setting.bounds);
}

static void list_keys(PlanKeys& keys, PlannedClient& client) {
  keys.required("node", client.node);
  keys.required("zone", client.zone);
  keys.required("fresh_rate", client.fresh_rate);
  keys.required("kept_rate", client.kept_rate);
  keys.added("sessions", client.sessions);
}

static void list_keys(PlanKeys& keys, PlannedService& service) {
  keys.required("name", service.name);
  keys.required("target", service.target);
  keys.required("recover_within_ns", service.objective.recover_within);
  keys.added("rejoin_within_ns", service.objective.rejoin_within);
  keys.required("success", service.objective.success);
  keys.required("timeout_ns", service.objective.timeout);
  keys.added("has_steps", service.has_steps);
  keys.added("checks_writes", service.checks_writes);
  keys.sparse("only_connects", service.only_connects);
  keys.sparse("allowed_loss_ns", service.allowed_loss);
  keys.required("clients", service.clients);
}

static void list_keys(PlanKeys& keys, PlannedApp& app) {
  keys.required("name", app.name);
  keys.required("kind", app.kind);
  keys.required("namespace", app.name_space);
  keys.required("is_replaced", app.is_replaced);
  keys.required("is_per_node", app.is_per_node);
  keys.required("services", app.services);
  keys.required("must_return", app.must_return);
  keys.required("has_own_requests", app.has_own_requests);
  keys.required("has_sole_service", app.has_sole_service);
  keys.required("needs_majority", app.needs_majority);
  keys.required("stand_ins", app.stand_ins);
  keys.required("recover_within_ns", app.recover_within);
  keys.required("return_within_ns", app.return_within);
  keys.sparse("replace_within_ns", app.replace_within);
  keys.sparse("baseline_failure", app.baseline_failure);
  keys.sparse("has_health_check", app.has_health_check);
  keys.sparse("is_shared", app.is_shared);
  keys.sparse("stale_balancers", app.stale_balancers);
  keys.sparse("no_requests", app.no_requests);
}

static void list_keys(PlanKeys& keys, StoredPhase& phase) {
  keys.required("name", phase.name);
  keys.sparse("selections", phase.selections);
}

static void list_keys(PlanKeys& keys, StoredGroup& group) {
  keys.required("group", group.group);
  keys.required("name", group.name);
}

static void list_keys(PlanKeys& keys, StoredBlast& blast) { keys.required("zones_cut", blast.zones_cut); }

static void list_keys(PlanKeys& keys, StoredPlan& plan) {
  keys.required("faults", plan.faults);
  keys.required("processes", plan.steps);
  keys.required("systems", plan.systems);
  keys.sparse("settings", plan.settings);
  keys.added("plausible_maxima", plan.maxima);
  keys.sparse("workloads", plan.apps);
  keys.sparse("seed", plan.seed);
  keys.required("selections", plan.selections);
  keys.required("phases", plan.phases);
  keys.required("external_groups", plan.external_groups);
  keys.required("blast", plan.blast);
  if (!keys.has_group(!plan.services.empty() || !plan.apps.empty(), {"services", "expects_outage"})) return;
  keys.required("services", plan.services);
  keys.required("expects_outage", plan.expects_outage);
}
// NOLINTEND(misc-use-anonymous-namespace)

StoredPlan StoredPlan::read(const std::string& text, std::set<std::string>& unreadable) {
  nlohmann::json document = parse_json(text);
  PlanKeys keys(document, &unreadable);
  StoredPlan plan;
  list_keys(keys, plan);
  return plan;
}

nlohmann::json StoredPlan::write() const {
  nlohmann::json document;
  PlanKeys keys(document, nullptr);
  StoredPlan plan = *this;
  list_keys(keys, plan);
  return document;
}

}  // namespace zq
