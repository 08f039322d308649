#include <gmock/gmock.h>

#include <fstream>

#include "experiments/format/cluster/service_parse.h"
#include "experiments/format/file_secrets.h"
#include "tests/support/harness.h"

namespace zq {
namespace {

// The keys begin in line 3.
Result<std::vector<ServiceSpec>> service_with(const std::string& keys) {
  return parse_service_file("[[service]]\nname = 'shop'\n" + keys, "shop.toml", {});
}

TEST(ServiceSteps, KnowHowTheirWritesAreFound) {
  const ServiceSpec service = service_with(R"(
[[service.step]]
once = true
http = "http://login/"
keep = { user = ".body" }
[[service.step]]
http = "http://shop:8080/orders"
json = '{reference: $unique}'
keep = { number = ".body.number", key = ".body.key" }
read_back = { http = "http://shop:8080/{user}/orders/{number}", headers = { Key = "{key}" } }
[[service.step]]
http = "http://shop:8080/jobs"
within = "5s")")
                                  .value()
                                  .at(0);
  EXPECT_EQ(service.http, "http://shop:8080/");
  EXPECT_EQ(service.deadline(), std::chrono::seconds(7));
  EXPECT_TRUE(service.checks_writes());
  EXPECT_THAT(service.steps[1].identity, testing::ElementsAre("number"));
  EXPECT_TRUE(service.steps[1].needs_response);
  EXPECT_EQ(service.steps[1].method, "POST");
}

TEST(ServiceSteps, MoveToAnotherBaseWithTheirOriginButNotToAnotherPort) {
  ServiceSpec service = service_with(R"(
base = "http://shop:80/"
[[service.step]]
http = "http://shop:8080/login"
once = true
[[service.step]]
http = "/orders"
headers = { Origin = "{base}" }
read_back = { http = "{base}/orders/{unique}" })")
                            .value()
                            .at(0);
  replace_base("https://staging/shop", /*only_in_urls=*/false, service);
  EXPECT_EQ(service.http, "https://staging/");
  EXPECT_EQ(service.steps[0].http, "http://shop:8080/login");
  EXPECT_EQ(service.steps[1].headers.at("Origin"), "https://staging/shop");
  EXPECT_EQ(service.steps[1].read_back[0].http, "https://staging/shop/orders/{unique}");
}

TEST(ServiceSteps, HaveTheirMistakesAtTheirLines) {
  const std::string step = "[[service.step]]\nhttp = 'http://shop/'\n";
  const std::map<std::string, std::string> mistakes{
      {step + "body = '{token}'", "5:.*unknown placeholder"},
      {"[[service.step]]\nhttp = '${BASE}/x'", "4:.*give the service a `base`"},
      {step + "form = { a = 'b' }\nmultipart = { a = 'b' }", "6:.*one of"},
      {"accounts = 'ann:hunter'\n" + step, "3:.*USER:PASSWORD"},
      {step + "expekt = 'true'", "5:.*expect"},
      {step + "once = true", "3:.*journey is empty"},
      {step + step + "once = true", "5:.*must come before"},
      {step + "keep = { host = '.body' }\n[[service.step]]\nhttp = 'http://{host}/'", "7:.*only in the path"},
      {step + "keep = { unique = '.body' }", "5:.*already a value"},
      {step + "unique = ['number']", "5:.*keeps no value"},
      {step + "refused = 'true'", "5:.*needs a 'read_back'"},
      {step + "read_back = { http = 'http://shop/orders' }", "5:.*must find the write"},
      {step + "read_back = { http = 'http://shop/{unique}' }\nremove = { http = 'http://shop/orders' }",
       "6:.*must name the write"},
      {step + "within = '5s'\nread_back = { http = 'http://shop/{unique}' }", "3:.*writes once"},
      {step + "refused = 'true'\nkeep = { id = '.body' }\nread_back = { http = 'http://shop/{id}' }",
       "5:.*keeps no values"},
      {"[[service.step]]\ncontains = 'price'", "3:.*'stream'"},
      {"[[service.step]]\nstream = 'http://shop/'\n[[service.step]]\nsend = 'x'", "6:.*cannot send"},
      {"allowed_loss = '5s'\n" + step, "3:.*needs writes"},
      {"secrets = { key = 'hunter2' }\n" + step, "3:.*env:NAME"},
      {"store = 'mysql://db/'", "3:.*URL of a store"},
      {"command = ['true']\noperations = ['remove']", "4:.*read_back"}};
  for (const auto& [keys, pattern] : mistakes) {
    const auto services = service_with(keys);
    EXPECT_THAT(services ? "" : services.error().message, testing::ContainsRegex("shop.toml:" + pattern)) << keys;
  }
}

TEST(ServiceSteps, MayNameSecretsButNotContainThem) {
  const query_test::TempDir dir;
  const auto is_accepted = [path = dir.path() / "shop.toml"](const std::string& keys) {
    std::ofstream(path) << "secrets = { key = 'env:KEY' }\n[[service.step]]\nkeep = { token = '.body.token' }\n"
                        << keys;
    return read_file_without_secrets(path).has_value();
  };
  EXPECT_TRUE(is_accepted(
      "form = { password = '{key}' }\nheaders = { Authorization = 'Bearer {token}' }\njson = '{password: $key}'"));
  EXPECT_FALSE(is_accepted("form = { password = 'hunter2' }"));
  EXPECT_FALSE(is_accepted("form = { password = '$ecret' }"));
}

}  // namespace
}  // namespace zq
