// The interface of adapters. An adapter defines the queries for one kind of system, converts their answers to signal
// samples, and derives bounds from the system's timeouts. It does no I/O: the agents run the queries.
#pragma once

#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agent.pb.h"
#include "agent/api/query_times.h"
#include "agent/base/error.h"
#include "agent/base/time.h"
#include "controller/plan/pods.h"
#include "controller/site/contact.h"
#include "controller/systems/facts.h"
#include "experiments/format/cluster/cluster.h"
#include "experiments/format/cluster/settings.h"
#include "experiments/format/expression/bound.h"
#include "experiments/format/expression/signal.h"
#include "results/records/instances.h"

namespace zq {

// The node id of queries that run on the controller's machine.
inline constexpr NodeId kController = std::numeric_limits<NodeId>::max();

// The name of the one query of a system that may change it.
inline constexpr const char* kUpdateQuery = "update";

// A query that runs on one node. Query ids are unique per node and start with the system's name.
struct NodeQuery {
  NodeId node = 0;
  zonequake::Query query;
  // Hosts that a client connects to, in addition to those in its requests.
  std::vector<std::string> hosts = {};

  // Returns how long the query's series stay valid without a new answer. After that they are unknown.
  [[nodiscard]] Nanos stale_after() const { return zq::stale_after(query); }
};

// The result of one attempt of a query, timestamped with the controller's clock.
struct Answer {
  NodeId node = 0;
  std::string query;
  MonoTime at;
  zonequake::Observation observation;
  Nanos clock_uncertainty{};  // of `at`
};

// A member of a system, as listed by the system itself.
struct Member {
  std::optional<NodeId> node;        // unset if it is not in the cluster file
  std::string name;                  // empty if the system lists only addresses
  std::vector<IpAddress> addresses;  // empty if the system lists only names
  std::vector<std::string> roles;    // role names as in cluster files
  std::vector<TopologyLabels> where;
  std::string id = {};  // stays the same when the member moves; empty if the system has none
  // False for all members of a list that does not show the quorum, for example because it omits those that are down.
  bool votes = false;
  bool serves = true;       // its role lets it serve clients, unlike a learner's or an arbiter's
  bool is_queried = false;  // it has identified itself to the queries on `node`
  // How many voters, whichever they are, surely form a quorum. The largest value of all members counts, and never less
  // than a majority.
  std::size_t quorum = 0;
  std::string pod = {};  // the name of its MemberPod, if it has one
};

// Where `discover` finds the members that the queried servers do not list.
struct Referrals {
  struct Server {
    std::string kind, endpoint;  // as in a [[system]], without placeholders
    std::string lists;           // for the user: what is missing without it, such as "ZooKeeper's servers"
  };
  std::vector<Server> servers = {};    // one of the system's own kind is its leader
  std::size_t server_count = 0;        // how many servers the system is configured for; 0 if unknown
  std::vector<std::string> gaps = {};  // for the user: which members no referral will list, and why
};

// A reason not to trust the signals of an adapter or a client. A run injects no fault while there is one.
struct ObserverProblem {
  std::string text;
  bool is_final = false;      // more answers will not resolve it, and the run cannot pass
  bool needs_arming = false;  // it cannot resolve before the nodes are armed
};

// When a run's faults took which nodes.
struct FaultTimes {
  struct Loss {
    MonoTime from, until;
    std::set<NodeId> nodes;
  };
  MonoTime start, end;  // of the first fault, and of the run
  std::vector<Loss> losses = {};
};

// Defines queries and interprets their answers: a system's adapter, any kind of client, or a [[signal]].
class QuerySource {
 public:
  virtual ~QuerySource() = default;

  [[nodiscard]] virtual std::vector<NodeQuery> queries() const = 0;
  // Returns those of queries() whose requests have changed since the last call. Their ids never change.
  [[nodiscard]] virtual std::vector<NodeQuery> take_changed_queries() { return {}; }

  // Converts an answer to samples for every series that this query of this node has produced so far. A series that the
  // answer no longer mentions is repeated with 0 (gone) or without a value (unknown). Each series comes from one query
  // of one node, so when an agent confirms that an answer is unchanged, exactly the last call's samples are renewed.
  // At the start of a run, the caller passes one answer with outcome FAILED for each query. This initialises the series
  // that always exist to unknown, so that missing data is never read as zero.
  virtual std::vector<Sample> interpret(const Answer& answer) = 0;
  [[nodiscard]] virtual std::vector<ObserverProblem> problems() const { return {}; }
  // Returns why a [[service]] or [[signal]] is unhealthy or unknown on a node, "shop from b1: status 503", or "".
  [[nodiscard]] virtual std::string trouble(NodeId /*node*/) const { return ""; }
};

class Adapter : public QuerySource {
 public:
  // Removes kUpdateQuery. Call it before the first answer.
  virtual void stop_writing() {}
  // Removes the queries that connect to the user's own apps, for app.answers and app.reachable. Likewise.
  virtual void spare_own_apps() {}
  // Takes the current state of SystemSpec::members, in the same order.
  virtual void move_members(const std::vector<MemberPod>& /*pods*/) {}

  // Bounds (time limits) and their source timeouts, by name, from the live configuration. Those whose inputs have
  // not been reported yet are missing. Every adapter provides the kCommonBounds that apply to its system.
  struct Bound {
    double seconds = 0;
    std::string derivation;  // "dispatcher heartbeat 1s x 3 + ..."
    SettingOrigins origins = {};
    double leeway = 0;  // the seconds that it gains if each assumed setting has its plausible maximum

    [[nodiscard]] double maximum() const { return seconds + leeway; }
  };
  [[nodiscard]] virtual std::map<std::string, Bound> bounds() const = 0;
  // Returns the modes that the system may report, or that the cluster file sets.
  [[nodiscard]] virtual SystemModes modes() const { return {}; }
  // Returns true once the queries have reported the inputs of bounds() and version(). Also waits for the inputs of
  // members(), but only for kinds of systems that always report their members when healthy.
  [[nodiscard]] virtual bool ready() const = 0;

  [[nodiscard]] virtual std::string version() const = 0;  // empty = unknown yet
  // Returns the leader, if a majority of the answers agrees on exactly one.
  [[nodiscard]] virtual std::optional<NodeId> leader() const = 0;
  // Returns the leader of the schedulers, which some systems elect apart from that of their masters.
  [[nodiscard]] virtual std::optional<NodeId> scheduler_leader() const { return leader(); }

  // Returns each member once, according to the latest answers to SystemKind::member_queries. Empty if there are no
  // answers yet, or if this kind of system does not list its members.
  [[nodiscard]] virtual std::vector<Member> members() const { return {}; }
  // Returns where to find further members and systems, according to the same answers.
  [[nodiscard]] virtual Referrals referrals() const { return {}; }

  // Returns the node of the member that has this id in the system, if it is known.
  [[nodiscard]] virtual std::optional<NodeId> node_of_member(const std::string& /*id*/) const { return std::nullopt; }
  // Takes the adapter of a system that may run this one's apps; see SystemKind::apps_run_on.
  virtual void run_apps_on(const std::shared_ptr<const Adapter>& /*host*/) {}

  // Returns the times at which one member is known to have received a message from another, in order for each pair.
  // They can disprove a partition. Empty if this kind of system does not report when it last heard from a member.
  [[nodiscard]] virtual std::vector<Contact> contacts() const { return {}; }

  // Appends the instances of the cluster file's apps, and the times in which some were missing, with the reasons.
  virtual void add_instances(const FaultTimes& /*times*/, RecordedInstances& /*records*/) const {}

  // Returns where the instances of all apps other than canaries run, if the system has groups and such apps.
  [[nodiscard]] virtual std::optional<PodPlacement> placement() const { return std::nullopt; }

  // Adds the system's inventory and settings to `facts`, which `zonequake check` evaluates. Does not add the members'
  // topology labels.
  virtual void add_facts(Facts& /*facts*/) const {}
};

}  // namespace zq
