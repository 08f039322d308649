// The audit log: a line of JSON for each command with its outcome, appended and never changed.
#pragma once

#include <memory>
#include <string>
#include <string_view>

namespace zq {

// Any thread may call. Whoever gives a command never waits for a disk: a thread of the log's own writes.
class AuditLog {
 public:
  // The file is made with the first line, for its owner alone, and its directory too. It may be moved away at any time:
  // the next line makes a new one.
  explicit AuditLog(std::string path);
  ~AuditLog();  // gives the disk a second for what is not there yet
  AuditLog(AuditLog&&) = default;
  AuditLog& operator=(AuditLog&&) = delete;

  struct Entry {
    std::string_view who;
    std::string_view what;  // "arm"
    std::string_view run;   // empty = of none
    std::string_view came_of_it = "done";
  };
  // Where lines were left out, the next says how many: "lines_left_out".
  void add(const Entry& entry) const;
  // For callers who must not fill the disk: long texts are cut, and after 100 lines there is one each 10 s.
  void add_sparingly(const Entry& entry) const;

 private:
  struct Writer;
  std::shared_ptr<Writer> writer_;  // also its thread's
};

}  // namespace zq
