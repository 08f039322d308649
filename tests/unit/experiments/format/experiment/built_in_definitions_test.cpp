// Checks that the catalogue defines each expectation and each quotation once, and uses all of its definitions.
#include <gmock/gmock.h>

#include <set>

#include "agent/base/template.h"
#include "agent/base/text.h"
#include "agent/toml/toml_reader.h"
#include "controller/systems/files.h"

namespace zq {
namespace {

class BuiltInDefinitions : public testing::Test {
 protected:
  void SetUp() override {
    for (const auto& [name, path] : shipped_files("catalogue")) {
      const TomlValue file = parse_toml(read_text_file(path).value(), path).value();
      TomlTable root(file, "", report_);
      note("experiment", root);
      for (const TomlTable& table : root.tables("expect")) note("expect", table);
    }
    for (const auto& [name, path] : shipped_files("definitions")) {
      const TomlValue file = parse_toml(read_text_file(path).value(), path).value();
      for (const TomlEntry& kind : std::get<TomlEntries>(file.data)) {
        for (const TomlEntry& entry : std::get<TomlEntries>(kind.value.data)) note_definition(kind.key, entry);
      }
    }
  }

  std::set<std::string> defined_, used_;                    // as "KIND.NAME"
  std::map<std::string, std::vector<std::string>> places_;  // of each written statement and sentence

 private:
  void note_definition(const std::string& kind, const TomlEntry& entry) {
    defined_.insert(kind + "." + entry.key);
    if (kind != "quote") return note(kind, TomlTable(entry.value, "", report_));
    places_[std::get<std::string>(entry.value.data)].push_back(entry.key);
  }

  void note(const std::string& kind, TomlTable table) {
    if (const auto name = table.string("use")) used_.insert(kind + "." + name->value);
    for (const TomlString& name : table.strings("use")) used_.insert(kind + "." + name.value);
    const std::string literal = expand_template(table.optional_text("quote", ""), [&](const Placeholder& quoted) {
      used_.insert(fmt::format("quote.{}", quoted.name));
      return "";
    });
    EXPECT_EQ(trim(literal), "") << table.position().to_string() << ": define the sentence in quotes.toml";
    for (const std::string_view key : kTemporalKeys) {
      if (!table.has(key)) continue;
      std::string statement = fmt::format("{} {}", key, table.optional_text(key, ""));
      for (const char* time : {"within", "for", "tolerate"}) statement += "; " + table.optional_text(time, "");
      places_[statement].push_back(table.position().to_string());
    }
  }

  TomlReport report_{""};  // ignored: `use` is read both as a string and as a list
};

TEST_F(BuiltInDefinitions, AreAllUsed) { EXPECT_THAT(used_, testing::ContainerEq(defined_)); }

TEST_F(BuiltInDefinitions, NoStatementOrSentenceIsWrittenTwice) {
  ASSERT_GT(places_.size(), 100U);
  for (const auto& [text, places] : places_) EXPECT_THAT(places, testing::SizeIs(1)) << text;
}

}  // namespace
}  // namespace zq
