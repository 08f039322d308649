#include "agent/os/audit_log.h"

#include <gtest/gtest.h>
#include <sys/stat.h>

#include <filesystem>
#include <nlohmann/json.hpp>
#include <sstream>

#include "agent/base/time.h"
#include "agent/os/file.h"
#include "tests/support/netns_fixture.h"

namespace zq {
namespace {

TEST(AuditLog, KeepsEveryCommandOfSeveralProcesses) {
  const test::TempDir dir;
  const std::string path = dir.path() + "/made/audit.log";
  {
    const AuditLog first(path), other(path);
    for (int i = 0; i < 100; ++i) {
      first.add({.who = "alice", .what = "arm", .run = "r1", .came_of_it = "line\nbreak"});
      other.add({.who = "bob", .what = "halt", .run = ""});
    }
  }
  std::istringstream lines(read_file(path).value());
  std::map<std::string, int> commands;
  for (std::string line; std::getline(lines, line);) {
    ++commands[nlohmann::json::parse(line).at("who").get<std::string>()];
  }
  EXPECT_EQ(commands, (std::map<std::string, int>{{"alice", 100}, {"bob", 100}}));
  struct stat file{};
  ASSERT_EQ(::stat(path.c_str(), &file), 0);
  EXPECT_EQ(file.st_mode & 0777U, 0600U);
}

TEST(AuditLog, DoesNotBlockWhenTheDiskHangs) {
  const test::TempDir dir;
  const std::string pipe = dir.path() + "/pipe";  // opening it waits for a reader, who never comes
  ASSERT_EQ(::mkfifo(pipe.c_str(), 0600), 0);
  const MonoTime begin = mono_now();
  {
    const AuditLog log(pipe);
    for (int i = 0; i < 20'000; ++i) log.add({.who = "alice", .what = "heal", .run = "r1"});
  }
  EXPECT_LT(mono_now() - begin, std::chrono::seconds(20));
}

}  // namespace
}  // namespace zq
