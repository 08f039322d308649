// Tests that processes are restored under memory pressure, when any system call may fail.
#include "agent/processes/journal.h"

#include <gtest/gtest.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>

#include <future>

#include "agent/dataplane/gate/removal.h"
#include "agent/os/proc.h"
#include "agent/os/unique_fd.h"
#include "tests/support/cgroup.h"

namespace zq::test {
namespace {

// From now on this thread's calls about files wait until the returned descriptor answers them.
UniqueFd hold_calls_about_files() {
  std::vector<sock_filter> program{BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr))};
  for (const long call : {SYS_openat, SYS_read, SYS_write, SYS_newfstatat, SYS_statx, SYS_flock}) {
    program.push_back(BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, static_cast<std::uint32_t>(call), 0, 1));
    program.push_back(BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF));
  }
  program.push_back(BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW));
  const sock_fprog filter{static_cast<unsigned short>(program.size()), program.data()};
  return UniqueFd(
      static_cast<int>(::syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER, &filter)));
}

// Does the work, whose `nth` call about files fails for want of memory. Returns how many it made.
int with_one_call_failing(int nth, const std::function<void()>& work) {
  std::promise<UniqueFd> held;
  const auto done = std::async(std::launch::async, [&] {
    held.set_value(hold_calls_about_files());
    work();
  });
  const UniqueFd calls = held.get_future().get();
  if (!calls) throw std::runtime_error("seccomp does not hand over system calls");
  int made = 0;
  for (pollfd next{calls.get(), POLLIN, 0}; (next.revents & POLLHUP) == 0;) {
    seccomp_notif call{};
    if (::poll(&next, 1, -1) != 1 || (next.revents & POLLIN) == 0) continue;
    if (::ioctl(calls.get(), SECCOMP_IOCTL_NOTIF_RECV, &call) != 0) continue;
    seccomp_notif_resp answer{};
    answer.id = call.id;
    if (++made == nth) {
      answer.error = -ENOMEM;
    } else {
      answer.flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE;
    }
    (void)::ioctl(calls.get(), SECCOMP_IOCTL_NOTIF_SEND, &answer);
  }
  return made;
}

TEST(ProcessJournalTest, ForgetsNoPauseWhicheverCallFails) {
  const TempDir state;
  const TestCgroup cgroup;
  const ProcessJournal journal{.life = "dead",
                               .boot_id = value_of(current_boot_id()),
                               .undo_records = {{ProcessUndoRecord::What::kPaused, cgroup.name(), MonoTime{}}}};
  const auto revert_all = [&] { (void)revert_process_journal(state.path()); };
  int nth = 0;
  for (int made = 0; nth <= made;) {  // until the work ends before the call that would fail
    cgroup.write("cgroup.freeze", "1");
    check(write_process_journal(state.path(), journal));
    made = with_one_call_failing(++nth, revert_all);
    revert_all();  // as a guardian does after an error, and an agent at its start
    EXPECT_EQ(cgroup.read("cgroup.freeze"), "0\n") << "after call " << nth << " of " << made;
  }
  EXPECT_GT(nth, 10);
}

}  // namespace
}  // namespace zq::test
