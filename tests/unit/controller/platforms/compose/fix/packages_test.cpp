#include "controller/platforms/compose/fix/packages.h"

#include <gmock/gmock.h>
#include <sys/stat.h>

#include <fstream>

#include "controller/systems/client_libraries.h"
#include "tests/unit/results/results_fixture.h"

namespace zq::compose {
namespace {

using namespace std::string_literals;
using testing::ElementsAre;
using testing::IsEmpty;

// A folder that looks like that of a process in /proc.
class ProcessInContainer : public testing::Test {
 protected:
  void runs(const std::string& executable, const std::string& arguments, const std::string& in = "/") {
    std::filesystem::create_directories(folder_ / "root" / in.substr(1));
    std::filesystem::create_directories(folder_ / "fd");
    std::filesystem::create_symlink(executable, folder_ / "exe");
    std::filesystem::create_symlink(in, folder_ / "cwd");
    std::ofstream(folder_ / "cmdline") << arguments;
  }

  std::filesystem::path place_of(const std::string& path) const {
    const std::filesystem::path outside = folder_ / "root" / path.substr(1);
    std::filesystem::create_directories(outside.parent_path());
    return outside;
  }
  void has(const std::string& path, const std::string& text = "") const { std::ofstream(place_of(path)) << text; }
  void maps(const std::string& path) const {
    std::ofstream(folder_ / "maps", std::ios::app) << "7f00-7f01 r--p 00000000 00:2d 42    " << path << "\n";
  }

  [[nodiscard]] std::vector<std::string> found() const {
    std::vector<std::string> names;
    for (const UsedLibrary& library : libraries_of_process(ProcessFiles(folder_), load_client_libraries({}).value()))
      names.push_back(library.spec.name + " " + library.version + (library.is_loaded ? " loaded" : ""));
    return names;
  }

  test::TemporaryDirectory temporary_;
  const std::filesystem::path folder_ = std::filesystem::path(temporary_.file("any")).parent_path();
};

TEST_F(ProcessInContainer, HasTheJarsThatAreOpenOrInsideItsOwn) {
  runs("/opt/java/bin/java", "java\0-jar\0app.jar"s, "/app");
  std::filesystem::create_symlink("/lib/org.postgresql.postgresql-42.7.3.jar", folder_ / "fd/7");
  std::filesystem::create_symlink("/lib/jedis-mock-1.0.jar", folder_ / "fd/8");
  has("/app/app.jar", "PK\1\2\0BOOT-INF/lib/HikariCP-5.1.0.jarPK\1\2\0BOOT-INF/lib/not-lettuce-core-6.0.jarPK"s);
  EXPECT_THAT(found(), ElementsAre("hikaricp 5.1.0 loaded", "pgjdbc 42.7.3 loaded"));
}

TEST_F(ProcessInContainer, HasTheNodeModulesNearestToItsScript) {
  runs("/usr/bin/node", "node\0/usr/bin/shop\0start"s);
  has("/usr/lib/shop/bin/main.js");
  std::filesystem::create_symlink("/usr/lib/shop/bin/main.js", place_of("/usr/bin/shop"));
  has("/usr/lib/shop/node_modules/pg/package.json", R"({"version": "8.11.3"})");
  has("/usr/lib/shop/node_modules/.pnpm/node_modules/ioredis/package.json", R"({"version": "5.4.1\u001b[2J"})");
  has("/usr/lib/node_modules/pg/package.json", R"({"version": "7.0.0"})");
  has("/opt/other/node_modules/mysql2/package.json", R"({"version": "3.0.0"})");
  EXPECT_THAT(found(), ElementsAre("ioredis 5.4.1", "node-postgres 8.11.3"));
}

TEST_F(ProcessInContainer, HasThePythonPackagesBesideItsCompiledModules) {
  runs("/usr/local/bin/python3.13", "gunicorn: worker");
  const std::string packages = "/venv/lib/python3.13/site-packages/";
  for (const char* const name : {"psycopg2_binary-2.9.9.dist-info", "SQLAlchemy-2.0.30.dist-info",
                                 "asyncpg-0.29.0.dist-info", "redis_lock-1.0.dist-info"})
    has(packages + name + "/METADATA");
  maps(packages + "psycopg2_binary.libs/libpq-e8a033dd.so.5.16");
  EXPECT_THAT(found(), ElementsAre("asyncpg 0.29.0", "libpq  loaded", "psycopg 2.9.9 loaded", "sqlalchemy 2.0.30"));
}

TEST_F(ProcessInContainer, HasThePythonPackageThatComesFirstOnItsPath) {
  runs("/usr/bin/python3.11", "/venv/bin/python\0app.py"s);
  has("/venv/lib/python3.11/site-packages/psycopg2_binary-2.9.13.dist-info/METADATA");
  has("/usr/lib/python3/dist-packages/psycopg2-2.9.5.egg-info");
  EXPECT_THAT(found(), ElementsAre("psycopg 2.9.13"));
}

TEST_F(ProcessInContainer, HasThePythonPackagesOfItsEnvironmentWithoutAnyCompiledModule) {
  runs("/usr/bin/python3.11", "/venv/bin/python\0app.py"s);
  has("/venv/lib/python3.11/site-packages/redis-4.3.4.egg-info");
  EXPECT_THAT(found(), ElementsAre("redis-py 4.3.4"));
}

TEST_F(ProcessInContainer, CannotLeadOutOfItsRootOrMakeTheSearchWait) {
  runs("/usr/bin/node", "node", "/app");
  std::ofstream(folder_ / "secret.json") << R"({"version": "6.6.6"})";
  std::filesystem::create_symlink(folder_ / "secret.json", place_of("/app/node_modules/pg/package.json"));
  std::filesystem::create_symlink("../../../../secret.json", place_of("/app/node_modules/knex/package.json"));
  ASSERT_EQ(::mkfifo(place_of("/app/node_modules/ioredis/package.json").c_str(), 0600), 0);
  has("/usr/bin/node", "\177ELF and nothing else");
  EXPECT_THAT(found(), IsEmpty());
}

TEST_F(ProcessInContainer, ThatHasEndedHasNothing) { EXPECT_THAT(found(), IsEmpty()); }

// Go's linker writes such a section, so this test program passes for a Go program.
[[gnu::used, gnu::retain, gnu::section(".go.buildinfo")]] constexpr char kModulesOfGoProgram[] =
    "\xff Go "
    "buildinf:\npath\tshop\ndep\tgithub.com/jackc/pgx/v5\tv5.7.1\th1:x\ndep\tgithub.com/lib/pq-extras\tv1.0.0\th1:y\n";

TEST(OwnProcess, HasTheModulesInItsGoSection) {
  const std::vector<LibrarySpec> known = load_client_libraries({}).value();
  std::vector<UsedLibrary> found = libraries_of_process(ProcessFiles("/proc/self"), known);
  std::erase_if(found,
                [](const UsedLibrary& library) { return library.spec.packages.front().kind != PackageKind::kGo; });
  ASSERT_EQ(found.size(), 1U);
  EXPECT_EQ(found[0].spec.title + " " + found[0].version, "pgx 5.7.1");
}

TEST(LibraryFile, ReportsEachMistake) {
  const Result<LibrarySpec> library = parse_library(R"(title = "x"
ports = ["pg"]
remedy = [{ repairs = "silense", parameters = { a = "1&b=2" } }])",
                                                    "x.toml");
  ASSERT_FALSE(library);
  for (const char* const mistake : {"needs 'jar'", "must have numbers", "silence", "may have only letters", "'cost'"})
    EXPECT_THAT(library.error().message, testing::HasSubstr(mistake));
}

}  // namespace
}  // namespace zq::compose
