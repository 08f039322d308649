// Files with results beside the store's.
#pragma once

#include <CLI/CLI.hpp>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/error.h"
#include "results/store/store.h"

namespace zq {

// Writes a file whole or not at all, and makes the directory that it is in. A new one can be read by its owner alone,
// who is whoever called sudo; one that exists keeps its owner and mode. A link stays, and what it leads to is written;
// so is whatever is no file, like a pipe or a device. kInput: it cannot be written, or is a database.
Status write_results(const std::string& path, std::string_view text);

// What a pipeline reads after a run: verdicts, for whoever may read files that the pipeline makes.
class ResultFiles {
 public:
  // --junit and --markdown.
  void add_options(CLI::App& command);

  // kInput when one of them cannot be written; to be asked before anything is done that takes long. What an earlier run
  // left for a test report is gone then, lest it be read where this one is killed.
  [[nodiscard]] Status check() const;
  [[nodiscard]] Status add(const Store& store, RunId run);
  // What ended the command: whoever reads only the files must not take what is missing for passed.
  void add(const Error& error);
  // For a command that may be killed: what was added so far, and an error that says that it is not all. Only to plain
  // files, where the next writing can take it back. What goes wrong is left for write() to tell.
  void write_so_far();
  // All that was added. Without options nothing.
  [[nodiscard]] Status write() const;

 private:
  std::string junit_, markdown_;  // paths
  std::vector<std::string> suites_, sections_;
  std::set<std::string> junit_classes_;
  std::string so_far_;  // what write_so_far() has appended to the Markdown
};

}  // namespace zq
