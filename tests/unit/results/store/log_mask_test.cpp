#include "results/store/log_mask.h"

#include <gmock/gmock.h>

#include "results/store/recorded_run.h"

namespace zq {
namespace {

LogMask mask_of_small_cluster() {
  RecordedRun run;
  run.nodes.emplace_back().name = "app1-1";
  run.connections.groups.push_back({.node = "app1-1", .address = "198.51.100.7", .port = 6379});
  run.connections.groups.push_back({.node = "app1-1", .address = "fd66::a1", .port = 5432});
  run.connections.groups.push_back({.node = "app1-1", .inbound = true, .address = "203.0.113.9", .port = 8000});
  return LogMask(run);
}

TEST(MaskedLogLine, KeepsWhatExplainsAFailure) {
  const LogMask mask = mask_of_small_cluster();
  for (const char* const line :
       {"ERROR redis: Too many connections", "Error 111 connecting to db:6379. Connection refused.",
        "dial tcp 198.51.100.7:6379: i/o timeout", "dial tcp [fd66::a1]:5432: no route to host",
        "lookup prices on 127.0.0.11:53: server misbehaving", "app1:8000 answered 503 after 1.5s, retry 3 of 5",
        "psycopg2.OperationalError: cannot execute INSERT in a read-only transaction",
        "HTTPConnectionPool(host='app1', port=8000): Read timed out", "Command timed out after 5000 ms",
        R"x(level=error msg="no leader" err="context deadline exceeded" timeout=300ms ok=false)x",
        R"x({"level":"warn","message":"cache-2.shop.internal:11211 is down"})x", "charge([redacted]) key=[redacted]",
        "Zeitüberschreitung für die Verbindung"})
    EXPECT_EQ(mask.apply(line), line);
}

TEST(MaskedLogLine, HasNoAddressTokenOrId) {
  const LogMask mask = mask_of_small_cluster();
  const std::map<std::string, std::string> masked_by_line{
      {"no mail to ann.o'neil+shop@example.com, sorry", "no mail to #, sorry"},
      {"no mail to jörg@example.de or ann%40example.com", "no mail to # or #"},
      {"order 48213 of order:4711 failed", "order # of order:# failed"},
      {"request 0f8fad5b-dacb-469f-a165-70867728950e failed", "request # failed"},
      {"Key (name)=(bobjones) already exists", "Key (name)=(#) already exists"},
      {"report 4711 for postcode=10115", "report # for postcode=#"},
      {"bad sk_live_51HxQ2eKz", "bad #"},
      {"bad eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiIxIn0.QxLmZpWnAbKd", "bad #"},
      {"bad madeupqwzrtplkjhgfds or QxLmZpWnAbKd", "bad # or #"},
      {"account 4111 1111 1111 1111", "account #"},
      {"from 203.0.113.9:51234 and 2001:db8::beef", "from # and #"},
      {R"x(user=alice name="Ann O'Neil" msg="denied for login=bob")x",
       R"x(user=# name="#'#" msg="denied for login=#")x"},
      {R"x({"customer": "Ann Lee", "error": "timeout"})x", R"x({"customer": "#", "error": "timeout"})x"},
      {R"x(msg="{\"customer\":\"Ann\"} lost")x", R"x(msg="{\"customer\":\"#\"} lost")x"},
      {"GET /orders/991?coupon=summer HTTP", "GET /orders/#?coupon=# HTTP"}};
  for (const auto& [line, masked] : masked_by_line) {
    EXPECT_EQ(mask.apply(line), masked);
    EXPECT_EQ(mask.apply(masked), masked);
  }
}

TEST(MaskedLogLine, OfAnEventIsNotTheSchedulersAccount) {
  const LogMask mask = mask_of_small_cluster();
  InstanceEvent probe{.trouble = InstanceTrouble::kReadiness, .message = "probe failed for ann@example.com"};
  InstanceEvent pending{.trouble = InstanceTrouble::kNotPlaced, .message = "0/12 nodes are available"};
  mask.apply(probe);
  mask.apply(pending);
  EXPECT_EQ(probe.message, "probe failed for #");
  EXPECT_EQ(pending.message, "0/12 nodes are available");
}

}  // namespace
}  // namespace zq
