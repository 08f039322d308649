#include "controller/platforms/testbed/sandbox.h"

#include <filesystem>
#include <ranges>

#include "agent/base/json.h"
#include "agent/base/list.h"
#include "agent/os/cgroup.h"
#include "agent/os/proc.h"
#include "agent/os/subprocess.h"
#include "controller/platforms/compose/copy.h"
#include "controller/platforms/compose/failover/names.h"
#include "controller/platforms/compose/sandbox/exposure.h"
#include "controller/platforms/compose/sandbox/firewall.h"
#include "controller/platforms/compose/sandbox/host_paths.h"
#include "controller/platforms/compose/sandbox/overlays.h"
#include "controller/site/cgroups.h"
#include "controller/site/files.h"

namespace zq::testbed {
namespace {

constexpr Nanos kCgroupRemovalTimeout = std::chrono::seconds(10);

// An engine in another container or mount namespace would start the programs beside the sandbox.
Status check_reach_of_sandbox(const compose::Container& holder, const std::string& cgroup,
                              const std::vector<std::string>& overlays) {
  const auto refuse = [&](std::string_view why) {
    return fail(ErrorCode::kRefused, "cannot make the copy a sandbox: {}; run zonequake beside the engine", why);
  };
  if (!is_in_cgroup(cgroup_of(holder.pid), "/" + cgroup))
    return refuse(fmt::format("Docker has not started {} in the cgroup {} of this machine", holder.name(), cgroup));
  const int runtime = read_process_stat(holder.pid).value_or(ProcessStat()).parent;
  for (const std::string& path : overlays) {
    if (std::error_code error; !std::filesystem::equivalent(path, fmt::format("/proc/{}/root{}", runtime, path), error))
      return refuse("Docker does not see the mount " + path);
  }
  return {};
}

// Only a failover needs that, and says so if it is missing.
void prepare_names(const std::vector<compose::Container>& holders) {
  std::vector<std::string> networks;
  std::vector<IpAddress> addresses;
  for (const compose::Container& holder : holders) {
    networks.push_back(fmt::format("/proc/{}/ns/net", holder.pid));
    for (const auto& address : holder.networks | std::views::values | std::views::join)
      addresses.push_back(address.host);
  }
  (void)compose::ContainerNames::attach(networks, addresses);
}

}  // namespace

Status start_sandbox(const Cluster& cluster, State& state, const compose::Call& call) {
  const ComposeSpec& spec = *cluster.compose();
  const std::string& name = state.project->name;
  ZQ_RETURN_IF_ERROR(remove_sandbox(*state.project));  // a reboot removes the testbed's state, but no container

  // The user has agreed to what was shared when the project was read. A socket may have appeared since.
  const nlohmann::json original = parse_json(spec.model);
  const compose::HostPaths paths = compose::survey_host_paths(original);
  for (const std::string& path : paths.shared) {
    if (contains(spec.shared, path)) continue;
    return fail(ErrorCode::kRefused, "cannot keep the copy from changing {} any more; repeat the command", path);
  }
  const std::string storage = Layout{state.cluster}.overlays_dir(), view = compose::view_in(storage);
  ZQ_RETURN_IF_ERROR(compose::mount_overlays(paths.overlaid, storage));
  const nlohmann::json model = compose::with_paths_below(view, paths.overlaid, compose::model_of_copy(cluster, name));

  // The holders also come first so that no job takes one of their addresses.
  ZQ_RETURN_IF_ERROR(compose::start_holders(spec, model, call));
  ZQ_TRY(const std::vector<compose::Container> holders, compose::read_containers({spec.engine}, name));
  std::vector<std::string> overlays;
  for (const std::string& path : paths.overlaid) overlays.push_back(view + path);
  const std::string cgroup = compose::cgroup_of_copy(name);
  for (const compose::Container& holder : holders) ZQ_RETURN_IF_ERROR(check_reach_of_sandbox(holder, cgroup, overlays));
  ZQ_RETURN_IF_ERROR(compose::Firewall::attach(cgroup, compose::inside_of(holders, compose::addresses_of_machine())));
  ZQ_RETURN_IF_ERROR(allow_declared_hosts(cluster, state));
  prepare_names(holders);
  return compose::start_programs(spec, model, call);
}

Status allow_declared_hosts(const Cluster& cluster, State& state) {
  const auto refuse = [&](std::string_view why) {
    return fail(ErrorCode::kRefused,
                "cannot use the running testbed {0}: {1}; remove it: zonequake testbed down --name {0}", state.cluster,
                why);
  };
  const auto firewall = compose::Firewall::open(compose::cgroup_of_copy(state.project->name));
  if (!firewall) return refuse("it is no sandbox (" + firewall.error().message + ")");
  const std::vector<std::string> hosts = compose::declared_hosts(cluster);
  for (const std::string& host : state.project->allowed_hosts) {
    if (!contains(hosts, host)) return refuse("it may call " + host + ", which this command does not declare");
  }
  if (std::exchange(state.project->allowed_hosts, hosts) != hosts) ZQ_RETURN_IF_ERROR(save_state(state));
  for (const External& external : cluster.externals) {
    for (const IpPrefix& prefix : external.addresses) ZQ_RETURN_IF_ERROR(firewall->allow(prefix));
    for (const std::string& name : names_of(external.names)) ZQ_RETURN_IF_ERROR(firewall->allow(name));
  }
  return {};
}

std::set<BlockedCall> blocked_calls(const ProjectState& project) {
  if (project.is_attached) return {};
  const auto firewall = compose::Firewall::open(compose::cgroup_of_copy(project.name));
  return firewall ? firewall->blocked_calls() : std::set<BlockedCall>();
}

Status remove_sandbox(const ProjectState& project) {
  ZQ_RETURN_IF_ERROR(compose::remove_copy({project.engine}, project.name));
  const std::string cgroup = compose::cgroup_of_copy(project.name);
  // systemd keeps an empty slice active. It does not know the cgroup if the engine has made that itself.
  if (ProcessCgroup::find(cgroup) && path_exists("/run/systemd/system")) {
    (void)run_and_capture({.argv = {"systemctl", "stop", cgroup}, .group = SubprocessOptions::Group::kNewSession},
                          Capture::kOutputAndErrors);
  }
  return remove_cgroups(cgroup, kCgroupRemovalTimeout);
}

}  // namespace zq::testbed
