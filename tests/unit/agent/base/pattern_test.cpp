#include "agent/base/pattern.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace zq {
namespace {

using testing::HasSubstr;

bool matches(const std::string& pattern, const std::string& text) {
  const auto compiled = Pattern::compile(pattern);
  EXPECT_TRUE(compiled) << compiled.error().message;
  return compiled && compiled->matches(text);
}

TEST(Pattern, MatchesWholeTexts) {
  EXPECT_TRUE(matches("a[12]|b.*", "a2"));
  EXPECT_TRUE(matches("a[12]|b.*", "b-7"));
  EXPECT_FALSE(matches("a[12]", "a12"));
}

TEST(Pattern, EndsNoProgramWhateverTheTextAndThePatternAre) {
  const std::string text(200'000, 'a');
  EXPECT_TRUE(matches(".*", text));
  EXPECT_TRUE(matches("(a|b)*x?", text));
  EXPECT_FALSE(matches("((a*)*)*b", text));
  const std::string deep = std::string(450, '(') + "a" + std::string(450, ')');
  EXPECT_TRUE(matches(deep, "a"));
}

TEST(Pattern, SaysWhatIsWrongWithOne) {
  EXPECT_THAT(Pattern::compile("(b").error().message, HasSubstr("'(b' is not a regular expression"));
  EXPECT_FALSE(Pattern::compile("(a)\\1"));
  EXPECT_FALSE(Pattern::compile("(a{1000}){1000}"));
  EXPECT_THAT(Pattern::compile(std::string(1001, 'a')).error().message, HasSubstr("at most 1000"));
}

}  // namespace
}  // namespace zq
