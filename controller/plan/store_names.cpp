#include "controller/plan/store_names.h"

#include <algorithm>
#include <array>

namespace zq {

bool names_a_store(std::string_view text) {
  static constexpr std::array kStores{
      "cassandra", "clickhouse", "cockroach", "consul",    "couch",    "elasticsearch", "etcd",
      "kafka",     "keydb",      "mariadb",   "memcached", "minio",    "mongo",         "mysql",
      "nats",      "opensearch", "patroni",   "postgres",  "rabbitmq", "redis",         "redpanda",
      "scylla",    "sentinel",   "solr",      "valkey",    "vault",    "zookeeper"};
  return std::ranges::any_of(kStores, [&](const char* store) { return text.find(store) != std::string_view::npos; });
}

}  // namespace zq
