#include "agent/load/service/expected_page.h"

#include <gtest/gtest.h>

namespace zq {
namespace {

using namespace std::chrono_literals;

class PageOfBaseline : public testing::Test {
 protected:
  PageOfBaseline() {
    query_.mutable_http()->set_url("http://shop/cart");
    query_.mutable_service()->set_fresh_rate(30);
    for (const char* const member : {"a1", "b1", "10.66.0.3"}) query_.mutable_service()->add_members(member);
  }

  // The baseline has one response a second.
  void learn(const std::vector<std::string>& urls) {
    page_.emplace(query_);
    for (const std::string& url : urls) EXPECT_EQ(page_->match(url, now_ += 1s, true), PageMatch::kSame);
  }
  PageMatch match(const std::string& url) { return page_->match(url, now_ += 1s, false); }
  bool accepts(const std::string& url) { return match(url) == PageMatch::kSame; }

  zonequake::Query query_;
  MonoTime now_{1h};
  std::optional<ExpectedPage> page_;
};

TEST_F(PageOfBaseline, HasAKindOfBody) {
  const auto accepts_after = [&](const std::string& usual, const std::string& later) {
    learn({"http://shop/cart"});
    EXPECT_FALSE(page_->expected_instead_of(usual, now_));
    return accepts("http://shop/cart") && !page_->expected_instead_of(later, now_);
  };
  EXPECT_TRUE(accepts_after(R"({"order": 1, "total": 2})", "\xef\xbb\xbf []"));
  EXPECT_TRUE(accepts_after("17", "ok"));
  EXPECT_TRUE(accepts_after("\x89PNG\x1a", "<\x01\x02")) << "binary data may begin with any byte";
  for (const char* const later : {"<h1>Could not connect</h1>", "", "Service unavailable"})
    EXPECT_FALSE(accepts_after("{}", later)) << later;
  query_.mutable_service()->set_is_probe(true);
  EXPECT_TRUE(accepts_after("{}", "ok"));
}

TEST_F(PageOfBaseline, IsNoJsonWithAnErrorInPlaceOfItsData) {
  const auto is_error_after = [&](const std::string& usual, const std::string& later) {
    learn({"http://shop/cart"});
    EXPECT_FALSE(page_->expected_instead_of(usual, now_) || page_->is_error(usual));
    return accepts("http://shop/cart") && !page_->expected_instead_of(later, now_) && page_->is_error(later);
  };
  const std::string stock = R"({"data": {"stock": 0, "name": "cup"}, "ok": true, "error": null})";
  EXPECT_TRUE(is_error_after(stock, R"({"data": null, "errors": [{"message": "timeout"}]})"));
  EXPECT_TRUE(is_error_after(stock, R"({"data": {"stock": null}, "ok": false, "error": "timeout"})"));
  EXPECT_TRUE(is_error_after("[]", R"({"error": {"code": 503}})"));
  EXPECT_FALSE(is_error_after(stock, R"({"data": {"stock": 0}, "errors": ["no name"]})")) << "it degrades";
  EXPECT_FALSE(is_error_after(stock, R"({"data": null, "errors": []})"));
  EXPECT_FALSE(is_error_after(R"({"error": "as wanted"})", R"({"error": "another"})"));
}

TEST_F(PageOfBaseline, MayBeALoginThatTheUserDidNotName) {
  const auto ends_on_login = [&](const std::string& url, const char* body = "<p>") {
    learn({url});
    EXPECT_FALSE(page_->expected_instead_of(body, now_));
    return page_->ends_on_login();
  };
  EXPECT_TRUE(ends_on_login("http://shop/users/sign_in?next=/cart"));
  EXPECT_TRUE(ends_on_login("http://shop/anmelden", "<input type=password>"));
  EXPECT_FALSE(ends_on_login("http://shop/authors"));
  EXPECT_FALSE(ends_on_login("http://shop/cart", "<input type=password>"));
  query_.mutable_http()->set_url("http://shop/logout");
  EXPECT_FALSE(ends_on_login("http://shop/login"));
}

TEST(NameOfPage, HasNoIdOrToken) {
  const std::map<std::string, std::string> names{
      {"/Account/SignIn/", "/Account/SignIn/"},    {"/errors/503.html", "/errors/503.html"},
      {"/login;jsessionid=D35ADA72", "/login..."}, {"/login/dave@example.com", "/login/..."},
      {"/orders/48213/sorry", "/orders/..."},      {"/reset/QxLmZpWnAbKd", "/reset/..."}};
  for (const auto& [path, name] : names) EXPECT_EQ(name_of_page(parse_url("http://shop" + path)), "http://shop" + name);
}

TEST_F(PageOfBaseline, IsTheWholeUrl) {
  learn({"http://shop/cart"});
  EXPECT_EQ(page_->other_page(), "");
  EXPECT_TRUE(accepts("http://shop:80/cart"));
  for (const char* const other :
       {"http://shop/sorry", "http://shop:81/cart", "http://sorry/cart", "http://b1/cart", "http://shop/cart/sorry",
        "http://shop/cart?error=1", "http://shop/cart?down", "http://shop/cart#/error"})
    EXPECT_FALSE(accepts(other)) << other;
}

TEST_F(PageOfBaseline, IgnoresOnlyThePartsThatVaried) {
  learn({"http://shop/order/1?t=a&l=en", "http://shop/order/2?t=b&l=en", "http://shop/order/3?t=c&l=en"});
  EXPECT_TRUE(accepts("http://shop/order/4?t=d&l=en"));
  for (const char* const other : {"http://shop/sorry/4?t=d&l=en", "http://shop/order/4?t=d&l=no", "http://shop/cart"})
    EXPECT_FALSE(accepts(other)) << other;
  learn({"http://shop/cart", "http://shop/login?secret"});
  EXPECT_EQ(page_->other_page(), "http://shop/login");
  learn({"http://shop/cart", "http://shop/login"});
  EXPECT_TRUE(accepts("http://shop/cart"));
  EXPECT_FALSE(accepts("http://shop/sorry"));
}

TEST_F(PageOfBaseline, IsNoErrorPageInThePlaceOfAnId) {
  for (const std::string start : {"http://shop/", "http://shop/pad-", "http://shop/?order="}) {
    learn({start + "7", start + "8", start + "9"});
    for (const char* const id : {"6", "6", "10", "11"}) EXPECT_TRUE(accepts(start + id)) << start << id;
    (void)accepts(start + "failed");
    EXPECT_FALSE(accepts(start + "failed")) << start;
  }
}

TEST_F(PageOfBaseline, MayMoveAmongMembersThatPassRequestsOn) {
  learn({"http://a1/cart"});
  EXPECT_EQ(page_->other_page(), "");
  for (const char* const same : {"http://b1.internal/cart", "http://10.66.0.3/cart", "http://shop/cart"})
    EXPECT_TRUE(accepts(same)) << same;
  for (const char* const other : {"http://b1:81/cart", "http://b1/sorry", "http://sorry/cart"})
    EXPECT_FALSE(accepts(other)) << other;
}

TEST_F(PageOfBaseline, IsSimilarOnAnotherNodeOrWithAnotherValue) {
  learn({"http://shop/file?expires=30"});
  for (const char* const url :
       {"http://b1/file?expires=30", "http://b1:81/file?expires=30", "http://shop/file?expires=60"})
    EXPECT_EQ(match(url), PageMatch::kSimilar) << url;
  for (const char* const url : {"http://shop:81/file?expires=60", "http://sorry/file?expires=60",
                                "http://b1/sorry?expires=60", "http://b1/file?error=1", "http://b1/file"})
    EXPECT_EQ(match(url), PageMatch::kOther) << url;
}

TEST_F(PageOfBaseline, IsNotThatOfAStartingService) {
  std::vector<std::string> urls(8, "http://shop/cart");
  urls.front() = "http://shop/sorry";
  learn(urls);
  EXPECT_FALSE(accepts("http://shop/sorry"));
}

}  // namespace
}  // namespace zq
