#include "controller/site/spawn.h"

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <sstream>
#include <thread>

#include "agent/base/text.h"
#include "agent/os/file.h"
#include "agent/os/netns.h"
#include "agent/os/proc.h"
#include "agent/os/unique_fd.h"
#include "controller/site/cgroups.h"
#include "controller/site/files.h"

namespace zq::testbed {
namespace {

namespace fs = std::filesystem;

constexpr auto kSlice = std::chrono::milliseconds(100);  // polling interval for cancellation
constexpr const char* kUsualPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin";

}  // namespace

Identity identity_of(pid_t pid) { return {pid, read_process_stat(pid).value_or(ProcessStat{}).start_ticks}; }

bool is_alive(const Identity& identity) { return is_process_alive(identity.pid, identity.start_ticks); }

Status write_identity(const std::string& path, const Identity& identity) {
  return write_file(path, fmt::format("{} {}\n", identity.pid, identity.start_ticks));
}

Result<Identity> read_identity(const std::string& path) {
  ZQ_TRY(const std::string text, read_file(path));
  std::istringstream in(text);
  Identity identity;
  in >> identity.pid >> identity.start_ticks;
  if (!in || identity.pid <= 0) {
    return fail(ErrorCode::kInternal, "{} does not contain a PID and a start time", path);
  }
  return identity;
}

Result<Subprocess> spawn(const SpawnRequest& request) {
  const std::string& program = request.argv.front();
  if (::access(program.c_str(), X_OK) != 0) {
    return fail(ErrorCode::kNotFound, "cannot run {}: it is missing or not executable", program);
  }
  UniqueFd cgroup_fd;
  if (!request.cgroup.empty()) {
    ZQ_TRY(const std::string cgroup, create_cgroup(request.cgroup));
    ZQ_TRY(cgroup_fd, open_file(cgroup + "/cgroup.procs", O_WRONLY));
  }
  UniqueFd netns_fd;
  if (!request.netns.empty()) {
    ZQ_TRY(netns_fd, open_netns(request.netns));
  }
  UniqueFd input;
  UniqueFd output;
  UniqueFd errors;
  if (!request.output.empty()) {
    ZQ_TRY(input, open_file("/dev/null", O_RDONLY));
    ZQ_TRY(output, open_file(request.output, O_WRONLY | O_CREAT | O_APPEND));
    ZQ_TRY(errors, open_file(request.errors, O_WRONLY | O_CREAT | O_APPEND));
  }
  using Group = SubprocessOptions::Group;
  return Subprocess::start({.argv = request.argv,
                            .env = request.env,
                            .stdio = {input.get(), output.get(), errors.get()},
                            .group = input ? Group::kNewSession : Group::kInherit,
                            .directory = request.directory,
                            .cgroup = cgroup_fd.get(),
                            .netns = netns_fd.get(),
                            .etc = request.etc});
}

Identity detach(Subprocess child) {
  const Identity identity = identity_of(child.pid());
  child.detach();
  return identity;
}

Result<int> run_program(const SpawnRequest& request, Nanos timeout, const std::stop_token& stop) {
  ZQ_TRY(Subprocess child, spawn(request));
  const MonoTime deadline = mono_now() + timeout;
  do {
    if (child.has_ended(std::min<MonoTime>(deadline, mono_now() + kSlice))) return child.wait();
  } while (!stop.stop_requested() && mono_now() < deadline);
  child.kill_group();
  ZQ_RETURN_IF_ERROR(await_death(detach(std::move(child)), timeout));
  if (stop.stop_requested()) return fail(ErrorCode::kCancelled, "stopped");
  return fail(ErrorCode::kUnavailable, "the command did not finish within {}", format_duration(timeout));
}

std::optional<std::string> find_in_bin_dir(const std::string& names, const std::string& bin_dir) {
  if (bin_dir.empty()) return std::nullopt;
  for (const std::string_view name : split(names, '|')) {
    std::error_code error;
    const fs::path program = fs::absolute(bin_dir / fs::path(name).filename(), error);
    if (!error && fs::is_regular_file(program, error) &&
        (name.starts_with('/') || ::access(program.c_str(), X_OK) == 0)) {
      return program.lexically_normal().string();
    }
  }
  return std::nullopt;
}

std::optional<std::string> find_program(const std::string& names, const std::string& bin_dir) {
  std::string name = names.substr(names.rfind('|') + 1);
  if (!name.starts_with('/') && name.find('/') != std::string::npos) return std::nullopt;
  if (auto given = find_in_bin_dir(names, bin_dir)) return given;
  if (name.starts_with('/')) return name;
  const char* const path = std::getenv("PATH");
  for (const auto directory : split(path == nullptr ? kUsualPath : path, ':')) {
    if (auto found = find_in_bin_dir(name, std::string(directory))) return found;
  }
  return std::nullopt;
}

std::string where_it_is_not(const std::string& bin_dir) {
  return bin_dir.empty() ? "not on PATH (its directory can be given with --bin-dir)"
                         : "neither in " + bin_dir + " (--bin-dir) nor on PATH";
}

Status await_death(const Identity& identity, Nanos time_limit) {
  const MonoTime deadline = mono_now() + time_limit;
  for (;;) {
    const auto stat = read_process_stat(identity.pid);
    if (!stat || stat->start_ticks != identity.start_ticks) return {};
    const bool ours = ::waitpid(identity.pid, nullptr, WNOHANG) >= 0;
    if (!ours && !is_alive(identity)) return {};  // a zombie that another parent must reap
    if (mono_now() > deadline) {
      return fail(ErrorCode::kTimeout, "process {} did not exit after SIGKILL", identity.pid);
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
}

}  // namespace zq::testbed
