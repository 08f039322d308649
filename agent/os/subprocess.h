// Starts and owns child processes. Only the guardian (agent/processes/guardian.h) is forked without this class.
#pragma once

#include <sys/types.h>

#include <array>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "agent/os/unique_fd.h"

namespace zq {

inline constexpr unsigned kNobody = 65534;  // UID and GID of the user nobody on every Linux
// The UID and GID of clients and queries. They cannot be kNobody, because all processes of a user can read each
// other's secrets in /proc. Neither Debian nor systemd assigns 65520 to 65533 (see systemd's UIDS-GIDS.md), and a
// container with 16-bit IDs can use them. Popular images use 65532 and 65533.
inline constexpr unsigned kUnprivilegedId = 65523;

// Describes a child. The descriptors remain the caller's; -1 or an empty value means that the child inherits the
// setting. Every child starts with default signal handling and has only the descriptors that are named here.
struct SubprocessOptions {
  enum class Group { kInherit, kNew, kNewSession };

  std::vector<std::string> argv = {};                // an argv[0] without a slash is searched in PATH
  std::optional<std::vector<std::string>> env = {};  // "NAME=value", the whole environment
  int program = -1;                                  // an open file to execute instead of argv[0]
  std::array<int, 3> stdio = {-1, -1, -1};
  std::vector<int> kept = {};  // other descriptors to inherit, under the same numbers
  Group group = Group::kInherit;
  std::string directory = {};
  int cgroup = -1;  // the open cgroup.procs of the cgroup to join
  int netns = -1;
  // A directory whose files hosts, resolv.conf and nsswitch.conf replace those of /etc, for the child only.
  std::string etc = {};
  // Runs the child as kUnprivilegedId without any capability. The program's folder may be closed to that user. Its
  // other processes could stop the child before exec, so start() does not wait for that: a child that cannot start
  // prints the cause and exits with kCannotStart.
  bool unprivileged = false;
  int death_signal = 0;  // sent to the child when the starting thread ends
  // All its connections are refused, also those to loopback and to Unix sockets, and it cannot send datagrams. That
  // needs no privileges, unlike a namespace. It shows how a program behaves, and confines none that is hostile.
  bool is_offline = false;
};

inline constexpr int kCannotStart = 126;  // the shell's exit code for "cannot execute"

// Returns the options for an unprivileged child in its own process group. It gets neither the caller's directory nor
// its environment, which may hold secrets.
[[nodiscard]] SubprocessOptions unprivileged_child(std::vector<std::string> argv);

// Owns a child process. The destructor kills its process group, unless the child was reaped or detached.
class Subprocess {
 public:
  // Starts a child. Returns kKernel with the cause if it cannot be set up or executed. Thread-safe.
  static Result<Subprocess> start(const SubprocessOptions& options);
  Subprocess(Subprocess&& other) noexcept { *this = std::move(other); }
  Subprocess& operator=(Subprocess&& other) noexcept;
  ~Subprocess();

  // Returns the PID, or -1 after the child was reaped or detached.
  [[nodiscard]] pid_t pid() const { return pid_; }
  // Returns a descriptor that becomes readable when the child exits.
  [[nodiscard]] int handle() const { return handle_.get(); }
  // Returns whether the child has exited by the deadline, without reaping it. By default it does not wait.
  [[nodiscard]] bool has_ended(MonoTime deadline = {}) const;
  void signal(int number) const;
  // Sends SIGKILL to the child's own process group, or to the child if it has none.
  void kill_group() const;
  // Waits for the exit, reaps the child and returns its exit code: 128 + N for signal N, 255 if waiting fails.
  int wait();
  // Like wait(), but returns nullopt if the child still runs at the deadline.
  std::optional<int> wait_until(MonoTime deadline);
  // After wait(), returns the signal that killed the child, or 0.
  [[nodiscard]] int killed_by() const;
  // Lets the child run on after this object is destroyed. The caller must reap it.
  void detach() { pid_ = -1; }

 private:
  explicit Subprocess(pid_t child) : pid_(child) {}

  pid_t pid_ = -1;
  UniqueFd handle_;
  int status_ = 0;  // from waitpid()
};

struct Pipe {
  UniqueFd read;
  UniqueFd write;
};
// Create close-on-exec pipes. The caller's end is non-blocking, because one thread runs all queries. The child's end
// blocks, as programs expect.
Result<Pipe> pipe_from_child();  // `read` does not block
Result<Pipe> pipe_to_child();    // `write` does not block

// Appends the available data to `into`, up to a total of `limit` bytes, and closes the pipe at end of file. Does a
// bounded number of reads, because the child may write faster than the caller reads.
void drain(UniqueFd& pipe, std::string& into, std::size_t limit);

struct CapturedOutput {
  int exit_code = 0;
  std::string text = {};
};
enum class Capture { kOutput, kOutputAndErrors };
// Runs a child to its end and returns what it printed. A stop request sends it SIGTERM.
Result<CapturedOutput> run_and_capture(SubprocessOptions options, Capture capture, const std::stop_token& stop = {});

}  // namespace zq
