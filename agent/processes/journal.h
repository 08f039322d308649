// The on-disk journal of process faults that must be reverted when the run ends. If the agent dies, its guardian
// process or the next agent process reads it. Reverting is idempotent.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/processes/faults/undo_record.h"

namespace zq {

struct ProcessJournal {
  std::string life;     // ID of the agent process that wrote it; other guardians ignore it
  std::string boot_id;  // a reboot makes the journal obsolete
  std::vector<ProcessUndoRecord> undo_records;
};

// Writes the journal durably. Removes the file if there are no undo records.
Status write_process_journal(const std::string& state_dir, const ProcessJournal& journal);

// Reads the journal. Returns nullopt if there is none, and kInput if it is damaged. Sorts the records for reverting.
Result<std::optional<ProcessJournal>> read_process_journal(const std::string& state_dir);

// Reverts an undo record whose time has come. Returns a log message, or an empty string if there was nothing to revert.
// Does not wait for a unit to start.
Result<std::string> revert_record(const ProcessUndoRecord& undo_record);

// Reverts all process faults and removes the journal. Does nothing if `life` is set and another agent process wrote the
// journal. A file lock serialises concurrent callers.
Result<std::vector<std::string>> revert_process_journal(const std::string& state_dir,
                                                        const std::optional<std::string>& life = std::nullopt);

}  // namespace zq
