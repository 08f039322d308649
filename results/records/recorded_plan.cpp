#include "results/records/recorded_plan.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "agent/base/json.h"
#include "agent/base/process_action.h"

namespace zq {
namespace {

// An object of the plan. Reading a key that is missing or malformed adds it to `unreadable`.
struct PlanObject {
  const nlohmann::json& object;
  std::set<std::string>& unreadable;

  template <class Value>
  void read(const char* key, Value& value) const {
    try {
      object.at(key).get_to(value);
    } catch (const nlohmann::json::exception&) {
      unreadable.insert(key);
    }
  }

  // Leaves `value` unchanged if the key is missing.
  template <class Value>
  void read_optional(const char* key, Value& value) const {
    if (object.contains(key)) read(key, value);
  }

  template <class Value = std::string>
  [[nodiscard]] Value get(const char* key) const {
    Value value{};
    read(key, value);
    return value;
  }

  // `rows` has a row for each enumerator.
  template <class Enum, class Name = std::identity>
  void read_enum(const char* key, Enum& value, const auto& rows, Name name = {}) const {
    const auto row = std::ranges::find(rows, get(key), name);
    if (row == rows.end()) {
      unreadable.insert(key);
    } else {
      value = static_cast<Enum>(row - rows.begin());
    }
  }

  [[nodiscard]] std::vector<PlanObject> list(const char* key) const {
    if (!object.contains(key) || !object.at(key).is_array()) {
      unreadable.insert(key);
      return {};
    }
    std::vector<PlanObject> elements;
    for (const nlohmann::json& element : object.at(key)) elements.push_back({element, unreadable});
    return elements;
  }
};

RecordedFault read_fault(const PlanObject& stored) {
  RecordedFault fault;
  stored.read("kind", fault.kind);
  stored.read("phase", fault.phase);
  stored.read("index", fault.index);
  stored.read("packets", fault.packets);
  stored.read("processes", fault.processes);
  stored.read("nodes", fault.nodes);
  stored.read("hit", fault.hit);
  stored.read("requests", fault.requests);
  stored.read("sides", fault.sides);
  stored.read("from_ns", fault.from_ns);
  stored.read("until_ns", fault.until_ns);
  stored.read_optional("lost", fault.lost);
  stored.read_optional("degraded", fault.degraded);
  stored.read_optional("is_partial", fault.is_partial);
  return fault;
}

RecordedStep read_step(const PlanObject& stored) {
  RecordedStep step;
  if (const auto verb = find_process_verb(stored.get("what"))) step.effect = facts_of(*verb).effect;
  stored.read("nodes", step.nodes);
  stored.read("system", step.system);
  stored.read("at_ns", step.at_ns);
  stored.read("undo_at_ns", step.undo_at_ns);
  return step;
}

DocumentedWeakness read_weakness(const PlanObject& stored) {
  DocumentedWeakness weakness{.reason = stored.get("reason")};
  stored.read_enum("code", weakness.invariant, invariant_types(), &InvariantType::name);
  for (const PlanObject& versions : stored.list("versions")) {
    VersionRange& range = weakness.versions.ranges.emplace_back();
    versions.read("from", range.from);
    versions.read("until", range.until);
  }
  if (stored.object.contains("when") || stored.object.contains("lag_ns")) {  // older versions had no limits
    stored.read_enum("when", weakness.when, kDocumentedWhenNames);
    weakness.lag = Nanos{stored.get<std::int64_t>("lag_ns")};
  }
  if (stored.object.contains("max_writes")) weakness.max_writes = stored.get<std::size_t>("max_writes");
  if (stored.object.contains("max_time_ns")) weakness.max_time = Nanos{stored.get<std::int64_t>("max_time_ns")};
  return weakness;
}

RecordedSystem read_system(const PlanObject& stored) {
  RecordedSystem system{.name = stored.get("name")};
  stored.read("voters", system.voters);
  stored.read_optional("ports", system.ports);
  stored.read_optional("may_lose_writes", system.may_lose_writes);
  // Runs that took their voters from the cluster file lack this key.
  stored.read_optional("unobserved_voters", system.unobserved_voters);
  stored.read_enum("consistency", system.promises.consistency, kConsistencyNames);
  stored.read_enum("watches", system.promises.watches, kWatchesNames);
  stored.read("exits_by_design", system.promises.exits_by_design);
  for (const PlanObject& weakness : stored.list("documented")) system.documented.push_back(read_weakness(weakness));
  return system;
}

PlannedService read_planned_service(const PlanObject& stored) {
  PlannedService service{.name = stored.get("name"), .target = stored.get("target")};
  service.objective = {.recover_within = Nanos{stored.get<std::int64_t>("recover_within_ns")},
                       .success = stored.get<double>("success"),
                       .timeout = Nanos{stored.get<std::int64_t>("timeout_ns")}};
  if (stored.object.contains("rejoin_within_ns"))  // older versions did not record it
    service.objective.rejoin_within = Nanos{stored.get<std::int64_t>("rejoin_within_ns")};
  stored.read_optional("has_steps", service.has_steps);
  stored.read_optional("only_connects", service.only_connects);
  stored.read_optional("checks_writes", service.checks_writes);
  if (stored.object.contains("allowed_loss_ns"))
    service.allowed_loss = Nanos{stored.get<std::int64_t>("allowed_loss_ns")};
  for (const PlanObject& client : stored.list("clients")) {
    service.clients.push_back({.node = client.get("node"),
                               .zone = client.get("zone"),
                               .fresh_rate = client.get<double>("fresh_rate"),
                               .kept_rate = client.get<double>("kept_rate")});
    client.read_optional("sessions", service.clients.back().sessions);
  }
  return service;
}

PlannedApp read_planned_app(const PlanObject& stored) {
  PlannedApp app;
  stored.read("name", app.name);
  stored.read("kind", app.kind);
  stored.read("is_replaced", app.is_replaced);
  stored.read("is_per_node", app.is_per_node);
  stored.read("services", app.services);
  stored.read("must_return", app.must_return);
  stored.read("has_own_requests", app.has_own_requests);
  stored.read("has_sole_service", app.has_sole_service);
  stored.read("needs_majority", app.needs_majority);
  stored.read("stand_ins", app.stand_ins);
  stored.read("namespace", app.name_space);
  app.recover_within = Nanos{stored.get<std::int64_t>("recover_within_ns")};
  app.return_within = Nanos{stored.get<std::int64_t>("return_within_ns")};
  stored.read_optional("baseline_failure", app.baseline_failure);
  stored.read_optional("has_health_check", app.has_health_check);
  stored.read_optional("is_shared", app.is_shared);
  stored.read_optional("stale_balancers", app.stale_balancers);
  if (stored.object.contains("replace_within_ns"))
    app.replace_within = Nanos{stored.get<std::int64_t>("replace_within_ns")};
  if (stored.object.contains("no_requests")) {
    stored.read_enum("no_requests", app.no_requests.emplace(), kNoRequestsNames,
                     [](const char* name) { return std::string(name); });
  }
  return app;
}

void read_setting(const PlanObject& stored, ClusterSettings& settings) {
  SystemSettings& system = settings[stored.get("system")];
  SettingOrigin origin = SettingOrigin::kAssumed;
  stored.read_enum("origin", origin, kSettingOriginNames);
  if (stored.object.contains("enabled")) {
    system.modes[stored.get("option")] = {stored.get<bool>("enabled"), origin};
    return;
  }
  for (const std::string& bound : stored.get<std::vector<std::string>>("bounds"))
    system.bounds[bound][stored.get("option")] = origin;
}

}  // namespace

RecordedPlan RecordedPlan::parse(const std::string& text) {
  RecordedPlan plan;
  const nlohmann::json document = parse_json(text);
  const PlanObject stored{document, plan.unreadable};
  for (const PlanObject& fault : stored.list("faults")) plan.faults.push_back(read_fault(fault));
  for (const PlanObject& step : stored.list("processes")) plan.steps.push_back(read_step(step));
  for (const PlanObject& system : stored.list("systems")) plan.systems.push_back(read_system(system));
  plan.has_settings = document.contains("settings");
  if (plan.has_settings) {
    for (const PlanObject& setting : stored.list("settings")) read_setting(setting, plan.settings);
  }
  std::map<std::string, std::map<std::string, double>> maxima;
  stored.read_optional("plausible_maxima", maxima);
  for (auto& [system, own] : plan.settings) own.maxima = maxima[system];
  if (document.contains("services") || document.contains("expects_outage")) {
    for (const PlanObject& service : stored.list("services")) plan.services.push_back(read_planned_service(service));
    stored.read("expects_outage", plan.expects_outage);
  }
  if (document.contains("workloads")) {
    for (const PlanObject& app : stored.list("workloads")) plan.apps.push_back(read_planned_app(app));
  }
  if (document.contains("seed")) plan.seed = stored.get<std::uint32_t>("seed");
  stored.read("selections", plan.selections);
  for (const PlanObject& phase : stored.list("phases")) {
    if (phase.object.contains("selections")) phase.read("selections", plan.selections_in[phase.get("name")]);
  }
  for (const PlanObject& external : stored.list("external_groups")) {
    external.read("name", plan.external_groups[external.get<std::uint32_t>("group")]);
  }
  const nlohmann::json blast = stored.get<nlohmann::json::object_t>("blast");
  PlanObject{blast, plan.unreadable}.read("zones_cut", plan.zones_cut);
  // A system would be blamed for what the unread faults did, or for what it never promised.
  if (!plan.unreadable.empty()) plan.systems.clear();
  return plan;
}

}  // namespace zq
