// Checks that guide.toml covers the DC/OS guide, and that the experiments it names exist and quote the guide.
#include "experiments/format/experiment/guide.h"

#include <gmock/gmock.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <set>

#include "controller/systems/files.h"
#include "experiments/format/experiment/experiment.h"

namespace zq {
namespace {

namespace fs = std::filesystem;
using testing::HasSubstr;

const fs::path kExperiments = fs::path(ZQ_SOURCE_DIR) / "experiments";

std::string text_of(const fs::path& path) {
  std::ifstream stream(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(stream), {}};
}

std::string_view without_front_matter(std::string_view text) {
  if (!text.starts_with("---\n")) return text;
  const std::size_t end = text.find("\n---\n", 3);
  return end == std::string_view::npos ? text : text.substr(end + 5);
}

std::string_view trimmed(std::string_view text) {
  while (!text.empty() && (text.front() == ' ' || text.front() == '\r')) text.remove_prefix(1);
  while (!text.empty() && (text.back() == ' ' || text.back() == '\r')) text.remove_suffix(1);
  return text;
}

void split_sentences(std::string_view line, std::vector<std::string>& sentences) {
  for (std::size_t at = line.find(". "); at != std::string_view::npos; at = line.find(". ", at + 1)) {
    const char next = at + 2 < line.size() ? line[at + 2] : ' ';
    if (next != '*' && (next < 'A' || next > 'Z')) continue;
    sentences.emplace_back(trimmed(line.substr(0, at + 1)));
    line = line.substr(at + 2);
    at = 0;
  }
  if (!trimmed(line).empty()) sentences.emplace_back(trimmed(line));
}

// The sentences of the guide's Markdown in their order: without front matter, comments and headings,
// list items without their dash. A full stop, a space and a capital letter (or bold text) end one.
std::vector<std::string> page_sentences(std::string_view markdown) {
  std::vector<std::string> sentences;
  // The note about the guide's source.
  if (const std::size_t end = markdown.find("-->\n"); markdown.starts_with("<!--") && end != std::string_view::npos) {
    markdown = markdown.substr(end + 4);
  }
  markdown = without_front_matter(markdown);
  while (!markdown.empty()) {
    const std::size_t end = std::min(markdown.find('\n'), markdown.size());
    std::string_view line = trimmed(markdown.substr(0, end));
    markdown = markdown.substr(std::min(end + 1, markdown.size()));
    if (line.starts_with("#")) continue;
    if (line.starts_with("- ")) line = trimmed(line.substr(2));
    split_sentences(line, sentences);
  }
  return sentences;
}

GuideIndex shipped_guide() {
  auto guide = load_guide(kExperiments / "guide/guide.toml");
  if (!guide) ADD_FAILURE() << guide.error().message;
  return guide.value_or(GuideIndex{});
}

std::string markdown() { return text_of(kExperiments / "guide/multi-datacenter.md"); }

// Returns the sentences that each experiment of the catalogue quotes.
std::map<std::string, std::vector<std::string>> quotations() {
  std::map<std::string, std::vector<std::string>> result;
  for (const auto& entry : fs::directory_iterator(kExperiments / "catalogue")) {
    const auto experiment = load_experiment(entry.path());
    if (!experiment) {
      ADD_FAILURE() << experiment.error().message;
      continue;
    }
    auto& quoted = result[entry.path().stem()];
    quoted.push_back(experiment->quote);
    for (const Expectation& expectation : experiment->expectations) {
      quoted.push_back(expectation.quote);
    }
  }
  return result;
}

TEST(GuideIndex, HasEachSentenceOnceInItsOrder) {
  const std::vector<std::string> sentences = page_sentences(markdown());
  ASSERT_GT(sentences.size(), 60U);
  const GuideIndex guide = shipped_guide();
  std::vector<std::string> rows = guide.other;
  for (const GuideStatement& statement : guide.statements) rows.push_back(statement.text);
  EXPECT_THAT(rows, testing::UnorderedElementsAreArray(sentences));
  // Some sentences appear twice in the guide, for two topologies.
  auto next = sentences.begin();
  for (const GuideStatement& statement : guide.statements) {
    next = std::find(next, sentences.end(), statement.text);
    ASSERT_NE(next, sentences.end()) << statement.id << " is out of order";
    ++next;
  }
}

TEST(GuideIndex, ExperimentsThatItNamesQuoteTheSentence) {
  const auto quoted = quotations();
  for (const GuideStatement& statement : shipped_guide().statements) {
    for (const std::string& name : statement.experiments) {
      ASSERT_TRUE(quoted.contains(name)) << statement.id << ": no experiment " << name;
      EXPECT_THAT(quoted.at(name), testing::Contains(HasSubstr(statement.text)))
          << name << " does not quote " << statement.id;
    }
  }
}

TEST(GuideIndex, OverviewHasEachCaveatAndMeasuresExpectationsThatExist) {
  const GuideIndex guide = shipped_guide();
  std::set<std::string> caveats, shown;
  for (const GuideStatement& statement : guide.statements) {
    if (statement.kind == "caveat") caveats.insert(statement.id.substr(0, std::string_view("T1-C1").size()));
  }
  for (const OverviewRow& row : guide.overview) {
    shown.insert(row.caveats.begin(), row.caveats.end());
    for (const fs::path source : row.measured_by) {
      const Experiment experiment =
          load_experiment(kExperiments / "catalogue" / source.parent_path() += ".toml").value();
      EXPECT_THAT(row.caveats, testing::Contains(experiment.caveat)) << source;
      EXPECT_THAT(experiment.expectations,
                  testing::Contains(testing::Field(&Expectation::id, source.filename().string())))
          << source;
    }
  }
  EXPECT_EQ(shown, caveats);
}

TEST(GuideIndex, EveryExperimentButTheControlsTriesSomethingAndQuotesVerbatim) {
  std::set<std::string> named;
  for (const GuideStatement& statement : shipped_guide().statements) {
    named.insert(statement.experiments.begin(), statement.experiments.end());
  }
  const std::string text = markdown();
  for (const auto& [name, quoted] : quotations()) {
    if (!name.starts_with("control-") && !name.starts_with("kubernetes-")) {
      EXPECT_TRUE(named.contains(name)) << name;
    }
    for (const std::string& quote : quoted) {
      for (const std::string& sentence : page_sentences(quote)) {
        EXPECT_THAT(text, HasSubstr(sentence)) << name;
      }
    }
  }
}

TEST(GuideIndex, SentencesAreSplitAtFullStopsBeforeCapitals) {
  EXPECT_THAT(page_sentences("---\nt: x\n---\n# Not. This\n- A (e.g. [1](u)) b. C d (e.g., `z`).\n"
                             "**Important:** E. f. **G** h\n"),
              testing::ElementsAre("A (e.g. [1](u)) b.", "C d (e.g., `z`).", "**Important:** E. f.", "**G** h"));
}

TEST(GuideIndex, MistakesAreNamedWithTheirPlace) {
  const auto guide = parse_guide(
      "[[statement]]\nid = \"A\"\ntopology = \"T5\"\nkind = \"caveat\"\ntext = \"x\"\n"
      "[[statement]]\nid = \"A\"\ntopology = \"T1\"\nkind = \"caveat\"\nchecks = [\"P-13\"]\n",
      "p.toml");
  ASSERT_FALSE(guide);
  EXPECT_EQ(guide.error().code, ErrorCode::kInput);
  for (const char* message :
       {"p.toml:3:13: ", "'T5'", "nothing tests statement 'A'", "p.toml:7:", "'P-13'", "'text'"}) {
    EXPECT_THAT(guide.error().message, HasSubstr(message));
  }
}

}  // namespace
}  // namespace zq
