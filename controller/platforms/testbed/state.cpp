#include "controller/platforms/testbed/state.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <map>
#include <nlohmann/json.hpp>
#include <thread>

#include "agent/base/json.h"
#include "agent/base/time.h"
#include "agent/os/file.h"
#include "agent/os/proc.h"
#include "controller/platforms/testbed/disks.h"
#include "controller/platforms/testbed/network.h"
#include "controller/platforms/testbed/project.h"
#include "controller/site/cgroups.h"
#include "controller/site/files.h"
#include "controller/site/spawn.h"

namespace zq::testbed {
namespace {

constexpr int kVersion = 1;
// How long to wait for the testbed's lock. A child of a killed owner can hold it briefly, between fork and exec.
constexpr auto kLockTimeout = std::chrono::seconds(2);
constexpr auto kEndTimeout = std::chrono::seconds(15);
constexpr auto kAgentRest = std::chrono::seconds(2);
// Time for a killed agent's guardian, the helper process that outlives it, to undo process faults and exit.
constexpr auto kGuardianRest = std::chrono::seconds(5);

// Describes the foreign processes in the testbed's network namespaces, which would keep them alive after their names
// are removed. Call it while the names still exist.
std::vector<std::string> foreign_processes_in(const std::vector<std::string>& netns) {
  std::map<std::pair<dev_t, ino_t>, std::string> ours;
  for (const std::string& name : netns) {
    struct stat info{};
    if (::stat(("/run/netns/" + name).c_str(), &info) != 0) continue;
    ours[{info.st_dev, info.st_ino}] = name;
  }
  std::vector<std::string> found;
  if (ours.empty()) return found;
  for (const int pid : list_processes()) {
    struct stat info{};
    if (::stat(fmt::format("/proc/{}/ns/net", pid).c_str(), &info) != 0) continue;
    const auto match = ours.find({info.st_dev, info.st_ino});
    if (match == ours.end()) continue;
    const auto process = read_process_stat(pid);
    found.push_back(
        fmt::format("process {} ({}), which the testbed did not start, is still in network namespace {}; stop it", pid,
                    process ? process->name : "?", match->second));
  }
  return found;
}

// Returns the foreign processes that are still in the namespaces after waiting kGuardianRest.
std::vector<std::string> foreign_processes_that_stay(const std::vector<std::string>& netns) {
  const MonoTime deadline = mono_now() + kGuardianRest;
  for (;;) {
    std::vector<std::string> found = foreign_processes_in(netns);
    if (found.empty() || mono_now() >= deadline) return found;
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
}

std::string use_file(const std::string& cluster) { return Layout{cluster}.run_dir() + "/.used"; }

// Returns a whole-file POSIX lock. Unlike flock(), it lets the kernel report the owner's PID.
struct flock whole_file() {
  struct flock lock{};
  lock.l_type = F_WRLCK;
  lock.l_whence = SEEK_SET;
  return lock;
}

}  // namespace

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Identity, pid, start_ticks)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(ProjectState::Container, node, service, id, cgroup, restart, log)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(ProjectState, engine, name, is_attached, command, containers, networks,
                                                cpu_cgroup, allowed_hosts)

Status save_state(const State& state) {
  nlohmann::json json{{"version", kVersion},      {"cluster", state.cluster},       {"complete", state.complete},
                      {"netns", state.netns},     {"agents", state.agents},         {"launches", state.launches},
                      {"bin_dir", state.bin_dir}, {"parameters", state.parameters}, {"env", state.env}};
  for (const SetupPart& part : state.setup) json["setup"].push_back({part.kind, part.name, part.value, part.text});
  if (state.environment) json["environment"] = *state.environment;
  if (state.project) json["project"] = *state.project;
  return write_file(Layout{state.cluster}.state_file(), json.dump(1) + "\n");
}

Result<State> load_state(const std::string& cluster) {
  const Layout layout{cluster};
  if (!path_exists(layout.run_dir())) {
    return fail(ErrorCode::kNotFound, "no testbed of cluster {} is up; start it: zonequake testbed up --cluster FILE",
                cluster);
  }
  State state;
  state.cluster = cluster;
  const auto text = read_file(layout.state_file());
  if (!text && text.error().code == ErrorCode::kNotFound) return state;
  if (!text) return std::unexpected(text.error());
  const auto json = parse_json(*text);
  try {
    if (json.at("version") != kVersion) {
      return fail(ErrorCode::kInternal, "{} was written by another version of zonequake", layout.state_file());
    }
    json.at("complete").get_to(state.complete);
    json.at("netns").get_to(state.netns);
    if (const auto environment = json.find("environment"); environment != json.end()) {
      state.environment = environment->get<Launch>();
    }
    for (const nlohmann::json& part : json.value("setup", nlohmann::json::array()))
      state.setup.insert(SetupPart{part.at(0).get<SetupKind>(), part.at(1), part.at(2), part.at(3)});
    if (json.contains("project")) state.project = json.at("project").get<ProjectState>();
    state.bin_dir = json.value("bin_dir", "");
    state.parameters = json.value("parameters", state.parameters);
    state.env = json.value("env", state.env);
    json.at("agents").get_to(state.agents);
    json.at("launches").get_to(state.launches);
  } catch (const nlohmann::json::exception& error) {
    return fail(ErrorCode::kInternal, "{} is damaged: {}", layout.state_file(), error.what());
  }
  return state;
}

Result<UniqueFd> lock_testbed(const std::string& cluster, bool create) {
  const std::string path = Layout{cluster}.run_dir();
  const MonoTime deadline = mono_now() + kLockTimeout;
  for (;;) {
    if (create) ZQ_RETURN_IF_ERROR(make_directories(path));
    UniqueFd directory(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!directory && errno == ENOENT) {
      if (create) continue;  // removed concurrently
      return fail(ErrorCode::kNotFound, "no testbed of cluster {} is up", cluster);
    }
    if (!directory) return fail_errno(errno, fmt::format("opening {}", path));
    if (::flock(directory.get(), LOCK_EX | LOCK_NB) != 0) {
      if (mono_now() < deadline) {
        std::this_thread::sleep_for(std::chrono::milliseconds(20));
        continue;
      }
      return fail(ErrorCode::kExists,
                  "another zonequake is starting or removing the testbed {} at this moment; wait "
                  "for it or stop it",
                  cluster);
    }
    // The directory may have been removed and recreated before the lock was acquired.
    struct stat locked{};
    struct stat current{};
    if (::fstat(directory.get(), &locked) == 0 && ::stat(path.c_str(), &current) == 0 &&
        locked.st_ino == current.st_ino && locked.st_dev == current.st_dev) {
      return directory;
    }
  }
}

Result<UniqueFd> use_testbed(const std::string& cluster) {
  const std::string path = use_file(cluster);
  UniqueFd file(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  if (!file) return fail_errno(errno, path);
  struct flock lock = whole_file();
  if (::fcntl(file.get(), F_SETLK, &lock) == 0) return file;
  return fail(ErrorCode::kExists, "process {} has a run on the testbed {}; wait until it ends",
              user_of_testbed(cluster).value_or(0), cluster);
}

std::optional<int> user_of_testbed(const std::string& cluster) {
  const UniqueFd file(::open(use_file(cluster).c_str(), O_RDWR | O_CLOEXEC));
  struct flock lock = whole_file();
  if (!file || ::fcntl(file.get(), F_GETLK, &lock) != 0 || lock.l_type == F_UNLCK) return {};
  return lock.l_pid;
}

Status tear_down(const State& state) {
  const Layout layout{state.cluster};
  std::vector<std::string> problems;  // collected, so that one failure does not stop the cleanup
  const auto note = [&problems](const Status& status) {
    if (!status) problems.push_back(status.error().message);
  };
  Status killed = kill_cgroups({layout.cgroup()}, kEndTimeout, [&] { note(release_disks(layout)); });
  // kRefused means that the caller itself runs inside the testbed. Remove nothing while its processes are alive.
  if (!killed && killed.error().code == ErrorCode::kRefused) return killed;
  note(killed);
  std::vector<Launch> launches = state.agents;
  launches.insert(launches.end(), state.launches.begin(), state.launches.end());
  if (state.environment) launches.push_back(*state.environment);
  for (const Launch& launch : launches) {
    const auto identity = read_identity(launch.pid_file(layout));
    if (identity) note(await_death(*identity, kAgentRest));
  }
  if (state.project) note(leave_project(state));
  if (!state.project || !state.project->is_attached)
    std::ranges::move(foreign_processes_that_stay(state.netns), std::back_inserter(problems));
  for (const std::string& directory : {layout.run_dir(), layout.data_dir()}) {
    note(unmount_below(directory));
  }
  for (const std::string& name : state.netns) note(remove_netns(name));
  note(remove_cgroups(layout.cgroup(), kEndTimeout));
  note(remove_tree(layout.data_dir()));
  for (const std::string& name : list_directory(layout.run_dir())) {
    const std::string path = layout.run_dir() + "/" + name;
    if (path != layout.state_file()) note(remove_tree(path));
  }
  // Remove the state file last, because a later teardown needs it to find leftovers.
  if (problems.empty()) note(remove_tree(layout.run_dir()));
  release_netns_directory();
  // Their parents stay, because removing a directory detaches what other mount namespaces have mounted there.
  for (const char* root : {kRunRoot, kDataRoot}) remove_if_empty(root);
  if (problems.empty()) return {};
  return fail(ErrorCode::kKernel, "cannot remove the testbed {} completely: {}", state.cluster,
              fmt::join(problems, "; "));
}

}  // namespace zq::testbed
