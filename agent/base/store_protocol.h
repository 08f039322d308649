// What a server speaks, as far as a failover cares.
#pragma once

#include <array>
#include <string_view>

namespace zq {

// The first three have one primary, and replicas that refuse writes.
enum class StoreProtocol { kPostgres, kMysql, kRedis, kDocuments, kMemcached, kAmqp, kUnknown };
// Their names in files and messages, in the same order.
inline constexpr std::array<std::string_view, 7> kStoreProtocolNames{"PostgreSQL", "MySQL", "Redis",  "MongoDB",
                                                                     "memcached",  "AMQP",  "unknown"};

[[nodiscard]] constexpr std::string_view to_string(StoreProtocol protocol) {
  return kStoreProtocolNames.at(static_cast<std::size_t>(protocol));
}

[[nodiscard]] constexpr bool has_read_only_form(StoreProtocol protocol) { return protocol <= StoreProtocol::kRedis; }

}  // namespace zq
