// The adapter for ZooKeeper, which uses its four-letter commands. It does not use `ruok`, because a server without a
// quorum still answers "imok", whereas `srvr` reports that it is not serving requests.
#include "agent/base/list.h"
#include "controller/systems/common/bounds.h"
#include "controller/systems/common/member_nodes.h"
#include "controller/systems/common/system_adapter.h"
#include "controller/systems/system_kind.h"
#include "controller/systems/zookeeper/settings.h"

namespace zq::zookeeper {
namespace {

using namespace std::chrono_literals;
using Outcome = zonequake::Observation;

constexpr auto kStateInterval = 500ms;
constexpr auto kConfigInterval = 5s;
constexpr auto kTimeout = 2s;

// Constants of ZooKeeper 3.5 to 3.9, in seconds.
constexpr double kConnect = 5;         // zookeeper.cnxTimeout
constexpr double kLeaderRetry = 1;     // a follower's pause between attempts to reach the leader
constexpr double kFinalizeWait = 0.2;  // FastLeaderElection

class ZooKeeperAdapter final : public SystemAdapter {
 public:
  // Queries each server's state through Exhibitor, a ZooKeeper supervisor, or directly if `exhibitors` is empty.
  ZooKeeperAdapter(const Cluster& cluster, const SystemSpec& system, const Options& options,
                   const std::vector<HostPort>& servers, const std::vector<HttpEndpoint>& exhibitors)
      : SystemAdapter(system.name, system_nodes(cluster, system)),
        max_notification_(
            from_option("longest pause between an election's notifications", options, "max_notification_ms")),
        members_(nodes_) {
    add_tcp_rto_queries(system, nodes_);
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      const auto add_four_letter_query = [&](const char* name, Nanos interval, auto take) {
        zonequake::FourLetterQuery& word = *add_query(nodes_[i], name, interval, kTimeout, take).mutable_four_letter();
        word.set_host(servers[i].host);
        word.set_port(servers[i].port);
        word.set_word(name);
      };
      add_four_letter_query("conf", kConfigInterval, &ZooKeeperAdapter::conf);
      if (exhibitors.empty()) {
        add_four_letter_query("srvr", kStateInterval, &ZooKeeperAdapter::srvr);
      } else {
        // Let Exhibitor forward `srvr` to its local server, because Exhibitor's own cluster status can be 30 s old.
        set_http_request(add_query(nodes_[i], "exhibitor", kStateInterval, kTimeout, &ZooKeeperAdapter::exhibitor),
                         exhibitors[i], "/exhibitor/v1/cluster/4ltr/srvr");
      }
    }
  }

  std::map<std::string, Bound> bounds() const override;

  bool ready() const override {
    return 2 * confs_.size() > nodes_.size() && 2 * rto_max_.size() > nodes_.size() && !versions_.empty();
  }

  // Followers do not report their leader, so this requires exactly one leader and a majority of serving voters.
  std::optional<NodeId> leader() const override {
    std::optional<NodeId> leader;
    std::size_t serving = 0;
    for (const auto& [node, mode] : modes_) {
      if (mode == ZooKeeperMode::kFollower || mode == ZooKeeperMode::kLeader) ++serving;
      if (mode != ZooKeeperMode::kLeader) continue;
      if (leader) return std::nullopt;
      leader = node;
    }
    return 2 * serving > voters().size() ? leader : std::nullopt;
  }

  std::vector<Member> members() const override {
    std::vector<Member> members;
    for (const auto& [id, server] : servers()) {
      if (server.hosts.empty() && server.node == nullptr) continue;
      Member& member = members.emplace_back(server.hosts.empty() ? member_at(*server.node)
                                                                 : members_.member(server.hosts, {"coordinator"}));
      member.id = id;
      member.votes = server.votes;
      member.is_queried = server.node != nullptr;
      if (member.is_queried) member.node = server.node->id;
      for (const auto& [node, conf] : confs_) member.quorum = std::max(member.quorum, conf.quorum);
    }
    // A standalone server lists no servers, not even itself.
    for (const auto& [node, conf] : confs_) {
      if (conf.servers.empty()) members.push_back(member_at(*find_node(nodes_, node)));
    }
    return members;
  }

  void add_facts(Facts& facts) const override {
    for (const auto& [node, conf] : confs_) {
      if (!conf.data_bytes) continue;
      double& bytes = facts.snapshot_bytes[system_];
      bytes = std::max(bytes, *conf.data_bytes);
    }
    if (confs_.empty()) facts.missing.push_back(system_ + ": no server reported its configuration");
    for (const NodeId node : voters()) {
      facts.voters.push_back({.system = system_, .node = node});
    }
    for (const auto& [id, server] : servers()) {
      // Report the voters that appear in other servers' configuration but not in the cluster file.
      if (!server.votes || server.node != nullptr || server.hosts.empty()) continue;
      if (members_.member(server.hosts, {}).node) continue;
      facts.missing.push_back(
          fmt::format("{}: its server {} matches no node of the cluster file", system_, server.hosts.front()));
    }
    add_bounds(facts);
  }

 private:
  struct Server {
    std::vector<std::string> hosts = {};  // its addresses in any server's configuration
    const SystemNode* node = nullptr;     // node on which this server answered, or null
    bool votes = false;
  };
  // Returns the configured servers by id. Skips wildcard addresses, which servers often list for themselves.
  std::map<std::string, Server> servers() const {
    std::map<std::string, Server> servers;
    for (const auto& [node, conf] : confs_) {
      for (const ZooKeeperServer& reported : conf.servers) {
        Server& server = servers[reported.id];
        server.votes = server.votes || reported.votes;
        for (const std::string& host : reported.hosts) {
          if (host != "0.0.0.0" && host != "::") add_once(server.hosts, host);
        }
      }
    }
    for (const auto& [node, conf] : confs_) {
      const auto itself = servers.find(conf.own_id);
      if (itself != servers.end()) itself->second.node = find_node(nodes_, node);
    }
    return servers;
  }

  static Member member_at(const SystemNode& node) {
    return {.node = node.id, .name = node.name, .addresses = node.addresses, .roles = {"coordinator"}, .where = {}};
  }

  // Returns the nodes that vote, which are all except observers.
  std::vector<NodeId> voters() const {
    std::vector<NodeId> ids;
    for (const SystemNode& node : nodes_) {
      const auto mode = modes_.find(node.id);
      if (mode == modes_.end() || mode->second != ZooKeeperMode::kObserver) ids.push_back(node.id);
    }
    return ids;
  }

  std::vector<Sample> conf(const Answer& answer, const SystemNode& node) {
    if (answer.observation.outcome() != Outcome::ANSWER) return {};
    if (auto conf = parse_zookeeper_conf(answer.observation.body())) confs_[node.id] = *conf;
    return {};
  }

  std::vector<Sample> srvr(const Answer& answer, const SystemNode& node) {
    std::optional<double> serves, leads;
    const auto outcome = answer.observation.outcome();
    if (outcome == Outcome::REFUSED) serves = leads = 0;
    if (outcome == Outcome::TIMED_OUT) serves = 0;
    const bool answers = outcome == Outcome::ANSWER;
    return take_state(answer, node, answers ? parse_zookeeper_srvr(answer.observation.body()) : std::nullopt, serves,
                      leads, listens(node, answer.observation));
  }

  // If Exhibitor does not respond, the server's state is unknown.
  std::vector<Sample> exhibitor(const Answer& answer, const SystemNode& node) {
    return take_state(answer, node, read_answer(answer, parse_exhibitor_srvr), {}, {}, {});
  }

  // Returns the samples for a server's state. `serves`, `leads` and `up` are the values to report if `state` is unset.
  std::vector<Sample> take_state(const Answer& answer, const SystemNode& node,
                                 const std::optional<ZooKeeperState>& state, std::optional<double> serves,
                                 std::optional<double> leads, std::optional<double> up) {
    // Keep an observer's mode while it does not respond; otherwise voters() would change with every fault.
    if (modes_[node.id] != ZooKeeperMode::kObserver) modes_[node.id] = std::nullopt;
    if (state) {
      serves = state->mode ? 1 : 0;
      leads = state->mode == ZooKeeperMode::kLeader ? 1 : 0;
      if (state->mode) up = 1;
      if (state->mode) modes_[node.id] = state->mode;
      if (!state->version.empty()) versions_.insert(state->version);
    }
    return make_samples(answer, node,
                        {{signals::kCoordinatorServes, serves},
                         {signals::kCoordinatorLeads, leads},
                         {signals::kCoordinatorTerm, state ? state->epoch : std::nullopt}},
                        process_series(node, up));
  }

  const Bound max_notification_;
  const MemberNodes members_;
  std::map<NodeId, std::optional<ZooKeeperMode>> modes_;  // unset: no response, or not serving
  std::map<NodeId, ZooKeeperConf> confs_;
};

Bounds ZooKeeperAdapter::bounds() const {
  Bounds bounds;
  const std::optional<double> rto = rto_max();
  if (rto) bounds["tcp_rto_max"] = {*rto, "net.ipv4.tcp_rto_max_ms of the nodes"};

  const ZooKeeperConf conf = slowest(confs_);
  if (conf.tick <= 0) return bounds;
  const double sync = conf.tick * conf.sync_limit;
  const double init = conf.tick * conf.init_limit;
  bounds["tick_time"] = {conf.tick, "conf: tickTime"};
  if (sync <= 0) return bounds;  // a standalone server
  bounds["sync_limit_time"] = {sync, "conf: syncLimit x tickTime"};
  bounds["init_limit_time"] = {init, "conf: initLimit x tickTime"};
  bounds["start_max"] = bounds["start_alone_max"] =
      sum_of("allowance for the start of a killed server {}", kServerStart);
  bounds["leader_exit_max"] = sum_of(
      "the leader loses its quorum after syncLimit x tickTime {} + two quorum checks, one per "
      "tick {} + {} polling delay",
      sync, 2 * conf.tick, kQueryDelay);
  bounds["election_max"] = sum_of(
      "followers time out after syncLimit x tickTime {} + one connect to the lost server {} "
      "+ election {} + connect to the new leader {} + {} polling delay",
      sync, kConnect, 2 * kFinalizeWait, kLeaderRetry, kQueryDelay);
  if (!rto) return bounds;
  bounds["reregister_max"] =
      sum_of("maximum TCP retransmission timeout {}", *rto) + max_notification_ +
      sum_of("connect {} + initLimit x tickTime {} + {} polling delay", kConnect, init, kQueryDelay);
  return bounds;
}

Result<std::unique_ptr<Adapter>> make_adapter(const Cluster& cluster, const SystemSpec& system,
                                              const Options& options) {
  ZQ_TRY(const auto servers, endpoints_of(cluster, system, system.endpoint, parse_host_port));
  std::vector<HttpEndpoint> exhibitors;
  if (const std::string& endpoint = options.text("exhibitor"); !endpoint.empty()) {
    ZQ_TRY(exhibitors, endpoints_of(cluster, system, endpoint, parse_http_endpoint));
  }
  if (exhibitors.empty()) ZQ_RETURN_IF_ERROR(refuse_tls(system));  // Debian builds ZooKeeper's C client without TLS
  return std::make_unique<ZooKeeperAdapter>(cluster, system, options, servers, exhibitors);
}

Result<std::vector<WriteClient>> write_clients(const Cluster& cluster, const SystemSpec& system) {
  ZQ_RETURN_IF_ERROR(endpoints_of(cluster, system, system.endpoint, parse_host_port));
  ZQ_TRY(const std::vector<SystemNode> nodes, nodes_with_endpoints(cluster, system));
  std::vector<WriteClient> clients;
  for (const SystemNode& node : nodes) clients.push_back({node, system.kind, node.endpoint});
  return clients;
}

constexpr std::array kOptions{
    Option{"max_notification_ms", Option::Type::kMilliseconds, "60000",
           "the servers' zookeeper.fastleader.maxNotificationInterval; no ZooKeeper command "
           "reports it"},
    Option{"exhibitor", Option::Type::kText, "",
           "query each server's state through the Exhibitor at this URL: "
           "\"http://{ip}:8181\", or \"https://{ip}/exhibitor\" through DC/OS' Admin Router"},
};

constexpr std::array kPorts{PeerPort{"", 2888}, PeerPort{"", 3888}};
constexpr std::array<std::string_view, 1> kMemberQueries{"conf"};
constexpr std::array<std::string_view, 2> kLivenessQueries{"srvr", "conf"};
const std::array kWeaknesses{DocumentedWeakness{.invariant = Invariant::kMemberNotServed,
                                                .reason = "a follower serves only while it is connected to the leader",
                                                .when = DocumentedWhen::kCutFromLeader}};

}  // namespace

extern const SystemKind kKind{
    .name = "zookeeper",
    .software = "Apache ZooKeeper 3.8",
    .traits = {.coordinator = true,
               .voters = Voters::kAll,
               // Reads are served locally, and a one-time watch skips changes (ZooKeeper's programmer's guide).
               .promises = {.consistency = Consistency::kSession,
                            .watches = Watches::kOrdered,
                            .locks = true,
                            .leases = true,
                            .log_entries = 500,
                            .documented = kWeaknesses}},
    .endpoint = "the client port, \"{ip}:2181\"; srvr and conf must be on 4lw.commands.whitelist",
    .options = kOptions,
    .ports = kPorts,
    .member_queries = kMemberQueries,
    .liveness_queries = kLivenessQueries,
    .make_adapter = make_adapter,
    .write_clients = write_clients,
};

}  // namespace zq::zookeeper
