#include "controller/cli/result_files.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <functional>

#include "agent/os/file.h"
#include "agent/os/unique_fd.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/interrupt.h"
#include "tests/unit/controller/cli/command_call.h"
#include "tests/unit/results/results_fixture.h"

namespace zq {
namespace {

namespace fs = std::filesystem;
using testing::AllOf;
using testing::HasSubstr;
using testing::StartsWith;

constexpr const char* kTwoNodes = R"(name = "two"
[[region]]
name = "east"
[[region.zone]]
name = "a"
node = [{ name = "a1", roles = ["agent"], addresses = ["192.0.2.1"], agent = "unix:/nowhere/a1" }]
[[region.zone]]
name = "b"
node = [{ name = "b1", roles = ["agent"], addresses = ["192.0.2.2"], agent = "unix:/nowhere/b1" }]
)";
constexpr const char* kCut = R"(title = "A cut"
[[phase]]
name = "baseline"
lasts = "2s"
[[phase]]
name = "cut"
lasts = "8s"
[[phase.fault]]
kind = "partition"
between = ["zone:a", "zone:b"]
[[phase]]
name = "recovery"
lasts = "4s"
[[expect]]
id = "heals"
during = "recovery"
eventually = "min(net.reachable) == 1"
within = "4s"
)";

class WrittenResults : public testing::Test {
 protected:
  // Writes the results of a `zonequake run OPTION PATH` that made no run.
  static Status write_of_run(const std::string& option, const std::string& path) {
    ResultFiles files = requested(option, path);
    ZQ_RETURN_IF_ERROR(files.check());
    files.add(Error{ErrorCode::kInput, "no such experiment"});
    return files.write();
  }
  static ResultFiles requested(const std::string& option, const std::string& path) {
    CLI::App app;
    ResultFiles files;
    files.add_options(app);
    app.parse(std::vector<std::string>{path, option});
    return files;
  }

  // All ways to write results to a user's path, with the beginning of their text.
  struct Writer {
    std::string_view begin;
    std::function<Status(const std::string& path)> write;
  };
  const std::vector<Writer> writers_{{"text", [](const std::string& path) { return write_results(path, "text\n"); }},
                                     {"<?xml", [](const std::string& path) { return write_of_run("--junit", path); }},
                                     {"#", [](const std::string& path) { return write_of_run("--markdown", path); }}};
  const test::TemporaryDirectory folder_;
};

TEST_F(WrittenResults, AreForTheirOwnerUnlessTheFileWasOpenBefore) {
  constexpr fs::perms kOwn = fs::perms::owner_read | fs::perms::owner_write;
  const std::string path = folder_.file("results");
  for (const Writer& writer : writers_) {
    ASSERT_TRUE(writer.write(path));
    EXPECT_EQ(fs::status(path).permissions(), kOwn) << writer.begin;
    fs::permissions(path, kOwn | fs::perms::others_read);
    ASSERT_TRUE(writer.write(path));
    EXPECT_EQ(fs::status(path).permissions(), kOwn | fs::perms::others_read) << writer.begin;
    fs::remove(path);
  }
}

TEST_F(WrittenResults, GoThroughAPipe) {
  const std::string pipe = folder_.file("pipe");
  ASSERT_EQ(::mkfifo(pipe.c_str(), 0600), 0);
  for (const Writer& writer : writers_) {
    const UniqueFd reader(::open(pipe.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
    const Status written = writer.write(pipe);
    EXPECT_TRUE(written) << written.error().message;
    std::string text(64, '\0');
    text.resize(static_cast<std::size_t>(std::max<ssize_t>(0, ::read(reader.get(), text.data(), text.size()))));
    EXPECT_THAT(text, StartsWith(writer.begin));
    EXPECT_TRUE(fs::is_fifo(pipe));
  }
}

TEST_F(WrittenResults, LeaveAPipeOpenUntilThereAreSome) {
  const std::string pipe = folder_.file("pipe");
  ASSERT_EQ(::mkfifo(pipe.c_str(), 0600), 0);
  const UniqueFd reader(::open(pipe.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  for (const char* const option : {"--junit", "--markdown"}) {
    EXPECT_TRUE(requested(option, pipe).check());
    pollfd end{.fd = reader.get(), .events = POLLIN, .revents = 0};
    EXPECT_EQ(::poll(&end, 1, 0), 0) << option;
  }
}

TEST_F(WrittenResults, MakeTheirFolder) {
  for (const Writer& writer : writers_) {
    const std::string file = folder_.file("new/folder/results");
    const Status written = writer.write(file);
    EXPECT_TRUE(written) << written.error().message;
    EXPECT_THAT(read_file(file).value_or("nothing"), StartsWith(writer.begin));
    fs::remove_all(folder_.file("new"));
  }
}

TEST_F(WrittenResults, GoWhereALinkLeads) {
  fs::create_directory(folder_.file("elsewhere"));
  const std::string link = folder_.file("link"), target = folder_.file("elsewhere/target");
  fs::create_symlink("elsewhere/target", link);
  for (const Writer& writer : writers_) {
    for (const bool exists : {false, true}) {
      fs::remove(target);
      if (exists) std::ofstream(target) << "";
      const Status written = writer.write(link);
      EXPECT_TRUE(written) << written.error().message;
      EXPECT_TRUE(fs::is_symlink(link));
      EXPECT_THAT(read_file(target).value_or("nothing"), StartsWith(writer.begin));
    }
  }
}

TEST_F(WrittenResults, ReplaceAFileWhole) {
  const std::string link = folder_.file("link"), target = folder_.file("target");
  std::ofstream(target) << "old";
  fs::create_symlink(target, link);
  std::ifstream reader(target);
  EXPECT_TRUE(write_results(link, "new"));
  std::string before;
  reader >> before;
  EXPECT_EQ(before, "old");
  EXPECT_EQ(read_file(target), "new");
}

// --junit zonequake.db would cost all that was recorded.
TEST_F(WrittenResults, SpareADatabase) {
  const std::string path = folder_.file("zonequake.db"), text = "SQLite format 3, and results";
  std::ofstream(path) << text;
  for (const Writer& writer : writers_) {
    const Status refused = writer.write(path);
    ASSERT_FALSE(refused) << writer.begin;
    EXPECT_EQ(refused.error().code, ErrorCode::kInput);
    EXPECT_EQ(read_file(path), text) << writer.begin;
  }
}

TEST_F(WrittenResults, AreThereAndNotGreenWhenTheCommandIsKilled) {
  for (const char* const option : {"--junit", "--markdown"}) {
    const std::string path = folder_.file(option + 2), whole = path + ".whole";
    for (const std::string& file : {path, whole}) std::ofstream(file) << "of another step\n";
    ResultFiles files = requested(option, path), at_once = requested(option, whole);
    for (const char* const run : {"first", "second"}) {
      for (ResultFiles* const target : {&files, &at_once}) target->add(Error{ErrorCode::kInput, run});
      files.write_so_far();
      EXPECT_THAT(read_file(path).value_or(""), AllOf(HasSubstr(run), HasSubstr("was killed")));
    }
    ASSERT_TRUE(files.write() && at_once.write());
    EXPECT_THAT(read_file(path).value_or("was killed"), testing::Not(HasSubstr("was killed")));
    EXPECT_EQ(fs::file_size(path), fs::file_size(whole)) << "nothing is there twice";
  }
}

// In a process of its own, as a signal stops all that follows.
TEST_F(WrittenResults, SayThatASignalKeptRunsFromBeginning) {
  const auto run_after_signal = [&] {
    const std::stop_token stop = interrupt_token();
    std::raise(SIGTERM);
    while (!stop.stop_requested()) ::usleep(1000);
    const std::string cluster = folder_.file("cluster.toml"), experiment = folder_.file("e.toml"),
                      junit = folder_.file("junit.xml");
    std::ofstream(cluster) << kTwoNodes;
    std::ofstream(experiment) << kCut;
    const test::Called called = test::call_command(
        add_run_command, {"run", experiment, "--cluster", cluster, "--db", folder_.file("db"), "--junit", junit});
    std::fputs(read_file(junit).value_or(called.err).c_str(), stderr);
    fs::remove_all(fs::path(junit).parent_path());
    ::_exit(called.exit_code);
  };
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(run_after_signal(), testing::ExitedWithCode(kExitAborted), "<error .*stopped after 0");
}

TEST_F(WrittenResults, SayWhyNothingWasRun) {
  const std::string junit = folder_.file("junit.xml"), markdown = folder_.file("summary.md");
  const std::vector<std::vector<std::string>> refused{
      {"no-such-experiment"},
      {"--select", "no-such-word"},
      {"--select", "T2-C6", "--select", "T1-C2"},  // only the first fits
      {"t2-c6-etcd-peer-port", "--select", "T2", "--select", "T1"},
      {"--all", "--label", "no-pair"},
      {"--all", "--lease", "a while"}};
  for (const std::vector<std::string>& command : refused) {
    for (const std::string& file : {junit, markdown}) std::ofstream(file) << "of an earlier run\n";
    std::vector<std::string> arguments{"run",     "--cluster", "etcd-3",     "--db",  folder_.file("db"),
                                       "--junit", junit,       "--markdown", markdown};
    arguments.insert(arguments.end(), command.begin(), command.end());
    const test::Called called = test::call_command(add_run_command, arguments);
    EXPECT_EQ(called.exit_code, kExitBadInput);
    EXPECT_THAT(read_file(junit).value_or(""),
                AllOf(StartsWith("<?xml"), HasSubstr(R"(errors="1")"), HasSubstr(command.back())));
    EXPECT_THAT(read_file(markdown).value_or(""),
                AllOf(StartsWith("of an earlier run\n### ❌ "), HasSubstr(command.back())));
  }
}

}  // namespace
}  // namespace zq
