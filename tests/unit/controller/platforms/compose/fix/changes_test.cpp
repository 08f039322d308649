#include "controller/platforms/compose/fix/changes.h"

#include <gmock/gmock.h>

#include <fstream>

#include "controller/platforms/compose/cluster.h"
#include "controller/platforms/compose/fix/override_file.h"
#include "tests/unit/results/results_fixture.h"

namespace zq::compose {
namespace {

using testing::ElementsAre;
using testing::Field;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

TEST(UrlWithSettings, KeepsAllElseOfEachForm) {
  const std::map<std::string, std::string> changed{
      {"jdbc:postgresql://db/shop", "jdbc:postgresql://db/shop?t=5"},
      {"postgres://u:p@db/shop?sslmode=disable", "postgres://u:p@db/shop?sslmode=disable&t=5"},
      {"postgres://db/shop?t=60&at=1", "postgres://db/shop?t=5&at=1"},
      {"postgres://db/shop?user=ann@example.com", "postgres://db/shop?user=ann@example.com&t=5"},
      {"redis://db?", "redis://db?t=5"},
      {"u:Blue?Horse@tcp(db:3306)/shop", "u:Blue?Horse@tcp(db:3306)/shop?t=5"},
      {"host=db password='a b'", "host=db password='a b' t=5"}};
  for (const auto& [url, expected] : changed) EXPECT_EQ(with_settings(url, {{"t", "5"}}), expected);
}

class ProjectToFix : public testing::Test {
 protected:
  void has_variables(const nlohmann::json& variables) {
    nlohmann::json model{{"name", "shop"}};
    for (const char* const service : {"web", "db", "stats"})
      model["services"][service] = {{"image", "any"}, {"networks", {{"default", nullptr}}}};
    model["services"]["web"]["environment"] = variables;
    cluster_ = cluster_of("compose.yaml", "name = \"shop\"\n[compose]\nfiles = [\"compose.yaml\"]\n",
                          {.files = {folder_ / "compose.yaml"}, .model = model.dump()}, planned_containers(model), {})
                   .value();
  }

  [[nodiscard]] std::vector<FixChange> next(const std::vector<FixChange>& tried = {}) const {
    const LibrarySpec driver{.name = "driver", .urls = {"postgres://"}, .remedies = {remedy_}};
    const FixNeed need{remedy_.repairs, "web-1", "db-1", {{.node = "web-1", .service = "web", .spec = driver}}};
    return next_changes(cluster_, std::vector{need, need}, tried);
  }

  test::TemporaryDirectory temporary_;
  const std::filesystem::path folder_ = std::filesystem::path(temporary_.file("any")).parent_path();
  LibraryRemedy remedy_{.parameters = {{"timeout", "5"}}};
  Cluster cluster_;
};

TEST_F(ProjectToFix, ChangesOnlyTheUrlsOfThatStoreAndLibrary) {
  has_variables(
      {{"DB", "postgres://db/shop"}, {"STATS", "postgres://stats/shop"}, {"ADMIN", "http://db/"}, {"NONE", nullptr}});
  EXPECT_THAT(next(), ElementsAre(FixChange{FixWay::kUrl, "web", "DB", remedy_.parameters}));
  apply_changes(next(), cluster_);
  EXPECT_THAT(cluster_.compose()->model, testing::AllOf(HasSubstr("db/shop?timeout=5"), HasSubstr("stats/shop\"")));
}

TEST_F(ProjectToFix, TakesAUserOrADatabaseForNoHost) {
  has_variables({{"STATS", "postgres://db:db@stats/db"}});
  EXPECT_THAT(next(), ElementsAre(Field(&FixChange::way, FixWay::kKernelTimers)));
}

TEST_F(ProjectToFix, GoesOnFromOutsideAndThenGivesUp) {
  has_variables({{"DB", "postgres://db/shop"}});
  std::vector<FixChange> tried = next();
  EXPECT_THAT(next(tried), ElementsAre(Field(&FixChange::way, FixWay::kKernelTimers)));
  tried.append_range(next(tried));
  EXPECT_THAT(next(tried), IsEmpty());
}

TEST_F(ProjectToFix, UsesAVariableOrStandsInForCodeWithoutAUrl) {
  has_variables({{"DB_HOST", "db"}});
  EXPECT_THAT(next(), ElementsAre(Field(&FixChange::stands_in, true)));
  remedy_.repairs = ClientFlaw::kOldPrimary;
  EXPECT_THAT(next(), ElementsAre(Field(&FixChange::way, FixWay::kOldPrimaryCloses)));
  EXPECT_EQ(override_file(cluster_, next()).text, "");
  remedy_.variables = {{"PRIMARY", "true"}};
  EXPECT_THAT(override_file(cluster_, next()).text, HasSubstr("environment:\n      PRIMARY: \"true\"\n"));
}

TEST_F(ProjectToFix, GetsAnOverrideWhoseSecretsAreReferences) {
  has_variables({{"DB", "postgres://shop:k7$$Qx2w9@db/shop"}});
  const OverrideFile unnamed = override_file(cluster_, next());
  EXPECT_THAT(unnamed.text, HasSubstr(R"(DB: "postgres://shop:${WEB_DB_SECRET:?}@db/shop?timeout=5")"));
  EXPECT_THAT(unnamed.unset, ElementsAre("WEB_DB_SECRET"));

  std::ofstream(folder_ / ".env") << "export DB_PASSWORD='k7$Qx2w9'\n";
  EXPECT_THAT(override_file(cluster_, next()).text, HasSubstr("shop:${DB_PASSWORD:?}@db"));
  EXPECT_THAT(override_file(cluster_, next()).unset, IsEmpty());

  std::ofstream(folder_ / ".env") << "URL='postgres://shop:k7$Qx2w9@db/shop'\n";
  EXPECT_THAT(override_file(cluster_, next()).text,
              testing::AllOf(HasSubstr("${URL}?timeout=5"), Not(HasSubstr("Qx2"))));
}

TEST_F(ProjectToFix, IsRefusedWhileItRuns) {
  has_variables({});
  EXPECT_TRUE(check_can_change(cluster_));
  cluster_.testbed->compose->is_attached = true;
  EXPECT_FALSE(check_can_change(cluster_));
  EXPECT_FALSE(check_can_change(Cluster()));
}

}  // namespace
}  // namespace zq::compose
