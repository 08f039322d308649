#include "controller/inspect/run_ports.h"

#include <algorithm>
#include <set>

#include "agent/api/protocol.h"
#include "agent/base/url.h"
#include "agent/os/clocks.h"
#include "controller/inspect/inspector.h"
#include "controller/inspect/query_once.h"
#include "controller/plan/groups.h"
#include "controller/run/agent_messages.h"
#include "controller/run/probe_rate.h"
#include "controller/systems/described/clients.h"
#include "controller/systems/registry.h"

namespace zq {
namespace {

constexpr std::chrono::milliseconds kPortTimeout{4000};  // TCP sends its third SYN after 3 s
constexpr Nanos kEchoPollInterval = std::chrono::milliseconds(250);

// Returns the server that a query connects to. Its port is 0 if there is none.
HostPort server_of_query(const zonequake::Query& query) {
  const auto named_in = [](const auto& kind) { return HostPort{kind.host(), static_cast<std::uint16_t>(kind.port())}; };
  if (query.has_tcp()) return named_in(query.tcp());
  if (query.has_four_letter()) return named_in(query.four_letter());
  if (query.has_exec()) return named_in(query.exec());
  const zonequake::HttpQuery& request = query.has_stream() ? query.stream().request() : query.http();
  if (!request.unix_socket().empty()) return {};
  const Url url = parse_http_url(request.url());
  return {url.host, url.port};
}

std::string path_probe_kind(const PlannedPath& path) {
  if (!path.agentless) return fmt::format("UDP port {}", kPathPort);
  return path.tcp_port == 0 ? "ping" : fmt::format("TCP port {}", path.tcp_port);
}

class RunPortTest {
 public:
  RunPortTest(FleetSession& fleet, const Cluster& cluster, const std::stop_token& stop)
      : fleet_(fleet), cluster_(cluster), stop_(stop), blocked_(cluster.nodes.size()) {}

  std::vector<std::vector<std::string>> run(const Hosting& hosting) {
    if (const Status added = add_servers(hosting); !added) {
      for (auto& messages : blocked_) messages.push_back("cannot test the systems' ports: " + added.error().message);
    }
    Plan plan = plan_without_faults(cluster_);
    const auto targets = choose_path_targets(cluster_, plan.groups);
    for (NodeSchedule& schedule : plan.schedules) schedule.path_targets = targets[schedule.node];
    if (arm(plan)) {
      const std::vector<PlannedPath> paths = planned_paths(cluster_, plan);
      for (const PlannedPath& path : paths) {
        if (!path.agentless) connections_.emplace(path.key.from, HostPort{path.address.to_string(), kPathPort});
      }
      test_path_probes(paths);
      test_connections();
    }
    fleet_.faults().disarm();
    return std::move(blocked_);
  }

 private:
  Status add_servers(const Hosting& hosting) {
    ZQ_TRY(const auto hub, make_read_only_hub(cluster_, hosting));
    const std::vector<zonequake::QuerySet> sets = hub->query_sets(fleet_.run());
    for (NodeId node = 0; node < sets.size(); ++node) {
      for (const zonequake::Query& query : sets[node].queries()) {
        const HostPort server = server_of_query(query);
        if (server.port != 0 && fleet_.has_agent(node)) connections_.emplace(node, server);
      }
    }
    return add_servers_of_clients();
  }

  Status add_servers_of_clients() {
    for (const SystemSpec& system : cluster_.systems) {
      const SystemKind* const kind = find_kind(system.kind);
      if (kind == nullptr || kind->file == nullptr) continue;
      ZQ_TRY(const auto needed, described::client_connections(cluster_, system));
      for (const auto& [node, server] : needed) {
        if (fleet_.has_agent(node)) connections_.emplace(node, server);
      }
    }
    return {};
  }

  bool arm(const Plan& plan) {
    fleet_.streams().hold();
    const ArmRequests requests = arm_requests(cluster_, plan, fleet_.run(), {.probe_rate = kSparseProbeRate});
    const auto replies = fleet_.faults().arm(requests, /*needs_all=*/true, stop_);
    bool all = true;
    for (std::size_t node = 0; node < replies.size(); ++node) {
      if (replies[node] || !fleet_.has_agent(node)) continue;
      blocked_[node].push_back("cannot test the ports: " + replies[node].error().message);
      all = false;
    }
    return all;
  }

  void test_path_probes(std::vector<PlannedPath> silent) {
    const MonoTime deadline = mono_now() + kPortTimeout;
    while (!silent.empty() && mono_now() < deadline && sleep_unless_stopped(kEchoPollInterval, stop_)) {
      const PathSnapshot counted = fleet_.meters().measure_paths(kPortTimeout);
      std::erase_if(silent, [&](const PlannedPath& path) { return counted.at(path.key).echoed > 0; });
    }
    for (const PlannedPath& path : silent) {
      blocked_[path.key.from].push_back(
          fmt::format("cannot reach {} by {}: no answer", path.address.to_string(), path_probe_kind(path)));
    }
  }

  void test_connections() {
    std::vector<NodeQuery> queries;
    for (const auto& [node, server] : connections_) {
      NodeQuery& added = queries.emplace_back();
      added.node = node;
      added.query.set_id(fmt::format("doctor/{}", queries.size()));
      added.query.set_timeout_ms(static_cast<std::uint32_t>(kPortTimeout.count()));
      added.query.mutable_tcp()->set_host(server.host);
      added.query.mutable_tcp()->set_port(server.port);
    }
    const auto results = query_once(fleet_, cluster_, queries, stop_);
    for (std::size_t i = 0; i < queries.size(); ++i) {
      const zonequake::TcpQuery& server = queries[i].query.tcp();
      const Result<zonequake::Observation>& seen = results[i];
      if (seen && seen->outcome() == zonequake::Observation::ANSWER) continue;
      // A standby server may keep its port closed, but an armed agent listens, so a firewall has refused that.
      if (seen && seen->outcome() == zonequake::Observation::REFUSED && server.port() != kPathPort) continue;
      const std::string why = seen ? seen->error() : seen.error().message;
      blocked_[queries[i].node].push_back(fmt::format("cannot reach {} by TCP port {}: {}", server.host(),
                                                      server.port(), why.empty() ? "no answer" : why));
    }
  }

  FleetSession& fleet_;
  const Cluster& cluster_;
  const std::stop_token& stop_;
  std::set<std::pair<NodeId, HostPort>> connections_;  // the TCP connections to try, each from a node
  std::vector<std::vector<std::string>> blocked_;      // by node
};

}  // namespace

std::vector<std::vector<std::string>> find_blocked_ports(FleetSession& fleet, const Cluster& cluster,
                                                         const Hosting& hosting, const std::stop_token& stop) {
  return RunPortTest(fleet, cluster, stop).run(hosting);
}

}  // namespace zq
