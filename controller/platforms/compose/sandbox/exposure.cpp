#include "controller/platforms/compose/sandbox/exposure.h"

#include <algorithm>
#include <array>
#include <map>

#include "agent/base/json.h"
#include "agent/base/list.h"
#include "agent/toml/hint.h"
#include "controller/platforms/compose/containers.h"
#include "controller/platforms/compose/own_container.h"
#include "controller/platforms/compose/sandbox/host_paths.h"

namespace zq::compose {
namespace {

// The keys that give a container, or its build, no rights on the machine, whatever their values.
constexpr auto kConfinedKeys = std::to_array<std::string_view>({"attach",
                                                                "blkio_config",
                                                                "cap_drop",
                                                                "cgroup_parent",
                                                                "command",
                                                                "configs",
                                                                "container_name",
                                                                "cpu_period",
                                                                "cpu_quota",
                                                                "cpu_shares",
                                                                "cpus",
                                                                "cpuset",
                                                                "depends_on",
                                                                "develop",
                                                                "dns",
                                                                "dns_opt",
                                                                "dns_search",
                                                                "domainname",
                                                                "entrypoint",
                                                                "environment",
                                                                "expose",
                                                                "extra_hosts",
                                                                "group_add",
                                                                "healthcheck",
                                                                "hostname",
                                                                "image",
                                                                "init",
                                                                "label_file",
                                                                "labels",
                                                                "links",
                                                                "logging",
                                                                "mac_address",
                                                                "mem_limit",
                                                                "mem_reservation",
                                                                "mem_swappiness",
                                                                "memswap_limit",
                                                                "networks",
                                                                "pids_limit",
                                                                "platform",
                                                                "ports",
                                                                "profiles",
                                                                "pull_policy",
                                                                "read_only",
                                                                "restart",
                                                                "scale",
                                                                "secrets",
                                                                "shm_size",
                                                                "stdin_open",
                                                                "stop_grace_period",
                                                                "stop_signal",
                                                                "sysctls",
                                                                "tmpfs",
                                                                "tty",
                                                                "ulimits",
                                                                "user",
                                                                "volumes",
                                                                "working_dir"});
constexpr auto kConfinedBuildKeys = std::to_array<std::string_view>(
    {"additional_contexts", "args", "cache_from", "context", "dockerfile", "dockerfile_inline", "extra_hosts", "labels",
     "no_cache", "platforms", "pull", "secrets", "shm_size", "ssh", "tags", "target", "ulimits"});
// With NET_ADMIN, the kernel can forward or tunnel calls past the firewall.
constexpr auto kConfinedCapabilities = std::to_array<std::string_view>(
    {"CHOWN", "DAC_OVERRIDE", "FOWNER", "IPC_LOCK", "KILL", "NET_BIND_SERVICE", "NET_RAW", "SETGID", "SETUID"});

// Returns whether a key of a service is known to give no rights on the host, or on a container outside the project.
bool is_confined(const std::string& key, const nlohmann::json& value) {
  const auto each = [&](auto holds) {
    const auto items = value.items();
    return std::all_of(items.begin(), items.end(), [&](const auto& item) {
      return holds(value.is_object() ? item.key() : text_at(item.value(), {}));
    });
  };
  if (key == "network_mode" || key == "pid" || key == "ipc") {
    return each([](const std::string& mode) {
      return mode.starts_with("service:") || contains(std::array{"none", "bridge", "private", "shareable"}, mode);
    });
  }
  if (key == "volumes_from") return each([](const std::string& lender) { return !lender.starts_with("container:"); });
  if (key == "security_opt") return each([](const std::string& name) { return name.starts_with("no-new-privileges"); });
  if (key == "cap_add") return each([](const std::string& name) { return contains(kConfinedCapabilities, name); });
  if (key == "build")
    return each([](const std::string& name) { return name.starts_with("x-") || contains(kConfinedBuildKeys, name); });
  if (key == "pre_start" || key == "post_start" || key == "pre_stop") {
    return std::ranges::none_of(value,
                                [](const auto& hook) { return json_bool(hook, {"privileged"}).value_or(false); });
  }
  if (key == "deploy") return json_at(value, {"resources", "reservations", "devices"}) == nullptr;
  return key.starts_with("x-") || contains(kConfinedKeys, key);
}

bool is_own_volume(const nlohmann::json& volume) {
  if (is_external(volume) || json_string(volume, {"driver"}).value_or("local") != "local") return false;
  return !volume.contains("driver_opts") || text_at(volume, {"driver_opts", "type"}) == "tmpfs";
}

}  // namespace

std::vector<std::string> shared_with_copy(const nlohmann::json& model) {
  std::vector<std::string> shared = survey_host_paths(model).shared, keys;
  std::map<std::string, std::vector<std::string>> services_by_key;
  for (const auto& service : members_at(model, {"services"}).items()) {
    for (const nlohmann::json& mount : json_list(service.value(), {"volumes"})) {
      const std::string source = text_at(mount, {"source"}), type = text_at(mount, {"type"});
      const nlohmann::json& volume = members_at(model, {"volumes", source});
      if (type == "bind" || type == "tmpfs" || (type == "volume" && (is_own_volume(volume) || is_bound_folder(volume))))
        continue;
      add_once(shared, type + " " + source);
    }
    for (const auto& setting : service.value().items()) {
      if (!is_confined(setting.key(), setting.value())) services_by_key[setting.key()].push_back(service.key());
    }
  }
  for (const auto& network : members_at(model, {"networks"}).items()) {
    if (is_external(network.value()) || json_string(network.value(), {"driver"}).value_or("bridge") != "bridge")
      shared.push_back("network " + network.key());
  }
  // The user consents to each kind of right, so only the services are shortened.
  constexpr std::size_t kServicesPerKey = 4;
  keys.reserve(services_by_key.size());
  for (const auto& [key, services] : services_by_key)
    keys.push_back(fmt::format("`{}` of {}", key, join_and(services, kServicesPerKey)));
  if (!keys.empty()) shared.push_back("machine through " + join_and(keys));
  return shared;
}

std::vector<std::string> declared_hosts(const Cluster& cluster) {
  std::vector<std::string> hosts;
  for (const External& external : cluster.externals) {
    std::vector<IpPrefix> literal = external.addresses;
    for (const auto& [name, found] : external.names) {
      add_once(hosts, name);
      for (const IpPrefix& address : found) std::erase(literal, address);
    }
    for (const IpPrefix& prefix : literal) add_once(hosts, prefix.to_string());
  }
  return hosts;
}

std::vector<std::string> describe_exposure(const Cluster& cluster) {
  if (cluster.is_attached())
    return {"The project is running, so its own containers and data are used; stop it to test a copy instead"};
  std::vector<std::string> reasons;
  if (const std::vector<std::string>& shared = cluster.compose()->shared; !shared.empty())
    reasons.push_back("The copy can change your " + join_and(shared));
  const auto is_unseen = [](const std::string& path) { return path.starts_with('/') && !is_shared_with_engine(path); };
  if (std::ranges::any_of(cluster.compose()->shared, is_unseen))
    reasons.emplace_back("To make a folder outside the project copy-on-write, name it in ZONEQUAKE_SHARE");
  if (const std::vector<std::string> hosts = declared_hosts(cluster); !hosts.empty())
    reasons.push_back(fmt::format("The copy can call {}, and change data there", join_and(hosts)));
  return reasons;
}

}  // namespace zq::compose
