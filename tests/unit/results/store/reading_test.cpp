// Reading results must work without write permission, during writes and on a full disk, and must not change any file.
#include <gmock/gmock.h>
#include <grp.h>
#include <sys/resource.h>
#include <sys/wait.h>

#include <csignal>
#include <fstream>
#include <functional>
#include <map>

#include "results/store/database.h"
#include "results/store/migrations.h"
#include "tests/unit/results/results_fixture.h"

namespace zq {
namespace {

using test::ResultsTest;
using test::TemporaryDirectory;
using testing::HasSubstr;
using testing::SizeIs;

constexpr uid_t kNobody = 65534;

// Returns what a child process finds in the store after `prepare`: "2 runs", or the error.
std::string seen_by(const std::function<void()>& prepare, const std::string& path) {
  int ends[2];
  if (pipe(ends) != 0) return "no pipe";
  const pid_t child = fork();
  if (child == 0) {
    prepare();
    const auto store = Store::open_to_read(path);
    const auto runs = store ? store->runs({}) : std::unexpected<Error>(store.error());
    const std::string text = runs ? fmt::format("{} runs", runs->size()) : "failed: " + runs.error().message;
    _exit(write(ends[1], text.data(), text.size()) < 0 ? 1 : 0);
  }
  close(ends[1]);
  std::string text(4096, '\0');
  const ssize_t length = read(ends[0], text.data(), text.size());
  close(ends[0]);
  waitpid(child, nullptr, 0);
  text.resize(static_cast<std::size_t>(std::max<ssize_t>(length, 0)));
  return text;
}

// The user who runs the tests owns the folder. Root becomes another user; others make the folder
// read-only.
void become_reader(const std::string& folder) {
  if (getuid() != 0) {
    chmod(folder.c_str(), 0555);
    return;
  }
  if (setgroups(0, nullptr) != 0 || setgid(kNobody) != 0 || setuid(kNobody) != 0) _exit(2);
}

// Every write fails, as on a full disk.
void fill_disk() {
  signal(SIGXFSZ, SIG_IGN);
  const rlimit nothing{0, 0};
  setrlimit(RLIMIT_FSIZE, &nothing);
}

std::map<std::string, std::string> contents(const std::string& folder) {
  std::map<std::string, std::string> files;
  for (const auto& entry : std::filesystem::directory_iterator(folder)) {
    std::ifstream file(entry.path(), std::ios::binary);
    files[entry.path().filename()] = std::string(std::istreambuf_iterator<char>(file), {});
  }
  return files;
}

class Reading : public ResultsTest {
 protected:
  // Expects readers without rights and on a full disk to see so many runs, and to change nothing.
  void expect_runs(int count) {
    const std::string folder = std::filesystem::path(path()).parent_path();
    const auto before = contents(folder);
    const std::string expected = fmt::format("{} runs", count);
    EXPECT_EQ(seen_by([&] { become_reader(folder); }, path()), expected);
    chmod(folder.c_str(), 0755);
    EXPECT_EQ(seen_by(fill_disk, path()), expected);
    const auto after = contents(folder);
    EXPECT_TRUE(before == after) << "a reader has changed something";
  }
};

TEST_F(Reading, WorksWhileARunGoesOnAndAfterItsControllerWasKilled) {
  close_store();
  chmod(path().c_str(), 0644);
  while_another_records([&] { expect_runs(1); });
  ASSERT_TRUE(std::filesystem::exists(path() + "-wal"));
  expect_runs(1);
}

TEST_F(Reading, WorksWhenNoProcessHasTheFileOpen) {
  begin();
  close_store();
  EXPECT_THAT(contents(std::filesystem::path(path()).parent_path()), SizeIs(1));
  chmod(path().c_str(), 0644);
  expect_runs(1);
}

TEST_F(Reading, IsForTheOwnerAloneUntilHeOpensTheFile) {
  begin();
  close_store();
  if (getuid() != 0) chmod(path().c_str(), 0);  // only root can become another user
  const std::string folder = std::filesystem::path(path()).parent_path();
  EXPECT_THAT(seen_by([&] { become_reader(folder); }, path()),
              HasSubstr("Permission denied; its owner can grant access with chmod"));
}

TEST_F(Reading, SaysWhatToDoWhereTheNewestIsOutOfReach) {
  begin();
  const TemporaryDirectory copies;
  for (const char* const suffix : {"", "-wal"}) {
    std::filesystem::copy_file(path() + suffix, copies.file("copy.db") + suffix);
    chmod((copies.file("copy.db") + suffix).c_str(), 0644);
  }
  const std::string folder = std::filesystem::path(copies.file("x")).parent_path();
  EXPECT_THAT(seen_by([&] { become_reader(folder); }, copies.file("copy.db")),
              HasSubstr("copy both files to a folder of yours"));
  chmod(folder.c_str(), 0755);
  const auto store = Store::open_to_read(copies.file("copy.db"));
  ASSERT_TRUE(store) << store.error().message;
  EXPECT_THAT(*store->runs({}), SizeIs(1));
}

TEST_F(Reading, IsOfOneMoment) {
  const RunId run = begin();
  const auto reader = Store::open_to_read(path());
  ASSERT_TRUE(reader) << reader.error().message;
  ASSERT_TRUE(store().add_event(run, {1, EventKind::kNote, "", "later"}));
  EXPECT_THAT(*reader->events(run), SizeIs(0));
  EXPECT_THAT(*Store::open_to_read(path())->events(run), SizeIs(1));
}

TEST_F(Reading, NeverMixesOldAndNewOfAFileThatNoProcessHadOpen) {
  begin();
  close_store();
  const auto reader = Store::open_to_read(path());
  ASSERT_TRUE(reader) << reader.error().message;
  EXPECT_THAT(*reader->runs({}), SizeIs(1));
  reopen();
  begin();
  close_store();  // moves the write-ahead log into the file
  const auto runs = reader->runs({});
  ASSERT_FALSE(runs);
  EXPECT_THAT(runs.error().message, HasSubstr("try again"));
}

TEST_F(Reading, MigratesOlderFilesInMemory) {
  const TemporaryDirectory directory;
  const std::string old = directory.file("old file #1?.db");
  {
    const auto database = open_database(old, migrations().first(1));
    ASSERT_TRUE(database) << database.error().message;
    (*database)->exec(
        "INSERT INTO runs (title, caveat, experiment_path, experiment_text, cluster_name, cluster_path, "
        "cluster_text, plan_json, started_wall_ns, started_mono_ns, uncertainty_ns, verdict, "
        "controller_pid, controller_start_ticks, boot_id) "
        "VALUES ('old', '', '', '', '', '', '', '', 1, 1, 1, 'passed', 1, 1, '');"
        "INSERT INTO verdicts (run, position, expectation, page, predicted, verdict, unit, evidence) "
        "VALUES (1, 0, 'apps-run-on', '', '', 'confirmed', '', '')");
  }
  const auto before = contents(std::filesystem::path(old).parent_path());
  const auto store = Store::open_to_read(old);
  ASSERT_TRUE(store) << store.error().message;
  const auto verdicts = store->verdicts(1);
  ASSERT_TRUE(verdicts) << verdicts.error().message;
  ASSERT_THAT(*verdicts, SizeIs(1));
  EXPECT_EQ(verdicts->front().title, "apps run on");
  EXPECT_TRUE(before == contents(std::filesystem::path(old).parent_path()));
}

TEST_F(Reading, ARunWithoutItsControllerIsInterrupted) {
  RunRecord dead = record();
  dead.boot_id = "another";
  const auto run = store().begin_run(dead);
  ASSERT_TRUE(run);
  const auto reader = Store::open_to_read(path());
  ASSERT_TRUE(reader) << reader.error().message;
  EXPECT_EQ(reader->run(*run)->verdict, RunVerdict::kInterrupted);
  EXPECT_THAT(*reader->newly_interrupted(), SizeIs(1));
  EXPECT_THAT(*store().mark_interrupted(), SizeIs(1)) << "the reader has written it down";
}

TEST_F(Reading, RefusesWhatIsNoStore) {
  const TemporaryDirectory directory;
  std::ofstream(directory.file("notes.txt")) << "these are notes, and more than a header long\n";
  EXPECT_EQ(Store::open_to_read(directory.file("notes.txt")).error().code, ErrorCode::kInput);
  EXPECT_EQ(Store::open_to_read(directory.file("missing.db")).error().code, ErrorCode::kInput);
  EXPECT_FALSE(std::filesystem::exists(directory.file("missing.db")));
}

}  // namespace
}  // namespace zq
