#include "agent/base/json.h"

#include <gtest/gtest.h>

#include <string>

namespace zq {
namespace {

std::string nested(int levels) {
  return std::string(static_cast<std::size_t>(levels), '[') + std::string(static_cast<std::size_t>(levels), ']');
}

TEST(Json, OfAnyDepthEndsNoProgram) {
  EXPECT_FALSE(parse_json(nested(kDeepestJson)).is_discarded());
  EXPECT_TRUE(parse_json(nested(kDeepestJson + 1)).is_discarded());
  EXPECT_TRUE(parse_json(nested(1'000'000)).is_discarded());
  std::string objects;
  for (int i = 0; i < 60'000; ++i) objects += "{\"a\":";
  EXPECT_TRUE(parse_json(objects).is_discarded());
}

TEST(Json, BracketsInStringsAreNoDepth) {
  const std::string brackets(10'000, '[');
  const auto value = parse_json("[\"\\\"" + brackets + "\\\\\", [\"" + brackets + "\"]]");
  ASSERT_TRUE(value.is_array());
  EXPECT_EQ(value.at(1).at(0), brackets);
  // Many beside each other are none either.
  std::string list = "[0";
  for (int i = 0; i < 10'000; ++i) list += ",[{}]";
  EXPECT_EQ(parse_json(list + "]").size(), 10'001U);
}

TEST(Json, NoStringOrKeyMovesATerminal) {
  for (const std::string command : {"\\u001b", "\\r", "\\b", "\x7F", "\u009B", "\\u009b"}) {
    EXPECT_EQ(parse_json("[{\"a" + command + "\": [\"" + command + "z\", 1]}]"),
              parse_json(R"([{"a\uFFFD": ["\uFFFDz", 1]}])"))
        << command;
  }
  EXPECT_EQ(parse_json(R"("a\tb\n\"\u00b5s")"), "a\tb\n\"\u00b5s");
  EXPECT_EQ(parse_exact_json(R"("\u001b")"), "\x1B");
}

TEST(Json, WhatIsNoneIsDiscarded) {
  for (const char* text : {"", "[", "]", "{\"a\"}", "\"", "\"\\", "nul", "[1] 2", "\xff"}) {
    EXPECT_TRUE(parse_json(text).is_discarded()) << text;
  }
}

}  // namespace
}  // namespace zq
