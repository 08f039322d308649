// A parsed cluster file: regions, zones and nodes, the systems that run on the nodes, the monitored apps and, for a
// testbed on this machine, its recipe. `zonequake help` describes the format.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/impairment.h"
#include "agent/base/ip.h"
#include "agent/base/template.h"
#include "agent/base/text.h"
#include "agent/base/time.h"
#include "agent/toml/position.h"
#include "experiments/format/cluster/system_traits.h"
#include "experiments/format/expression/selector.h"

namespace zq {

using NodeId = std::uint32_t;  // index into Cluster::nodes

inline constexpr const char* kNoAgent = "none";
inline constexpr const char* kNoBackends = "none";
// Stands for $KUBECONFIG, else ~/.kube/config, else the service account of the pod that zonequake runs in.
inline constexpr const char* kDefaultKubeconfig = "default";
// Begins the name, and the Cluster::path, of a context of kubectl that is used without a cluster file.
inline constexpr std::string_view kContextPrefix = "context:";
// Returns whether a Cluster::path is that of a Compose file, which is likewise used without a cluster file.
[[nodiscard]] inline bool is_compose_file(std::string_view path) {
  return has_extension(path, ".yaml") || has_extension(path, ".yml");
}
// The kind of a [[system]] that is the user's own stateless program, one instance of which may be restarted.
inline constexpr const char* kApplicationKind = "application";
// The default Kubernetes namespace of zonequake's Helm release and canaries.
inline constexpr const char* kOwnNamespace = "zonequake";

struct Node {
  std::string name;
  std::string zone;
  std::string region;
  std::vector<std::string> roles;   // master, scheduler, agent, coordinator; others are allowed
  std::vector<IpPrefix> addresses;  // hosts or prefixes; the first host address is the node's own
  std::string agent;                // "unix:/path", "host:port" or kNoAgent; empty = the testbed starts one
  // The TCP port that path probes connect to if the node has no agent and ignores pings; 0 = none.
  std::uint16_t tcp_probe_port = 0;
  std::map<std::string, std::string> labels;  // free-form; recipes can use them
  Position position;

  [[nodiscard]] bool has_role(const std::string& role) const;
  [[nodiscard]] bool has_agent() const { return agent != kNoAgent; }
  // Returns the node's first IPv4 or IPv6 host address, if it has one.
  [[nodiscard]] std::optional<IpAddress> host(bool v4) const;
  // Returns the values of {name}, {zone}, {region} and, if the node has a host address, {ip}, which prefers IPv4.
  [[nodiscard]] PlaceholderValues placeholders() const;
  // Returns the network of each of `addresses`: the n-th host address of an IP family is in network n; 0 = none.
  [[nodiscard]] std::vector<std::uint8_t> address_networks() const;
  // Returns the number of networks in which the node has an IPv4 or IPv6 address.
  [[nodiscard]] std::uint8_t networks() const;
};

struct Zone {
  std::string name;
  std::string region;
  Position position;
  // Addresses in these prefixes are in the zone, unless a node, an external or a longer prefix claims them.
  std::vector<IpPrefix> subnets = {};
};

enum class ExternalKind { kBalancer, kDatabase, kGateway };
// Their names in files, in the same order.
inline constexpr std::array<const char*, 3> kExternalKindNames = {"balancer", "database", "gateway"};
[[nodiscard]] std::optional<ExternalKind> find_external_kind(std::string_view name);

// A load balancer, gateway or managed service: it has addresses, but is no node and runs no agent.
struct External {
  std::string name;
  std::vector<IpPrefix> addresses = {};
  std::string zone = {};  // empty: it is in no single zone
  // The only nodes to or for which it forwards traffic. Without a value, it may connect to any address.
  std::optional<NodeSet> backends = {};
  // Its DNS names, each with the `addresses` that it has added; see look_up_externals().
  std::map<std::string, std::vector<IpPrefix>> names = {};
  std::optional<ExternalKind> kind = {};
  bool fails_over = false;  // its provider replaces it when its zone is really lost
};

// Authentication and TLS settings. They only refer to secrets, which resolve_access() reads when a run starts.
struct AccessSpec {
  std::string credentials;  // see secret_reference.h; empty = none
  std::string auth;         // basic, dcos, bearer or kSignedForS3; empty = inferred from the credentials
  std::string ca;           // path of a PEM file, or a reference to a Secret; empty = the node's trust store
  bool tls_verify = true;
  // The client certificate and its private key, as PEM: both references like `credentials`, or both empty.
  std::string cert = {}, key = {};
  // A kubeconfig that supplies all of the above instead: a path, or kDefaultKubeconfig; empty = none.
  std::string kubeconfig = {};
  std::string context = {};  // of the kubeconfig; empty = its current one
  std::string region = {};   // for the `auth` kSignedForS3

  static constexpr const char* kSignedForS3 = "aws-sigv4";
};

// A pod that runs a member of a system.
struct MemberPod {
  std::string name;
  NodeId node = 0;
  std::vector<IpAddress> addresses = {};  // at least one
  std::string uid = {};
  std::string dns_name = {};  // "HOSTNAME.SUBDOMAIN"; empty if it has none

  bool operator==(const MemberPod&) const = default;
};

// Software under test; an adapter in controller/systems understands `kind`.
struct SystemSpec {
  std::string name;
  std::string kind;
  SystemTraits traits;  // the traits of `kind`
  Selector nodes;       // the nodes that run it
  // The address at which a node's agent reaches the system. "{name}", "{ip}" and, in a testbed, "{dir}" are replaced
  // for each node.
  std::string endpoint;
  Position endpoint_position;
  std::map<std::string, std::string> options;  // specific to `kind`; the adapter validates them
  std::map<std::string, std::string> units;    // systemd unit by role; "" = every node
  std::string cgroup;                          // relative to the cgroup v2 root; excludes `units`
  AccessSpec access;
  Position position;
  std::vector<std::string> logs = {};        // absolute paths, in which "{name}" is the node, and systemd units
  std::vector<std::string> namespaces = {};  // whose workloads become apps and services when the file is loaded
  std::vector<std::string> groups = {};      // likewise, with their subgroups; see SystemTraits::groups
  // The namespace and the labels of the pods that are its members; both empty for a system on hosts.
  std::string name_space = {}, selector = {};
  // Filled in by controller/platforms/kubernetes/api/member_pods.h, which also narrows `nodes` from all nodes to
  // theirs.
  std::vector<MemberPod> members = {};

  [[nodiscard]] bool is_in_pods() const { return !selector.empty(); }
  // Returns the systemd unit that runs the system on that node; empty if none is configured.
  [[nodiscard]] std::string unit_on(const Node& node) const;
  // Returns the port of an endpoint such as "{ip}:2181" or "http://{ip}:8080/path", or 0 if it has no "{ip}:PORT".
  [[nodiscard]] std::uint16_t endpoint_port() const;
  // Returns that port and those of its kind. A program that listens on one of them is a member of the system.
  [[nodiscard]] std::set<std::uint16_t> ports() const;
};

// A user-defined command for a fault that no agent can inject, such as powering off a machine.
struct HookSpec {
  std::string name;
  std::vector<std::string> run;
  std::vector<std::string> undo;  // may be empty
  // An optional command that runs after `run` and exits with 0 if `run` took effect.
  std::vector<std::string> witness = {};
  // The environment of `run`, `undo` and `witness`. Arguments and values may refer to secrets; see secret_reference.h.
  std::map<std::string, std::string> env;
  Nanos timeout = std::chrono::seconds(30);
  Position position;

  // If set, it runs once for each zone that a fault with `hooks` takes, and not for nodes. Only then is the rest used.
  bool is_for_zones = false;
  Nanos after{};  // from the start of that fault
  // The key `covers`: what the hook fails over or cuts off in that zone.
  std::vector<IpPrefix> covered_addresses = {};
  std::vector<ExternalKind> covered_kinds = {};

  // Returns whether it covers a part of that kind, or all of the part's addresses.
  [[nodiscard]] bool covers(const std::vector<IpPrefix>& addresses, std::optional<ExternalKind> kind) const;
};

// The object of a scheduler that controls an app's instances.
struct AppOwner {
  std::string kind = {};  // such as "Deployment", "StatefulSet", "DaemonSet", "Pod" or an operator's kind
  std::string name = {};

  // A scheduler with groups has these two kinds, and `name` is a path there.
  static constexpr const char* kGroupApp = "app";
  static constexpr const char* kGroupPod = "pod";
  [[nodiscard]] bool is_in_group() const { return name.starts_with('/'); }

  bool operator==(const AppOwner&) const = default;
};

// Why discovery found no request to send to an app. If several apply, it reports the last.
enum class NoRequests {
  kNoPort,           // it has neither a port nor a Service
  kNoService,        // it has a port
  kHeadless,         // its Service has no cluster IP
  kNoProbe,          // it has no readiness probe
  kExecProbe,        // its readiness probe is a command
  kPortNotExposed,   // no Service exposes the port of its readiness probe
  kMixedProbes,      // the pods behind its Service have different readiness probes
  kProbeSecret,      // its readiness probe has credentials, which must not be stored
  kMeshedTcp,        // its readiness probe only connects, and a mesh's proxy accepts every connection
  kNodeLocal,        // its Service only serves the nodes that have one of its pods
  kNetworkPolicy,    // a NetworkPolicy closes its Service to the clients
  kNeedsClientPods,  // a NetworkPolicy or a mesh admits pods, but the clients are none
  kUnanswered,       // its Service failed a node's trial requests
  kNotReady,         // it had no ready pod
};
// Their names in JSON, in the same order.
inline constexpr std::array<const char*, 14> kNoRequestsNames = {
    "no-port",          "no-service",        "headless",     "no-probe",   "exec-probe",
    "port-not-exposed", "mixed-probes",      "probe-secret", "meshed-tcp", "node-local",
    "network-policy",   "needs-client-pods", "unanswered",   "not-ready"};

// Returns whether the reason is that a Service did not let the clients in.
[[nodiscard]] inline bool closes_service(std::optional<NoRequests> why) {
  return why == NoRequests::kNetworkPolicy || why == NoRequests::kNeedsClientPods || why == NoRequests::kUnanswered;
}

// An application whose instances are canaries (small test servers that run `zonequake-load canary`), or the
// user's own workload.
struct AppSpec {
  std::string name;
  std::string system;
  unsigned replicas = 1;  // of a canary; the system reports how many instances the user's own app should have
  // Each instance of this app listens on the first port of this range that is free on its node.
  std::uint16_t port_first = 0;
  std::uint16_t port_last = 0;
  std::map<std::string, std::string> labels;  // free-form; recipes can use them
  Position position;
  // These are only for systems that run pods.
  std::string name_space = {};
  std::string selector = {};                        // the label selector of the user's own pods; may be empty
  std::map<std::string, std::string> options = {};  // how to deploy a canary; the system validates them
  // Discovery fills in the rest. Without a selector, the app consists of the pods of `owner`. With one, `owner` is
  // empty unless it selects exactly the pods of one workload.
  AppOwner owner = {};
  std::vector<std::string> services = {};      // the Kubernetes Services that select its pods
  std::optional<NoRequests> no_requests = {};  // see closes_service(); others may then get requests
  bool needs_majority = false;                 // it may be a quorum, by its kind and its PodDisruptionBudget
  std::vector<std::string> stand_ins = {};     // the other apps that run the same programs behind its Services
  // Its Services that keep lost pods as endpoints, and whose requests, if any, would not show that.
  std::vector<std::string> stale_balancers = {};
  std::vector<std::string> leases = {};  // those that one of its pods renews, as an elected leader does
  // It serves all namespaces, like the cluster's DNS. Only its ready pods are judged, and its namespace is not tested.
  bool is_shared = false;
  // These are only for an app in a group.
  bool is_never_replaced = false;  // the scheduler waits for its lost instances
  Nanos health_delay{};            // how long its health checks can take to show a change; 0 without any

  [[nodiscard]] bool is_canary() const { return selector.empty() && owner.name.empty(); }
};

// Returns whether the path is that of the group, or lies below it.
[[nodiscard]] inline bool group_contains(const std::string& group, const std::string& path) {
  return group == "/" || path == group || path.starts_with(group + "/");
}

// An HTTP request of a cluster file or a system file. A header value may refer to a secret; see secret_reference.h.
struct HttpSpec {
  std::string http;  // a URL, or in a system file also a path below the endpoint
  std::string method, body;
  std::map<std::string, std::string> headers;
  std::string json;  // instead of `body`: a jq expression that computes it

  // Returns whether the HTTP method is one that may change data.
  [[nodiscard]] bool may_write() const { return !method.empty() && method != "GET" && method != "HEAD"; }
};

// What a [[service]] and a [[signal]] have in common. In URLs and in `tcp`, "{ip}" and "{name}" stand for the node that
// sends the request.
struct RequestSpec : HttpSpec {
  std::string name;
  std::string tcp;  // HOST:PORT
  std::vector<std::string> command;
  unsigned status = 0;                      // expected HTTP status; 0 = 200 to 299
  std::string contains;                     // text that the response body must contain
  Nanos timeout = std::chrono::seconds(1);  // a slower response is a failure
  AccessSpec access;
  Position position;
};

// The least timeout for reading a write back or removing it. Neither is part of the objective.
inline constexpr Nanos kTimeoutOfReadBack = std::chrono::seconds(5);

// See zonequake::HttpQuery::Part.
struct PartSpec {
  std::string name, content = {}, file_name = {}, type = {}, path = {};
};

// A step of a service; zonequake::Journey has the meaning of the members. Its expressions are whole jq programs, which
// bind the values to variables.
struct StepSpec : HttpSpec {
  enum class Kind { kHttp, kWebSocket, kEvents, kMessage };  // `http` is an HTTP URL for both kinds of stream
  Kind kind = Kind::kHttp;
  std::string name = {};
  bool once = false;
  std::map<std::string, std::string> form = {}, keep = {};
  std::vector<PartSpec> parts = {};
  std::string send = {}, contains = {}, expect = {};
  unsigned status = 0;
  Nanos timeout{}, within{};
  std::optional<IpAddress> cluster_ip = {};  // as in ServiceSpec

  std::vector<std::string> unique = {}, identity = {};
  std::string refused = {}, found = {}, wrong = {};
  bool needs_response = false;
  std::vector<StepSpec> read_back = {}, remove = {};  // at most one each
};

// The pods in whose networks the clients of a service run, one on each of their nodes.
struct ClientPods {
  std::string name_space;
  std::string secret_name;  // random, so that no other pod can pose as one
  std::map<std::string, std::string> labels = {};
  std::string account = {};  // empty = the namespace's default

  // See find_client_pod().
  [[nodiscard]] std::string socket_on(const std::string& node) const { return secret_name + "/" + node; }
};

// A service of the user, which clients measure in every run. Exactly one of `http`, `tcp` and `command` is set; with
// `steps` or a `store`, that is only the server of the first request. Apart from that and the name, the defaults are
// valid; controller/plan/services.h resolves those that are empty.
struct ServiceSpec : RequestSpec {
  enum class Protocol {
    kPlain,
    kHttp2,
    kGrpcHealth,  // `http` has the value of the key `grpc`
    kProgram,     // `command` has the value of the key `client`
  };
  Protocol protocol = Protocol::kPlain;
  NodeSet from;                  // the nodes among which the clients are placed; all have agents
  bool from_controller = false;  // the controller has a client; without `from`, the only one
  bool waits_forever = false;    // the key `wait_forever`; see zonequake::ServiceClient
  std::optional<double> rate;    // requests a second, of all clients together
  std::optional<Nanos> every;    // instead of `rate`: the mean time between two requests of each client
  double success = 0.99;         // the share of the requests that must succeed
  std::optional<Nanos> recover_within;
  std::vector<std::string> logs = {};  // as in SystemSpec; they may be on any node
  std::vector<std::string> apps = {};  // the apps that answer its requests; a Kubernetes Service can select several
  bool is_probe = false;               // it repeats a readiness probe, so any HTTP status from 200 to 399 succeeds
  // The address of the Kubernetes Service that its host names. Clients connect to it instead of resolving the name.
  std::optional<IpAddress> cluster_ip = {};
  std::optional<ClientPods> client_pods = {};
  bool is_discovered_entry = false;         // its URL has a balancer's address, and the header Host the name for TLS
  std::optional<Nanos> rejoin_within = {};  // see Objective; no key sets it, only a comparison of variants

  std::vector<StepSpec> steps = {};
  std::map<std::string, Position> expressions = {};  // all of theirs
  std::string store = {};                            // a URL of PostgreSQL or Redis
  std::vector<std::string> operations = {};          // of a program, besides "request": "read_back" and "remove"
  std::map<std::string, std::string> secrets = {};   // references, by their placeholders
  std::string base = {};                             // of its URLs, without a final '/'; empty if it has no such key
  std::string accounts = {};                         // a reference to lines of "USER:PASSWORD"
  // The secrets of a recording, by their references. Each applies unless its variable is set.
  std::map<std::string, std::string> recorded_secrets = {};
  std::vector<std::string> doubts = {};  // what its recording has left open
  double new_sessions = 0.5;             // the share of the requests that have a new connection and a new login
  bool new_login = false;
  Nanos settle = std::chrono::seconds(10);
  std::optional<Nanos> allowed_loss = {};
  // The key `accept`: why a failure is accepted, by the zone fault's name, which ":" and a place may follow.
  std::map<std::string, std::string> accepted = {};

  // Returns whether it has writes that are read back or must get unique values.
  [[nodiscard]] bool checks_writes() const;
  // Returns whether its requests may change data or start a program.
  [[nodiscard]] bool may_act() const { return may_write() || !command.empty() || !steps.empty() || !store.empty(); }
  // Returns the deadline of one request, which for a journey is the sum of its steps' times.
  [[nodiscard]] Nanos deadline() const;
  // Returns the steps with their read-backs and removals.
  [[nodiscard]] std::vector<const StepSpec*> all_steps() const;
  [[nodiscard]] std::vector<StepSpec*> all_steps();
};

// A periodic query of a number or of alerts. Exactly one of `http`, `tcp`, `prometheus` and `command` is set.
struct SignalSpec : RequestSpec {
  std::string prometheus;  // URL of the Prometheus server
  std::string query;       // PromQL
  // Selects the `up` series of the scrape targets that `query` depends on; empty = none are checked.
  std::string targets;
  // The nodes that run the check. If it is empty, the controller runs the check.
  NodeSet from;
  Nanos every = std::chrono::milliseconds(500);
  std::optional<double> at_least, at_most;  // the healthy range of the number

  // If set, the check only records a number, as the signal NAME.value; it has no health signal NAME.ok.
  bool is_measurement = false;
  // If set, the check records the state of the alerting rules of `prometheus`, and has no `query`.
  bool is_alerts = false;

  static constexpr const char* kAllTargets = "up";  // the default of `targets`

  // Returns whether the check yields a number, and not only a response time.
  [[nodiscard]] bool has_value() const { return !prometheus.empty() || !command.empty(); }
};

// A receiver of notifications, from a cluster or game day file. Exactly one of the first six members is set.
struct NoticeSpec {
  std::string webhook, slack;                  // references to URLs; see secret_reference.h
  std::vector<std::string> command;            // reads JSON on standard input
  std::string mail;                            // an address; sent with this machine's sendmail
  std::string grafana, alertmanager;           // base URLs
  std::string secret;                          // reference to the webhook's signing key
  AccessSpec access;                           // to Grafana or Alertmanager
  std::map<std::string, std::string> silence;  // a regular expression for each label
  Nanos grace{};                               // how long a silence outlasts its fault
  bool faults = true;                          // if false, it gets only the results of game days
  Position position;

  // Returns whether the receiver gets messages, as opposed to annotations or silences.
  [[nodiscard]] bool takes_messages() const { return grafana.empty() && alertmanager.empty(); }
};

// Traffic that no fault affects, in addition to the built-in exemptions.
struct Exemption {
  std::optional<IpPrefix> prefix;  // source or destination; none = any
  std::string protocol;            // "tcp", "udp", or "" = any
  std::uint16_t port = 0;          // the server's port; 0 = any
  std::string why;
  Position position;

  // Returns a description such as "tcp port 22 (SSH for operators)".
  [[nodiscard]] std::string to_string() const;
};

// A permanent impairment between two zones, or between all zones of two regions, both ways.
struct TestbedLink {
  std::string a, b;
  Impairment impairment;  // delay is one way; rate is the total of each direction
  Position position;
};

// No generated experiment takes this zone away. It holds a Compose project's entry points and excluded containers.
inline constexpr const char* kNeverLostZone = "never-lost";

// The table [compose]: the nodes are the containers of a Compose project. See controller/platforms/compose/cluster.h.
struct ComposeSpec {
  std::vector<std::string> files = {};            // absolute paths
  std::map<std::string, std::string> zones = {};  // by service or node; kNeverLostZone for an excluded one
  bool is_attached = false;                       // the user has started the project

  // The rest is not in the cluster's text.
  // With a value, only the entry points that may be balancers are spared, and never these nodes.
  std::optional<std::set<std::string>> lost_entries = {};
  std::string engine = {};                   // as in $DOCKER_HOST
  bool has_systemd_cgroups = false;          // the engine leaves its cgroups to systemd
  std::string model = {};                    // `docker compose config` as JSON, which may contain secrets
  std::vector<std::string> env_files = {};   // whose variables the model was made with; the last one wins
  std::vector<std::string> unfiltered = {};  // the services that use a foreign network namespace, such as the host's
  std::vector<std::string> shared = {};      // what a copy can change despite its sandbox, which makes it real
};

struct TestbedSpec {
  std::string recipe;  // absolute path of the recipe file; empty with `compose`
  std::vector<TestbedLink> links{};
  Position position{};
  std::string name{};                               // the testbed's name; empty = the cluster's name
  std::map<std::string, std::string> parameters{};  // values for the recipe's parameters
  std::optional<ComposeSpec> compose{};
  bool publishes_ports = true;  // on the machine, which only one testbed can do
};

// The table [limits]: what the cluster's owner allows any experiment to do. A limit without a value is strict on a real
// cluster and absent on a testbed; see controller/plan/safety/limits.h.
struct ClusterLimits {
  std::optional<unsigned> max_zones_cut = {};
  std::optional<bool> quorum_loss = {};
  std::optional<bool> node_kills = {};  // see BlastRadius::nodes_killed
  std::optional<bool> evictions = {};   // see BlastRadius::evicting
  std::optional<bool> sparing = {};     // see RepeatOptions::spared
  std::optional<bool> bystanders = {};  // see BlastRadius::bystanders
  std::optional<Nanos> max_fault_length = {};
  std::optional<bool> lost_writes = {};  // a run may pass with a loss that its system documents; a testbed needs it too
};

// The options of a command that replace the keys of every service. The rate is not that of readiness probes.
struct ServiceOptions {
  std::optional<double> rate = {};
  std::optional<Nanos> recover_within = {};
  std::string client_labels = {}, client_account = {};  // they replace the options of the system that runs pods
  // Discovery adds what lies between the customers and the workloads. Experiments on the scheduler do without that.
  bool follows_customers = false;
  std::string base = {};
  std::optional<Nanos> timeout = {};
  std::map<std::string, std::string> headers = {};
  std::string suite = {};  // a shell command that runs the user's tests
};

struct Cluster {
  std::string name;
  std::string path;  // as given, for messages
  std::string text;  // the file's text, stored with each run
  std::vector<std::string> regions;
  std::vector<Zone> zones;
  std::vector<Node> nodes;
  std::vector<External> externals = {};
  std::vector<SystemSpec> systems;
  std::vector<AppSpec> apps;
  std::vector<Exemption> exempt;
  std::vector<HookSpec> hooks;
  std::vector<SignalSpec> signals;
  std::vector<ServiceSpec> services = {};
  std::vector<NoticeSpec> notices = {};
  std::optional<TestbedSpec> testbed;
  std::vector<std::string> warnings = {};  // about the nodes that `nodes_from` found
  ClusterLimits limits = {};               // the file's, and the command's flags where the file is silent
  bool has_file = true;                    // if not, zonequake generated the text, and only flags set limits
  ServiceOptions service_options = {};
  // The subnets of each network. If there are any, two nodes reach each other only within one.
  std::map<std::string, std::vector<IpPrefix>> networks = {};
  // The further host names of nodes, each with the nodes where its callers are. Any node may call another name.
  std::map<std::string, NodeSet> callers = {};
  std::map<std::string, NodeSet> servers = {};  // the nodes that have those names
  // The instances of each program that the platform takes to be stateless. Only a disposable cluster has any.
  std::map<std::string, NodeSet> applications = {};
  // The command that lists further subnets and externals; see experiments/format/cluster/inventory.h.
  std::vector<std::string> inventory = {};
  std::map<std::string, std::string> not_judged = {};  // what discovery has left out, like "Job backup", and why
  // The nodes whose zones the platform has chosen, and the entry points that it has excluded as possible balancers.
  std::set<std::string> placed = {}, spared_entries = {};
  std::set<IpAddress> cluster_ips = {};  // those that lead only to pods or to the API, as discovery has found

  // Returns whether it is a testbed whose network, processes and disks zonequake makes from a recipe.
  [[nodiscard]] bool has_recipe() const { return testbed && !testbed->recipe.empty(); }
  // Returns whether it is a testbed whose programs the user has started, so that zonequake adds only the agents.
  [[nodiscard]] bool is_attached() const { return compose() != nullptr && compose()->is_attached; }
  // Returns whether faults can reach machines outside of a testbed, as they can with the address of any agent.
  [[nodiscard]] bool is_real() const;
  // Returns whether it has an app that is no canary. Every run judges those, as it does the services.
  [[nodiscard]] bool has_own_apps() const { return !std::ranges::all_of(apps, &AppSpec::is_canary); }
  // Returns the system that runs those, or null. One with an API goes first.
  [[nodiscard]] const SystemSpec* workload_system() const;
  // Returns the traits of that system, or the defaults.
  [[nodiscard]] WorkloadTraits workload_traits() const;
  // Returns null unless the nodes are the containers of a Compose project. Until that has started, it has no
  // `networks`, and the nodes' addresses are placeholders.
  [[nodiscard]] const ComposeSpec* compose() const {
    return testbed && testbed->compose ? &*testbed->compose : nullptr;
  }
  // Returns the address in one IP family at which `from` reaches `to`, if it does.
  [[nodiscard]] std::optional<IpAddress> address_between(NodeId from, NodeId to, bool v4) const;
  // Likewise for either family, and prefers IPv4.
  [[nodiscard]] std::optional<IpAddress> address_between(NodeId from, NodeId to) const;
  [[nodiscard]] const Node* find_node(const std::string& name) const;
  [[nodiscard]] const SystemSpec* find_system(const std::string& name) const;
  [[nodiscard]] const HookSpec* find_hook(const std::string& wanted) const;
  [[nodiscard]] std::vector<std::string> roles() const;  // those of all nodes, sorted
  [[nodiscard]] const std::string& testbed_name() const;
};

// Begins what a platform appends to a cluster's text, so that a stored run needs no platform. It is replaced whenever
// the nodes are listed again.
inline constexpr const char* kListedHeading = "\n# zonequake listed the following for ";
// Returns the cluster's text without that part.
[[nodiscard]] std::string head_of(const Cluster& cluster);
// Adds tables to the cluster's text, before that part.
void add_tables(Cluster& cluster, const std::string& tables);

// Returns the system with that name, or else the only one of that kind or general need ("scheduler", "master",
// "coordinator"), so that an experiment fits many clusters. The error message has no file position.
Result<const SystemSpec*> find_system_by(const Cluster& cluster, const std::string& name_or_kind);

// Returns the nodes that are assumed to vote until the system lists its members. Depending on its traits, these are
// all its nodes, those with the role master (all if none has it), or none.
Result<NodeSet> voters_of(const Cluster& cluster, const SystemSpec& system);

[[nodiscard]] NodeSet nodes_with_agents(const Cluster& cluster);

// Returns the nodes that run a service's clients: a few in each zone, the same in every run.
[[nodiscard]] NodeSet client_nodes(const Cluster& cluster, const ServiceSpec& service);

// Reads a cluster file. The error lists every problem, one "FILE:LINE:COLUMN: message" per line. Each system's kind
// must be in `kinds`. Resolving host names takes at most 10 s. `recipes` maps names to the paths of shipped recipes,
// which are used if the testbed's recipe is not beside the file.
Result<Cluster> load_cluster(const std::string& path, const KnownKinds& kinds,
                             const std::map<std::string, std::string>& recipes = {});

}  // namespace zq
