#include "agent/processes/guardian.h"

#include <fcntl.h>
#include <linux/capability.h>
#include <poll.h>
#include <signal.h>
#include <spdlog/spdlog.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <map>
#include <optional>
#include <set>
#include <thread>
#include <vector>

#include "agent/os/cgroup.h"
#include "agent/os/shortage.h"
#include "agent/processes/journal.h"

namespace zq {

// State in memory that the agent and the guardian share. All zeros is the initial state.
struct GuardianSettings {
  std::atomic<std::int64_t> held_until_ns;  // when faults expire; 0 = when the agent dies
  std::atomic<std::int64_t> undone_by_ns;   // deadline of the next revert; 0 = none
  std::atomic<bool> taken_over;             // the guardian reverts the faults; set after `why`
  std::atomic<bool> thaws_disks;            // read once, when the guardian starts
  std::array<char, 200> why;
};
static_assert(std::atomic<std::int64_t>::is_always_lock_free, "two processes share it");

namespace {

constexpr const char* kLapsed =
    "the agent was stopped or hung until its lease had lapsed (a deadline that it must keep extending)";
constexpr Nanos kEndTimeout = std::chrono::seconds(1);
constexpr Nanos kRevertTimeout = std::chrono::seconds(60);
// The guardian polls, because the agent changes the deadlines without notifying it, and because an agent that resumes
// after a stall may repeat an action that the guardian has just reverted.
constexpr Nanos kPollInterval = std::chrono::milliseconds(250);
// Limits how often a failing unit is restarted.
constexpr int kMostTries = 5;
constexpr int kSettingsFd = 3;

// Runs between fork and exec, so it may only make system calls.
[[noreturn]] void become_guardian(const char* program, int pipe, int memory, char* const* arguments) {
  (void)::setsid();  // avoid signals sent to the agent's process group or terminal
  // The order matters: `pipe` may have the descriptor number kSettingsFd.
  if (::dup2(pipe, STDIN_FILENO) >= 0 && ::dup2(memory, kSettingsFd) >= 0 && ::fcntl(kSettingsFd, F_SETFD, 0) == 0) {
    // The agent's sockets and locks must not outlive it.
    (void)::syscall(SYS_close_range, kSettingsFd + 1, ~0U, 0);
    sigset_t none;
    ::sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, nullptr);
    ::execv(program, arguments);
  }
  ::_exit(127);
}

GuardianSettings* map_settings(int memory) {
  void* const mapped = ::mmap(nullptr, sizeof(GuardianSettings), PROT_READ | PROT_WRITE, MAP_SHARED, memory, 0);
  return mapped == MAP_FAILED ? nullptr : static_cast<GuardianSettings*>(mapped);
}

// Logs a line unless the write would block: restoring processes must not wait for a stalled log reader.
void say(const std::string& text) {
  pollfd log{STDERR_FILENO, POLLOUT, 0};
  if (::poll(&log, 1, 0) != 1 || (log.revents & POLLOUT) == 0) return;
  const std::string line = "guardian: " + text + "\n";
  (void)!::write(STDERR_FILENO, line.data(), line.size());
}

// The guardian only writes to cgroups, including those of other users, and sends requests to systemd. A thaw needs
// CAP_SYS_ADMIN.
void give_up_capabilities(bool thaws_disks) {
  __user_cap_header_struct header{.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
  __user_cap_data_struct kept[_LINUX_CAPABILITY_U32S_3] = {};
  kept[0].effective = kept[0].permitted = (1U << CAP_DAC_OVERRIDE) | (thaws_disks ? 1U << CAP_SYS_ADMIN : 0U);
  (void)::syscall(SYS_capset, &header, kept);
}

// Reverts the process faults when the agent misses a deadline. run() returns when the agent process exits.
class AgentWatch {
 public:
  AgentWatch(GuardianSettings& settings, const std::string& state_dir, const std::string& life)
      : settings_(settings), state_dir_(state_dir), life_(life) {}

  void run() {
    while (!has_ended(std::clamp<Nanos>(latest() - mono_now(), Nanos{0}, kPollInterval))) {
      if (!settings_.taken_over && mono_now() >= latest()) take_over();
      if (settings_.taken_over) undo();
    }
  }

 private:
  static MonoTime instant(const std::atomic<std::int64_t>& ns) {
    const std::int64_t known = ns;
    return known == 0 ? MonoTime::max() : mono_from_ns(known);
  }
  [[nodiscard]] MonoTime latest() const {
    if (settings_.taken_over) return MonoTime::max();
    return std::min(instant(settings_.held_until_ns), instant(settings_.undone_by_ns));
  }

  static bool has_ended(Nanos within) {
    pollfd agent{STDIN_FILENO, POLLIN, 0};
    const timespec time{.tv_sec = 0, .tv_nsec = within.count()};
    if (::ppoll(&agent, 1, &time, nullptr) < 1) return false;
    char nothing = 0;
    const ssize_t got = ::read(STDIN_FILENO, &nothing, 1);
    return got == 0 || (got < 0 && errno != EINTR);
  }

  void take_over() {
    const MonoTime now = mono_now();
    const Nanos lapsed = now - instant(settings_.held_until_ns);
    const std::string why = lapsed >= Nanos{0} ? kLapsed : "the agent did not revert the fault at its planned end";
    why.copy(settings_.why.data(), settings_.why.size() - 1);
    // Set this before reverting anything, so that an agent that resumes now begins no new action.
    settings_.taken_over = true;
  }

  // Rereads the undo journal, because the agent removes the faults that it has reverted itself.
  void undo() {
    if (auto journal = read_process_journal(state_dir_)) journal_ = std::move(*journal);
    if (!journal_ || journal_->life != life_) return;
    std::vector<std::string> news;
    for (const ProcessUndoRecord& undo_record : journal_->undo_records) {
      if (undone_[undo_record] >= kMostTries) continue;
      const auto line = revert_record(undo_record);
      if (line && line->empty()) continue;
      if (line) ++undone_[undo_record];
      const std::string& text = line ? *line : line.error().message;
      if (reported_.insert(text).second) news.push_back(text);
    }
    for (const std::string& text : news) say(fmt::format("{}: {}", settings_.why.data(), text));
  }

  GuardianSettings& settings_;
  const std::string& state_dir_;
  const std::string& life_;
  std::optional<ProcessJournal> journal_;    // the last readable version of the journal
  std::map<ProcessUndoRecord, int> undone_;  // how often each fault was reverted
  std::set<std::string> reported_;
};

Status revert_after_agent_exit(const std::string& state_dir, const std::string& life) {
  const MonoTime deadline = mono_now() + kRevertTimeout;
  while (true) {
    const auto done = revert_process_journal(state_dir, life);
    if (done) {
      for (const auto& line : *done) say("the agent is gone: " + line);
      return {};
    }
    // The agent was uninstalled, together with its on-disk journal of faults to revert.
    if (::access(state_dir.c_str(), F_OK) != 0 && errno == ENOENT) return {};
    if (mono_now() > deadline) return std::unexpected(done.error());
    std::this_thread::sleep_for(std::chrono::milliseconds(500));
  }
}

}  // namespace

void Guardian::Unmap::operator()(GuardianSettings* settings) const {
  (void)::munmap(settings, sizeof(GuardianSettings));
}

Guardian::Guardian(std::string program, std::string state_dir, std::string life)
    : program_(std::move(program)),
      state_dir_(std::move(state_dir)),
      life_(std::move(life)),
      memory_(::memfd_create("zq-guardian", MFD_CLOEXEC)) {
  if (!memory_ || ::ftruncate(memory_.get(), sizeof(GuardianSettings)) != 0) return;
  settings_.reset(map_settings(memory_.get()));
}

bool Guardian::runs() {
  if (pid_ <= 0) return false;
  int status = 0;
  if (::waitpid(pid_, &status, WNOHANG | WUNTRACED) == 0) return true;
  // A stopped guardian cannot restore anything, so replace it.
  if (WIFSTOPPED(status)) end();
  pid_ = -1;
  return false;
}

void Guardian::end() {
  if (pid_ <= 0) return;
  (void)::kill(pid_, SIGKILL);
  (void)::waitpid(pid_, nullptr, 0);
  pid_ = -1;
}

Status Guardian::keep(bool with_disks) {
  // A process cannot get a capability back.
  if (with_disks && settings_ && !settings_->thaws_disks.exchange(true)) end();
  if (runs()) return {};
  if (!settings_)
    return fail(ErrorCode::kKernel,
                "cannot start the guardian process, which reverts process faults: cannot allocate shared memory");
  if (pipe_) spdlog::warn("the guardian process, which reverts process faults, exited; restarting it");
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return fail_errno(errno, "making the guardian's pipe");
  const UniqueFd reading(ends[0]);
  pipe_.reset(ends[1]);
  std::string strings[] = {"zonequake-agent", "guard", "--state-dir", state_dir_, "--life", life_};
  char* arguments[std::size(strings) + 1] = {};
  for (std::size_t i = 0; i < std::size(strings); ++i) arguments[i] = strings[i].data();
  const pid_t pid = ::fork();
  if (pid < 0) return fail_errno(errno, "starting the guardian");
  if (pid == 0) become_guardian(program_.c_str(), reading.get(), memory_.get(), arguments);
  pid_ = pid;
  return {};
}

void Guardian::hold_until(MonoTime until) {
  if (settings_) settings_->held_until_ns = until == MonoTime::max() ? 0 : to_ns(until);
}

void Guardian::expect_undone_by(MonoTime deadline) {
  if (settings_) settings_->undone_by_ns = deadline == MonoTime::max() ? 0 : to_ns(deadline);
}

std::string Guardian::objection() const {
  if (!settings_) return {};
  const std::int64_t held_until = settings_->held_until_ns;
  const bool lapsed = held_until != 0 && to_ns(mono_now()) >= held_until;
  return lapsed && !settings_->taken_over ? kLapsed : intervention();
}

std::string Guardian::intervention() const {
  if (!settings_ || !settings_->taken_over) return {};
  return fmt::format("the agent's guardian process has reverted the process faults: {}", settings_->why.data());
}

Guardian::~Guardian() {
  pipe_.reset();
  const MonoTime deadline = mono_now() + kEndTimeout;
  while (runs() && mono_now() < deadline) {
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  end();
  leave_guardian_cgroup();  // a killed guardian could not remove its cgroup
}

Status run_guardian(const std::string& state_dir, const std::string& life) {
  // A signal to all of the agent's processes must not end the guardian before its work is done.
  for (const int signal : {SIGTERM, SIGINT, SIGHUP, SIGPIPE}) (void)::signal(signal, SIG_IGN);
  (void)::prctl(PR_SET_NAME, "zq-guardian");
  (void)protect_from_oom_killer();
  if (const Status joined = join_guardian_cgroup(); !joined) {
    say(
        fmt::format("cannot leave the agent's cgroup, so killing that cgroup also kills the guardian process, which "
                    "reverts process faults: {}",
                    joined.error().message));
  }
  GuardianSettings* const settings = map_settings(kSettingsFd);
  if (settings == nullptr)
    return fail_errno(errno, "the 'guard' command is internal: only a running agent can start it");
  give_up_capabilities(settings->thaws_disks);
  AgentWatch(*settings, state_dir, life).run();
  Status settled = revert_after_agent_exit(state_dir, life);
  leave_guardian_cgroup();
  return settled;
}

}  // namespace zq
