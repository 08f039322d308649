// What `check` and `plan --live` send to every kind of system.
#include <fmt/ranges.h>
#include <gmock/gmock.h>

#include "agent/os/file.h"
#include "controller/run/signals/signal_hub.h"
#include "controller/systems/built_in_clusters.h"
#include "controller/systems/files.h"

namespace zq {
namespace {

// Looks at the request and not at the query's name. A new command or POST counts as a write until it is listed here.
bool only_reads(const zonequake::Query& query) {
  const zonequake::HttpQuery& http = query.has_stream() ? query.stream().request() : query.http();
  if (query.has_load()) return false;
  if (!query.has_exec() && (http.method().empty() || http.method() == "GET")) return true;
  const std::string request = fmt::format("{} {} {}", http.url(), http.body(), fmt::join(query.exec().argv(), " "));
  static constexpr std::array kQueries{"/maintenance/status",
                                       "/member/list",
                                       "\"GET_",
                                       "\"SUBSCRIBE\"",
                                       "/bin/cat /proc/",
                                       " ROLE",
                                       " INFO ",
                                       " SENTINEL MASTER ",
                                       " SENTINEL SENTINELS ",
                                       " SENTINEL REPLICAS ",
                                       "mongodb-status ",
                                       "rabbitmq-status ",
                                       "crm_mon ",
                                       "corosync-cmapctl runtime.",
                                       "sinfo ",
                                       "scontrol show ",
                                       "listpids"};
  return std::ranges::any_of(kQueries, [&](const char* known) { return request.find(known) != std::string::npos; });
}

std::set<std::string> writing_queries(const SignalHub& hub) {
  std::vector<zonequake::Query> queries = hub.own_queries();
  for (const zonequake::QuerySet& set : hub.query_sets({}))
    queries.insert(queries.end(), set.queries().begin(), set.queries().end());
  std::set<std::string> ids;
  for (const zonequake::Query& query : queries) {
    if (!only_reads(query)) ids.insert(query.id());
  }
  return ids;
}

TEST(ReadOnlyCommands, SendNoWriteToAnySystem) {
  std::set<std::string> kinds, written_in_runs;
  for (const std::string& name : built_in_clusters()) {
    Cluster cluster = load_built_in_cluster(name).value();
    bool has_new_kind = false;
    for (SystemSpec& system : cluster.systems) {
      has_new_kind |= kinds.insert(system.kind).second;
      system.access = {};
    }
    if (!has_new_kind) continue;
    SignalSpec& order = cluster.signals.emplace_back();
    order.name = "order";
    order.http = "http://10.66.0.1/order";
    order.method = "POST";
    ServiceSpec& checkout = cluster.services.emplace_back();
    checkout.name = "checkout";
    checkout.http = order.http;
    checkout.method = order.method;
    EXPECT_THAT(writing_queries(*make_read_only_hub(cluster, {}).value()), testing::IsEmpty()) << name;
    written_in_runs.merge(writing_queries(*SignalHub::make(cluster, {}, "run", {}).value()));
  }
  for (const auto& [kind, path] : shipped_files("systems")) EXPECT_TRUE(kinds.contains(kind)) << kind;
  for (const SystemKind* kind : system_kinds())
    EXPECT_TRUE(kind->file != nullptr || kinds.contains(std::string(kind->name))) << kind->name;
  EXPECT_THAT(written_in_runs, testing::IsSupersetOf({"marathon/update", "mesos/update", "nomad/update"}));
}

TEST(ReadOnlyCommands, KnowTheTargetsOfTheRequestsThatTheyDoNotSend) {
  const auto cluster = parse_cluster(R"(name = "c"
service = [{ name = "checkout", http = "http://shop.example/order", method = "POST" }]
[[region]]
name = "r"
zone = [{ name = "a", node = [{ name = "a1", addresses = ["10.66.1.1"], agent = "unix:/a1" }] }]
)",
                                     "c.toml");
  ASSERT_TRUE(cluster) << cluster.error().message;
  const auto hub = make_read_only_hub(*cluster, {}).value();
  hub->expect_faults({});  // changes the queries of services
  hub->catch_up();
  EXPECT_TRUE(hub->take_changed_queries().empty());
  EXPECT_EQ(hub->query_sets({}).at(0).queries_size(), 0);
  EXPECT_EQ(hub->used_names().at(0).size(), 1U);
  EXPECT_THAT(hub->targets(), testing::ElementsAre(testing::FieldsAre(0U, "shop.example", testing::_, "checkout")));
}

}  // namespace
}  // namespace zq
