// `zonequake help` prints pages and sections of the manual. These tests check that every example in them parses, and
// that the lists that come from the code are current.
//
// A fenced block says what it holds: "toml cluster", "toml experiment", "toml gameday", "toml recipe", "toml agent" and
// the like are whole files; "toml cluster part" and the like are fragments; "selectors", "conditions" and "times" have
// one expression on each line. tests/docs/commands_test checks the blocks "sh", "toml agent" and "toml defaults".
#include <gmock/gmock.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <nlohmann/json.hpp>
#include <sstream>

#include "agent/base/json.h"
#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/os/file.h"
#include "controller/cli/reference_commands.h"
#include "controller/platforms/compose/cluster.h"
#include "controller/platforms/kubernetes/current_nodes.h"
#include "controller/platforms/testbed/recipe.h"
#include "controller/run/offline_plan.h"
#include "controller/survive/steps.h"
#include "controller/systems/described/evaluator.h"
#include "controller/systems/files.h"
#include "controller/systems/registry.h"
#include "experiments/format/cluster/cluster_parse.h"
#include "experiments/format/cluster/inventory.h"
#include "experiments/format/experiment/deviations.h"
#include "experiments/format/experiment/experiment_check.h"
#include "experiments/format/experiment/experiment_parse.h"
#include "experiments/format/experiment/presets.h"
#include "experiments/format/gameday/gameday_parse.h"
#include "experiments/format/library.h"
#include "results/diagnosis/diagnosis_text.h"
#include "results/report/table.h"
#include "tests/support/document.h"
#include "tests/support/zonequake.h"
#include "tests/unit/results/results_fixture.h"

namespace zq {
namespace {

using testing::HasSubstr;

struct Snippet {
  std::string topic, kind, text;
  [[nodiscard]] std::string path() const { return "help " + topic; }
};

std::vector<Snippet> snippets() {
  std::vector<Snippet> result;
  for (const HelpTopic& topic : help_topics()) {
    std::istringstream lines(topic.text);
    bool inside = false;
    for (std::string line; std::getline(lines, line);) {
      if (line.starts_with("```")) {
        inside = !inside;
        if (inside) result.push_back({topic.name, line.substr(3), ""});
      } else if (inside) {
        result.back().text += line + "\n";
      }
    }
    EXPECT_FALSE(inside) << "a block of " << topic.name << " does not end";
  }
  return result;
}

std::vector<Snippet> snippets(const std::string& kind) {
  std::vector<Snippet> result = snippets();
  std::erase_if(result, [&](const Snippet& snippet) { return snippet.kind != kind; });
  EXPECT_FALSE(result.empty()) << "no example of " << kind;
  return result;
}

// Returns the lines without their comments.
std::vector<std::string> statements(const Snippet& snippet) {
  std::vector<std::string> result;
  std::istringstream lines(snippet.text);
  for (std::string line; std::getline(lines, line);) {
    line.resize(std::min(line.find(" #"), line.size()));
    line.resize(line.find_last_not_of(' ') + 1);
    if (!line.empty()) result.push_back(line);
  }
  return result;
}

TEST(Help, EveryBlockIsOfAKindThatIsTried) {
  for (const Snippet& snippet : snippets()) {
    EXPECT_THAT(
        snippet.kind,
        testing::AnyOf("toml cluster", "toml cluster part", "toml nodes_from", "toml compose", "toml experiment",
                       "toml experiment part", "toml gameday", "toml gameday part", "toml recipe", "toml deviations",
                       "toml agent", "toml defaults", "selectors", "conditions", "times", "sh", "text presets",
                       "text signals", "text grammar", "text keys", "toml system", "toml system part", "python",
                       "toml definitions", "toml experiment with definitions", "toml zone fault", "toml inventory",
                       "toml failover", "toml provider", "toml library", "text output", "yaml", "js"))
        << snippet.text;
  }
}

TEST(Help, HasEveryPageOfTheReferenceAndEveryTopicOfARelease) {
  std::vector<std::string> pages;
  for (const auto& entry : std::filesystem::directory_iterator(ZQ_SOURCE_DIR "/docs/reference")) {
    pages.push_back(entry.path().stem());
  }
  EXPECT_THAT(names_of(help_topics()), testing::IsSupersetOf(pages));
  for (const std::string_view released :
       split("agent alerts causes check cluster codes compose config deviations experiment explore expressions "
             "failover faults fix gameday glossary groups invariants logs namespaces providers recipe results "
             "services signals steps survive system verdicts why workloads zone-faults",
             ' ')) {
    EXPECT_THAT(names_of(help_topics()), testing::Contains(std::string(released)));
  }
}

TEST(Help, ATopicThatIsASectionHasItsSubsectionsAndNothingElse) {
  const HelpTopic& fix = *std::ranges::find(help_topics(), "fix", &HelpTopic::name);
  EXPECT_EQ(fix.title, "Try the remedy in a copy");
  EXPECT_THAT(fix.text, HasSubstr("\n### "));
  EXPECT_THAT(fix.text, testing::Not(HasSubstr("\n## ")));
  EXPECT_THAT(std::ranges::find(help_topics(), "failover", &HelpTopic::name)->text, HasSubstr(fix.text));
}

TEST(Help, HasAPageForEveryKindOfCause) {
  std::vector<std::string> codes;
  for (int kind = 0; kind <= static_cast<int>(CauseKind::kNoReplacement); ++kind)
    codes.emplace_back(to_string(static_cast<CauseKind>(kind)));
  EXPECT_EQ(names_of(cause_topics()), codes);
}

// The first experiment is for the first cluster, the second for the second.
TEST(Help, WholeFilesFitEachOtherAndCanBePlanned) {
  const auto clusters = snippets("toml cluster");
  const auto experiments = snippets("toml experiment");
  ASSERT_EQ(clusters.size(), experiments.size());
  for (std::size_t i = 0; i < clusters.size(); ++i) {
    const auto cluster = parse_cluster(clusters[i].text, clusters[i].path(), known_kinds());
    ASSERT_TRUE(cluster) << cluster.error().message;
    const auto experiment = parse_experiment(experiments[i].text, experiments[i].path(), known_kinds());
    ASSERT_TRUE(experiment) << experiment.error().message;
    const Status fits = check_against(*experiment, *cluster);
    ASSERT_TRUE(fits) << fits.error().message;
    const auto planned = plan_for_any_leader(*experiment, *cluster, {});
    ASSERT_TRUE(planned) << planned.error().message;
    EXPECT_FALSE(planned->plan.blast.zones_cut.empty());
  }
}

TEST(Help, AFileWithoutNodesTakesThemFromKubernetes) {
  const compose::Container app{.service = "app", .node = "app-1", .owns_network = true};
  EXPECT_TRUE(compose::cluster_of("shop.toml", snippets("toml compose").at(0).text, {}, {app}, {}));
  EXPECT_TRUE(has_nodes_from(snippets("toml nodes_from").at(0).text));
}

TEST(Help, TheInventoryFitsTheRealCluster) {
  Cluster cluster = parse_cluster(snippets("toml cluster").at(1).text, "prod.toml", known_kinds()).value();
  const Status added = add_inventory(snippets("toml inventory").at(0).text, cluster);
  EXPECT_TRUE(added) << added.error().message;
}

TEST(Help, PartsOfClusterFilesAreRead) {
  const std::string whole = snippets("toml cluster").at(0).text;
  // The apps of these parts need a system to run on.
  const std::string system =
      "[[system]]\nname = \"swarm\"\nkind = \"swarm\"\nnodes = \"all\"\nendpoint = \"http://{ip}\"\n";
  for (const Snippet& part : snippets("toml cluster part")) {
    const auto cluster = parse_cluster(whole + system + part.text, part.path(), known_kinds());
    EXPECT_TRUE(cluster) << cluster.error().message << "\n" << part.text;
  }
}

// A part goes before the last phase, so that its faults belong to the phase before that.
TEST(Help, PartsOfExperimentFilesAreRead) {
  const std::string whole = snippets("toml experiment").at(0).text;
  const std::size_t recovery = whole.rfind("[[phase]]");
  for (const Snippet& part : snippets("toml experiment part")) {
    const auto experiment = parse_experiment(whole.substr(0, recovery) + part.text + "\n" + whole.substr(recovery),
                                             part.path(), known_kinds());
    EXPECT_TRUE(experiment) << experiment.error().message << "\n" << part.text;
  }
}

TEST(Help, SharedDefinitionsAreExpanded) {
  const test::TemporaryDirectory folder;
  std::ofstream(folder.file("shared.toml")) << snippets("toml definitions").at(0).text;
  std::ofstream(folder.file("e.toml")) << snippets("toml experiment with definitions").at(0).text;
  const auto experiment = load_experiment(folder.file("e.toml"), known_kinds(), {});
  ASSERT_TRUE(experiment) << experiment.error().message;
  EXPECT_THAT(experiment->expectations.at(0).condition.text(), HasSubstr("{to_zone=b}"));
}

TEST(Help, TheProviderAndItsFailoverArePlanned) {
  const test::TemporaryDirectory folder;
  std::ofstream(folder.file("late-name.toml")) << snippets("toml failover").at(0).text;
  std::ofstream(folder.file("own.toml")) << snippets("toml provider").at(0).text;
  const Cluster gallery = load_cluster(ZQ_SOURCE_DIR "/experiments/clusters/gallery.toml").value();
  const UsedStore store{"db", gallery.nodes.front().name, ServerFacts{StoreProtocol::kPostgres}};
  const auto steps =
      survive_steps(gallery, {.failover = FailoverSpec{.providers = {folder.file("own.toml")}}}, {.found = {{store}}});
  ASSERT_TRUE(steps) << steps.error().message;
  EXPECT_EQ(steps->back().label, "the name moves late");
  EXPECT_TRUE(plan_offline(steps->back().experiment, gallery, {}));
}

TEST(Help, TheLibraryIsRead) {
  const Result<LibrarySpec> library = parse_library(snippets("toml library").at(0).text, "ours.toml");
  ASSERT_TRUE(library) << library.error().message;
  EXPECT_EQ(library->remedies.size(), 2U);
}

TEST(Help, TheZoneFaultIsPlanned) {
  const test::TemporaryDirectory folder;
  std::ofstream(folder.file("own.toml")) << snippets("toml zone fault").at(0).text;
  const Cluster gallery = load_cluster(ZQ_SOURCE_DIR "/experiments/clusters/gallery.toml").value();
  const auto steps = survive_steps(gallery, {.faults = {folder.file("own.toml")}});
  ASSERT_TRUE(steps) << steps.error().message;
  EXPECT_TRUE(plan_offline(steps->front().experiment, gallery, {}));
}

// Parts may begin with keys of the file itself.
TEST(Help, GameDaysAreRead) {
  std::vector<Snippet> wholes = snippets("toml gameday");
  for (Snippet part : snippets("toml gameday part")) {
    part.text = "title = \"Day\"\ncluster = \"c\"\n" + part.text + "[[experiment]]\nrun = \"e\"\n";
    wholes.push_back(std::move(part));
  }
  for (const Snippet& whole : wholes) {
    const auto day = parse_game_day(whole.text, whole.path());
    EXPECT_TRUE(day) << day.error().message << "\n" << whole.text;
  }
}

TEST(Help, RecipesAndDeviationsAreRead) {
  for (const Snippet& snippet : snippets("toml recipe")) {
    const auto recipe = testbed::parse_recipe(snippet.text, snippet.path());
    EXPECT_TRUE(recipe) << recipe.error().message;
  }
  for (const Snippet& snippet : snippets("toml deviations")) {
    const auto deviations = parse_deviations(snippet.text, snippet.path(), known_kinds());
    EXPECT_TRUE(deviations) << deviations.error().message;
  }
}

TEST(Help, SystemFilesCompile) {
  std::vector<std::string> files;
  for (const Snippet& whole : snippets("toml system")) files.push_back(whole.text);
  for (const Snippet& part : snippets("toml system part")) files.push_back(files.at(0) + part.text);
  for (const std::string& text : files) {
    const auto compiled =
        described::parse_system_file(text, "acme.toml").and_then([](const auto& file) { return compile(*file); });
    EXPECT_TRUE(compiled) << compiled.error().message;
  }
}

TEST(Help, ExpressionsAreRead) {
  for (const Snippet& snippet : snippets("selectors")) {
    for (const std::string& line : statements(snippet)) {
      const auto selector = Selector::parse(line, {});
      EXPECT_TRUE(selector) << line << ": " << selector.error().message;
    }
  }
  for (const Snippet& snippet : snippets("conditions")) {
    for (const std::string& line : statements(snippet)) {
      const auto condition = Expression::parse_condition(line, {});
      EXPECT_TRUE(condition) << line << ": " << condition.error().message;
    }
  }
  for (const Snippet& snippet : snippets("times")) {
    for (const std::string& line : statements(snippet)) {
      const auto seconds = Expression::parse_number(line, {});
      EXPECT_TRUE(seconds) << line << ": " << seconds.error().message;
    }
  }
}

TEST(Help, ListsThePresets) {
  std::string lines;
  for (const Preset& preset : presets()) {
    lines += fmt::format("{:<13} rtt {}, {} for {}\n", preset.name, format_duration(preset.rtt),
                         format_rate(preset.bandwidth_bps),
                         preset.cross_section ? "all nodes of a side together" : "each node");
  }
  EXPECT_EQ(snippets("text presets").front().text, lines);
}

constexpr const char* kGeneratedBegin = "<!-- generated from the code by help_test -->";
constexpr const char* kGeneratedEnd = "<!-- end of the generated part -->";

TEST(Help, ListsEverySignalAsItsJsonDoes) {
  const auto listed = e2e::run_to_end({e2e::zonequake(), "help", "signals", "--json"}, std::chrono::seconds(60));
  std::string text, group;
  for (const nlohmann::json& signal : parse_json(listed.out)) {
    const auto name = signal.at("name").get<std::string>();
    const auto labels = signal.at("labels").get<std::vector<std::string>>();
    const std::string family = name.substr(0, name.find('.'));
    if (!group.empty() && family != group) text += '\n';
    group = family;
    text += labels.empty() ? name : fmt::format("{}{{{}}}", name, fmt::join(labels, ", "));
    text += "\n" + hanging("    ", signal.at("meaning").get<std::string>(), 78);
  }
  test::expect_document_has("docs/reference/signals.md", kGeneratedBegin, kGeneratedEnd,
                            "```text signals\n" + text + "```");
}

TEST(Help, ListsEveryCodeAsItsJsonDoes) {
  const auto explained = e2e::run_to_end({e2e::zonequake(), "help", "codes", "--json"}, std::chrono::seconds(60));
  const nlohmann::json codes = parse_json(explained.out);
  ASSERT_TRUE(codes.is_array() && !codes.empty()) << explained.err;
  const std::map<std::string, std::string> headings{{"finding", "Findings"},
                                                    {"expectation", "Expectation results"},
                                                    {"invariant", "Invariants"},
                                                    {"refusal", "Refusals"}};
  std::string text, group;
  std::set<std::string> seen;
  for (const nlohmann::json& code : codes) {
    const auto field = [&](const char* name) { return code.at(name).get<std::string>(); };
    if (field("of") != group) text += fmt::format("## {}\n\n", headings.at(field("of")));
    group = field("of");
    EXPECT_TRUE(seen.insert(field("code")).second) << "twice: " << field("code");
    text += hanging("",
                    fmt::format("**`{}`** ({}): {} **Remedy:** {}", field("code"), field("effect"), field("cause"),
                                field("remedy")),
                    80);
    text += '\n';
  }
  text.pop_back();
  test::expect_document_has("docs/reference/codes.md", kGeneratedBegin, kGeneratedEnd, text);
}

TEST(Help, RendersMarkdownAsPlainText) {
  const HelpTopic topic{"name", "Title",
                        "<!-- hidden -->\n## Part\n**See** [`a`](a.md) and [b](b.md#c), [`[[d]]`](d.md).\n"
                        "```toml\n## [e](f) **g**\n```\n"};
  EXPECT_EQ(render(topic, false), "Title\n\nPart\nSee `a` and b, `[[d]]`.\n  ## [e](f) **g**\n");
}

TEST(Help, LaysOutTablesAndSubheadings) {
  const std::string table = "| Key | [Use](a.md) |\n|---|---|\n| `a` | **one** |\n| | two |\n";
  const std::string shown = "  Key  Use\n  ---  ---\n  `a`  one\n       two\n";
  EXPECT_EQ(render({"name", "Title", table + "### Part\n" + table}, false), "Title\n\n" + shown + "Part\n" + shown);
}

TEST(Help, FitsIntoEightyColumns) {
  for (const HelpTopic& topic : help_topics()) {
    const std::string text = render(topic, false);
    EXPECT_THAT(text, testing::Not(HasSubstr("```")));
    std::istringstream lines(text);
    for (std::string line; std::getline(lines, line);) EXPECT_LE(line.size(), 80U) << line;
  }
  const std::string overview = help_overview(80, false);
  for (const std::string_view line : lines_of(overview)) EXPECT_LE(line.size(), 80U) << line;
  EXPECT_THAT(help_overview(80, true), HasSubstr("\n  \x1b[1mzonequake help cluster "));
}

}  // namespace
}  // namespace zq
