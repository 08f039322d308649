#include "results/report/dump_difference.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace zq {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

TEST(DumpDifference, CountsLinesAndIgnoresTheirOrder) {
  EXPECT_THAT(dump_difference("a\nb\n", "b\na"), IsEmpty());
  EXPECT_THAT(dump_difference("", ""), IsEmpty());
  EXPECT_THAT(dump_difference("b\na\nsame\n", "same\nd\nc\n"), ElementsAre("- a", "- b", "+ c", "+ d"));
  // The same filter twice is one too many.
  EXPECT_THAT(dump_difference("filter\n", "filter\nfilter\n"), ElementsAre("+ filter"));
  EXPECT_THAT(dump_difference("filter\nfilter", "filter"), ElementsAre("- filter"));
}

}  // namespace
}  // namespace zq
