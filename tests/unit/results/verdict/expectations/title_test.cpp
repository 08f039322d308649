// Checks that every expectation of the catalogue states what its title says. For each title, titles/*.toml has a run
// in which the title is true, and counterexamples that were written from the title alone. The judge must confirm the
// first and refute all others. synthetic_run.h describes the cluster and the notation of changes.
#include <gtest/gtest.h>

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <map>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "agent/toml/toml_document.h"
#include "agent/toml/toml_reader.h"
#include "controller/systems/files.h"
#include "tests/unit/results/verdict/expectations/synthetic_run.h"

namespace zq::test {
namespace {

constexpr const char* kTitlesFolder = ZQ_SOURCE_DIR "/tests/unit/results/verdict/expectations/titles/";
constexpr const char* kCatalogueFolder = ZQ_SOURCE_DIR "/experiments/catalogue/";

// One [[case]] of titles/*.toml.
struct TitleCase {
  std::string truth;
  std::map<std::string, std::string> counterexamples;  // by name; each applies on top of `truth`
};

template <class T>
T must_succeed(Result<T> result) {
  if (!result) throw std::runtime_error(result.error().message);
  return std::move(*result);
}

// Returns the names of the folder's TOML files, without the extension.
std::vector<std::string> toml_files_in(const std::string& folder) {
  std::vector<std::string> names;
  for (const auto& entry : std::filesystem::directory_iterator(folder)) {
    if (entry.path().extension() == ".toml") names.push_back(entry.path().stem());
  }
  std::ranges::sort(names);
  return names;
}

// Calls `read` with each [[key]] of the file in titles/. Throws if the file has anything else.
template <class Reader>
void read_title_tables(const std::string& name, const char* key, const Reader& read) {
  const std::string path = kTitlesFolder + name + ".toml";
  const std::string text = must_succeed(read_text_file(path));
  const TomlValue document = must_succeed(parse_toml(text, path));
  TomlReport report(text);
  TomlTable root(document, "the file", report);
  for (TomlTable& table : root.tables(key)) {
    read(table);
    table.finish();
  }
  root.finish();
  if (!report.empty()) throw std::runtime_error(report.status().error().message);
}

// Replaces each number by "#", so that titles that differ only in a number share a case.
std::string title_pattern(const std::string& title) {
  std::string pattern;
  for (const char c : title) {
    if (std::isdigit(static_cast<unsigned char>(c)) == 0) {
      pattern += c;
    } else if (!pattern.ends_with('#')) {
      pattern += '#';
    }
  }
  return pattern;
}

std::map<std::string, TitleCase> read_title_cases() {
  std::map<std::string, TitleCase> cases;
  for (const std::string& name : toml_files_in(kTitlesFolder)) {
    if (name == "clusters") continue;
    read_title_tables(name, "case", [&](TomlTable& table) {
      const TitleCase title_case{table.optional_text("true", "changes"), table.scalars("false")};
      if (title_case.counterexamples.empty()) table.add_missing("false", "a counterexample");
      for (const TomlString& title : table.strings("titles")) {
        if (cases.emplace(title.value, title_case).second) continue;
        table.report().add(title.position, "'{}' has another case", title.value);
      }
    });
  }
  return cases;
}

ClusterLayout read_cluster_layout(const std::string& name, const Experiment& experiment) {
  ClusterLayout layout;
  read_title_tables("clusters", "cluster", [&](TomlTable& table) {
    const auto only = table.strings("for");
    const auto selections = table.scalars("select");
    const auto settings = table.scalars("set");
    const bool applies = std::ranges::any_of(only, [&](const TomlString& entry) {
      return entry.value == name || entry.value == experiment.needs.masters_in;
    });
    if (!only.empty() && !applies) return;
    for (const auto& [key, value] : selections) layout["select " + key] = value;
    for (const auto& [key, value] : settings) layout[key] = value;
  });
  return layout;
}

Experiment load_from_catalogue(const std::string& name) {
  return must_succeed(load_experiment(kCatalogueFolder + name + ".toml"));
}

void check_title(SyntheticRun& run, const Expectation& expectation, const TitleCase& its_case) {
  const std::string subject = expectation.id + ", \"" + expectation.title + "\"";
  const Verdict truth = run.judge_after(expectation, its_case.truth);
  EXPECT_TRUE(truth.kind == VerdictKind::kConfirmed)
      << subject << ": " << to_string(truth.kind) << " where the title is true: " << truth.evidence;
  for (const auto& [name, changes] : its_case.counterexamples) {
    const Verdict verdict = run.judge_after(expectation, its_case.truth + ";" + changes);
    EXPECT_TRUE(verdict.kind == VerdictKind::kRefuted)
        << subject << ": " << to_string(verdict.kind) << " by the counterexample " << name << ": " << verdict.evidence;
  }
}

TEST(CatalogueTitles, AreConfirmedWhereTrueAndRefutedByEachCounterexample) {
  const auto cases = read_title_cases();
  std::set<std::string> used;
  for (const std::string& name : toml_files_in(kCatalogueFolder)) {
    SCOPED_TRACE(name);
    const Experiment experiment = load_from_catalogue(name);
    SyntheticRun run(experiment, read_cluster_layout(name, experiment));
    for (Expectation expectation : experiment.expectations) {
      const auto found = cases.find(title_pattern(expectation.title));
      if (found == cases.end()) {
        ADD_FAILURE() << "the title \"" << expectation.title << "\" has no counterexample; write one "
                      << "from the title alone, as a [[case]] in " << kTitlesFolder;
        continue;
      }
      used.insert(found->first);
      std::vector<std::string> phases = std::exchange(expectation.among, {});
      if (phases.empty()) phases.push_back(expectation.during);
      for (const std::string& phase : phases) {
        expectation.during = phase;
        check_title(run, expectation, found->second);
      }
    }
  }
  for (const auto& [title, its_case] : cases) {
    EXPECT_TRUE(used.contains(title)) << "no expectation has the title \"" << title << "\"";
  }
}

}  // namespace
}  // namespace zq::test
