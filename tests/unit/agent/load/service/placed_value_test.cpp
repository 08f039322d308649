#include "agent/load/service/journey/placed_value.h"

#include <gmock/gmock.h>

namespace zq {
namespace {

class PlacedValuesTest : public testing::Test {
 protected:
  static std::string outcome(const Result<std::string>& text) {
    return text ? *text : text.error().code == ErrorCode::kRefused ? "refused" : "failed";
  }
  [[nodiscard]] std::string body(const std::string& text, const std::string& type = "") const {
    return outcome(placed_.in_body(text, type));
  }

  const nlohmann::json secrets_{{"secret", "a/b"}};
  const nlohmann::json values_{{"text", R"(27" \ <&>)"},   {"word", "tea"},     {"number", 17},
                               {"id", "9007199254740993"}, {"zip", "007"},      {"list", {1, "a"}},
                               {"link", "/a b/%20?x=1"},   {"up", "../users"},  {"lines", "a\r\n--cut"},
                               {"pair", "a; admin=1"},     {"latin", "caf\xe9"}};
  const PlacedValues placed_{secrets_, values_};
};

TEST_F(PlacedValuesTest, KeepTheirTypesOutsideTheQuotesOfJson) {
  EXPECT_EQ(body(R"({"n": {number}, "id": {id}, "l": {list}, "z": {zip}, "w": [{word}]})"),
            R"({"n": 17, "id": 9007199254740993, "l": [1,"a"], "z": "007", "w": ["tea"]})");
  EXPECT_EQ(body(R"({"n": "{number}", "l": "{list}"})"), R"({"n": "17", "l": "[1,\"a\"]"})");
  EXPECT_EQ(body(R"({"n": 1.{number}})"), R"({"n": 1.17})");
  EXPECT_EQ(body(R"({"n": 1.{word}})"), "refused");
  EXPECT_EQ(body(R"({"a": "{latin}"})"), "refused");
}

TEST_F(PlacedValuesTest, AreEscapedForJsonWhereverItStands) {
  EXPECT_EQ(body(R"({"a": "{text}"})", "application/x-www-form-urlencoded"), R"({"a": "27\" \\ <&>"})");
  EXPECT_EQ(body("{}\n[\"{text}\"]\n", "application/x-ndjson"), "{}\n[\"27\\\" \\\\ <&>\"]\n");
  EXPECT_EQ(body(R"({"query": "{ add(name: \"{text}\") }"})"), R"({"query": "{ add(name: \"27\\\" \\\\ <&>\") }"})");
  EXPECT_EQ(body(R"({"note": "say \"{text}\""})"), R"({"note": "say \"27\" \\ <&>\""})");
  EXPECT_EQ(outcome(placed_.in_message(R"(42["chat", "{text}"])")), R"(42["chat", "27\" \\ <&>"])");
  EXPECT_EQ(outcome(placed_.in_message("SEND\nto:{word}\n\n[\"{lines}\"]\x1e")),
            "SEND\nto:tea\n\n[\"a\\r\\n--cut\"]\x1e");
  EXPECT_EQ(outcome(placed_.in_message("SEND\nto:{lines}\n\n[]")), "refused");
  EXPECT_EQ(outcome(placed_.in_message("{latin}")), "refused");
}

TEST_F(PlacedValuesTest, AreEscapedForOtherBodiesOrRefused) {
  EXPECT_EQ(body("{text}", "application/json"), R"(27" \ <&>)");
  EXPECT_EQ(body("buy {text}"), R"(buy 27" \ <&>)");
  EXPECT_EQ(body("buy [{word}]"), "buy [tea]");
  EXPECT_EQ(body("[{word}] '{text}'", "Text/Plain; charset=utf-8"), R"([tea] '27" \ <&>')");
  EXPECT_EQ(body("<a b='{text}'/>"), R"(<a b='27&quot; \ &lt;&amp;&gt;'/>)");
  EXPECT_EQ(body("<![CDATA[{word}]]>", "text/xml"), "<![CDATA[]]>tea<![CDATA[]]>");
  EXPECT_EQ(body("{word},{secret}", "text/csv"), "tea,a/b");
  EXPECT_EQ(body("name: {text}", "application/yaml"), "refused");
  EXPECT_EQ(body("a={text}&b=1"), "refused");
  const std::string type = "multipart/form-data; boundary=cut";
  EXPECT_EQ(body("--cut\r\nA: {word}\r\n\r\n{text}\r\n--cut--", type), "--cut\r\nA: tea\r\n\r\n27\" \\ <&>\r\n--cut--");
  EXPECT_EQ(body("--cut\r\nA: {text}\r\n\r\n\r\n--cut--", type), "refused");
  EXPECT_EQ(body("--cut\r\nA: b\r\n\r\n{lines}\r\n--cut--", type), "refused");
}

TEST_F(PlacedValuesTest, AreLinksOnlyAtTheStartOfAPath) {
  EXPECT_EQ(outcome(placed_.in_url("http://shop/{link}")), "http://shop/a%20b/%20?x=1");
  EXPECT_EQ(outcome(placed_.in_url("http://shop/orders/{up}")), "http://shop/orders/..%2Fusers");
  EXPECT_EQ(outcome(placed_.in_url("http://shop/{secret}")), "http://shop/a%2Fb");
  EXPECT_EQ(outcome(placed_.in_url("http://shop/{up}")), "refused");
}

TEST_F(PlacedValuesTest, CannotAddToAHeader) {
  EXPECT_EQ(outcome(placed_.in_header("Name", R"(a="{text}"; {word})")), R"(a="27\" \\ <&>"; tea)");
  EXPECT_EQ(outcome(placed_.in_header("Cookie", "{pair}")), "a; admin=1");
  EXPECT_EQ(outcome(placed_.in_header("Cookie", "id={pair}")), "refused");
  EXPECT_THAT(placed_.in_header("Name", "{lines}").error().message, testing::HasSubstr("{lines}"));
}

TEST_F(PlacedValuesTest, AreFoundAsAServerEscapesThem) {
  for (const char* const response : {R"(27" \ <&>)", R"({"a": "27\" \\ \u003c&>"})", R"(27&quot; \ &lt;&amp;&gt;)"})
    EXPECT_TRUE(placed_.is_shown("{text}", response)) << response;
  EXPECT_FALSE(placed_.is_shown("{text}", R"({"a": "27"})"));
}

}  // namespace
}  // namespace zq
