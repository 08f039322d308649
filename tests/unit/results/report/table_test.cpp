#include "results/report/table.h"

#include <gmock/gmock.h>

#include <cstdio>
#include <cstdlib>

namespace zq {
namespace {

using testing::ElementsAre;

TEST(Wrap, BreaksAtBlanksAndInsideWordsOnlyWhenItMust) {
  EXPECT_THAT(wrap("one two three", 7), ElementsAre("one two", "three"));
  EXPECT_THAT(wrap("abcdefghij k", 4), ElementsAre("abcd", "efgh", "ij k"));
  EXPECT_THAT(wrap("within 12 s, 3 zones", 9), ElementsAre("within", "12 s, 3", "zones"));
  EXPECT_THAT(wrap("a\nb", 10), ElementsAre("a", "b"));
  EXPECT_THAT(wrap("", 10), ElementsAre(""));
  EXPECT_THAT(wrap("äöü äöü", 3), ElementsAre("äöü", "äöü"));
  EXPECT_THAT(wrap("ééééé", 2), ElementsAre("éé", "éé", "é"));
  EXPECT_THAT(wrap("x", 0), ElementsAre("x"));
  EXPECT_THAT(wrap("app.answers{app=web,node=b1,zone=b}", 30), ElementsAre("app.answers{app=web,node=b1,", "zone=b}"));
}

TEST(Hanging, KeepsFurtherLinesBelowTheFirst) {
  EXPECT_EQ(hanging("name  ", "one two three", 13), "name  one two\n      three\n");
  EXPECT_EQ(hanging("", "", 10), "\n");
}

TEST(Fold, LeavesShortLinesAndLetsLongOnesGoOnBelowTheirText) {
  EXPECT_EQ(
      fold("n1 n2\n  ok    gate: loaded\n  lost  netem: not in this kernel\n\n      ! two words\nnote: all of it\n",
           20),
      "n1 n2\n"
      "  ok    gate: loaded\n"
      "  lost  netem: not\n"
      "        in this\n"
      "        kernel\n"
      "\n"
      "      ! two words\n"
      "note: all of it\n");
  EXPECT_EQ(fold("      ! some more words\nnote: all of the words\n", 16),
            "      ! some\n"
            "        more\n"
            "        words\n"
            "note: all of the\n"
            "  words\n");
  EXPECT_EQ(fold("It may not run now\n", 12), "It may not\n   run now\n");
}

TEST(TableText, AlignsAndLeavesNoBlanksAtLineEnds) {
  Table table;
  table.add({{"Name", "a"}, {"Count", 7}, {"Note", ""}});
  table.add({{"Name", "long name"}, {"Count", 1234567}, {"Note", "é"}});
  EXPECT_EQ(table.render(80, false),
            "  Name         Count  Note\n"
            "  ---------  -------  ----\n"
            "  a                7\n"
            "  long name  1234567  é\n");
}

TEST(TableText, WrapsTheWidestColumnsToFit) {
  Table table;
  table.add({{"A", "short"}, {"B", "a text that is far too long for the table"}, {"N", 123456789}});
  EXPECT_EQ(table.render(36, false),
            "  A      B                         N\n"
            "  -----  ----------------  ---------\n"
            "  short  a text that is    123456789\n"
            "         far too long for\n"
            "         the table\n");
}

// People copy and search names and numbers.
TEST(TableText, BreaksNoNameOrNumberToFit) {
  Table table;
  table.add({{"Name", "t1-c2-agent-zone-partitioned"}, {"N", 12345678901234567890U}, {"Text", "it is cut off"}});
  EXPECT_EQ(table.render(62, false),
            "  Name                                             N  Text\n"
            "  ----------------------------  --------------------  --------\n"
            "  t1-c2-agent-zone-partitioned  12345678901234567890  it is\n"
            "                                                      cut off\n");
}

TEST(TableText, BreaksWhatIsLongerThanAnyNameWhenNothingElseHelps) {
  Table table;
  table.add({{"A", std::string(50, 'a')}, {"B", "one two three four"}});
  EXPECT_EQ(table.render(62, false), "  A" + std::string(51, ' ') + "B\n  " + std::string(50, '-') + "  --------\n  " +
                                         std::string(50, 'a') + "  one two\n" + std::string(54, ' ') + "three\n" +
                                         std::string(54, ' ') + "four\n");
  Table alone;
  alone.add({{"A", std::string(50, 'a')}});
  EXPECT_EQ(alone.render(42, false),
            "  A\n  " + std::string(40, '-') + "\n  " + std::string(40, 'a') + "\n  " + std::string(10, 'a') + "\n");
}

TEST(TableText, TitlesOfNumbersAreWrappedNumbersAreNot) {
  Table table;
  table.add({{"Dropped at all nodes", 1234567890}, {"B", "x"}});
  EXPECT_EQ(table.render(15, false),
            "  Dropped at  B\n"
            "   all nodes\n"
            "  ----------  -\n"
            "  1234567890  x\n");
}

TEST(TableText, RowsThatFitInNoWayArePartedIntoLinesNotWords) {
  Table table;
  table.add({{"Name", "t1-c2-agent-zone-partitioned"}, {"Count", 12345678901234567890U}, {"Note", ""}});
  table.add({{"Name", "b"}, {"Count", 7}, {"Note", "one two three four five six seven eight"}});
  EXPECT_EQ(table.render(40, false),
            "  Name t1-c2-agent-zone-partitioned\n"
            "    Count 12345678901234567890\n"
            "  Name b   Count 7\n"
            "    Note one two three four five six\n"
            "         seven eight\n");
}

TEST(TableText, ColoursCellsNotPadding) {
  EXPECT_EQ(Table().render(80, true), "");
  Table table;
  table.add({{"A", "x", Style::kGood}, {"B", "y"}});
  EXPECT_EQ(table.render(80, true),
            "  \x1b[1mA\x1b[0m  \x1b[1mB\x1b[0m\n"
            "  \x1b[2m-\x1b[0m  \x1b[2m-\x1b[0m\n"
            "  \x1b[32mx\x1b[0m  y\n");
}

TEST(TerminalWidth, FollowsColumnsIfItMakesSense) {
  ASSERT_EQ(setenv("COLUMNS", "72", 1), 0);
  EXPECT_EQ(terminal_width(), 72U);
  ASSERT_EQ(setenv("COLUMNS", "wide", 1), 0);
  EXPECT_GE(terminal_width(), 40U);
  ASSERT_EQ(unsetenv("COLUMNS"), 0);
}

TEST(TerminalWidth, AFileHasNone) {
  std::FILE* const file = std::tmpfile();
  ASSERT_NE(file, nullptr);
  EXPECT_EQ(terminal_width(fileno(file)), kWholeLines);
  std::fclose(file);
  Table table;
  table.add({{"A", std::string(500, 'a') + " b"}, {"B", "c"}});
  EXPECT_EQ(table.render(kWholeLines, false), "  A" + std::string(503, ' ') + "B\n  " + std::string(80, '-') +
                                                  std::string(424, ' ') + "-\n  " + std::string(500, 'a') + " b  c\n");
}

}  // namespace
}  // namespace zq
