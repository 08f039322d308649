// Shows the progress of a run: one status line that is rewritten on a terminal, otherwise plain lines.
#pragma once

#include <cstdio>
#include <string>
#include <vector>

#include "controller/run/runner.h"

namespace zq {

// Writes the text and flushes the stream. Ignores errors, because a closed output must not end a run.
void print_now(std::FILE* out, const std::string& text);
// Prints the text to stdout, wrapped to the terminal's width.
void print_paragraph(const std::string& text);

// Prints a run's progress. Without a terminal, prints a line periodically and when more than a counter changes.
class TerminalListener final : public RunListener {
 public:
  // `out` is not owned.
  TerminalListener(std::FILE* out, std::string title);
  ~TerminalListener() override;

  void run_started(RunId run) override;
  void step(const std::string& text) override;
  void planned(const Plan& plan) override;
  void phase(const std::string& name, Nanos planned) override;
  void tick(const std::string& phase, Nanos elapsed, Nanos planned, const std::vector<Series>& series) override;
  void trouble(const std::string& text) override;

 private:
  void line(const std::string& text);
  void clear_status();

  std::FILE* const out_;
  const std::string title_;
  const bool live_;
  const bool color_;
  bool status_shown_ = false;
  std::string last_state_;
  Nanos last_printed_{};
};

}  // namespace zq
