// A parsed experiment file: steady state, phases with faults, expectations and limits. `zonequake help` describes the
// format.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/impairment.h"
#include "agent/base/process_action.h"
#include "agent/base/scope.h"
#include "agent/base/time.h"
#include "agent/toml/position.h"
#include "experiments/format/cluster/cluster.h"
#include "experiments/format/experiment/cuts.h"
#include "experiments/format/experiment/failover.h"
#include "experiments/format/expression/expression.h"
#include "experiments/format/expression/selector.h"

namespace zq {

enum class FaultKind {
  kPartition,  // drops packets between any two sides, in both directions
  kOneWay,     // drops packets from `a` to `b`
  kImpair,     // impairs packets between the sides, or only from `a` to `b`
  kDns,        // drops the replies of all name servers to the nodes in `a`
  kProcesses,  // applies Fault::verb to the nodes in `a` until the fault ends
  kZoneDown,   // simulates power loss in `a`: drops all packets and kills all processes
  kHook,       // runs a [[hook]] for each node in `a`, and its undo command at the end
};

// The steps of an impairment, which divide the fault's duration equally. One step is a constant impairment.
using Ramp = std::vector<Impairment>;

// Says which sides of a fault still reach an [[external]] without a zone.
struct ExternalChoice {
  std::string name;                 // the [[external]]; empty = all not named elsewhere
  std::optional<std::size_t> side;  // index of the only side that reaches it; 0 = Fault::a
  bool reachable = false;           // without `side`: all sides reach it, or none
  Position position;
};

// The keys `namespace` and `pods` of a fault. An empty member does not restrict the pods.
struct PodSelector {
  std::string name_space = {};
  std::string labels = {};  // a Kubernetes label selector
  auto operator<=>(const PodSelector&) const = default;

  [[nodiscard]] bool empty() const { return name_space.empty() && labels.empty(); }
  // Returns a description such as "pods app=web in namespace shop".
  [[nodiscard]] std::string to_string() const {
    return "pods" + (labels.empty() ? "" : " " + labels) + (name_space.empty() ? "" : " in namespace " + name_space);
  }
};

struct Fault {
  FaultKind kind = FaultKind::kPartition;
  ProcessVerb verb = ProcessVerb::kKill;  // for kProcesses; kZoneDown kills
  Selector a;                             // first side: the key between[0], `from` or `nodes`
  Selector b;                             // second side: between[1] or `to`; none for processes
  std::vector<Selector> more;             // further sides: between[2..]
  bool one_way = false;                   // affects only packets from `a` to `b`
  bool reject = false;                    // kPartition, kOneWay: reject instead of drop
  Scope scope;                            // the affected packets; source ports are those of side `a`
  Ramp impairments;                       // kImpair: at least one, each valid
  std::uint64_t cross_section_bps = 0;    // kImpair: rate limit shared by a side's nodes; 0 = none
  // A flapping fault is active for `on` of every `period`, counted from its start. A `period` of 0 means no flapping.
  Nanos period{};
  Nanos on{};
  Nanos after{};               // offset from the start of the phase
  std::optional<Nanos> lasts;  // default: to the end of the phase `through`
  std::string through;         // a later phase at whose end the fault ends; empty = its own phase
  std::string system;          // limits a process fault to this system; empty = all systems
  std::string hook;            // kHook
  Position position;
  std::vector<ExternalChoice> externals = {};
  bool inside = false;         // it has only the side `a`: kDns, see `server`, or a kImpair within it
  PodSelector pods = {};       // limits the fault to the packets or processes of these pods
  std::string component = {};  // limits a process fault to this Component
  // The only entry of [needs] systems. If that system runs in pods, it is the default of `system`.
  std::string needed_system = {};
  bool runs_zone_hooks = false;  // the key `hooks`; see HookSpec::is_for_zones
  // Set for the kind "failover": a partition of the store `a` from all else, from which it returns as another server.
  std::optional<Failover> failover = {};
  // A node or an [[external]] that is left alone, and only seems to fail over. `a` is then its clients, whose old
  // connections are lost until the phase ends, and `lasts` is how long it is away.
  std::string server = {};

  [[nodiscard]] bool of_processes() const { return kind >= FaultKind::kProcesses; }
};

// Returns the selectors of a fault's sides, in order. A process fault has one side.
[[nodiscard]] inline std::vector<const Selector*> selectors_of(const Fault& fault) {
  std::vector<const Selector*> selectors{&fault.a};
  if (!fault.of_processes() && !fault.inside) selectors.push_back(&fault.b);
  for (const Selector& more : fault.more) selectors.push_back(&more);
  return selectors;
}

struct Phase {
  std::string name;
  Expression lasts;  // in seconds; may use time limits derived from the systems' timeouts
  std::vector<Fault> faults;
  Position position;
  std::optional<Expression> until = {};  // ends the phase before `lasts` once it is true
  // The recovery may end before `lasts` once its expectations have held for a while, and the last phase with faults
  // once the outcome of its services is certain.
  bool until_steady = false;
  std::optional<Expression> shorten_to = {};  // like `lasts`: the least to which avoiding evictions may shorten it
};

enum class Temporal { kAlways, kNever, kEventually, kOnce };
// The key of each Temporal in an [[expect]], in the order of the enumeration.
inline constexpr std::array<std::string_view, 4> kTemporalKeys{"always", "never", "eventually", "once"};

// The key of an [[expect]] that names an invariant instead.
inline constexpr std::string_view kInvariantKey = "invariant";

// The key `tolerate`: for how long a condition may be violated in total. At most one member is set.
struct ViolationBudget {
  Nanos time{};
  double share = 0;  // 0 to 1, of the time for which the condition has to hold

  // Returns for how long in total a condition may be violated if it has to hold for `length`.
  [[nodiscard]] Nanos of(Nanos length) const { return time + std::chrono::duration_cast<Nanos>(share * length); }
};

struct Expectation {
  std::string id;
  std::string title;               // shown in reports; default: the id with spaces for hyphens
  std::string quote;               // the sentence of the DC/OS guide that it checks, if any
  std::string during;              // a phase name
  std::vector<std::string> among;  // evaluated in each of these phases; cannot fail a run
  Temporal temporal = Temporal::kAlways;
  Expression condition;
  // Required for kEventually and kOnce, not allowed elsewhere. A deadline from the start of the phase `during`.
  std::optional<Expression> within;
  // The key `for` of kEventually and kOnce: the condition must be observed to hold for at least this long.
  Nanos hold{};
  Position position;
  ViolationBudget tolerate = {};  // not for kOnce
  std::string through = {};       // the last phase covered; empty = only `during`
  // The [select] entry with the nodes whose loss in `during` may make the scheduler fail over; empty = no allowance.
  std::string allow_failover = {};

  // Returns whether the condition must become true by the deadline `within`.
  [[nodiscard]] bool has_bound() const { return temporal == Temporal::kEventually || temporal == Temporal::kOnce; }
  [[nodiscard]] const std::string& last_phase() const { return through.empty() ? during : through; }
};

// What the experiment allows itself. The cluster's limits apply as well.
struct Limits {
  std::optional<unsigned> max_zones_cut;
  bool quorum_loss = false;  // allows the faults to break a system's quorum
  std::optional<Expression> abort_if;
  Nanos abort_after{};   // from "... for 10s" in abort_if
  double max_churn = 0;  // the share of the nodes that may be lost or join during the run
};

// The experiment's requirements for the cluster.
struct Needs {
  std::vector<std::string> systems;       // kinds, "scheduler", "master" or "coordinator"
  std::optional<unsigned> zones;          // minimum number
  std::optional<unsigned> regions;        // minimum number
  std::optional<unsigned> networks;       // minimum number of networks of each node
  std::optional<std::string> masters_in;  // "one zone", "one region" or "different zones"
  Position position{};
};

// What an experiment's title assumes. On a cluster where it is false, the experiment does not apply.
struct Premise {
  std::string text;  // a clause, such as "an instance runs in the isolated zone"
  Expression condition;
};

// How a testbed places its canaries for a run, so that the premises hold.
enum class Arrangement {
  kSpread,   // over all zones, with room for all after any loss
  kCrowded,  // on every agent, with room for only one more
  kTied,     // in the first zone without masters, where the scheduler waits for them
};

struct SteadyState {
  std::vector<Expression> holds;
  Nanos hold_for = std::chrono::seconds(3);  // key `for`
  Nanos timeout = std::chrono::seconds(60);
};

// Optional measurements of the injected faults, and their tolerance.
struct Verification {
  bool throughput = false;  // measures TCP throughput across rate limits in each fault phase
  Nanos delay_tolerance = std::chrono::milliseconds(5);  // plus 5 % of the requested delay
  Position position{};
  bool service_paths = false;  // the run cannot pass if the requests of a service could avoid the faults
  bool zone_rules = false;     // the rules of `survive` apply; see docs/verdict.md
};

struct NamedSelector {
  std::string name;
  Selector selector;
};

enum class LoadKind {
  kWrites,    // writes unique values during the whole run and reads them back after the heal
  kBulk,      // streams TCP data between the nodes' own addresses during the whole run
  kLaunches,  // launches small tasks through a system's masters during the whole run
};

struct ExperimentClient {
  LoadKind kind = LoadKind::kWrites;
  std::string system = {};                       // kWrites, kLaunches: name or kind of a system of the cluster
  Nanos every = std::chrono::milliseconds(100);  // kWrites, kLaunches
  Selector from = {}, to = {};                   // kBulk; kLaunches has `from` only
  unsigned streams = 1;                          // kBulk: per pair of nodes
  // kBulk: the rate limit per pair of nodes; 0 = unlimited. The default is safe for production networks.
  std::uint64_t rate_bps = 100'000'000;
  Position position = {};
  std::vector<ClientKind> also = {};  // kWrites: the clients beside the writer
  // kWrites: the timeout of an operation. The default suits a busy server, and allows many attempts during a partition.
  Nanos timeout = std::chrono::seconds(2);
};

struct Experiment {
  std::string title;
  std::string caveat;             // tested DC/OS guide caveat, like "T1-C2"; "control" = no fault
  std::vector<std::string> tags;  // free-form; for selecting experiments
  std::string quote;              // the sentence of the DC/OS guide that it tests
  // control = "disconnected": faults also affect the controller's connections. Disconnected agents keep running.
  bool disconnects_agents = false;
  std::string path;
  std::string text;               // with all shared definitions written out; a run stores this
  std::string written_text = {};  // that of the file, to which positions refer
  Needs needs;
  std::vector<NamedSelector> select;  // in file order; later ones may use earlier ones
  // The seed of random() in selectors: the file's, or else a new one on each parse. It is empty if no selector uses
  // random(). Change it with set_seed().
  std::optional<std::uint32_t> seed = {};
  Limits limits;
  SteadyState steady;
  std::vector<Premise> premises = {};
  Arrangement arrangement = Arrangement::kSpread;  // key `canaries`
  Verification verify;
  std::vector<ExperimentClient> clients;
  std::vector<Phase> phases;  // "baseline" first; "recovery" last; faults only in between
  std::vector<Expectation> expectations;
  std::vector<Invariant> invariants = {};  // those that an [[expect]] names
  // Services may miss their objectives while a fault is in force. They must still recover after the heal.
  bool expects_outage = false;
  // The lost instances of each workload must be replaced during the fault, if its kind has replacements.
  bool expects_replacements = false;
  // What a fault restarts must serve again before the faults end.
  bool expects_restarts = false;
  std::optional<CutsSpec> cuts = {};  // they follow the last phase

  // Returns every condition that a run evaluates. They point into this object.
  [[nodiscard]] std::vector<const Expression*> conditions() const {
    std::vector<const Expression*> all;
    for (const Expression& condition : steady.holds) all.push_back(&condition);
    for (const Premise& premise : premises) all.push_back(&premise.condition);
    if (limits.abort_if) all.push_back(&*limits.abort_if);
    for (const Phase& phase : phases) {
      if (phase.until) all.push_back(&*phase.until);
    }
    for (const Expectation& expectation : expectations) all.push_back(&expectation.condition);
    return all;
  }
  // Returns the faults of the kind "failover", in order. They point into this object.
  [[nodiscard]] std::vector<const Fault*> failovers() const {
    std::vector<const Fault*> all;
    for (const Phase& phase : phases) {
      for (const Fault& fault : phase.faults) {
        if (fault.failover) all.push_back(&fault);
      }
    }
    return all;
  }

  [[nodiscard]] const Phase* find_phase(const std::string& phase) const {
    const auto found = std::ranges::find(phases, phase, &Phase::name);
    return found == phases.end() ? nullptr : &*found;
  }
};

}  // namespace zq
