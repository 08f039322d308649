#include "agent/base/store_url.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "agent/base/text.h"

namespace zq {
namespace {

struct StoreScheme {
  std::string_view start;
  StoreProtocol protocol;
  std::uint16_t port;
  const char* password_variable;
};

// The first of a protocol is its usual one.
constexpr auto kStoreSchemes = std::to_array<StoreScheme>({
    {"postgres://", StoreProtocol::kPostgres, 5432, "PGPASSWORD"},
    {"postgresql://", StoreProtocol::kPostgres, 5432, "PGPASSWORD"},
    {"mysql://", StoreProtocol::kMysql, 3306, "MYSQL_PWD"},
    {"mariadb://", StoreProtocol::kMysql, 3306, "MYSQL_PWD"},
    {"redis://", StoreProtocol::kRedis, 6379, "REDISCLI_AUTH"},
});

const StoreScheme& usual_scheme(StoreProtocol protocol) {
  return *std::ranges::find(kStoreSchemes, protocol, &StoreScheme::protocol);
}

}  // namespace

StoreProtocol StoreUrl::protocol_of(std::string_view text) {
  for (const StoreScheme& scheme : kStoreSchemes) {
    if (text.starts_with(scheme.start)) return scheme.protocol;
  }
  return StoreProtocol::kUnknown;
}

std::optional<StoreUrl> StoreUrl::parse(std::string_view text) {
  StoreUrl url{protocol_of(text)};
  if (url.protocol == StoreProtocol::kUnknown) return std::nullopt;
  text.remove_prefix(text.find("//") + 2);
  std::string_view hosts = text.substr(0, text.find_first_of("/?"));
  url.rest = text.substr(hosts.size());
  if (const std::size_t at = hosts.rfind('@'); at != std::string_view::npos) {
    url.user = hosts.substr(0, at);
    hosts.remove_prefix(at + 1);
  }
  for (const std::string_view host : split(hosts, ',')) {
    const Url server = parse_url(fmt::format("store://{}", host));
    if (host.empty() || server.host.empty()) return std::nullopt;
    url.servers.push_back({server.host, server.port != 0 ? server.port : usual_scheme(url.protocol).port});
  }
  if (url.servers.size() == 1 || (!url.servers.empty() && url.protocol == StoreProtocol::kPostgres)) return url;
  return std::nullopt;
}

std::string StoreUrl::to_string() const {
  std::vector<std::string> hosts;
  hosts.reserve(servers.size());
  for (const HostPort& server : servers) hosts.push_back(join_host_port(server.host, server.port));
  return fmt::format("{}{}{}{}{}", usual_scheme(protocol).start, user, user.empty() ? "" : "@", fmt::join(hosts, ","),
                     rest);
}

const char* StoreUrl::password_variable() const { return usual_scheme(protocol).password_variable; }

}  // namespace zq
