#include "experiments/format/cluster/promises.h"

#include <algorithm>

namespace zq {
namespace {

constexpr auto kInvariantTypes = std::to_array<InvariantType>({
    {"writes-lost", InvariantClass::kSafety, "no write was lost",
     "Writes that the system had acknowledged were missing after the heal.",
     "Check the system's replication settings: it acknowledges writes that only a minority has."},
    {"replicas-differ", InvariantClass::kSafety, "the replicas were equal",
     "Members that had caught up with each other had different values for a key, or only some had the key.",
     "Check the cluster now, because it will not repair itself. Rebuild the member that differs from the others."},
    {"not-linearizable", InvariantClass::kSafety, "the registers were linearizable",
     "The reads and writes of a register fit no single order, as when a read returns a stale value.",
     "See the deciding operations in the report, and check the consistency level of the client's reads."},
    {"session-order", InvariantClass::kSafety, "no session went back",
     "A session read a value that was older than one that it had already read or written.",
     "See the deciding operations in the report, and the log of the server that answered."},
    {"watch-order", InvariantClass::kSafety, "the watches were in order",
     "A watch repeated, skipped or reordered changes, or fell silent.",
     "Read the log of the watched server, for example for a snapshot that it restored."},
    {"lock-broken", InvariantClass::kSafety, "the lock kept its promises",
     "A lock had two holders, or was taken from a holder before its lease had expired.",
     "Protect what the lock guards with fencing tokens, and read the leader's log for expired leases."},
    {"lease-broken", InvariantClass::kSafety, "the leases ended on time",
     "A lease or session ended although it was renewed in time, or its key remained long after its holder had gone.",
     "Read the logs of the old and the new leader for revoked leases and expired sessions."},
    {"process-crashed", InvariantClass::kSafety, "no server crashed", "A server exited although no fault had ended it.",
     "Read its log. If it exits on purpose, set exits_by_design in its system file."},
    {"not-recovered", InvariantClass::kDamage, "all servers recovered",
     "After the heal and the system's bound for rejoining, a node did not serve, or the number of leaders was wrong.",
     "Check the cluster now, because it may not recover by itself."},
    {"service-outage", InvariantClass::kOutage, "all services met their objectives",
     "A service or workload missed its objective. Only explore uses this name; a run reports it as objective-missed.",
     "See the failed requests in the run, and the logs of the service."},
    {"no-instance", InvariantClass::kOutage, "some instance always answered",
     "For some time no app instance answered on the nodes that no fault affected.",
     "Read the scheduler's log: it stopped healthy instances, or they depend on the failed nodes."},
    {"check-silent", InvariantClass::kNote, "all health checks were always healthy",
     "A health check had no data for some time, so the service's state is unknown.",
     "Remove the cause that the message names, or query the check from a node that stays up."},
    {"unhealthy-at-end", InvariantClass::kDamage, "all health checks were healthy at the end",
     "A health check was still unhealthy when the run ended.",
     "Check the service now, because it may not recover by itself. If it only needs more time, "
     "make the last phase longer."},
    {"unhealthy-without-fault", InvariantClass::kNote, "health checks failed only during faults",
     "A health check was unhealthy before a fault or after its heal.",
     "After a heal, limit the recovery time with an expectation. Before a fault, check the "
     "signal."},
    {"instances-at-end", InvariantClass::kDamage, "all instances answered at the end",
     "At the end, more or fewer app instances answered than were requested.",
     "Check the scheduler for missing or duplicate instances, or make the last phase longer."},
    {"healthy-node-unreachable", InvariantClass::kOutage, "no healthy node was marked unreachable",
     "The system marked a node unreachable that no fault had affected.",
     "Read that node's log, and compare the system's timeouts with the time of its elections."},
    {"needless-outage", InvariantClass::kOutage, "a connected majority kept serving",
     "All nodes that reached a majority failed clients, for longer than an election takes.",
     "Read the logs for failed elections, or for a slow leader that kept the lead."},
    {"member-not-served", InvariantClass::kOutage, "each node with a majority kept serving",
     "A node that reached a majority did not serve its clients, while others did.",
     "Give clients the addresses of several servers: most systems do not route around a broken link."},
    {"slow-service", InvariantClass::kOutage, "each node with a majority kept its latency",
     "A node that reached a majority was over ten times slower than before, for longer than an election takes.",
     "Look for a leader with a slow disk or link that kept the lead."},
    {"needless-election", InvariantClass::kOutage, "no leader with a majority was deposed",
     "A leader was deposed although it had kept its majority.",
     "Enable pre-vote if the system has it, and compare its election timeout with the nodes' load."},
    {"two-leaders", InvariantClass::kNote, "there were never two leaders",
     "Two nodes of one system claimed to be the leader at the same time.",
     "Check whether the old leader still accepted writes, which would be a split brain."},
    {"no-service", InvariantClass::kNote, "some node always served",
     "For over a second, no unaffected node led, served clients or accepted test updates.",
     "An election takes some time. Limit it with an expectation if it matters."},
    {"fewer-instances", InvariantClass::kOutage, "the unaffected instances kept answering",
     "Fewer app instances than before answered on the nodes that no fault affected.",
     "Read the scheduler's log for why it stopped them."},
});
static_assert(kInvariantTypes.size() == static_cast<std::size_t>(Invariant::kFewerInstances) + 1);

}  // namespace

std::string_view to_string(InvariantClass of) {
  static constexpr std::string_view kNames[] = {"safety", "damage", "outage", "note"};
  return kNames[static_cast<std::size_t>(of)];
}

std::span<const InvariantType> invariant_types() { return kInvariantTypes; }

const InvariantType& type_of(Invariant invariant) { return kInvariantTypes[static_cast<std::size_t>(invariant)]; }

std::string_view to_string(Invariant invariant) { return type_of(invariant).name; }

std::optional<Invariant> find_invariant(std::string_view name) {
  const auto found = std::ranges::find(kInvariantTypes, name, &InvariantType::name);
  if (found == kInvariantTypes.end()) return std::nullopt;
  return static_cast<Invariant>(found - kInvariantTypes.begin());
}

bool DocumentedWeakness::condition_fits() const {
  if (when == DocumentedWhen::kCutFromLeader) return invariant == Invariant::kMemberNotServed;
  if (invariant == Invariant::kWritesLost) return when != DocumentedWhen::kStaleRead;
  return when == DocumentedWhen::kAlways || invariant == Invariant::kNotLinearizable;
}

bool Promises::supports(ClientKind client) const {
  if (client == ClientKind::kLocks) return locks;
  if (client == ClientKind::kLeases) return leases;
  if (client == ClientKind::kWatches && watches == Watches::kNone) return false;
  return !shares_keys(client) || client == ClientKind::kReads || consistency != Consistency::kDurable;
}

}  // namespace zq
