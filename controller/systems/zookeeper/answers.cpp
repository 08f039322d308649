#include "controller/systems/zookeeper/answers.h"

#include <algorithm>
#include <cstdint>
#include <numeric>

#include "controller/systems/common/endpoint.h"
#include "controller/systems/common/json.h"
#include "controller/systems/common/text.h"
#include "controller/systems/member_roles.h"

namespace zq {
namespace {

// Returns the rest of the first line that starts with `key`.
std::optional<std::string_view> line_value(std::string_view body, std::string_view key) {
  for (std::string_view line : split(body, '\n')) {
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (line.starts_with(key)) return line.substr(key.size());
  }
  return std::nullopt;
}

// Parses lines like "server.1=10.66.1.1:2888:3888:participant", which may end in ";CLIENT-ADDRESS". A server with two
// addresses appears as "server.1=10.66.1.1:2888:3888|10.67.1.1:2888:3888".
std::vector<ZooKeeperServer> servers_in(std::string_view body) {
  constexpr std::string_view kServer = "server.";
  std::vector<ZooKeeperServer> servers;
  for (const std::string_view line : split(body, '\n')) {
    const auto equals = line.find('=');
    if (!line.starts_with(kServer) || equals == std::string_view::npos) continue;
    ZooKeeperServer& server = servers.emplace_back();
    server.id = line.substr(kServer.size(), equals - kServer.size());
    server.votes = line.find(":observer") == std::string_view::npos;
    const std::string_view value = line.substr(equals + 1);
    for (const std::string_view address : split(value.substr(0, value.find(';')), '|')) {
      server.hosts.push_back(host_of_address(address));
    }
  }
  return servers;
}

// Reads lines like "group.1=1:2:3" and "weight.1=2". A quorum has most of the weight in most of the groups that have
// any.
std::size_t hierarchical_quorum(std::string_view body, const std::vector<ZooKeeperServer>& servers) {
  std::vector<std::size_t> losses;  // that take each group's majority
  for (const std::string_view line : split(body, '\n')) {
    if (!line.starts_with("group.")) continue;
    std::vector<double> weights;
    double total = 0;
    for (const std::string_view id : split(line.substr(line.find('=') + 1), ':')) {
      const std::string key = "weight." + std::string(id) + "=";
      const double weight = parse_whole_number(line_value(body, key).value_or("")).value_or(1);
      total += weight;
      const auto is_its_voter = [id](const ZooKeeperServer& server) { return server.id == id && server.votes; };
      if (std::ranges::any_of(servers, is_its_voter)) weights.push_back(weight);
    }
    if (total > 0) losses.push_back(fewest_fatal_losses(weights, total));
  }
  if (losses.empty()) return 0;
  std::ranges::sort(losses);
  losses.resize((losses.size() + 1) / 2);
  const auto voters = static_cast<std::size_t>(std::ranges::count(servers, true, &ZooKeeperServer::votes));
  return voters + 1 - std::min(voters, std::reduce(losses.begin(), losses.end()));
}

std::optional<ZooKeeperMode> read_mode(std::string_view word) {
  if (word == "leader") return ZooKeeperMode::kLeader;
  if (word == "follower") return ZooKeeperMode::kFollower;
  if (word == "observer") return ZooKeeperMode::kObserver;
  if (word == "standalone") return ZooKeeperMode::kStandalone;
  return std::nullopt;
}

}  // namespace

std::optional<ZooKeeperState> parse_zookeeper_srvr(const std::string& body) {
  if (body.find("not currently serving requests") != std::string::npos) return ZooKeeperState{};
  const auto mode = line_value(body, "Mode: ");
  if (!mode) return std::nullopt;
  if (*mode == "read-only") return ZooKeeperState{};  // no quorum, so it rejects writes
  ZooKeeperState state{read_mode(*mode), {}};
  if (!state.mode) return std::nullopt;
  if (const auto version = line_value(body, "Zookeeper version: ")) {
    state.version = version->substr(0, version->find_first_of("-, "));
  }
  if (const auto zxid = parse_integer<std::uint64_t>(line_value(body, "Zxid: 0x").value_or(""), 16)) {
    state.epoch = static_cast<double>(*zxid >> 32U);
  }
  return state;
}

std::optional<ZooKeeperConf> parse_zookeeper_conf(const std::string& body) {
  const auto number = [&](std::string_view key) {
    const auto text = line_value(body, key);
    return text ? parse_whole_number(*text) : std::nullopt;
  };
  const auto tick = number("tickTime=");
  if (!tick || *tick <= 0) return std::nullopt;
  const std::vector<ZooKeeperServer> servers = servers_in(body);
  return ZooKeeperConf{*tick / 1000,
                       number("syncLimit=").value_or(0),
                       number("initLimit=").value_or(0),
                       parse_decimal(line_value(body, "dataDirSize=").value_or("")),
                       std::string(line_value(body, "serverId=").value_or("")),
                       servers,
                       hierarchical_quorum(body, servers)};
}

std::optional<ZooKeeperState> parse_exhibitor_srvr(const std::string& body) {
  const nlohmann::json said = parse_json(body);
  if (!said.is_string()) return std::nullopt;
  const auto text = said.get<std::string>();
  return text.empty() ? ZooKeeperState{} : parse_zookeeper_srvr(text);
}

}  // namespace zq
