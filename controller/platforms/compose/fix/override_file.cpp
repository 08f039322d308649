#include "controller/platforms/compose/fix/override_file.h"

#include <absl/strings/ascii.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <filesystem>

#include "agent/base/json.h"
#include "agent/base/text.h"
#include "controller/platforms/compose/containers.h"
#include "controller/platforms/compose/fix/changes.h"
#include "controller/platforms/compose/project_secrets.h"
#include "controller/systems/common/json.h"

namespace zq::compose {
namespace {

// As in the model, and in any Compose file.
std::string with_escaped_dollars(std::string text) {
  replace_all(text, "$", "$$");
  return text;
}

class SecretReferences {
 public:
  SecretReferences(const nlohmann::json& model, const std::string& variable_file)
      : secrets_(std::from_range, secrets_of(model, {variable_file})), variables_(variables_by_value(variable_file)) {
    std::ranges::stable_sort(secrets_, std::greater{}, &std::string::size);  // one may be a part of another
  }

  // `original` is the value before the change, and `name` begins the names of any new variables.
  std::string refer(const std::string& value, const std::string& original, const std::string& name) {
    for (const auto& [known, variable] : variables_) {
      if (!original.empty() && with_escaped_dollars(known) == original && value.starts_with(original))
        return "${" + variable + "}" + value.substr(original.size());
    }
    std::string text;
    for (std::string_view rest = value; !rest.empty();) {
      const auto secret = std::ranges::find_if(
          secrets_, [&](const std::string& each) { return rest.starts_with(with_escaped_dollars(each)); });
      text += secret == secrets_.end() ? std::string(1, rest.front()) : reference_to(*secret, name);
      rest.remove_prefix(secret == secrets_.end() ? 1 : with_escaped_dollars(*secret).size());
    }
    return text;
  }

  std::vector<std::string> unset;

 private:
  std::string reference_to(const std::string& secret, std::string name) {
    if (!variables_.contains(secret)) {
      std::ranges::replace_if(name, [](char c) { return !is_letter(c) && !is_digit(c); }, '_');
      name = absl::AsciiStrToUpper(name) + "_SECRET" + (unset.empty() ? "" : std::to_string(unset.size() + 1));
      variables_[secret] = unset.emplace_back(name);
    }
    // With ":?", Compose refuses to start without the variable.
    return "${" + variables_.at(secret) + ":?}";
  }

  std::vector<std::string> secrets_;
  std::map<std::string, std::string> variables_;
};

// The quotes keep "5" and "true" as text.
void emit_override(const nlohmann::json& value, YAML::Emitter& out) {
  if (value.is_string()) {
    out << YAML::DoubleQuoted << value.get<std::string>();
    return;
  }
  out << YAML::BeginMap;
  for (const auto& member : value.items())
    emit_override(member.value(), out << YAML::Key << member.key() << YAML::Value);
  out << YAML::EndMap;
}

}  // namespace

OverrideFile override_file(const Cluster& cluster, std::span<const FixChange> changes) {
  nlohmann::json changed = override_of(cluster, changes);
  if (changed["services"].empty()) return {};
  const nlohmann::json model = parse_json(cluster.compose()->model);
  SecretReferences references(model, std::filesystem::path(cluster.compose()->files.front()).replace_filename(".env"));
  for (const auto& service : changed["services"].items()) {
    if (!service.value().contains("environment")) continue;
    for (const auto& variable : service.value()["environment"].items()) {
      variable.value() = references.refer(variable.value().get<std::string>(),
                                          text_at(model, {"services", service.key(), "environment", variable.key()}),
                                          service.key() + "_" + variable.key());
    }
  }
  YAML::Emitter out;
  emit_override(changed, out);
  return {
      fmt::format("# From zonequake's --fix. Add it with `docker compose -f compose.yaml -f THIS_FILE up`, or move its "
                  "lines there.\n{}\n",
                  out.c_str()),
      std::move(references.unset)};
}

}  // namespace zq::compose
