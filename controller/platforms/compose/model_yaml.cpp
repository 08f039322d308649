#include "controller/platforms/compose/model_yaml.h"

#include <yaml-cpp/yaml.h>

#include "agent/base/json.h"

namespace zq::compose {
namespace {

nlohmann::json json_of_yaml(const YAML::Node& node) {
  if (node.IsScalar()) {
    // Compose quotes each text that looks like another type.
    nlohmann::json plain = node.Tag() == "?" ? parse_json(node.Scalar()) : nlohmann::json();
    return plain.is_number() || plain.is_boolean() ? plain : nlohmann::json(node.Scalar());
  }
  if (!node.IsSequence() && !node.IsMap()) return nullptr;
  nlohmann::json all = node.IsMap() ? nlohmann::json::object() : nlohmann::json::array();
  for (const auto& entry : node) {
    if (node.IsSequence()) {
      all.push_back(json_of_yaml(entry));
    } else {
      all[entry.first.Scalar()] = json_of_yaml(entry.second);
    }
  }
  return all;
}

// Compose prints "ID: PATH", but reads only "ID=PATH".
void repair_ssh_keys(nlohmann::json& build) {
  if (!build.contains("ssh")) return;
  for (nlohmann::json& key : build["ssh"]) {
    std::string* const text = key.get_ptr<std::string*>();
    if (text != nullptr && text->find(": ") < text->find('=')) text->replace(text->find(": "), 2, "=");
  }
}

}  // namespace

Result<nlohmann::json> model_of_yaml(const std::string& text) {
  nlohmann::json model;
  try {
    model = json_of_yaml(YAML::Load(text));
  } catch (const YAML::Exception& error) {
    return fail(ErrorCode::kInput, "cannot read what `docker compose config` prints: {}", error.what());
  }
  if (!model.contains("services")) return model;
  // Extensions are anchors that have been used by now. Those at the top may have secrets that no service names.
  for (auto entry = model.begin(); entry != model.end();)
    entry = entry.key().starts_with("x-") ? model.erase(entry) : std::next(entry);
  for (nlohmann::json& service : model["services"]) {
    if (service.contains("build")) repair_ssh_keys(service["build"]);
  }
  return model;
}

}  // namespace zq::compose
