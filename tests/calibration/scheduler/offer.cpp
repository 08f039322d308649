#include "tests/calibration/scheduler/offer.h"

#include <algorithm>

#include "controller/systems/common/json.h"

namespace zq::scheduler {

using nlohmann::json;

Offer Offer::parse(const json& root) {
  Offer offer{root.at("id").at("value"), root.at("agent_id").at("value"), {}, {}};
  offer.place["hostname"] = root.at("hostname");
  for (const char* const part : {"region", "zone"}) {
    const auto name = json_string(root, {"domain", "fault_domain", part, "name"});
    if (name) offer.place[std::string("@") + part] = *name;
  }
  for (const json& attribute : root.value("attributes", json::array())) {
    const auto text = json_string(attribute, {"text", "value"});
    if (text) offer.place[attribute.at("name")] = *text;
  }
  json plain = json::array();
  for (const json& resource : root.value("resources", json::array())) {
    const bool reserved =
        json_string(resource, {"role"}).value_or("*") != "*" || !resource.value("reservations", json::array()).empty();
    if (!reserved && !resource.contains("revocable")) plain.push_back(resource);
  }
  offer.left = calibration::parse_resources(plain);
  return offer;
}

bool fits(const Offer& offer, const App& app, const std::vector<Place>& placed, const std::string& home_region) {
  // An app without a constraint on @region or @zone stays at home (ResourceMatcher.scala).
  const auto region = offer.place.find("@region");
  const bool away = !home_region.empty() && region != offer.place.end() && region->second != home_region;
  const bool may_leave = std::ranges::any_of(
      app.constraints, [](const Constraint& constraint) { return constraint.field.starts_with('@'); });
  return (!away || may_leave) && offer.left.contains(app.each) && offer.left.ports.size() >= app.ports &&
         std::ranges::all_of(app.constraints,
                             [&](const Constraint& constraint) { return constraint.allows(offer.place, placed); });
}

json take(Offer& offer, const App& app, Instance& instance, std::size_t entropy) {
  instance.agent_id = offer.agent_id;
  instance.place = offer.place;
  calibration::Resources share = app.each;
  json variables = json::array();
  const auto set = [&](const std::string& name, const std::string& value) {
    variables.push_back({{"name", name}, {"value", value}});
  };
  set("MESOS_TASK_ID", instance.task_id());
  set("HOST", offer.place.at("hostname"));
  for (std::size_t i = 0; i < app.ports; ++i) {
    const auto nth = static_cast<std::ptrdiff_t>(entropy % offer.left.ports.size());
    const int port = *std::next(offer.left.ports.begin(), nth);
    offer.left.ports.erase(port);
    share.ports.insert(port);
    set("PORT" + std::to_string(i), std::to_string(port));
  }
  for (const auto& [name, value] : app.definition.at("env").items()) set(name, value);
  offer.left -= share;
  json labels = json::array();
  for (const auto& [key, value] : app.definition.at("labels").items()) {
    labels.push_back({{"key", key}, {"value", value}});
  }
  return {
      {"name", app.id_prefix()},
      {"task_id", {{"value", instance.task_id()}}},
      {"agent_id", {{"value", offer.agent_id}}},
      {"resources", calibration::v1_resources(share, true)},
      {"command", {{"shell", true}, {"value", app.definition.at("cmd")}, {"environment", {{"variables", variables}}}}},
      {"labels", {{"labels", labels}}}};
}

}  // namespace zq::scheduler
