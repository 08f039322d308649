#include "controller/cli/progress.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdio>
#include <memory>
#include <string>

namespace zq {
namespace {

std::string progress_with_pause(Nanos pause) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> out(std::tmpfile(), &std::fclose);
  const auto progress = progress_printer("runs", out.get(), pause);
  progress(1, 2);
  progress(2, 2);
  std::string text(100, '\0');
  EXPECT_EQ(std::fseek(out.get(), 0, SEEK_SET), 0);
  text.resize(std::fread(text.data(), 1, text.size(), out.get()));
  return text;
}

TEST(ProgressPrinter, PrintsOnlyAfterAPause) {
  EXPECT_EQ(progress_with_pause(Nanos{}), "  1 of 2 runs\n  2 of 2 runs\n");
  EXPECT_EQ(progress_with_pause(std::chrono::hours(1)), "");
}

}  // namespace
}  // namespace zq
