#include "agent/session/clean.h"

#include <unistd.h>

#include <filesystem>

#include "agent/dataplane/gate/removal.h"
#include "agent/os/cgroup.h"
#include "agent/os/pause_mark.h"
#include "agent/processes/journal.h"
#include "agent/session/serve.h"

namespace zq {
namespace {

namespace fs = std::filesystem;

// Groups of agents' own, below the root. One that somebody is in cannot be removed.
std::vector<std::string> remove_empty_cgroups() {
  std::vector<std::string> removed;
  const auto root = cgroup2_mount();
  if (!root) return removed;
  std::error_code error;
  for (fs::directory_iterator entry(*root, error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().filename();
    if (name.starts_with("zonequake-") && ::rmdir(entry->path().c_str()) == 0) {
      removed.push_back("cgroup " + name);
    }
  }
  return removed;
}

}  // namespace

Result<std::vector<std::string>> clean_node(const std::string& state_dir) {
  std::vector<std::string> removed;
  const auto add = [&](std::vector<std::string> lines) {
    removed.insert(removed.end(), lines.begin(), lines.end());
  };
  UniqueFd lock;
  if (std::error_code error; fs::exists(state_dir, error)) {
    ZQ_TRY(lock, lock_state_dir(state_dir));
    ZQ_TRY(auto by_journal, clean_leftovers(state_dir));
    add(std::move(by_journal));
    ZQ_TRY(auto undone, settle_process_journal(state_dir));
    add(std::move(undone));
  }
  for (const std::string& name : orphaned_pauses()) {
    ZQ_TRY(std::string resumed, settle({ProcessDebt::What::kPaused, name, MonoTime{}}));
    if (!resumed.empty()) removed.push_back(std::move(resumed));
  }
  ZQ_TRY(auto orphans, remove_orphaned_gates());
  add(std::move(orphans));
  add(remove_empty_cgroups());
  return removed;
}

}  // namespace zq
