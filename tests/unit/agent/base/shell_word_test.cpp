#include <gtest/gtest.h>

#include <array>
#include <cstdio>
#include <memory>

#include "agent/base/text.h"

namespace zq {
namespace {

TEST(ShellWord, IsWhatAShellMakesTheTextOf) {
  for (const std::string text : {"b k.db", "it's", "$HOME", "~/x", "a\\b", "*", "a;b", "", "ü&", "#"}) {
    const std::string command = "printf %s. " + shell_word(text);
    const std::unique_ptr<std::FILE, int (*)(std::FILE*)> shell(::popen(command.c_str(), "r"), &::pclose);
    std::array<char, 64> read{};
    const std::size_t size = std::fread(read.data(), 1, read.size(), shell.get());
    EXPECT_EQ(std::string(read.data(), size), text + ".") << command;
  }
  EXPECT_EQ(shell_word("/srv/results-7.db"), "/srv/results-7.db") << "quotes only where needed";
}

}  // namespace
}  // namespace zq
