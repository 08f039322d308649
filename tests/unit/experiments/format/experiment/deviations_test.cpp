#include "experiments/format/experiment/deviations.h"

#include <gmock/gmock.h>

#include <algorithm>
#include <filesystem>
#include <regex>

#include "controller/systems/files.h"
#include "controller/systems/registry.h"

namespace zq {
namespace {

using testing::HasSubstr;

TEST(Deviations, VersionsAreComparedNumberByNumber) {
  const auto deviations = parse_deviations(
      "[[deviation]]\nid = \"A\"\nsystem = \"marathon\"\nversions = \"1.4.0..1.8.194\"\n"
      "experiments = [\"x\"]\nexpectation = \"e\"\nnote = \"n\"\n"
      "instead = { eventually = \"sum(app.answers) > replicas\", within = \"10s\", for = \"2s\" }\n"
      "[[deviation]]\nid = \"B\"\nsystem = \"swarm\"\nversions = \"17.06..\"\n"
      "experiments = [\"x\"]\nexpectation = \"e\"\nnote = \"n\"\n"
      "instead = { always = \"sum(app.answers) > replicas\" }\n",
      "d.toml", known_kinds());
  ASSERT_TRUE(deviations) << deviations.error().message;
  const AffectedVersions& range = deviations->front().versions;
  for (const char* inside : {"1.4", "1.4.0", "1.8.193", "1.7.216", "1.8.2-SNAPSHOT"}) {
    EXPECT_TRUE(range.contains(inside)) << inside;
  }
  for (const char* outside : {"1.3.9", "1.8.194", "1.8.1940", "1.10", "2", "", "unknown"}) {
    EXPECT_FALSE(range.contains(outside)) << outside;
  }
  EXPECT_EQ(deviations->front().instead.hold, std::chrono::seconds(2));
  EXPECT_TRUE(deviations->back().versions.contains("20.10.24+dfsg1"));
  EXPECT_FALSE(deviations->back().versions.contains("1.13.1"));
}

std::string deviation(const std::string& id, const std::string& expectation, const std::string& versions) {
  return "[[deviation]]\nid = \"" + id + "\"\nsystem = \"marathon\"\nversions = \"" + versions +
         "\"\nexperiments = [\"x\"]\nexpectation = \"" + expectation +
         "\"\nnote = \"n\"\ninstead = { always = \"sum(app.answers) > replicas\" }\n";
}

TEST(Deviations, AFixCanComeInSeveralLinesOfReleases) {
  const auto deviations = parse_deviations(deviation("A", "e", "..1.4.9, 1.5.0..1.5.2"), "d.toml", known_kinds());
  ASSERT_TRUE(deviations) << deviations.error().message;
  const AffectedVersions& versions = deviations->front().versions;
  for (const char* inside : {"1.3", "1.4.8", "1.5.0", "1.5.1"}) {
    EXPECT_TRUE(versions.contains(inside)) << inside;
  }
  for (const char* outside : {"1.4.9", "1.4.13", "1.5.2", "1.6.0"}) {
    EXPECT_FALSE(versions.contains(outside)) << outside;
  }
}

TEST(Deviations, OneBugCanRefuteSeveralExpectationsAndEachOnce) {
  const std::string first = deviation("A", "e", "1..2");
  EXPECT_TRUE(parse_deviations(first + deviation("A", "f", "1..2"), "d.toml", known_kinds()));
  const auto twice = parse_deviations(first + deviation("A", "e", "2..3"), "d.toml", known_kinds());
  ASSERT_FALSE(twice);
  EXPECT_THAT(twice.error().message, HasSubstr("duplicate deviation 'A of e'; the first is on line 2"));
}

TEST(Deviations, BadInputIsNamedWithItsPlace) {
  struct Case {
    const char* text;
    const char* message;
  };
  for (const Case& test_case : {
           Case{"versions = \"1.4\"", "'1.4' is not a version range"},
           Case{"versions = \"..\"", "'..' is not a version range"},
           Case{"versions = \"1.x..2\"", "'1.x..2' is not a version range"},
           Case{"versions = \"2..1.9\"", "no version is in '2..1.9'"},
           Case{"versions = \"1..2, 3\"", "'3' is not a version range"},
           Case{"versions = \"1..2, \"", "'' is not a version range"},
           Case{"system = \"maraton\"", "did you mean 'marathon'?"},
           Case{"experiments = []", "names no experiment"},
           Case{"instead = { always = \"1 > 0\", never = \"1 > 0\" }", "'always' and 'never' in one"},
           Case{"instead = { eventually = \"sum(app.answers) > 1\" }", "'within'"},
           Case{"instead = { always = \"sum(app.answer) > 1\" }", "there is no signal 'app.answer'"},
           Case{"sytem = \"swarm\"", "'sytem'"},
       }) {
    const auto refused =
        parse_deviations(std::string("[[deviation]]\n") + test_case.text + "\n", "d.toml", known_kinds());
    ASSERT_FALSE(refused) << test_case.text;
    EXPECT_EQ(refused.error().code, ErrorCode::kInput);
    EXPECT_THAT(refused.error().message, HasSubstr("d.toml:"));
    EXPECT_THAT(refused.error().message, HasSubstr(test_case.message));
  }
}

// Names of selections that the text uses: "{zone!=cut, source=scheduler}" -> cut.
std::vector<std::string> selections_in(const std::string& text) {
  static const std::regex kPlace("(?:zone|node|seen_by)!?=([a-z-]+)");
  std::vector<std::string> names;
  for (std::sregex_iterator at(text.begin(), text.end(), kPlace), end; at != end; ++at) {
    names.push_back((*at)[1]);
  }
  return names;
}

// A deviation names existing expectations and selections, and differs from the expectation.
TEST(Deviations, ShippedOnesFitTheCatalogue) {
  const std::filesystem::path folder = ZQ_SOURCE_DIR "/experiments";
  const auto deviations = load_deviations(folder / "guide/deviations.toml");
  ASSERT_TRUE(deviations) << deviations.error().message;
  ASSERT_FALSE(deviations->empty());
  for (const Deviation& deviation : *deviations) {
    for (const std::string& name : deviation.experiments) {
      SCOPED_TRACE(deviation.id + " of " + name);
      const auto experiment = load_experiment(folder / "catalogue" / (name + ".toml"));
      ASSERT_TRUE(experiment) << experiment.error().message;
      const auto& all = experiment->expectations;
      const auto expected = std::ranges::find(all, deviation.expectation, &Expectation::id);
      ASSERT_NE(expected, all.end());
      const bool same = expected->temporal == deviation.instead.temporal &&
                        expected->condition.text() == deviation.instead.condition.text() &&
                        expected->within.has_value() == deviation.instead.within.has_value() &&
                        (!expected->within || expected->within->text() == deviation.instead.within->text());
      EXPECT_FALSE(same);
      for (const std::string& selection : selections_in(deviation.instead.condition.text())) {
        EXPECT_NE(std::ranges::find(experiment->select, selection, &NamedSelector::name), experiment->select.end())
            << selection;
      }
    }
  }
}

}  // namespace
}  // namespace zq
