#include "tests/calibration/scheduler/offer.h"

#include <algorithm>

#include "agent/base/text.h"
#include "controller/systems/common/json.h"

namespace zq::scheduler {

using nlohmann::json;

namespace {

// Returns "cart.shop" for the app "/shop/cart".
std::string task_name(const App& app) {
  std::string name;
  for (const std::string_view part : split(app.id, '/')) name = std::string(part) + (name.empty() ? "" : ".") + name;
  return name;
}

}  // namespace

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

std::string mismatch_of(const Offer& offer, const App& app, const std::vector<Place>& placed,
                        const std::string& home_region, Release release) {
  const json& roles = json_list(app.definition, {"acceptedResourceRoles"});
  if (!roles.empty() && std::find(roles.begin(), roles.end(), "*") == roles.end()) return "UnfulfilledRole";
  // An app without a constraint on @region or @zone stays at home (ResourceMatcher.scala).
  const auto region = offer.place.find("@region");
  const bool away = !home_region.empty() && region != offer.place.end() && region->second != home_region;
  const bool may_leave = std::ranges::any_of(
      app.constraints, [](const Constraint& constraint) { return constraint.field.starts_with('@'); });
  const auto allows = [&](const Constraint& constraint) {
    return constraint.allows(offer.place, placed, app.instances, release);
  };
  if ((away && !may_leave) || !std::ranges::all_of(app.constraints, allows)) return "UnfulfilledConstraint";
  if (!offer.left.contains({app.each.cpus, 0, 0, {}})) return "InsufficientCpus";
  if (!offer.left.contains({0, app.each.mem, 0, {}})) return "InsufficientMemory";
  if (!offer.left.contains(app.each)) return "InsufficientDisk";
  if (app.definition.value("gpus", 0) > 0) return "InsufficientGpus";
  const auto offered = [&](int port) { return port == 0 || offer.left.ports.contains(port); };
  return offer.left.ports.size() >= app.ports.size() && std::ranges::all_of(app.ports, offered) ? ""
                                                                                                : "InsufficientPorts";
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
  set("MARATHON_APP_ID", app.id);
  set("HOST", offer.place.at("hostname"));
  instance.ports = app.ports;
  for (const int fixed : app.ports) offer.left.ports.erase(fixed);
  for (std::size_t i = 0; i < instance.ports.size(); ++i) {
    int& port = instance.ports[i];
    if (port == 0)
      port = *std::next(offer.left.ports.begin(), static_cast<std::ptrdiff_t>(entropy % offer.left.ports.size()));
    offer.left.ports.erase(port);
    share.ports.insert(port);
    set("PORT" + std::to_string(i), std::to_string(port));
  }
  for (const auto& [name, value] : json_texts(app.definition, {"env"})) set(name, value);
  offer.left -= share;
  json labels = json::array();
  for (const auto& [key, value] : app.definition.at("labels").items()) {
    labels.push_back({{"key", key}, {"value", value}});
  }
  return {
      {"name", task_name(app)},
      {"task_id", {{"value", instance.task_id()}}},
      {"agent_id", {{"value", offer.agent_id}}},
      {"resources", calibration::v1_resources(share, true)},
      {"command", {{"shell", true}, {"value", app.definition.at("cmd")}, {"environment", {{"variables", variables}}}}},
      {"labels", {{"labels", labels}}}};
}

}  // namespace zq::scheduler
