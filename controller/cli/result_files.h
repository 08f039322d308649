// Writes result files other than the database: HTML, CSV, JUnit XML and Markdown.
#pragma once

#include <CLI/CLI.hpp>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/error.h"
#include "results/report/markdown.h"
#include "results/store/log_mask.h"
#include "results/store/store.h"

namespace zq {

// Writes a file atomically and creates its directory. A new file has mode 0600 and, under sudo, belongs to the calling
// user; an existing one keeps its owner and mode. Symbolic links are followed, and pipes and devices are written in
// place. Fails with kInput if the file cannot be written or is a database.
Status write_results(const std::string& path, std::string_view text);

// Adds --logs, which sets `detail` to kWhole. `where` names the outputs in its help, such as "the pages".
CLI::Option* add_logs_option(CLI::App& command, LogDetail& detail, std::string_view where);

// Collects the verdicts of a command's runs and writes them as JUnit XML and Markdown for CI pipelines. New files get
// the mode and owner of write_results().
class ResultFiles {
 public:
  // Adds the options --junit and --markdown to `command`.
  void add_options(CLI::App& command);

  // Fails with kInput if a file cannot be written; call it before any long work. Truncates the JUnit file, so that CI
  // does not read stale results if this command is killed.
  [[nodiscard]] Status check() const;
  [[nodiscard]] Status add(const Store& store, RunId run);
  // Adds the error that ended the command, so that a reader of the files does not assume that missing runs passed.
  void add(const Error& error);
  // Adds a comparison of runs; `text` is its terminal output.
  void add_comparison(RunVerdict verdict, const std::string& text);
  // Adds the answer of `survive`, with which the Markdown begins, and marks its accepted failures. Call it after the
  // last write_so_far().
  [[nodiscard]] Status add(const Survival& survival, const Store& store);
  // Writes the results so far plus an error that marks them incomplete, in case the command is killed. Writes only to
  // regular files, where the next write can replace them. Errors are ignored; write() reports them.
  void write_so_far();
  // Writes everything that was added. Does nothing if neither option was given.
  [[nodiscard]] Status write() const;
  // Writes the files, with the command's error if it has one. Returns the first error, or else the exit code.
  Result<int> finish(Result<int> code);

 private:
  std::string junit_, markdown_;  // paths
  std::vector<std::string> suites_;
  std::map<RunId, std::pair<std::size_t, std::set<std::string>>> run_suites_;  // the index, and the classes before it
  std::string head_;
  std::vector<MarkdownSection> sections_;
  std::map<RunId, std::size_t> run_sections_;  // the index
  std::set<std::string> junit_classes_;
  std::string so_far_;  // what write_so_far() has appended to the Markdown
};

}  // namespace zq
