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
                      R"("# HELP up 7\nset_up 3\nup 25e-1\nup{a=\"1\"} 5 1700\n")"),
            "[2.5,5,null]");
}

TEST(Jq, HasNoEnvironmentAndCannotReadLaterRequests) {
  EXPECT_EQ(jq_result("[env, $ENV]"), "[{},{}]");
  EXPECT_THAT(jq_result("input"), HasSubstr("error"));
}

TEST(Jq, StopsWhenAnExpressionExceedsALimit) {
  for (const std::string greedy :
       {"until(false; .)", R"("x" | until(false; . + .))", "def f: 1 + f; f", R"("x" * 20000000)"}) {
    Jq jq("", {greedy, "not"});
    EXPECT_EQ(jq.evaluate("not", "true").value(), false);
    const auto result = jq.evaluate(greedy, "true");
    ASSERT_FALSE(result) << greedy;
    EXPECT_EQ(result.error().code, ErrorCode::kRefused) << greedy;
    EXPECT_FALSE(jq.evaluate("not", "true")) << greedy;
  }
}

TEST(Jq, ManySlowEvaluationsExceedTheLimitTogether) {
  const std::string slow = "last(range(500000))";
  Jq jq("", {slow});
  int done = 0;
  while (done < 200 && jq.evaluate(slow, "null")) ++done;
  EXPECT_THAT(done, testing::AllOf(testing::Gt(0), testing::Lt(200)));
}

TEST(Jq, LocatesAMistake) {
  EXPECT_FALSE(Jq("def f: 1;", {"f"}).check().value());
  const Jq::Mistake typo = Jq("def f:\n 1;", {"f", ".a\n| lenght"}).check().value().value();
  EXPECT_EQ(std::tuple(typo.expression, typo.offset, typo.message), std::tuple(1U, 5U, "lenght/0 is not defined"));
  const Jq::Mistake syntax = Jq("def f: );", {"."}).check().value().value();
  EXPECT_EQ(std::tuple(syntax.expression, syntax.offset), std::tuple(std::nullopt, 7U));
}

}  // namespace
}  // namespace zq
