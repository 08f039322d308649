#include "experiments/format/cluster/secret_reference.h"

#include <algorithm>
#include <cctype>

namespace zq {
namespace {

constexpr std::string_view kVariablePrefix = "env:";

std::vector<std::string> secret_settings(const AccessSpec& access) {
  return {access.credentials, access.cert, access.key};
}

std::vector<std::string> secret_settings(const HookSpec& hook) {
  std::vector<std::string> settings = hook.run;
  settings.insert(settings.end(), hook.undo.begin(), hook.undo.end());
  settings.insert(settings.end(), hook.witness.begin(), hook.witness.end());
  for (const auto& [name, value] : hook.env) settings.push_back(value);
  return settings;
}

}  // namespace

std::optional<SecretKey> secret_key_in(std::string_view text) {
  constexpr std::string_view kPrefix = "secret:";
  if (!text.starts_with(kPrefix)) return std::nullopt;
  text.remove_prefix(kPrefix.size());
  const std::size_t slash = text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-.");
  if (slash == 0 || slash == text.npos || text[slash] != '/') return std::nullopt;
  const std::string_view key = text.substr(slash + 1);
  const auto is_allowed = [](unsigned char letter) {
    return std::isalnum(letter) != 0 || letter == '-' || letter == '_' || letter == '.';
  };
  if (key.empty() || !std::ranges::all_of(key, is_allowed)) return std::nullopt;
  return SecretKey{std::string(text.substr(0, slash)), std::string(key)};
}

bool is_secret_reference(std::string_view text) {
  if (text.starts_with("file:/") || secret_key_in(text)) return true;
  if (!text.starts_with(kVariablePrefix)) return false;
  text.remove_prefix(kVariablePrefix.size());
  return !text.empty() && std::isdigit(static_cast<unsigned char>(text.front())) == 0 &&
         std::all_of(text.begin(), text.end(),
                     [](unsigned char letter) { return std::isalnum(letter) != 0 || letter == '_'; });
}

std::string_view secret_reference_in(std::string_view word) {
  const std::size_t equals = word.find('=');
  if (word.starts_with('-') && equals != std::string_view::npos) word.remove_prefix(equals + 1);
  return is_secret_reference(word) && !word.starts_with("file://") ? word : std::string_view{};
}

std::vector<std::string> secret_settings(const SystemSpec& system) {
  std::vector<std::string> settings = secret_settings(system.access);
  for (const auto& [name, value] : system.options) settings.push_back(value);
  return settings;
}

std::vector<std::string> secret_settings(const RequestSpec& request) {
  std::vector<std::string> settings = secret_settings(request.access);
  settings.insert(settings.end(), request.command.begin(), request.command.end());
  for (const auto& [name, value] : request.headers) settings.push_back(value);
  return settings;
}

std::vector<std::string> secret_settings(const ServiceSpec& service) {
  std::vector<std::string> settings = secret_settings(static_cast<const RequestSpec&>(service));
  for (const auto& [name, reference] : service.secrets) settings.push_back(reference);
  settings.push_back(service.accounts);
  for (const StepSpec* const step : service.all_steps()) {
    for (const auto& [name, value] : step->headers) settings.push_back(value);
  }
  return settings;
}

std::vector<std::string> secret_settings(const NoticeSpec& notice) {
  std::vector<std::string> settings = secret_settings(notice.access);
  settings.insert(settings.end(), notice.command.begin(), notice.command.end());
  settings.insert(settings.end(), {notice.webhook, notice.slack, notice.secret});
  return settings;
}

std::map<std::string, Position> secret_variables(const Cluster& cluster, std::span<const NoticeSpec> more_notices) {
  std::map<std::string, Position> variables;
  const auto add = [&variables](const auto& table) {
    for (const std::string& setting : secret_settings(table)) {
      const std::string_view reference = secret_reference_in(setting);
      if (reference.starts_with(kVariablePrefix))
        variables.emplace(reference.substr(kVariablePrefix.size()), table.position);
    }
  };
  std::ranges::for_each(cluster.systems, add);
  std::ranges::for_each(cluster.services, add);
  std::ranges::for_each(cluster.signals, add);
  std::ranges::for_each(cluster.hooks, add);
  std::ranges::for_each(cluster.notices, add);
  std::ranges::for_each(more_notices, add);
  return variables;
}

}  // namespace zq
