#include "agent/base/text.h"

#include <gtest/gtest.h>

#include <string>

namespace zq {
namespace {

TEST(ToPlainText, LeavesCharactersAsTheyAre) {
  for (const std::string text :
       {"", "plain\n", "größer", "€ 5", "\ta\r\nb", "\u00A0", "\U0010FFFF and \U0001F600"}) {
    EXPECT_EQ(to_plain_text(text), text);
  }
}

TEST(ToPlainText, ReplacesEachByteThatIsOfNone) {
  EXPECT_EQ(to_plain_text("gr\xF6\xDF"
                          "er"),
            "gr\uFFFD\uFFFDer")
      << "Latin-1";
  EXPECT_EQ(to_plain_text("5 \xE2\x82"), "5 \uFFFD\uFFFD") << "cut in the middle";
  EXPECT_EQ(to_plain_text("\xC0\x80"), "\uFFFD\uFFFD") << "longer than it has to be";
  EXPECT_EQ(to_plain_text("\xED\xA0\x80"), "\uFFFD\uFFFD\uFFFD") << "half of a pair of UTF-16";
  EXPECT_EQ(to_plain_text("\xF4\x90\x80\x80"), "\uFFFD\uFFFD\uFFFD\uFFFD") << "beyond the last one";
}

TEST(ToPlainText, LeavesNothingThatATerminalObeys) {
  EXPECT_EQ(to_plain_text("\x1B[2Jfailed\rpassed\x7F\b"),
            "\uFFFD[2Jfailed\uFFFDpassed\uFFFD\uFFFD");
  EXPECT_EQ(to_plain_text("\u009B2J"), "\uFFFD2J") << "the same in one character";
}

}  // namespace
}  // namespace zq
