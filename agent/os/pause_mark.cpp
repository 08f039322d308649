#include "agent/os/pause_mark.h"

#include <sys/xattr.h>
#include <unistd.h>

#include <array>
#include <filesystem>

#include "agent/os/cgroup.h"
#include "agent/os/file.h"
#include "agent/os/netns.h"

namespace zq {
namespace {

// A cgroup counts as frozen by zonequake only if both xattrs hold "NETNS PID PROGRAM": a delegated cgroup's owner could
// forge the first, and the guardian (the agent's undo helper) lacks CAP_SYS_ADMIN and cannot remove the second.
constexpr std::array kPausedBy{"user.zonequake.paused_by", "trusted.zonequake.paused_by"};

// Identifies this node in the attribute that marks a frozen cgroup. Agents of a testbed share one machine's cgroups.
const std::string& node_in_marks() {
  static const std::string kNode = fmt::format("{} ", own_netns_number().value_or(0));
  return kNode;
}

// The mark on a frozen cgroup names the freezing process by PID and program name, because a PID may be reused.
std::string mark_of(const std::string& process) {
  return node_in_marks() + process + " " + read_file("/proc/" + process + "/comm").value_or("");
}

bool has_orphaned_mark(const std::string& directory) {
  std::array<char, 64> value{};
  for (const char* name : kPausedBy) {
    value = {};
    if (::getxattr(directory.c_str(), name, value.data(), value.size() - 1) < 0) return false;
  }
  const std::string mark = value.data();
  if (!mark.starts_with(node_in_marks())) return false;
  const std::string process = mark.substr(node_in_marks().size());
  return mark != mark_of(process.substr(0, process.find(' ')));
}

}  // namespace

void mark_paused(const std::string& directory, bool paused) {
  const std::string mark = paused ? mark_of(std::to_string(::getpid())) : "";
  for (const char* name : kPausedBy) {
    (void)(paused ? ::setxattr(directory.c_str(), name, mark.data(), mark.size(), 0)
                  : ::removexattr(directory.c_str(), name));
  }
}

std::vector<std::string> orphaned_pauses() {
  std::vector<std::string> names;
  const auto root = cgroup2_mount();
  if (!root) return names;
  // A recursive iterator would stop at the first cgroup that is removed during the walk.
  for (std::vector<std::string> left{*root}; !left.empty();) {
    const std::string directory = std::move(left.back());
    left.pop_back();
    if (directory != *root && has_orphaned_mark(directory)) names.push_back(directory.substr(root->size() + 1));
    std::error_code error, gone;
    for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
         entry.increment(error)) {
      if (entry->is_directory(gone)) left.push_back(entry->path());
    }
  }
  return names;
}

}  // namespace zq
