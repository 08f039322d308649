#include "tests/e2e/crash/memory_group.h"

#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "agent/os/cgroup.h"
#include "agent/os/file.h"
#include "tests/support/netns_fixture.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

constexpr const char* kVersion1 = "/sys/fs/cgroup/memory";
// In bytes. The highest score counts as much as the group's limit, which has to outweigh what any other process there
// has mapped, also of libraries that are charged to other groups.
constexpr std::int64_t kLeft = 64 << 20;

}  // namespace

bool lives(pid_t process) {
  const std::string stat = read_file(fmt::format("/proc/{}/stat", process)).value_or("");
  const auto name_end = stat.rfind(") ");  // the process' state follows
  return name_end != std::string::npos && stat[name_end + 2] != 'Z' && stat[name_end + 2] != 'X';
}

MemoryGroup::MemoryGroup(const std::string& name) {
  const bool old = std::filesystem::exists(kVersion1);
  const std::string root = old ? kVersion1 : test::value_of(cgroup2_mount());
  if (!old) std::ofstream(root + "/cgroup.subtree_control") << "+memory";
  folder_ = root + "/" + name;
  limit_ = folder_ + (old ? "/memory.limit_in_bytes" : "/memory.max");
  std::filesystem::create_directory(folder_);
}

MemoryGroup::~MemoryGroup() {
  (void)test::wait_until([&] { return ::rmdir(folder_.c_str()) == 0; });
}

std::vector<std::string> MemoryGroup::with(std::vector<std::string> command) const {
  command.insert(command.begin(), {"/bin/sh", "-c", "echo $$ >\"$0\"/cgroup.procs && exec \"$@\"", folder_});
  return command;
}

void MemoryGroup::run_out(pid_t process) const {
  std::ofstream(folder_ + "/cgroup.procs") << process;
  // A high score makes the kernel choose this process. A guardian that is just starting lowers its own.
  const auto is_gone = [&] {
    std::ofstream(fmt::format("/proc/{}/oom_score_adj", process)) << 1000;
    return !lives(process);
  };
  (void)is_gone();
  std::string used = folder_ + "/memory.usage_in_bytes";
  if (!std::filesystem::exists(used)) used = folder_ + "/memory.current";
  std::int64_t bytes = 0;
  std::ifstream(used) >> bytes;
  std::ofstream(limit_) << bytes + kLeft;
  {
    const Running eater(with({"/usr/bin/tail", "/dev/zero"}));  // keeps the last line, which never ends
    if (!test::wait_until(is_gone, std::chrono::seconds(20))) {
      throw std::runtime_error("the kernel did not end the process that is short of memory");
    }
  }
  std::ofstream(limit_) << (limit_.ends_with("max") ? "max" : "-1");
}

}  // namespace zq::e2e
