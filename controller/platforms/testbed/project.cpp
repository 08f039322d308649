#include "controller/platforms/testbed/project.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <thread>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/os/cgroup.h"
#include "agent/os/file.h"
#include "controller/platforms/compose/cluster.h"
#include "controller/platforms/compose/copy.h"
#include "controller/platforms/compose/last_lines.h"
#include "controller/platforms/compose/sandbox/overlays.h"
#include "controller/platforms/testbed/network.h"
#include "controller/platforms/testbed/sandbox.h"
#include "controller/platforms/testbed/setup.h"
#include "controller/site/cgroups.h"
#include "controller/site/files.h"
#include "controller/systems/common/json.h"

namespace zq::testbed {
namespace {

// A killed agent's guardian holds the state directory until it has resumed paused containers.
constexpr Nanos kCleanTimeout = std::chrono::seconds(5);

std::string project_name(const Cluster& cluster) {
  if (cluster.is_attached()) return text_at(parse_json(cluster.compose()->model), {"name"});
  return "zonequake-" + compose::short_name(cluster.testbed_name());
}

// Returns the model, the images that exist, and the single files that containers mount.
RunSetup setup_of_project(const Cluster& cluster) {
  const ComposeSpec& spec = *cluster.compose();
  RunSetup setup{model_part(spec)};
  const nlohmann::json model = parse_json(spec.model);
  std::set<std::string> images;
  for (const compose::Container& container : compose::planned_containers(model)) {
    images.insert(spec.is_attached ? container.image
                                   : compose::image_in_copy(model, container.service, project_name(cluster)));
    for (const nlohmann::json& volume : json_list(model, {"services", container.service, "volumes"})) {
      const std::string source = text_at(volume, {"source"});
      if (std::error_code missing; !source.starts_with('/') || !std::filesystem::is_regular_file(source, missing))
        continue;
      if (const auto part = identify_file(source)) setup.insert(*part);
    }
  }
  for (const std::string& image : images) {
    // The ID can change with each build, even with one from the cache.
    const auto content =
        compose::Engine{spec.engine}.docker({"image", "inspect", "--format={{json .RootFS}}{{json .Config}}", image});
    if (content) setup.insert({SetupKind::kProgram, image, digest_of(*content)});
  }
  return setup;
}

// Also proves that the PID is this machine's, as an agent must never start in the network of another process.
Result<std::string> cgroup_of_container(const compose::Container& container) {
  const std::string path = cgroup_of(container.pid);
  if (const std::size_t at = path.find(container.id); at != std::string::npos)
    return path.substr(0, path.find('/', at)).substr(1);
  return fail(ErrorCode::kRefused,
              "cannot find the process of {} in a cgroup v2 of this machine: it has just exited, or Docker runs in a "
              "virtual machine or another container; run zonequake from its image, see `zonequake help image`",
              container.name());
}

// Returns the cgroup that a container without a process gets when it restarts.
Result<std::string> cgroup_beside_owner(const compose::Container& container,
                                        const std::vector<compose::Container>& all) {
  const compose::Container& owner = *std::ranges::find_if(
      all, [&](const compose::Container& other) { return other.owns_network && other.node == container.node; });
  ZQ_TRY(std::string path, cgroup_of_container(owner));
  return path.replace(path.find(owner.id), owner.id.size(), container.id);
}

Status enter_network(const compose::Container& owner, State& state) {
  const Layout layout{state.cluster};
  state.project->networks[owner.node] = identity_of(owner.pid);
  ZQ_RETURN_IF_ERROR(name_netns(layout.node_netns(owner.node), owner.pid));
  if (!state.project->is_attached) ZQ_RETURN_IF_ERROR(send_single_packets(layout.node_netns(owner.node)));
  const std::string etc = layout.node_etc_dir(owner.node);
  std::ranges::find(state.agents, owner.node, &Launch::node)->request.etc = etc;
  for (const auto& [name, path] : {std::pair("/hosts", owner.hosts), std::pair("/resolv.conf", owner.resolv_conf)}) {
    ZQ_TRY(const std::string text, read_file(path));
    ZQ_RETURN_IF_ERROR(write_file(etc + name, text));
  }
  // The host's resolver service does not know Docker's names.
  return write_file(etc + "/nsswitch.conf", "hosts: files dns\n");
}

// Links the container's log among the testbed's logs, which are saved after a failure.
void link_log(const compose::Container& container, const Layout& layout) {
  if (container.log.empty() || container.is_holder || container.node.empty()) return;
  const std::string link = fmt::format("{}/{}-json.log", layout.node_dir(container.node), container.service);
  std::error_code ignored;
  std::filesystem::create_symlink(container.log, link, ignored);
}

Status start_project(const Cluster& cluster, State& state, const TestbedOptions& options) {
  const Layout layout{state.cluster};
  ZQ_TRY(const std::string cgroup, create_cgroup(layout.steps_cgroup()));
  ZQ_TRY(const UniqueFd members, open_file(cgroup + "/cgroup.procs", O_WRONLY));
  Status started = start_sandbox(cluster, state, {.stop = options.stop, .cgroup = members.get()});
  if (started || started.error().code == ErrorCode::kCancelled) return started;
  const compose::Engine engine{state.project->engine};
  auto containers = compose::read_containers(engine, state.project->name);
  if (containers && started.error().code == ErrorCode::kUnavailable) {
    if (const auto jobs = compose::read_jobs(engine, state.project->name)) containers->append_range(*jobs);
    for (const compose::Container& container : *containers) link_log(container, layout);
    if (options.progress) std::ranges::for_each(compose::last_lines_of_failed(*containers), options.progress);
  }
  if (const std::set<BlockedCall> blocked = blocked_calls(*state.project); !blocked.empty())
    started.error().message += "; " + explain_blocked(blocked);
  return std::unexpected(std::move(started).error().with_context("cannot start the project of " + cluster.path));
}

Status clean_after_agent(const Launch& agent, const Layout& layout) {
  const std::vector<std::string> argv{agent.request.argv.front(),         "clean",   "--state-dir",
                                      agent.request.directory + "/agent", "--netns", layout.node_netns(agent.node)};
  for (const MonoTime deadline = mono_now() + kCleanTimeout;;) {
    const SubprocessOptions options{.argv = argv, .group = SubprocessOptions::Group::kNewSession};
    ZQ_TRY(const CapturedOutput output, run_and_capture(options, Capture::kOutputAndErrors));
    if (output.exit_code == 0) return {};
    if (mono_now() > deadline) return fail(ErrorCode::kKernel, "cannot clean {}: {}", agent.node, trim(output.text));
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
}

}  // namespace

SetupPart model_part(const ComposeSpec& spec) {
  return {SetupKind::kFile, spec.is_attached ? "running Compose project" : "Compose project", digest_of(spec.model)};
}

Result<State> plan_project(const Cluster& cluster) {
  const ComposeSpec& spec = *cluster.compose();
  if (::geteuid() != 0)
    return fail(ErrorCode::kInput, "cannot start agents for the containers: that needs root; try sudo");
  for (const std::string& service : spec.unfiltered) {
    if (spec.zones.contains(service) && spec.zones.at(service) == kNeverLostZone) continue;
    return fail(ErrorCode::kInput,
                "cannot lose the service {0}: it uses the network of the host or of a foreign container; remove its "
                "`network_mode`, or exclude it, as with `survive --exclude {0}`",
                service);
  }
  const Layout layout{cluster.testbed_name()};
  State state;
  state.cluster = layout.cluster;
  state.setup = setup_of_project(cluster);
  state.project = ProjectState{.engine = spec.engine, .name = project_name(cluster), .is_attached = spec.is_attached};
  for (const Node& node : cluster.nodes) state.netns.push_back(layout.node_netns(node.name));
  return state;
}

Status enter_project(const Cluster& cluster, State& state, const TestbedOptions& options) {
  ProjectState& project = *state.project;
  if (!project.is_attached) {
    ZQ_RETURN_IF_ERROR(start_project(cluster, state, options));
    state.setup = setup_of_project(cluster);  // with the new images
  }
  ZQ_TRY(const auto containers, compose::read_containers({project.engine}, project.name));
  ZQ_RETURN_IF_ERROR(compose::with_addresses(cluster, containers));
  for (const compose::Container& container : containers) {
    if (container.node.empty() || container.has_ended()) continue;
    Result<std::string> cgroup = cgroup_of_container(container);
    if (!cgroup && !container.owns_network) cgroup = cgroup_beside_owner(container, containers);
    if (!cgroup) return std::unexpected(cgroup.error());
    if (container.owns_network) ZQ_RETURN_IF_ERROR(enter_network(container, state));
    if (container.is_holder) continue;
    project.containers.push_back(
        {container.node, container.service, container.id, *cgroup, container.restart, container.log});
    link_log(container, Layout{state.cluster});
  }
  if (!project.containers.empty())
    project.cpu_cgroup = std::filesystem::path(project.containers.front().cgroup).parent_path();
  return {};
}

Result<std::vector<compose::Container>> project_containers(const Cluster& cluster) {
  ZQ_TRY(auto containers, compose::read_containers({cluster.compose()->engine}, project_name(cluster)));
  const std::string view = compose::view_in(Layout{cluster.testbed_name()}.overlays_dir());
  for (compose::Container& container : containers) {
    for (compose::ContainerMount& mount : container.mounts) {
      if (mount.source.starts_with(view)) mount.source.erase(0, view.size());
    }
  }
  return containers;
}

std::vector<compose::RunningContainer> running_containers(const Site& site,
                                                          const std::vector<compose::Container>& inspected) {
  std::vector<compose::RunningContainer> running;
  for (const Site::ProcessInfo& process : site.status().value_or(std::vector<Site::ProcessInfo>())) {
    if (!process.alive || process.cgroup.empty()) continue;
    running.push_back(
        {process.node, process.name, read_file(fmt::format("/proc/{}/net/unix", process.pid)).value_or("")});
    for (const compose::Container& container : inspected) {
      if (!container.is_holder && container.node == process.node && container.service == process.name)
        running.back().mounts = container.mounts;
    }
  }
  return running;
}

Status leave_project(const State& state) {
  if (!state.project->is_attached) return remove_sandbox(*state.project);
  Status all;
  const Layout layout{state.cluster};
  for (const Launch& agent : state.agents) {
    if (!path_exists(agent.pid_file(layout))) continue;
    if (Status cleaned = clean_after_agent(agent, layout); !cleaned) all = std::move(cleaned);
  }
  return all;
}

ProjectControl::ProjectControl(ProjectState state) : state_(std::move(state)) {
  for (const auto& [node, owner] : state_.networks) {
    exits_[node].reset(static_cast<int>(::syscall(SYS_pidfd_open, owner.pid, 0)));
    if (!is_alive(owner)) exits_[node].reset();  // another process may have its PID
  }
}

std::vector<Site::ProcessInfo> ProjectControl::status() const {
  std::vector<Site::ProcessInfo> infos;
  for (const ProjectState::Container& container : state_.containers) {
    Site::ProcessInfo info{
        .node = container.node, .name = container.service, .system = container.service, .cgroup = container.cgroup};
    const auto cgroup = ProcessCgroup::find(container.cgroup);
    const std::vector<int> pids = cgroup ? cgroup->processes() : std::vector<int>();
    info.alive = !pids.empty();
    if (info.alive) info.pid = pids.front();
    if (!container.log.empty()) info.logs = {container.log};
    infos.push_back(std::move(info));
  }
  return infos;
}

void ProjectControl::queue(std::vector<std::string> arguments) {
  const auto run = [](const std::string& host, const std::vector<std::string>& words,
                      const std::shared_future<Status>& previous) -> Status {
    Status before = previous.valid() ? previous.get() : Status();
    const Result<std::string> done = compose::Engine{host}.docker(words);
    if (done || !before) return before;
    return fail(ErrorCode::kUnavailable, "cannot {} a container: {}", words.front(), done.error().message);
  };
  queued_ = std::async(std::launch::async, run, state_.engine, std::move(arguments), queued_).share();
}

void ProjectControl::expect_kill(const std::vector<std::string>& nodes) {
  std::vector<std::string> ids;
  for (const ProjectState::Container& container : state_.containers) {
    if (container.restart != "no" && contains(nodes, container.node)) ids.push_back(container.id);
  }
  if (ids.empty()) return;
  ids.insert(ids.begin(), {"update", "--restart=no"});
  queue(std::move(ids));
}

void ProjectControl::revive(const ProjectState::Container& container) {
  if (container.restart != "no") queue({"update", "--restart=" + container.restart, container.id});
  queue({"start", container.id});
}

void ProjectControl::restart(const std::vector<std::string>& nodes) {
  for (const ProjectState::Container& container : state_.containers) {
    if (!contains(nodes, container.node)) continue;
    // Docker ignores a start until it has noticed the exit.
    const auto cgroup = ProcessCgroup::find(container.cgroup);
    if (!cgroup || !cgroup->populated()) queue({"stop", container.id});
    revive(container);
  }
}

Status ProjectControl::check() const {
  for (const auto& [node, owner] : state_.networks) {
    // A run checks this in every turn, and reading /proc costs much more than a poll.
    pollfd exited{exits_.at(node).get(), POLLIN, 0};
    if ((exited.fd >= 0 && ::poll(&exited, 1, 0) == 0) || is_alive(owner)) continue;
    return fail(
        ErrorCode::kUnavailable,
        "cannot follow the container {}: it has exited, perhaps because of the fault, and a restart takes it away from "
        "its agent{}",
        node,
        state_.is_attached ? "; stop the project, so that zonequake starts a copy whose containers may restart" : "");
  }
  return queued_.valid() && queued_.wait_for(Nanos(0)) == std::future_status::ready ? queued_.get() : Status();
}

Status ProjectControl::prepare_run() {
  if (state_.is_attached) return {};
  if (queued_.valid()) std::exchange(queued_, {}).wait();
  ZQ_TRY(const auto containers, compose::read_containers({state_.engine}, state_.name));
  for (const compose::Container& now : containers) {
    const auto known = std::ranges::find(state_.containers, now.id, &ProjectState::Container::id);
    if (known == state_.containers.end()) continue;
    if (now.restart != known->restart || (now.has_ended() && now.exit_code != 0)) {
      revive(*known);
    } else if (now.has_ended()) {
      state_.containers.erase(known);
    }
  }
  return queued_.valid() ? queued_.get() : Status();
}

}  // namespace zq::testbed
