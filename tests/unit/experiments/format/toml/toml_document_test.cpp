#include "agent/toml/toml_document.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

namespace zq {
namespace {

using testing::AllOf;
using testing::Field;
using testing::HasSubstr;
using testing::Le;
using testing::StartsWith;

auto stands_at(std::uint32_t line, std::uint32_t column) {
  return AllOf(Field(&Position::line, line), Field(&Position::column, column));
}

const TomlList& list_of(const TomlValue& document, std::size_t entry = 0) {
  return std::get<TomlList>(std::get<TomlEntries>(document.data).at(entry).value.data);
}

// `count` strings on one line.
std::string long_line(std::size_t count, const std::string& text) {
  std::string line = "a = [";
  for (std::size_t i = 0; i < count; ++i) line += "'" + text + "',";
  return line + "]\n";
}

TEST(TomlPositions, CountCharactersOfSeveralBytesOnce) {
  const auto document = parse_toml("a = ['ä', '日本', \"🦊\", 'end']\n", "file");
  ASSERT_TRUE(document) << document.error().message;
  const TomlList& list = list_of(*document);
  EXPECT_THAT(list[0].position, stands_at(1, 7));
  EXPECT_THAT(list[1].position, stands_at(1, 12));
  EXPECT_THAT(list[2].position, stands_at(1, 18));
  EXPECT_THAT(list[3].position, stands_at(1, 23));
}

TEST(TomlPositions, AreExactLateInALongLine) {
  for (const auto& [text, characters] : {std::pair<std::string, std::uint32_t>{"10.0.0.1", 8}, {"größer", 6}}) {
    const auto document = parse_toml("# first\n" + long_line(10'000, text), "file");
    ASSERT_TRUE(document) << document.error().message;
    const TomlList& list = list_of(*document);
    ASSERT_EQ(list.size(), 10'000U);
    for (std::uint32_t i = 0; i < list.size(); ++i) {
      ASSERT_THAT(list[i].position, stands_at(2, 7 + i * (characters + 3)));
    }
  }
}

TEST(TomlPositions, OfSeveralLinesBeginBehindTheQuotes) {
  const std::string text = "a = ['''\nfirst''', \"\"\"second\"\"\", 'third']\n";
  const auto document = parse_toml(text, "file");
  ASSERT_TRUE(document) << document.error().message;
  const TomlList& list = list_of(*document);
  EXPECT_THAT(list[0].position, stands_at(2, 1));
  EXPECT_THAT(list[1].position, stands_at(2, 14));
  EXPECT_THAT(list[2].position, stands_at(2, 26));
}

TEST(TomlPositions, InsideAStringFollowEscapesAndCharacters) {
  const std::string text = "a = 'x' # é\nb = [\"é\\u00e9\\tz\"]\n";
  const auto document = parse_toml(text, "file");
  ASSERT_TRUE(document) << document.error().message;
  const TomlValue& string = list_of(*document, 1)[0];
  EXPECT_EQ(std::get<std::string>(string.data), "éé\tz");
  const TextIndex index(text);
  EXPECT_THAT(position_in_string(index, string.position, 2), stands_at(2, 8));
  EXPECT_THAT(position_in_string(index, string.position, 4), stands_at(2, 14));
  EXPECT_THAT(position_in_string(index, string.position, 5), stands_at(2, 16));
}

TEST(TomlPositions, CostTheSameHoweverLongTheLine) {
  const auto steps_each = [](std::size_t count) {
    const std::string text = long_line(count, "10.0.0.1");
    const TextIndex index(text);
    EXPECT_TRUE(parse_toml(index, "file"));
    return static_cast<double>(index.steps()) / static_cast<double>(count);
  };
  EXPECT_GT(steps_each(100), 1);
  EXPECT_THAT(steps_each(50'000), Le(2 * steps_each(100)));
}

// "a.a.a", with `count` parts
std::string dotted(std::size_t count) {
  std::string key = "a";
  for (std::size_t i = 1; i < count; ++i) key += ".a";
  return key;
}

// Each level would be a call inside a call, in the library and here.
TEST(TomlDepth, IsLimitedWhateverMakesIt) {
  constexpr std::size_t kCount = 200'000;
  const std::string key = dotted(kCount);
  std::string tables;
  for (std::size_t i = 0; i < kCount; ++i) tables += "{a=";
  for (const std::string& deep : {key + "=1", "[" + key + "]", "[[" + key + "]]", "x=" + std::string(kCount, '['),
                                  "x=" + tables, "x={" + key + "=1}", "x=[{b=1},{" + key + "=1}]"}) {
    for (const std::string before : {"", "[table]\n", "s=\"\"\"two\nlines\"\"\"\"\"\n", "s='''it's''''\n", "s='\\'\n",
                                     "s=\"\\\"\"\n", "# it's\n", "x=['',\"\"]\n"}) {
      SCOPED_TRACE(before + deep.substr(0, 20));
      const auto document = parse_toml(before + deep + "\n", "file");
      ASSERT_FALSE(document);
      EXPECT_EQ(document.error().code, ErrorCode::kInput);
      const auto line = 1 + std::ranges::count(before, '\n');
      const std::string place = "file:" + std::to_string(line) + ":";
      EXPECT_THAT(document.error().message, AllOf(StartsWith(place), HasSubstr("nested more than 256 levels")));
    }
  }
}

TEST(TomlDepth, AddsUpOverKeysInsideEachOther) {
  std::string text = "x=";
  for (int i = 0; i < 200; ++i) text += "{" + dotted(200) + "=";
  const auto document = parse_toml(text + "1" + std::string(200, '}') + "\n", "file");
  ASSERT_FALSE(document);
  EXPECT_THAT(document.error().message, HasSubstr("nested more than 256 levels"));
}

TEST(TomlDepth, IsNotOfWhatStandsSideBySide) {
  std::string text = "numbers = [\n";
  for (int i = 0; i < 1000; ++i) text += "1.5, [2.5], {a.b = 'c'},\n";
  text += "]\ntext = '" + dotted(1000) + std::string(1000, '[') + "'\n# " + dotted(1000) + "\n";
  for (int i = 0; i < 1000; ++i) text += fmt::format("[t{0}.u]\na.b.c = {0}.5\n", i);
  text += "[" + dotted(200) + "]\n" + dotted(200) + " = 1\n";
  const auto document = parse_toml(text, "file");
  EXPECT_TRUE(document) << document.error().message;
}

TEST(TextIndex, FindsWhatIsThere) {
  const std::string text =
      "\xef\xbb\xbf"
      "ab\nü\n";
  const TextIndex index(text);
  EXPECT_EQ(index.text(), "ab\nü\n");
  EXPECT_EQ(index.find(1, 2).offset, 1U);
  EXPECT_EQ(index.find(2, 1).offset, 3U);
  EXPECT_EQ(index.find(2, 2).offset, 5U) << "the newline behind two bytes";
  EXPECT_EQ(index.find(1, 9).offset, 3U) << "the next line, where this one is shorter";
  EXPECT_EQ(index.find(9, 1).offset, text.size() - 3) << "the end, where there is no such line";
}

}  // namespace
}  // namespace zq
