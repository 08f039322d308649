// The clients behind a service's `store`, on real servers. Each server's own tool is the witness.
#include "agent/base/store_url.h"

#include <gmock/gmock.h>

#include "agent/base/text.h"
#include "agent/load/redis/slot_map.h"
#include "agent/load/write_target.h"
#include "tests/support/stores.h"

namespace zq::query_test {
namespace {

using namespace std::literals;
using testing::HasSubstr;

constexpr const char* kPrefixOfUrlTest = "/zonequake/service/writes/";

std::unique_ptr<WriteTarget> open_by_url(const std::string& url, std::shared_ptr<RedisSlotMap> slots = {}) {
  const WriteTargetOptions options{
      .endpoint = url, .prefix = kPrefixOfUrlTest, .timeout = 30s, .stop = {}, .slots = std::move(slots)};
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

class ClusteredRedis {
 public:
  ClusteredRedis(const std::string& host, int port)
      : host_(host),
        port_(std::to_string(port)),
        process_({"/usr/bin/redis-server", "--bind", host, "--bind-source-addr", host, "--port", port_, "--dir",
                  dir_.path(), "--cluster-enabled", "yes", "--protected-mode", "no", "--save", ""},
                 dir_.path() / "log") {
    await("PING", "PONG");
  }

  [[nodiscard]] std::string ask(const std::string& command) const {
    zonequake::Query query = make_query("ask", 60'000, 10'000);
    for (const std::string& word : {"sh"s, "-c"s, fmt::format("redis-cli -h {} -p {} {}", host_, port_, command)})
      query.mutable_exec()->add_argv(word);
    return std::string(trim(first_result(query).body()));
  }
  void await(const std::string& command, const std::string& reply) const {
    for (const MonoTime deadline = mono_now() + 30s; !ask(command).contains(reply);)
      ASSERT_LT(mono_now(), deadline) << command;
  }
  void kill() const { process_.kill(SIGKILL); }

 private:
  TempDir dir_;
  std::string host_, port_;
  ChildProcess process_;
};

TEST(StoreUrls, OfRedisFollowTheKeysOfAClusterAlsoWithoutTheirOwnServer) {
  const std::string host = own_loopback(), url = fmt::format("redis://{}:7001", host);
  const ClusteredRedis first(host, 7001), second(host, 7002);
  first.await("CLUSTER ADDSLOTSRANGE 0 8191", "OK");
  second.await("CLUSTER ADDSLOTSRANGE 8192 16383", "OK");
  first.await(fmt::format("CLUSTER MEET {} 7002", host), "OK");
  for (const ClusteredRedis* const server : {&first, &second}) server->await("CLUSTER INFO", "cluster_state:ok");
  EXPECT_EQ(std::to_string(redis_slot_of("w-1")), first.ask("CLUSTER KEYSLOT w-1"));

  const auto slots = std::make_shared<RedisSlotMap>();
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(write_key(*open_by_url(url, slots), fmt::format("w-{}", i)));
  const int on_second = std::stoi(second.ask("DBSIZE"));
  EXPECT_GT(on_second, 0);
  EXPECT_EQ(std::stoi(first.ask("DBSIZE")), 20 - on_second);

  const std::string id = first.ask("CLUSTER MYID");
  first.kill();
  second.await("CLUSTER FORGET " + id, "OK");
  second.await("CLUSTER ADDSLOTSRANGE 0 8191", "OK");
  second.await("CLUSTER INFO", "cluster_state:ok");
  const MonoTime deadline = mono_now() + 30s;
  for (int i = 0; i < 20; ++i) {
    while (!write_key(*open_by_url(url, slots), fmt::format("w-{}", i))) ASSERT_LT(mono_now(), deadline);
  }
  EXPECT_EQ(second.ask("DBSIZE"), "20");
}

}  // namespace
}  // namespace zq::query_test
