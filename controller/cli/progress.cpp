#include "controller/cli/progress.h"

#include <fmt/format.h>

#include <utility>

#include "controller/cli/terminal.h"

namespace zq {

std::function<void(std::size_t, std::size_t)> progress_printer(std::string items, std::FILE* out, Nanos pause) {
  return [items = std::move(items), out, pause, last = mono_now()](std::size_t done, std::size_t all) mutable {
    if (mono_now() - last < pause) return;
    last = mono_now();
    print_now(out, fmt::format("  {} of {} {}\n", done, all, items));
  };
}

}  // namespace zq
