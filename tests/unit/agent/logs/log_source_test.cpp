#include "agent/logs/log_source.h"

#include <gmock/gmock.h>

#include <filesystem>
#include <fstream>

#include "tests/support/netns_fixture.h"

namespace zq {
namespace {

class LogFileTest : public testing::Test {
 protected:
  static void append(const std::string& path, const std::string& text) { std::ofstream(path, std::ios::app) << text; }
  std::string read_text() { return test::value_of(source_->read()).text; }
  bool is_refused() {
    const Result<LogChunk> chunk = source_->read();
    return !chunk && chunk.error().code == ErrorCode::kRefused;
  }

  test::TempDir dir_;
  const std::string log_ = dir_.path() + "/app.log", other_ = dir_.path() + "/other";
  std::unique_ptr<LogSource> source_ = make_log_source(log_, [](const std::string& name) -> Status {
    if (name.ends_with(".log")) return {};
    return fail(ErrorCode::kRefused, "not permitted");
  });
};

TEST_F(LogFileTest, ReadsOnlyWhatIsAdded) {
  append(log_, "old\n");
  EXPECT_TRUE(source_->read().value().follows_gap);
  append(log_, "new\n");
  EXPECT_EQ(read_text(), "\nnew\n");
  EXPECT_EQ(read_text(), "");
}

TEST_F(LogFileTest, UnwrapsTheRecordsOfDocker) {
  const std::string path = dir_.path() + "/app-json.log";
  source_ = make_log_source(path, [](const std::string&) { return Status(); });
  append(path, "");
  EXPECT_EQ(read_text(), "");
  append(path, "{\"log\":\"first\\n\"}\n[1]\nbroken\n{\"log\":\"sec");
  EXPECT_EQ(read_text(), "first\n[1]\nbroken\n");
  append(path, "ond\\n\",\"stream\":\"stderr\"}\n");
  EXPECT_EQ(read_text(), "second\n");
}

TEST_F(LogFileTest, ReadsAllOfAFileThatAppearsLater) {
  EXPECT_FALSE(source_->read());
  append(log_, "first\n");
  EXPECT_EQ(read_text(), "first\n");
}

TEST_F(LogFileTest, ReadsOnlyTheEndOfTenGigabytes) {
  append(log_, "");
  EXPECT_EQ(read_text(), "");
  std::filesystem::resize_file(log_, 10'000'000'000);
  append(log_, "\nlast\n");
  const LogChunk chunk = source_->read().value();
  EXPECT_EQ(chunk.text.size(), kLargestLogChunk);
  EXPECT_EQ(chunk.skipped_bytes + chunk.text.size(), std::filesystem::file_size(log_));
  EXPECT_TRUE(chunk.follows_gap && chunk.text.ends_with("last\n"));
}

TEST_F(LogFileTest, LosesNothingInARotation) {
  append(log_, "");
  EXPECT_EQ(read_text(), "");
  std::filesystem::rename(log_, other_);
  append(other_, "renamed\n");
  EXPECT_EQ(read_text(), "renamed\n");
  append(log_, "");
  EXPECT_EQ(read_text(), "");
  append(other_, "late");
  append(log_, "reopened\n");
  EXPECT_EQ(read_text(), "late\n");
  EXPECT_EQ(read_text(), "reopened\n");
  std::ofstream(log_, std::ios::trunc) << "short\n";
  EXPECT_EQ(read_text(), "short\n");
}

TEST_F(LogFileTest, RefusesWhatTheWriterPutsInItsPlace) {
  append(log_, "");
  append(other_, "secret\n");
  EXPECT_FALSE(is_refused());
  for (const char* command : {"mkfifo", "mkdir", "ln -s other", "ln -s /dev/zero", "ln other"}) {
    test::shell(fmt::format("cd {} && rm -r app.log && {} app.log", dir_.path(), command));
    EXPECT_TRUE(is_refused()) << command;
  }
  test::shell(fmt::format("cd {} && touch today.log && ln -sf today.log app.log", dir_.path()));
  EXPECT_FALSE(is_refused());
}

TEST_F(LogFileTest, RefusesWildcardsInUnitsAndRelativePaths) {
  for (const char* name : {"*.service", "etc/shadow", ""}) {
    source_ = make_log_source(name, [](const std::string&) { return Status(); });
    EXPECT_TRUE(is_refused()) << name;
  }
}

}  // namespace
}  // namespace zq
