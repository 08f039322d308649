// Opens and enters network namespaces. The mount namespace is not entered, so /sys and /run do not change.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/os/unique_fd.h"

namespace zq {

struct VisibleNetns {
  std::string path = {};  // by which to open it
  std::vector<int> processes = {};
};
// Returns the namespaces that have a process or a name, by inode. Skips processes that exit during the scan.
[[nodiscard]] std::map<std::uint64_t, VisibleNetns> list_visible_namespaces();

// Returns /run/netns/NAME, or the given path if it contains a slash.
[[nodiscard]] std::string netns_file(const std::string& name_or_path);
// Opens that file.
Result<UniqueFd> open_netns(const std::string& name_or_path);

// Runs `work` on a thread of its own inside the namespace and waits for it. Sockets that it opens
// stay in that namespace wherever they are used later.
Status in_netns(int netns_fd, const std::function<Status()>& work);
// Like in_netns(), but in a temporary namespace that ends with the thread, for tests that would leave objects behind.
Status in_new_netns(const std::function<Status()>& work);
inline constexpr unsigned kLoopbackIndex = 1;  // in every namespace

// Return a number that identifies a namespace across all machines, by its inode or for the calling thread.
Result<std::uint64_t> netns_number(std::uint64_t inode);
Result<std::uint64_t> own_netns_number();

}  // namespace zq
