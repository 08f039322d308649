// Reads files that can vanish at any moment, as under /proc, and writes files atomically.
//
// This folder wraps the operating system: files, sockets, clocks, cgroups, /proc, child processes and the disks of
// testbeds.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "agent/base/error.h"
#include "agent/os/unique_fd.h"

namespace zq {

// Reads the whole file. Returns kNotFound if it does not exist, and kKernel for other errors, including read errors
// after opening, for which the standard file streams would throw.
// Returns kInput if it has more than `most_mib`, and then reads no more than that.
Result<std::string> read_file(const std::string& path, std::optional<std::size_t> most_mib = std::nullopt);

// Opens a file with the `flags` of open(2) and O_CLOEXEC. A new file gets mode 0644.
Result<UniqueFd> open_file(const std::string& path, int flags);
// Writes all of `text`. Returns 0 or errno.
[[nodiscard]] int write_fully(int file, std::string_view text);
// Returns a file with `text` that exists only in memory and is closed on exec.
Result<UniqueFd> memory_file(const char* name, std::string_view text);

// Under sudo, gives a new file or folder to the user who called sudo, if that user owns the folder around it.
void give_to_caller(const std::string& path);

// Selects whether a call syncs to disk before it returns, so that the data survives a power loss.
enum class Durable { kYes, kNo };
// Replaces a file atomically. Only the owner can read the new file.
Status replace_file(const std::string& path, std::string_view text, Durable durable = Durable::kYes);
// Removes a file and syncs its directory. Succeeds if the file does not exist.
Status remove_file(const std::string& path);

}  // namespace zq
