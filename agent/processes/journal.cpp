#include "agent/processes/journal.h"

#include <fcntl.h>
#include <sys/file.h>

#include <algorithm>
#include <cerrno>
#include <nlohmann/json.hpp>

#include "agent/base/json.h"
#include "agent/os/cgroup.h"
#include "agent/os/file.h"
#include "agent/os/proc.h"
#include "agent/os/unique_fd.h"
#include "agent/processes/faults/node_fault.h"

namespace zq {
namespace {

std::string journal_path(const std::string& state_dir) { return state_dir + "/process.journal"; }

}  // namespace

Result<std::optional<ProcessJournal>> read_process_journal(const std::string& state_dir) {
  const std::string path = journal_path(state_dir);
  auto text = read_file(path);
  if (!text && text.error().code == ErrorCode::kNotFound) return std::optional<ProcessJournal>();
  if (!text) return std::unexpected(std::move(text).error());
  const auto damaged = [&](const std::string& why) {
    return fail(ErrorCode::kInput,
                "{} is damaged ({}): look for paused cgroups and stopped units on this node, then "
                "delete the file",
                path, why);
  };
  try {
    const auto document = parse_exact_json(*text);
    ProcessJournal journal;
    journal.life = document.at("life").get<std::string>();
    journal.boot_id = document.at("boot_id").get<std::string>();
    for (const auto& undo_record : document.at("undo_records")) {
      const auto what = undo_record.at("what").get<std::string>();
      const auto kind = std::ranges::find(kUndoKinds, std::string_view(what), &UndoKind::name);
      if (kind == kUndoKinds.end()) return damaged("unknown undo record " + what);
      journal.undo_records.push_back({static_cast<ProcessUndoRecord::What>(kind - kUndoKinds.begin()),
                                      undo_record.at("name").get<std::string>(),
                                      mono_from_ns(undo_record.at("from_mono_ns").get<std::int64_t>())});
    }
    std::ranges::stable_sort(journal.undo_records, {}, &ProcessUndoRecord::what);
    return std::optional<ProcessJournal>(std::move(journal));
  } catch (const nlohmann::json::exception& error) {
    return damaged(error.what());
  }
}

Status write_process_journal(const std::string& state_dir, const ProcessJournal& journal) {
  if (journal.undo_records.empty()) return remove_file(journal_path(state_dir));
  nlohmann::json undo_records = nlohmann::json::array();
  for (const auto& undo_record : journal.undo_records) {
    undo_records.push_back({{"what", std::string(undo_record.kind().name)},
                            {"name", undo_record.name},
                            {"from_mono_ns", to_ns(undo_record.from)}});
  }
  const nlohmann::json document{
      {"life", journal.life}, {"boot_id", journal.boot_id}, {"undo_records", std::move(undo_records)}};
  return replace_file(journal_path(state_dir), document.dump(2) + "\n");
}

Result<std::string> revert_record(const ProcessUndoRecord& undo_record) {
  if (mono_now() < undo_record.from) return std::string();
  return node_action(undo_record.kind().verb).revert(undo_record);
}

Result<std::vector<std::string>> revert_process_journal(const std::string& state_dir,
                                                        const std::optional<std::string>& life) {
  const std::string lock_path = state_dir + "/process.lock";
  // Try an existing lock file first. Creating one would block on a hung disk, and processes must be restored even then.
  UniqueFd lock(::open(lock_path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!lock) lock.reset(::open(lock_path.c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0600));
  if (!lock || ::flock(lock.get(), LOCK_EX) != 0) return fail_errno(errno, lock_path);
  ZQ_TRY(const auto journal, read_process_journal(state_dir));
  std::vector<std::string> done;
  if (!journal || (life && *life != journal->life)) return done;
  ZQ_TRY(const std::string boot_id, current_boot_id());
  if (journal->boot_id == boot_id) {
    ProcessJournal rest = *journal;
    rest.undo_records.clear();
    Status failed;
    for (const auto& undo_record : journal->undo_records) {
      if (auto line = revert_record(undo_record); !line) {
        rest.undo_records.push_back(undo_record);
        failed = std::unexpected(std::move(line).error());
      } else if (!line->empty()) {
        done.push_back(*line);
      }
    }
    if (!failed) {
      ZQ_RETURN_IF_ERROR(write_process_journal(state_dir, rest));
      return fail(failed.error().code, "cannot revert a process fault: {}; revert it manually, then delete {}",
                  failed.error().message, journal_path(state_dir));
    }
  }
  ZQ_RETURN_IF_ERROR(remove_file(journal_path(state_dir)));
  leave_guardian_cgroup();  // a killed guardian leaves its cgroup
  return done;
}

}  // namespace zq
