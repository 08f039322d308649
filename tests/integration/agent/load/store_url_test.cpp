// The clients behind a service's `store`, on real servers. Each server's own tool is the witness.
#include "agent/base/store_url.h"

#include <gmock/gmock.h>

#include "agent/load/write_target.h"
#include "tests/support/stores.h"

namespace zq::query_test {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;

constexpr const char* kPrefixOfUrlTest = "/zonequake/service/writes/";

std::unique_ptr<WriteTarget> open_by_url(const std::string& url) {
  const WriteTargetOptions options{.endpoint = url, .prefix = kPrefixOfUrlTest, .timeout = 30s, .stop = {}};
  return store_of_protocol(StoreUrl::protocol_of(url)).open(options).value();
}

Status write_key(WriteTarget& target, const std::string& key) {
  Operation write{.key = key, .client = ClientKind::kWrites};
  write.value = key;
  return target.perform(write);
}

TEST(StoreUrls, OfPostgresFindTheServerThatTakesWrites) {
  const std::unique_ptr<Store> store = make_postgres();
  store->start();
  StoreUrl url = StoreUrl::parse(store->url()).value();
  url.servers.insert(url.servers.begin(), {url.servers.front().host, 1});
  ASSERT_TRUE(write_key(*open_by_url(url.to_string()), "w-1"));
  EXPECT_THAT(store->names(kPrefixOfUrlTest), testing::ElementsAre("w-1"));
  url.servers.pop_back();
  EXPECT_FALSE(write_key(*open_by_url(url.to_string()), "w-2"));
}

TEST(StoreUrls, OfMysqlKeepAnyKeyAndFailWithTheServer) {
  const std::unique_ptr<Store> store = make_mysql();
  store->start();
  const std::unique_ptr<WriteTarget> target = open_by_url(store->url());
  ASSERT_TRUE(write_key(*target, "it's"));
  EXPECT_THAT(store->names(kPrefixOfUrlTest), testing::ElementsAre("it's")) << "the server's autocommit is off";
  EXPECT_THAT(write_key(*open_by_url(store->url() + "s"), "w-1").error().message, HasSubstr("Unknown database"));
  store->kill();
  EXPECT_FALSE(write_key(*target, "never"));
}

}  // namespace
}  // namespace zq::query_test
