// A file for each hook that has to be undone, so that a later command can do that if the controller dies. It names only
// the hook and its place, and the commands come from the cluster file.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "agent/os/unique_fd.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

// Holds the lock of a record, which shows that a living process will undo the hook.
class UndoRecord {
 public:
  // Returns the path for a new record. `place` is the name of a node or a zone.
  [[nodiscard]] static std::string new_path(const Cluster& cluster, const std::string& hook, const std::string& place);
  // Returns the paths of the cluster's records that this user has on this machine.
  [[nodiscard]] static std::vector<std::string> list(const Cluster& cluster);
  // Returns words like "hook shift for a".
  [[nodiscard]] static std::string describe(const std::string& path);
  // Returns "NAME=value" for the environment of the hook's command, by which find_commands() knows it.
  [[nodiscard]] static std::string marker(const std::string& path);

  // Creates the record, and syncs it to disk.
  static Result<UndoRecord> create(const std::string& path);
  // Takes a record over. Fails with kRefused while another process holds it, and with kNotFound once it is removed.
  static Result<UndoRecord> take(const std::string& path);

  [[nodiscard]] std::string hook() const;
  [[nodiscard]] std::string place() const;
  // Returns the running processes that have the marker. They outlive a controller that is killed.
  [[nodiscard]] std::vector<pid_t> find_commands() const;
  // Returns how long ago the hook started, or zero if that is unknown.
  [[nodiscard]] Nanos age() const;
  Status remove() const;

 private:
  UndoRecord(std::string path, UniqueFd lock) : path_(std::move(path)), lock_(std::move(lock)) {}

  std::string path_;
  UniqueFd lock_;
};

}  // namespace zq
