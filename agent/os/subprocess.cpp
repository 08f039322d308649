#include "agent/os/subprocess.h"

#include <fcntl.h>
#include <linux/capability.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/os/clocks.h"
#include "agent/os/thread.h"

namespace zq {
namespace {

constexpr int kReadsAtOnce = 128;  // enough to empty the largest pipe or reach any output limit
constexpr Nanos kDeathTime = std::chrono::milliseconds(20);

// Sets up a child between fork and exec. The child may only make system calls there, because other threads may have
// held any lock during the fork, so the parent prepares everything.
struct ChildSetup {
  const SubprocessOptions& options;
  std::string path;
  std::vector<char*> argv, env;
  std::vector<std::pair<std::string, std::string>> mounts;  // source and target
  pid_t parent;
  int report;  // where the child writes why it cannot start

  // Ends the child unless a system call succeeded.
  void require(bool succeeded, const char* step) const {
    if (succeeded) return;
    for (const char* part : {step, ::strerrordesc_np(errno)}) (void)!::write(report, part, std::strlen(part));
    ::_exit(kCannotStart);
  }

  // Requests `signal` on the parent's death, and exits if the parent has already died by then.
  void die_with_parent(int signal) const {
    require(::prctl(PR_SET_PDEATHSIG, signal) == 0, "prctl: ");
    if (signal != 0 && ::getppid() != parent) ::_exit(kCannotStart);
  }

  void enter_cgroup_and_namespaces() const {
    if (options.cgroup >= 0) {
      die_with_parent(SIGKILL);  // until the child is in its cgroup, no cleanup would find it
      require(::write(options.cgroup, "0", 1) == 1, "joining its cgroup: ");
      die_with_parent(0);
    }
    require(options.netns < 0 || ::setns(options.netns, CLONE_NEWNET) == 0, "setns: ");
    if (options.etc.empty()) return;
    // A slave mount namespace receives later mounts of the host, but does not propagate its own.
    require(::unshare(CLONE_NEWNS) == 0 && ::mount("", "/", nullptr, MS_REC | MS_SLAVE, nullptr) == 0, "unshare: ");
    for (const auto& [from, to] : mounts)
      require(::mount(from.c_str(), to.c_str(), nullptr, MS_BIND, nullptr) == 0 || errno == ENOENT,
              "mounting in /etc: ");
  }

  void arrange_descriptors() const {
    // Duplicate the descriptors for stdin, stdout and stderr first: one may be 0, 1 or 2, which dup2() overwrites.
    std::array<int, 3> sources = options.stdio;
    for (int& source : sources) {
      if (source >= 0) require((source = ::fcntl(source, F_DUPFD, 3)) >= 0, "dup: ");
    }
    int target = 0;
    for (const int source : sources) {
      require(source < 0 || ::dup2(source, target) >= 0, "dup2: ");
      ++target;
    }
    int last = std::max({STDERR_FILENO, report, options.program});
    for (const int fd : options.kept) {
      require(::fcntl(fd, F_SETFD, 0) == 0, "fcntl: ");
      last = std::max(last, fd);
    }
    // CLOSE_RANGE_CLOEXEC would be shorter, but needs Linux 5.11. `report` and `program` close on exec.
    for (int fd = STDERR_FILENO + 1; fd < last; ++fd) {
      if (fd != report && fd != options.program && !contains(options.kept, fd)) ::close(fd);
    }
    ::closefrom(last + 1);
  }

  // Uses raw system calls, because the C library's wrappers try to change all threads of the process.
  void drop_privileges() const {
    for (unsigned long capability = 0; ::prctl(PR_CAPBSET_DROP, capability, 0, 0, 0) == 0;) ++capability;
    require(::syscall(SYS_setgroups, 0, nullptr) == 0, "setgroups: ");
    require(::syscall(SYS_setresgid, kUnprivilegedId, kUnprivilegedId, kUnprivilegedId) == 0, "setresgid: ");
    require(::syscall(SYS_setresuid, kUnprivilegedId, kUnprivilegedId, kUnprivilegedId) == 0, "setresuid: ");
    // Dropping root clears the other capability sets, but not the inheritable set.
    __user_cap_header_struct header{.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
    const __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = {};
    require(::syscall(SYS_capset, &header, none) == 0, "capset: ");
    require(::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0, "no_new_privs: ");
  }

  void refuse_connections() const {
    constexpr unsigned kTypeOfSocket = 0xf;  // without its flags
    // The lower half of an argument comes first on all supported processors.
    const auto load = [](std::size_t offset) {
      return sock_filter{BPF_LD | BPF_W | BPF_ABS, 0, 0, static_cast<std::uint32_t>(offset)};
    };
    const auto skip_unless = [](std::uint32_t value, std::uint8_t count) {
      return sock_filter{BPF_JMP | BPF_JEQ | BPF_K, 0, count, value};
    };
    const auto answer = [](std::uint32_t action) { return sock_filter{BPF_RET | BPF_K, 0, 0, action}; };
    std::array program{load(offsetof(seccomp_data, nr)),
                       skip_unless(SYS_connect, 1),
                       answer(SECCOMP_RET_ERRNO | ECONNREFUSED),
                       skip_unless(SYS_io_uring_setup, 1),
                       answer(SECCOMP_RET_ERRNO | ENOSYS),
                       skip_unless(SYS_socket, 4),
                       load(offsetof(seccomp_data, args[1])),
                       sock_filter{BPF_ALU | BPF_AND | BPF_K, 0, 0, kTypeOfSocket},
                       skip_unless(SOCK_DGRAM, 1),
                       answer(SECCOMP_RET_ERRNO | ENETUNREACH),
                       answer(SECCOMP_RET_ALLOW)};
    const sock_fprog filter{.len = program.size(), .filter = program.data()};
    require(::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0, "no_new_privs: ");
    require(::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) == 0, "seccomp: ");
  }

  // Not inlined, so that it cannot overwrite the stack frame that a child of vfork() shares with its parent.
  [[gnu::noinline]] void become_program() const {
    using Group = SubprocessOptions::Group;
    enter_cgroup_and_namespaces();
    require(options.group != Group::kNew || ::setpgid(0, 0) == 0, "setpgid: ");
    require(options.group != Group::kNewSession || ::setsid() >= 0, "setsid: ");
    arrange_descriptors();
    require(options.directory.empty() || ::chdir(options.directory.c_str()) == 0, "chdir: ");
    const int opened = options.unprivileged ? ::open(path.c_str(), O_PATH | O_CLOEXEC) : -1;
    if (options.unprivileged) drop_privileges();
    if (options.is_offline) refuse_connections();
    die_with_parent(options.death_signal);  // set last: a change of user clears this signal
    for (int number = 1; number < NSIG; ++number) (void)::signal(number, SIG_DFL);
    const sigset_t none{};
    (void)::sigprocmask(SIG_SETMASK, &none, nullptr);
    char* const* const variables = options.env ? env.data() : environ;
    if (options.program < 0)
      ::execve(path.c_str(), argv.data(), variables);
    else
      ::syscall(SYS_execveat, options.program, "", argv.data(), variables, AT_EMPTY_PATH);
    // A descriptor needs no access to the folder. It stays open, because a script's interpreter reads it.
    if (errno == EACCES && opened >= 0 && ::fcntl(opened, F_SETFD, 0) == 0)
      ::syscall(SYS_execveat, opened, "", argv.data(), variables, AT_EMPTY_PATH);
    require(false, "");
  }
};

// Prefers vfork(): queries start commands many times a second, and each fork() causes page faults in all threads. A
// child that changes its user or cgroup must not share the parent's memory, though, so it gets fork().
[[gnu::noinline]] pid_t fork_child(const ChildSetup& setup) {
  const bool is_separate = setup.options.unprivileged || setup.options.cgroup >= 0;
  const pid_t pid = is_separate ? ::fork() : ::vfork();  // NOLINT(*vfork,bugprone-unsafe-functions)
  if (pid != 0) return pid;
  setup.become_program();  // NOLINT(*Vfork)
  ::_exit(kCannotStart);
}

// Searches PATH. execvp() would too, but it passes a file that the kernel cannot execute to a shell.
std::string path_of_program(const std::string& name) {
  if (name.find('/') != name.npos) return name;
  const char* const directories = std::getenv("PATH");
  for (const auto directory : split(directories != nullptr ? directories : "/bin:/usr/bin", ':')) {
    std::string path = fmt::format("{}/{}", directory.empty() ? "." : directory, name);
    struct stat info{};
    if (::stat(path.c_str(), &info) == 0 && S_ISREG(info.st_mode) && ::access(path.c_str(), X_OK) == 0) return path;
  }
  return {};  // execve() fails with ENOENT
}

std::vector<char*> pointers_to(const std::vector<std::string>& texts) {
  std::vector<char*> pointers;
  for (const std::string& text : texts) pointers.push_back(const_cast<char*>(text.c_str()));
  pointers.push_back(nullptr);
  return pointers;
}

std::vector<std::pair<std::string, std::string>> mounts_of_etc(const std::string& directory) {
  std::vector<std::pair<std::string, std::string>> mounts;
  if (directory.empty()) return mounts;
  for (const std::string name : {"/hosts", "/resolv.conf", "/nsswitch.conf"})
    mounts.emplace_back(directory + name, "/etc" + name);
  return mounts;
}

int reap(pid_t child) {
  int status = W_EXITCODE(255, 0);
  while (::waitpid(child, &status, 0) < 0 && errno == EINTR) {
  }
  return status;
}

Result<Pipe> make_pipe(UniqueFd Pipe::* ours) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return fail_errno(errno, "pipe");
  Pipe pipe{UniqueFd(ends[0]), UniqueFd(ends[1])};
  if (::fcntl((pipe.*ours).get(), F_SETFL, O_NONBLOCK) != 0) return fail_errno(errno, "fcntl");
  return pipe;
}

// Closes the caller's copy of the pipe's writing end, and reads until the child has closed its copy.
std::string read_to_end(Pipe pipe) {
  pipe.write.reset();
  std::string text;
  while (pipe.read) {
    pollfd readable{.fd = pipe.read.get(), .events = POLLIN, .revents = 0};
    (void)::poll(&readable, 1, -1);
    drain(pipe.read, text, text.npos);
  }
  return text;
}

}  // namespace

SubprocessOptions unprivileged_child(std::vector<std::string> argv) {
  return {.argv = std::move(argv),
          .env = std::vector<std::string>{"PATH=/usr/local/bin:/usr/bin:/bin"},
          .group = SubprocessOptions::Group::kNew,
          .directory = "/",
          .unprivileged = true};
}

Result<Pipe> pipe_from_child() { return make_pipe(&Pipe::read); }
Result<Pipe> pipe_to_child() { return make_pipe(&Pipe::write); }

void drain(UniqueFd& pipe, std::string& into, std::size_t limit) {
  std::array<char, 16384> buffer;
  for (int reads = 0; pipe && reads < kReadsAtOnce; ++reads) {
    const ssize_t got = ::read(pipe.get(), buffer.data(), buffer.size());
    if (got > 0) {
      into.append(buffer.data(), std::min(limit - into.size(), static_cast<std::size_t>(got)));
    } else if (got < 0 && errno == EAGAIN) {
      return;
    } else if (got == 0 || errno != EINTR) {
      pipe.reset();
    }
  }
}

Result<Subprocess> Subprocess::start(const SubprocessOptions& options) {
  const std::string& name = options.argv.front();
  ZQ_TRY(Pipe report, pipe_from_child());
  const ChildSetup setup{.options = options,
                         .path = options.program < 0 ? path_of_program(name) : "",
                         .argv = pointers_to(options.argv),
                         .env = options.env ? pointers_to(*options.env) : std::vector<char*>(),
                         .mounts = mounts_of_etc(options.etc),
                         .parent = ::getpid(),
                         .report = options.unprivileged ? STDERR_FILENO : report.write.get()};
  // The parent's signal handlers must not run in the child.
  sigset_t all, before;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  Subprocess child(fork_child(setup));
  const int error = errno;
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  if (child.pid_ < 0) return fail_errno(error, "cannot run " + name);
  child.handle_.reset(static_cast<int>(::syscall(SYS_pidfd_open, child.pid_, 0)));
  if (!child.handle_) return fail_errno(errno, "pidfd_open");
  const std::string cause = options.unprivileged ? "" : read_to_end(std::move(report));
  if (!cause.empty()) return fail(ErrorCode::kKernel, "cannot run {}: {}", name, cause);
  return child;
}

// The child process that this object owned moves to `other`, whose destructor kills that process.
Subprocess& Subprocess::operator=(Subprocess&& other) noexcept {
  std::swap(pid_, other.pid_);
  std::swap(handle_, other.handle_);
  std::swap(status_, other.status_);
  return *this;
}

Subprocess::~Subprocess() {
  if (pid_ <= 0) return;
  kill_group();
  // A child that is stuck in the kernel is reaped in the background, or it would block all queries.
  if (!wait_until(mono_now() + kDeathTime)) Thread([pid = pid_] { reap(pid); }).detach();
}

bool Subprocess::has_ended(MonoTime deadline) const {
  for (pollfd ended{.fd = handle_.get(), .events = POLLIN, .revents = 0};;) {
    const int left = poll_timeout(deadline);
    if (::poll(&ended, 1, left) > 0) return true;
    if (left == 0) return false;
  }
}

// After wait(), pid_ is -1, and kill(-1) would signal every process of the machine.
void Subprocess::signal(int number) const {
  if (pid_ > 0) (void)::kill(pid_, number);
}

// The process group's ID cannot be reused until the child is reaped.
void Subprocess::kill_group() const {
  if (pid_ > 0 && ::kill(-pid_, SIGKILL) != 0) signal(SIGKILL);
}

int Subprocess::wait() {
  if (pid_ > 0) status_ = reap(std::exchange(pid_, -1));
  return killed_by() != 0 ? 128 + killed_by() : WEXITSTATUS(status_);
}

std::optional<int> Subprocess::wait_until(MonoTime deadline) {
  return has_ended(deadline) ? std::optional(wait()) : std::nullopt;
}

int Subprocess::killed_by() const { return WIFSIGNALED(status_) ? WTERMSIG(status_) : 0; }

Result<CapturedOutput> run_and_capture(SubprocessOptions options, Capture capture, const std::stop_token& stop) {
  ZQ_TRY(Pipe output, pipe_from_child());
  options.stdio[STDOUT_FILENO] = output.write.get();
  if (capture == Capture::kOutputAndErrors) options.stdio[STDERR_FILENO] = output.write.get();
  ZQ_TRY(Subprocess child, Subprocess::start(options));
  std::string text;
  {
    // The stop callback ends before the child is reaped, so it cannot signal a reused PID.
    const std::stop_callback end(stop, [&child] { child.signal(SIGTERM); });
    text = read_to_end(std::move(output));
  }
  return CapturedOutput{child.wait(), std::move(text)};
}

}  // namespace zq
