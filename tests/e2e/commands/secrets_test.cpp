// Tests that no secret of a cluster file appears in any output or file of a run.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <random>

#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

using std::chrono::seconds;
using ::testing::HasSubstr;

std::string content(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

class Secrets : public ::testing::Test {
 protected:
  // Returns a new random secret at each call.
  std::string secret() {
    constexpr std::string_view kLetters = "abcdefghjkmnpqrstuvwxyzABCDEFGHJKLMNPQRSTUVWXYZ23456789";
    std::string& secret = secrets_.emplace_back();
    while (secret.size() < 20) secret += kLetters[random_() % kLetters.size()];
    return secret;
  }
  void expect_none_in(const std::string& text, const std::string& what) const {
    EXPECT_FALSE(text.empty()) << what;
    for (const std::string& secret : secrets_) EXPECT_EQ(text.find(secret), std::string::npos) << what;
  }

 private:
  std::random_device random_;
  std::vector<std::string> secrets_;
};

TEST_F(Secrets, OfAClusterFileAreInNothingThatARunLeaves) {
  const std::string file = testing::TempDir() + "zq-e2e-secret-" + std::to_string(::getpid());
  std::ofstream(file) << secret() << '\n';
  ::setenv("ZQ_E2E_SECRET", secret().c_str(), 1);
  // The hook prints all that it was given, and the user's service fails from then on.
  const std::string mark = file + ".failed";
  const std::string hook = "[\"/bin/sh\", \"-c\", \"touch " + mark +
                           "; echo $PW $0 $*\", \"env:ZQ_E2E_SECRET\", \"--key=file:" + file +
                           "\", \"-U\", \"admin\", \"-P\", \"env:ZQ_E2E_SECRET\"]";
  const std::string added =
      "\n[[hook]]\nname = \"power\"\nrun = " + hook + "\nundo = " + hook + "\nenv = { PW = \"file:" + file +
      "\" }\n[[signal]]\nname = \"shop\"\nkind = \"measurement\"\nhttp = \"http://127.0.0.1:1/health\"\n"
      "credentials = \"env:ZQ_E2E_SECRET\"\n[[service]]\nname = \"orders\"\nrate = 20\ncommand = "
      "[\"/bin/sh\", \"-c\", \"[ ! -e " +
      mark + " ] || { echo $0 >&2; exit 1; }\", \"env:ZQ_E2E_SECRET\"]\n";
  Workspace work("bare-3x2.toml", [&](std::string& text) { text += added; });
  const std::string experiment = work.file("e.toml", R"(title = "Secrets"
caveat = "T1-C1"
[limits]
quorum_loss = true
abort_if = "max(orders.ok) == 0 for 3s"
[[phase]]
name = "baseline"
lasts = "3s"
[[phase]]
name = "off"
lasts = "20s"
[[phase.fault]]
kind = "hook"
hook = "power"
nodes = "node:a1"
[[phase]]
name = "recovery"
lasts = "3s"
[[expect]]
id = "healed"
during = "recovery"
eventually = "min(net.reachable) == 1"
within = "3s"
)");
  const std::string junit = work.file("junit.xml", ""), summary = work.file("summary.md", "");
  const auto done = run_to_end(work.run_command(experiment, {"--junit", junit, "--markdown", summary}), seconds(120));
  ::unsetenv("ZQ_E2E_SECRET");
  std::filesystem::remove(file);
  std::filesystem::remove(mark);
  EXPECT_EQ(done.exit_code, 3) << done.out << done.err;  // the reason of abort_if quotes the command
  EXPECT_THAT(done.out, HasSubstr("orders"));
  const std::vector<ProcessRecord> steps = *work.store().processes(1);
  ASSERT_EQ(steps.size(), 2U);
  EXPECT_THAT(steps[0].output, HasSubstr("[redacted] [redacted] --key=[redacted] -U admin -P"));
  EXPECT_THAT(steps[0].undo, HasSubstr("env:ZQ_E2E_SECRET --key=file:" + file));

  expect_none_in(done.out + done.err, "the run's output");
  expect_none_in(content(junit), "JUnit");
  expect_none_in(content(summary), "Markdown");
  for (const auto& entry : std::filesystem::directory_iterator(std::filesystem::path(work.db()).parent_path())) {
    const std::string path = entry.path();
    if (path.starts_with(work.db())) expect_none_in(content(path) + ".", path);
  }
  for (const std::vector<std::string>& command : {std::vector<std::string>{"show", "last", "--all"},
                                                  {"show", "last", "--json"},
                                                  {"report", "last", "--format", "json"},
                                                  {"report", "last", "--output", "-"}}) {
    std::vector<std::string> argv{zonequake()};
    argv.insert(argv.end(), command.begin(), command.end());
    argv.insert(argv.end(), {"--db", work.db()});
    const auto shown = run_to_end(argv, seconds(30));
    EXPECT_EQ(shown.exit_code, 0) << shown.err;
    expect_none_in(shown.out, command.front());
  }
}

}  // namespace
}  // namespace zq::e2e
