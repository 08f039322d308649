#include "results/compare/selection.h"

#include <gmock/gmock.h>

namespace zq::comparison {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

// Runs 1 to 6, one a day from 2026-12-01 12:00 on.
std::vector<RunRecord> runs() {
  std::vector<RunRecord> all;
  for (RunId id = 6; id >= 1; --id) {  // as the store lists them
    RunRecord run;
    run.id = id;
    run.started_wall_ns = 1'796'126'400'000'000'000 + (id - 1) * 86'400'000'000'000;
    run.labels = {
        {"release", id <= 3 ? "6" : "7"}, {"team", id % 2 == 0 ? "x" : "y"}, {"sites", id == 5 ? "b,c" : "b"}};
    run.versions = {{"etcd", id <= 2 ? "3.4.23" : "3.5.9"}};
    all.push_back(run);
  }
  return all;
}

std::vector<RunId> chosen(std::string_view text) {
  const auto selected = select_runs(text, runs());
  if (!selected) {
    ADD_FAILURE() << selected.error().message;
    return {};
  }
  std::vector<RunId> ids;
  for (const RunRecord& run : *selected) ids.push_back(run.id);
  return ids;
}

std::string refusal(std::string_view text) {
  const auto selected = select_runs(text, runs());
  EXPECT_FALSE(selected) << text;
  return selected ? "" : selected.error().message;
}

TEST(Selection, ByLabelsAndVersions) {
  EXPECT_THAT(chosen("release=7"), ElementsAre(4, 5, 6));
  EXPECT_THAT(chosen("etcd=3.4.23"), ElementsAre(1, 2));
  EXPECT_THAT(chosen(" etcd 3.4.23 "), ElementsAre(1, 2)) << "as the pages print it";
  EXPECT_THAT(chosen("release=6, team = y"), ElementsAre(1, 3));
  EXPECT_THAT(chosen("release=6,team=y"), ElementsAre(1, 3));
  EXPECT_THAT(chosen("sites=b,c,release=7"), ElementsAre(5)) << "a comma may be in a value";
}

TEST(Selection, ByNumbers) {
  EXPECT_THAT(chosen("2"), ElementsAre(2));
  EXPECT_THAT(chosen("2..4"), ElementsAre(2, 3, 4));
  EXPECT_THAT(chosen("6,1..2"), ElementsAre(1, 2, 6));
  EXPECT_THAT(chosen("last:2"), ElementsAre(5, 6));
}

TEST(Selection, ByTime) {
  EXPECT_THAT(chosen("2026-12-02..2026-12-03"), ElementsAre(2, 3));
  EXPECT_THAT(chosen("2026-12-05.."), ElementsAre(5, 6));
  EXPECT_THAT(chosen("..2026-12-02T12:00"), ElementsAre(1, 2));
  EXPECT_THAT(chosen("..2026-12-02T11:59:59Z"), ElementsAre(1));
  EXPECT_THAT(chosen("2026-12-04"), ElementsAre(4));
}

TEST(Selection, SaysWhatThereIsInstead) {
  EXPECT_THAT(refusal("etcd=3.6"), HasSubstr("the values of etcd are 3.4.23; 3.5.9"));
  EXPECT_THAT(refusal("relaese=7"), HasSubstr("did you mean 'release'?"));
  EXPECT_THAT(refusal("release=6,etcd=3.5.9,team=x"), HasSubstr("all of these at once"));
  EXPECT_THAT(refusal("17"), HasSubstr("no run matches '17'"));
  EXPECT_THAT(refusal("newest"), HasSubstr("NAME=VALUE"));
  EXPECT_THAT(refusal("2026-13-01..2026-14-01"), HasSubstr("cannot parse the run selector"));
  EXPECT_THAT(refusal(""), HasSubstr("cannot parse the run selector"));
}

}  // namespace
}  // namespace zq::comparison
