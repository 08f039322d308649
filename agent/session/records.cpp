#include "agent/session/records.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <cerrno>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "agent/base/json.h"
#include "agent/base/time.h"

namespace zq {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Uplink, device, index)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(LastRun, run, epoch, uplinks, ended, by, earlier, operator_name,
                                                disarmed)
// Missing fields get their defaults, so an incomplete record of `zonequake halt` still blocks new runs.
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Halt, why, by, at_wall_ns, is_lifted)

namespace {

constexpr std::size_t kEarlierRuns = 1000;

std::string run_path(const std::string& state_dir) { return state_dir + "/run.json"; }
std::string halt_path(const std::string& state_dir) { return state_dir + "/halted.json"; }

template <class Record>
std::optional<Record> read_record(const std::string& path) {
  const auto text = read_file(path);
  if (!text) return std::nullopt;
  try {
    return parse_json(*text).get<Record>();
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

Status write_record(const std::string& path, const nlohmann::json& record, Durable durable) {
  return replace_file(path, json_indented(record) + "\n", durable);
}

}  // namespace

std::string LastRun::to_string() const { return by.empty() ? run : fmt::format("{} of {}", run, by); }

LastRun LastRun::followed_by(LastRun next) const {
  next.earlier = earlier;
  if (run != next.run) next.earlier.push_back(run);
  if (next.earlier.size() > kEarlierRuns) next.earlier.erase(next.earlier.begin());
  return next;
}

std::string Halt::to_string() const { return fmt::format("halted by {} at {}: {}", by, format_wall(at_wall_ns), why); }

std::optional<LastRun> read_last_run(const std::string& state_dir) { return read_record<LastRun>(run_path(state_dir)); }

Status write_last_run(const std::string& state_dir, const LastRun& run, Durable durable) {
  return write_record(run_path(state_dir), run, durable);
}

std::optional<Halt> read_last_halt(const std::string& state_dir) { return read_record<Halt>(halt_path(state_dir)); }

Status write_last_halt(const std::string& state_dir, const Halt& halt) {
  return write_record(halt_path(state_dir), halt, Durable::kYes);
}

Result<UniqueFd> lock_state_dir(const std::string& state_dir) {
  std::error_code error;
  if (!std::filesystem::is_directory(state_dir, error)) {
    std::filesystem::create_directories(state_dir, error);
    if (error) {
      return fail(ErrorCode::kInput, "--state-dir {}: {}", state_dir, error.message());
    }
    if (::chmod(state_dir.c_str(), 0700) != 0) return fail_errno(errno, state_dir);
  }
  const std::string path = state_dir + "/agent.lock";
  UniqueFd lock(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  if (!lock) return fail_errno(errno, path);
  if (::flock(lock.get(), LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) return fail_errno(errno, path);
    return fail(ErrorCode::kRefused,
                "--state-dir {}: an agent is running there; stop it first, or use another directory", state_dir);
  }
  return lock;
}

}  // namespace zq
