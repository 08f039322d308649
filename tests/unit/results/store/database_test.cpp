#include "results/store/database.h"

#include <gmock/gmock.h>
#include <sqlite3.h>

#include <fstream>
#include <thread>

#include "results/store/logs.h"
#include "results/store/migrations.h"
#include "results/store/store.h"
#include "tests/unit/results/results_fixture.h"

namespace zq {
namespace {

using test::TemporaryDirectory;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

TEST(StoreFile, OtherFilesAreLeftAlone) {
  const TemporaryDirectory directory;
  std::ofstream(directory.file("notes.txt")) << "these are notes, and more than a header long\n";
  const auto text = Store::open(directory.file("notes.txt"));
  ASSERT_FALSE(text);
  EXPECT_EQ(text.error().code, ErrorCode::kInput);
  {
    SQLite::Database other(directory.file("other.db"), SQLite::OPEN_READWRITE | SQLite::OPEN_CREATE);
    other.exec("CREATE TABLE songs (name TEXT)");
  }
  const auto songs = Store::open(directory.file("other.db"));
  ASSERT_FALSE(songs);
  EXPECT_EQ(songs.error().code, ErrorCode::kInput);
  EXPECT_THAT(songs.error().message, HasSubstr("another program"));
  EXPECT_FALSE(std::filesystem::exists(directory.file("other.db-wal")));
  for (auto* const open : {&Store::open, &Store::open_to_read}) {
    EXPECT_THAT(open(directory.file("")).error().message, HasSubstr("is a folder"));
  }
  const auto nowhere = Store::open(directory.file("no/such/dir.db"));
  ASSERT_FALSE(nowhere);
  EXPECT_EQ(nowhere.error().code, ErrorCode::kInput);
}

TEST(StoreFile, ANewerSchemaIsRefusedAndUntouched) {
  const TemporaryDirectory directory;
  const std::string path = directory.file("newer.db");
  ASSERT_TRUE(Store::open(path));
  {
    SQLite::Database newer(path, SQLite::OPEN_READWRITE);
    newer.exec(fmt::format("PRAGMA user_version = {}", migrations().size() + 1));
  }
  const auto opened = Store::open(path);
  ASSERT_FALSE(opened);
  EXPECT_EQ(opened.error().code, ErrorCode::kRefused);
  EXPECT_THAT(opened.error().message, HasSubstr("newer zonequake"));
}

TEST(StoreFile, AddingRecordsWaitsForAnotherWriter) {
  const TemporaryDirectory directory;
  const std::string path = directory.file("shared.db");
  auto store = Store::open(path);
  ASSERT_TRUE(store);
  const auto run = store->begin_run(RunRecord());
  ASSERT_TRUE(run);
  SQLite::Database other(path, SQLite::OPEN_READWRITE);
  other.exec("BEGIN IMMEDIATE");
  const auto end_other = [](void* writer, int /*tries*/) {
    return static_cast<SQLite::Database*>(writer)->tryExec("COMMIT") == SQLITE_OK ? 1 : 0;
  };
  sqlite3_busy_handler(store->database().getHandle(), end_other, &other);
  EXPECT_TRUE(put_logs(*store, *run, {.excerpts = {{.node = "a1", .source = "app.log"}}}));
  sqlite3_busy_handler(store->database().getHandle(), nullptr, nullptr);
}

TEST(StoreFile, ANegativeSchemaIsDamage) {
  const TemporaryDirectory directory;
  const std::string path = directory.file("damaged.db");
  ASSERT_TRUE(Store::open(path));
  SQLite::Database(path, SQLite::OPEN_READWRITE).exec("PRAGMA user_version = -1000000");
  for (auto* const open : {&Store::open, &Store::open_to_read}) {
    const auto opened = open(path);
    ASSERT_FALSE(opened);
    EXPECT_EQ(opened.error().code, ErrorCode::kInput);
  }
}

TEST(StoreFile, MigratesStepByStepAndWholeOrNotAtAll) {
  const TemporaryDirectory directory;
  const std::string path = directory.file("old.db");
  const auto version_of = [](SQLite::Database& database) {
    return database.execAndGet("PRAGMA user_version").getInt();
  };
  const std::array<std::string_view, 3> versions{
      "CREATE TABLE runs (id INTEGER PRIMARY KEY) STRICT; INSERT INTO runs VALUES (7);",
      "ALTER TABLE runs ADD COLUMN title TEXT NOT NULL DEFAULT 'old';",
      "CREATE TABLE extra (run INTEGER); INSERT INTO no_such_table VALUES (1);"};
  ASSERT_TRUE(open_database(path, std::span(versions).first(1)));
  {
    const auto second = open_database(path, std::span(versions).first(2));
    ASSERT_TRUE(second) << second.error().message;
    EXPECT_EQ(version_of(**second), 2);
    EXPECT_EQ((*second)->execAndGet("SELECT title FROM runs WHERE id = 7").getString(), "old");
  }
  EXPECT_FALSE(open_database(path, versions));
  const auto kept = open_database(path, std::span(versions).first(2));
  ASSERT_TRUE(kept) << kept.error().message;
  EXPECT_EQ(version_of(**kept), 2);
  EXPECT_FALSE((*kept)->tableExists("extra"));
}

TEST(StoreFile, IsCopiedBeforeAMigrationAndStaysIfThatFails) {
  const TemporaryDirectory directory;
  const std::string path = directory.file("old.db"), copy = path + ".schema-1";
  const std::array<std::string_view, 2> versions{"CREATE TABLE runs (id INTEGER); INSERT INTO runs VALUES (7);",
                                                 "DELETE FROM runs;"};
  const auto runs_in = [&](const std::string& file) {
    return open_database(file, std::span(versions).first(1)).value()->execAndGet("SELECT count(*) FROM runs").getInt();
  };
  ASSERT_EQ(runs_in(path), 1);
  ASSERT_TRUE(open_snapshot(path, versions));
  ASSERT_TRUE(std::filesystem::create_directory(copy)) << "reading needs no copy";
  EXPECT_FALSE(open_database(path, versions));
  EXPECT_EQ(runs_in(path), 1);
  std::filesystem::remove(copy);
  ASSERT_TRUE(open_database(path, versions));
  ASSERT_TRUE(std::filesystem::exists(copy));
  EXPECT_EQ(runs_in(copy), 1);
}

TEST(StoreFile, OpensWithTheSettingsItReliesOn) {
  const TemporaryDirectory directory;
  const auto database = open_database(directory.file("x.db"), migrations());
  ASSERT_TRUE(database) << database.error().message;
  EXPECT_EQ((*database)->execAndGet("PRAGMA journal_mode").getString(), "wal");
  EXPECT_EQ((*database)->execAndGet("PRAGMA foreign_keys").getInt(), 1);
  EXPECT_EQ((*database)->execAndGet("PRAGMA user_version").getInt(), static_cast<int>(migrations().size()));
  EXPECT_EQ((*database)
                ->execAndGet("SELECT count(*) FROM pragma_table_list WHERE schema = 'main' "
                             "AND strict = 0 AND name NOT LIKE 'sqlite_%'")
                .getInt(),
            0);
}

TEST(StoreFile, SeveralMayOpenANewFileAtOnce) {
  const TemporaryDirectory directory;
  std::vector<std::thread> threads;
  std::vector<std::string> errors(8);
  for (std::string& error : errors) {
    threads.emplace_back([&] {
      auto store = Store::open(directory.file("shared.db"));
      if (!store) {
        error = store.error().message;
        return;
      }
      RunRecord run;
      run.title = "x";
      if (const auto begun = store->begin_run(run); !begun) error = begun.error().message;
    });
  }
  for (std::thread& thread : threads) thread.join();
  EXPECT_THAT(errors, testing::Each(IsEmpty()));
  const auto store = Store::open(directory.file("shared.db"));
  ASSERT_TRUE(store);
  EXPECT_THAT(*store->runs({}), SizeIs(8));
}

}  // namespace
}  // namespace zq
