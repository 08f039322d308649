// Credentials of a system are used and occur nowhere: not in the database, an export, a plan, nor
// in anything printed.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "tests/e2e/bare_experiments.h"
#include "tests/e2e/http_on_socket.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

using std::chrono::seconds;
using testing::HasSubstr;

constexpr const char* kPassword = "correct-horse-battery";
constexpr const char* kCredentials = "probe:correct-horse-battery";
constexpr const char* kEncoded = "cHJvYmU6Y29ycmVjdC1ob3JzZS1iYXR0ZXJ5";  // base64 of it

// Answers as an etcd with a single member does, but only requests with the right credentials.
class GuardedEtcd {
 public:
  explicit GuardedEtcd(const std::string& path)
      : server_(listen_on(path), [this](const std::string& request) { return answer(request); }) {}

  [[nodiscard]] int let_in() const { return let_in_; }
  [[nodiscard]] int turned_away() const { return turned_away_; }

 private:
  std::pair<int, std::string> answer(const std::string& request) {
    const bool known = request.find(std::string("Authorization: Basic ") + kEncoded + "\r\n") != std::string::npos;
    ++(known ? let_in_ : turned_away_);
    // An answer that repeats what it was sent must not carry it into the store either.
    return {known ? 200 : 401, R"({"header":{"member_id":"1"},"leader":"1","version":"3.4.23","health":"true",)"
                               R"("raftTerm":"2","raftIndex":"9","members":[{"ID":"1","name":"a1"}],"echo":")" +
                                   std::string(known ? kEncoded : "") + R"("})"};
  }

  std::atomic<int> let_in_{0};
  std::atomic<int> turned_away_{0};
  HttpOnSocket server_;  // comes last, as its thread uses the other members
};

struct Folder {
  Folder() {
    std::string pattern = (std::filesystem::temp_directory_path() / "zq-guarded-XXXXXX").string();
    path = ::mkdtemp(pattern.data());
  }
  Folder(const Folder&) = delete;
  Folder& operator=(const Folder&) = delete;
  ~Folder() {
    std::error_code ignored;
    std::filesystem::remove_all(path, ignored);
  }
  std::string path;
};

std::string read_all(const std::filesystem::path& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}

void expect_no_secret(const std::string& text, const std::string& where) {
  for (const char* secret : {kPassword, kEncoded})
    EXPECT_EQ(text.find(secret), std::string::npos) << secret << " is in " << where;
}

std::string system_table(const std::string& socket, const std::string& credentials) {
  return "\n[[system]]\nname = \"guarded\"\nkind = \"etcd\"\nnodes = \"zone:a\"\nendpoint = "
         "\"unix:" +
         socket + "\"\ncredentials = \"" + credentials + "\"\n";
}

TEST(Credentials, AreUsedAndOccurNowhere) {
  const Folder folder;
  const std::string& dir = folder.path;
  const std::string socket = dir + "/etcd.sock";
  std::ofstream(dir + "/secret") << kCredentials << "\n";
  const GuardedEtcd etcd(socket);
  Workspace work("bare-3-zones.toml",
                 [&](std::string& text) { text += system_table(socket, "file:" + dir + "/secret"); });
  const std::string experiment = work.file("cut.toml", partition_experiment("6s"));
  const auto plan =
      run_to_end({zonequake(), "plan", experiment, "--cluster", work.cluster_file(), "--json"}, seconds(30));
  expect_no_secret(plan.out + plan.err, "the plan");
  const auto done = run_to_end(work.run_command(experiment), seconds(120));
  EXPECT_EQ(done.exit_code, 0) << done.out << done.err;
  EXPECT_GT(etcd.let_in(), 0);
  EXPECT_EQ(etcd.turned_away(), 0);
  expect_no_secret(done.out + done.err, "what the run printed");
  for (const std::vector<std::string>& command : std::vector<std::vector<std::string>>{
           {"show", "last"}, {"report", "last", "--format", "json"}, {"report", "last", "--output", "-"}}) {
    std::vector<std::string> argv{zonequake(), "--db", work.db()};
    argv.insert(argv.begin() + 1, command.begin(), command.end());
    const auto printed = run_to_end(argv, seconds(30));
    EXPECT_EQ(printed.exit_code, 0) << printed.err;
    EXPECT_THAT(printed.out, HasSubstr("Zone b is cut off"));
    expect_no_secret(printed.out + printed.err, command.front());
  }
  std::size_t files = 0;
  for (const char* suffix : {"", "-wal", "-shm"}) {
    const std::string path = work.db() + suffix;
    if (!std::filesystem::exists(path)) continue;
    ++files;
    expect_no_secret(read_all(path), path);
  }
  EXPECT_GT(files, 0U);
  // The record still says where they were.
  EXPECT_THAT(value_of(work.store().run(1)).cluster_text, HasSubstr("credentials = \"file:" + dir + "/secret\""));
}

TEST(Credentials, MissingOnesAreSaidBeforeAnythingIsTouched) {
  Workspace work("bare-3-zones.toml",
                 [&](std::string& text) { text += system_table("/nowhere.sock", "env:ZQ_NO_SUCH_CREDENTIALS"); });
  const std::string experiment = work.file("cut.toml", partition_experiment("6s"));
  const auto done = run_to_end(work.run_command(experiment), seconds(60));
  EXPECT_EQ(done.exit_code, 64) << done.out << done.err;
  EXPECT_THAT(done.err, HasSubstr("credentials of system 'guarded': the environment variable "
                                  "ZQ_NO_SUCH_CREDENTIALS"));
}

}  // namespace
}  // namespace zq::e2e
