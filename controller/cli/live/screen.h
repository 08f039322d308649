// Shows a run in progress as a block of lines that is redrawn at the bottom of the terminal.
#pragma once

#include <cstdio>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/mutex.h"
#include "agent/base/time.h"
#include "agent/os/thread.h"
#include "controller/cli/live/texts.h"

namespace zq {

// Returns whether `out` is a terminal and this process is in its foreground.
[[nodiscard]] bool can_paint(std::FILE* out);

// Renders the run's current phase, faults, signals and the status of its expectations. Has no side effects.
[[nodiscard]] std::vector<std::string> live_lines(const LiveView& view, MonoTime now, bool color);

// Drops lines that exceed `height`, but always keeps the last one, which says how to halt.
[[nodiscard]] std::vector<std::string> fit(std::vector<std::string> lines, std::size_t height);

class LiveScreen {
 public:
  // `out` must satisfy can_paint() and outlive this object. A background thread calls `lines` for each redraw. The h
  // key acts like Ctrl-C.
  LiveScreen(std::FILE* out, std::function<std::vector<std::string>()> lines);
  LiveScreen(const LiveScreen&) = delete;
  LiveScreen& operator=(const LiveScreen&) = delete;
  ~LiveScreen();  // erases the lines

  // Prints complete lines permanently above the redrawn block. Thread-safe.
  void print(std::string_view text);

 private:
  void paint();
  void clear() ZQ_REQUIRES(mutex_);

  std::FILE* const out_;
  const std::function<std::vector<std::string>()> lines_;
  Mutex mutex_;  // guards painted_ and the output
  std::size_t painted_ ZQ_GUARDED_BY(mutex_) = 0;
  Thread thread_;  // declared last, because the thread uses the fields above
};

}  // namespace zq
