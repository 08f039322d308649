#include "agent/session/clean.h"

#include <unistd.h>

#include <filesystem>

#include "agent/dataplane/gate/removal.h"
#include "agent/os/cgroup.h"
#include "agent/os/pause_mark.h"
#include "agent/processes/journal.h"
#include "agent/session/records.h"

namespace zq {
namespace {

namespace fs = std::filesystem;

// Removes the top-level cgroups that agents created. rmdir fails for those that still hold processes.
std::vector<std::string> remove_empty_cgroups() {
  std::vector<std::string> removed;
  const auto root = cgroup2_mount();
  if (!root) return removed;
  std::error_code error;
  for (fs::directory_iterator entry(*root, error), end; !error && entry != end; entry.increment(error)) {
    const std::string name = entry->path().filename();
    if (name.starts_with("zonequake-") && ::rmdir(entry->path().c_str()) == 0) {
      removed.push_back("cgroup " + name);
    }
  }
  return removed;
}

}  // namespace

void CleanupResult::add(Result<std::vector<std::string>> step) {
  if (step) {
    lines.insert(lines.end(), step->begin(), step->end());
  } else if (status) {
    status = std::unexpected(std::move(step).error());
  }
}

CleanupResult restore_processes(const std::string& state_dir) {
  CleanupResult cleaned;
  if (std::error_code error; fs::exists(state_dir, error)) {
    cleaned.add(revert_process_journal(state_dir));
  }
  for (const std::string& name : orphaned_pauses()) {
    cleaned.add(revert_record({ProcessUndoRecord::What::kPaused, name, MonoTime{}}).transform([](std::string line) {
      return std::vector{std::move(line)};
    }));
  }
  std::erase(cleaned.lines, "");
  return cleaned;
}

CleanupResult clean_node(const std::string& state_dir) {
  UniqueFd lock;
  if (std::error_code error; fs::exists(state_dir, error)) {
    auto locked = lock_state_dir(state_dir);
    if (!locked) return {{}, std::unexpected(std::move(locked).error())};
    lock = std::move(*locked);
  }
  // Remove leftover network faults first, because stopped units may need the network to start.
  auto by_journal = lock ? clean_leftovers(state_dir) : std::vector<std::string>{};
  auto orphans = remove_orphaned_gates();
  CleanupResult cleaned = restore_processes(state_dir);
  cleaned.add(std::move(by_journal));
  cleaned.add(std::move(orphans));
  cleaned.add(remove_empty_cgroups());
  return cleaned;
}

}  // namespace zq
