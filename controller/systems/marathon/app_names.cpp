#include "controller/systems/marathon/app_names.h"

#include <algorithm>

#include "controller/systems/common/options.h"

namespace zq {
namespace {

constexpr std::size_t kUuidLength = 36;

std::string marathon_path_of(const AppSpec& app, const SystemSpec& scheduler) {
  return app.is_canary() ? AppNames::in_canary_group(scheduler, app.name) : app.owner.name;
}

}  // namespace

std::string AppNames::in_canary_group(const SystemSpec& scheduler, const std::string& name) {
  std::string group = option_text(scheduler, "group");
  while (group.ends_with('/')) group.pop_back();
  if (!group.empty() && !group.starts_with('/')) group.insert(0, "/");
  return group + "/" + name;
}

void AppNames::add(const std::string& app, const std::string& path, bool is_canary) {
  std::string prefix = path.substr(1);
  std::ranges::replace(prefix, '/', '_');
  std::string name;
  for (std::string_view rest = path; !rest.empty();) {
    const auto slash = rest.rfind('/');
    name += (name.empty() ? "" : ".") + std::string(rest.substr(slash + 1));
    rest = rest.substr(0, slash);
  }
  apps_.push_back(app);
  paths_.push_back(path);
  prefixes_.push_back(prefix + ".");
  names_.push_back(std::move(name));
  is_canary_.push_back(is_canary);
}

AppNames AppNames::part(bool of_canaries) const {
  AppNames names;
  for (std::size_t i = 0; i < apps_.size(); ++i) {
    if (is_canary_[i] == of_canaries) names.add(apps_[i], paths_[i], of_canaries);
  }
  return names;
}

AppNames AppNames::of_scheduler(const Cluster& cluster, const SystemSpec& scheduler) {
  AppNames names;
  for (const AppSpec& app : cluster.apps) {
    if (app.system == scheduler.name) names.add(app.name, marathon_path_of(app, scheduler), app.is_canary());
  }
  return names;
}

AppNames AppNames::of_all_schedulers(const Cluster& cluster) {
  AppNames names;
  for (const AppSpec& app : cluster.apps) {
    const SystemSpec* const system = cluster.find_system(app.system);
    if (system == nullptr || system->kind != "marathon") continue;
    names.add(app.name, marathon_path_of(app, *system), app.is_canary());
  }
  return names;
}

std::optional<std::string> AppNames::app_of_path(std::string_view path) const {
  const auto found = std::ranges::find(paths_, path);
  if (found == paths_.end()) return std::nullopt;
  return apps_[static_cast<std::size_t>(found - paths_.begin())];
}

std::optional<std::string> AppNames::app_of_task(std::string_view id, std::string_view name) const {
  for (std::size_t i = 0; i < apps_.size(); ++i) {
    if (is_canary_[i] && (id == apps_[i] || name == names_[i])) return apps_[i];
    if (!id.starts_with(prefixes_[i])) continue;
    // The tasks of "/web.v2" have the prefix of "/web" too.
    const std::string_view rest = id.substr(prefixes_[i].size());
    if (rest.starts_with("instance-") || rest.find('.') >= kUuidLength) return apps_[i];
  }
  return std::nullopt;
}

std::string instance_of_task(const std::string& id) {
  const std::size_t marker = id.find(".instance-");
  return marker == std::string::npos ? id : id.substr(0, id.find('.', marker + 1));
}

}  // namespace zq
