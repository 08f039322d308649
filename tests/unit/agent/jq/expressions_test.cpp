#include "agent/jq/expressions.h"

#include <gmock/gmock.h>

namespace zq {
namespace {

using testing::HasSubstr;

// Returns the result as JSON, or the error.
std::string jq_result(const std::string& expression, const std::string& input = "null") {
  const auto result = Jq("", {expression}).evaluate(expression, input);
  return result ? result->dump() : "error: " + result.error().message;
}

TEST(Jq, AnExpressionHasOneResultOrNone) {
  EXPECT_EQ(jq_result(".a + 1  # a comment", R"({"a":1})"), "2");
  EXPECT_EQ(jq_result("empty"), "null");
  EXPECT_EQ(jq_result("halt"), "null");
  EXPECT_THAT(jq_result("repeat(1)"), HasSubstr("several results"));
  EXPECT_EQ(jq_result("true, error(\"late\")"), "error: late");
  EXPECT_THAT(jq_result(".a", "5"), HasSubstr("Cannot index number"));
}

TEST(Jq, AddedFunctions) {
  EXPECT_EQ(jq_result(R"(map(is("a", "b")))", R"(["b","c",null])"), "[true,false,null]");
  EXPECT_EQ(jq_result("map(seconds)", R"(["1m30s","250ms","soon"])"), "[90,0.25,null]");
  EXPECT_EQ(jq_result(R"([metric("up", "up{a=\"1\"}", "down")])",
                      R"("# HELP up 7\nset_up 3\nup 1e2\nup{a=\"1\"} 5 1700\n")"),
            "[100,5,null]");
}

TEST(Jq, HasNoEnvironmentAndCannotReadLaterRequests) {
  EXPECT_EQ(jq_result("[env, $ENV]"), "[{},{}]");
  EXPECT_THAT(jq_result("input"), HasSubstr("error"));
}

TEST(Jq, AnExpressionThatExceedsALimitIsAbandonedAndTheOthersGoOn) {
  for (const std::string greedy : {"until(false; .)", R"("x" | until(false; . + .))",
                                   "def f: 1 + f; f", R"("x" * 20000000)"}) {
    const std::string expression = "if . then " + greedy + " else 0 end";
    Jq jq("", {expression, "not"});
    EXPECT_EQ(jq.evaluate(expression, "false").value(), 0);
    for (const char* const input : {"true", "false"}) {
      const auto result = jq.evaluate(expression, input);
      ASSERT_FALSE(result) << greedy;
      EXPECT_EQ(result.error().code, ErrorCode::kRefused) << greedy;
    }
    EXPECT_EQ(jq.evaluate("not", "true").value(), false) << greedy;
  }
}

TEST(Jq, LocatesAMistake) {
  EXPECT_FALSE(Jq("def f: 1;", {"f"}).check().value());
  const Jq::Mistake typo = Jq("def f:\n 1;", {"f", ".a\n| lenght"}).check().value().value();
  EXPECT_EQ(std::tuple(typo.expression, typo.offset, typo.message),
            std::tuple(1U, 5U, "lenght/0 is not defined"));
  const Jq::Mistake syntax = Jq("def f: );", {"."}).check().value().value();
  EXPECT_EQ(std::tuple(syntax.expression, syntax.offset), std::tuple(std::nullopt, 7U));
}

}  // namespace
}  // namespace zq
