#include "controller/compose/stores.h"

#include <algorithm>
#include <array>

#include "agent/base/json.h"
#include "controller/compose/containers.h"

namespace zq::compose {

bool may_be_store(const nlohmann::json& model, const std::string& service) {
  static constexpr std::array kStores{
      "cassandra", "clickhouse", "cockroach", "consul",    "couch",    "elasticsearch", "etcd",
      "kafka",     "keydb",      "mariadb",   "memcached", "minio",    "mongo",         "mysql",
      "nats",      "opensearch", "patroni",   "postgres",  "rabbitmq", "redis",         "redpanda",
      "scylla",    "sentinel",   "solr",      "valkey",    "vault",    "zookeeper"};
  const nlohmann::json& keys = members_at(model, {"services", service});
  const std::string stem = service.substr(0, service.find_last_not_of("0123456789-_") + 1);
  if (stem.ends_with("db") || stem.ends_with("database")) return true;
  // Further arguments often name the store that an application uses.
  std::string names = service + " " + text_at(keys, {"image"});
  for (const char* const key : {"entrypoint", "command"}) {
    const auto& words = json_list(keys, {key});
    if (!words.empty()) names += " " + json_line(words.front());
  }
  return std::ranges::any_of(kStores, [&](const char* store) { return names.find(store) != std::string::npos; });
}

}  // namespace zq::compose
