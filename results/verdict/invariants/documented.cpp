#include "results/verdict/invariants/documented.h"

#include <algorithm>

#include "results/verdict/invariants/members.h"

namespace zq::invariants {
namespace {

// Returns when the faults gave a node its majority back that lacked it until at least `at`.
MonoTime end_of_isolation(const Evaluation& run, const RecordedSystem& system, const std::string& node, MonoTime at) {
  MonoTime end = run.faulty.until;
  for (const FaultProof& fault : run.faults) {
    const MonoTime healed = in_force(fault).until;
    if (healed >= at && keeps_majority(run, system, node, healed)) end = std::min(end, healed);
  }
  return end;
}

// Returns when another node was first seen to take the lead in `time`. A node that went down with the leader does not
// count, because it may have lost the writes itself.
std::optional<MonoTime> succession(const Evaluation& run, const RecordedSystem& system, const Series& leads,
                                   Stretch time) {
  std::set<MonoTime> all;
  for (const Series* other : leadership_of(run, system)) {
    const ViolationCause::Side side = cause_at(run, system, label_of(*other, "node"), time.from).side;
    if (other == &leads || side == ViolationCause::Side::kNodeFault) continue;
    for (const Stretch& led : where(*other, is_up, time)) all.insert(led.from);
  }
  return all.empty() ? std::nullopt : std::optional(*all.begin());
}

// Returns when a deposed leader first served as a follower in `time`, or else the end of that time.
MonoTime rejoined_at(const Evaluation& run, const RecordedSystem& system, const Series& leads, Stretch time) {
  for (const Series* serves : run.first_known(system, {signals::kCoordinatorServes, signals::kMasterServes})) {
    if (label_of(*serves, "node") != label_of(leads, "node")) continue;
    for (const Stretch& follows : where(leads, is_down, time)) {
      const Stretches serving = where(*serves, is_up, follows);
      if (!serving.empty()) return serving.front().from;
    }
  }
  return time.until;
}

// Returns the times from `lag` before a fault isolated this leader until it had rejoined, if it was replaced.
Stretches times_deposed(const Evaluation& run, const RecordedSystem& system, const Series& leads, Nanos lag) {
  const std::string node = label_of(leads, "node");
  const Nanos election = run.bound(system, "election_max").value_or(Nanos{});
  Stretches all;
  for (const FaultProof& fault : run.faults) {
    const MonoTime from = in_force(fault).from;
    if (!separates(fault, node, node) && keeps_majority(run, system, node, from)) continue;
    const MonoTime healed = end_of_isolation(run, system, node, in_force(fault).until);
    if (where(leads, is_up, {from - leads.stale_after, healed}).empty()) continue;
    const std::optional<MonoTime> replaced = succession(run, system, leads, {from, healed + election});
    if (!replaced) continue;
    const MonoTime due = healed + run.time_to_rejoin(system, fault.processes);
    all.push_back({from - lag, rejoined_at(run, system, leads, {*replaced, due})});
  }
  return all;
}

// Returns false if the leader had stepped down, was gone or was out of the client's reach for all of `time`.
bool may_have_accepted(const Evaluation& run, const Series& leads, const std::string& client, Stretch time) {
  // An agent sees a new role only with its next query.
  const Stretch until_seen{time.from, time.until + leads.stale_after};
  if (total(where(leads, is_down, until_seen)) == until_seen.length()) return false;
  const std::string leader = label_of(leads, "node");
  return std::ranges::none_of(run.faults, [&](const FaultProof& fault) {
    if (!in_force(fault).has(time.from) || !in_force(fault).has(time.until)) return false;
    if (fault.processes) return separates(fault, leader, leader) && where(leads, is_up, time).empty();
    return !fault.is_partial && separates(fault, client, leader);
  });
}

// The result of times_deposed() for each member.
using DeposedLeaders = std::vector<std::pair<const Series*, Stretches>>;

// Returns whether the loss of a write is that of a deposed leader. If the client could also reach another leader, that
// one must have kept the lead until the deposed one rejoined. Otherwise its writes may be those that were discarded.
bool is_of_deposed_leader(const Evaluation& run, const DeposedLeaders& leaders, const std::string& client,
                          Stretch time) {
  std::optional<MonoTime> rejoined;
  Group others;
  for (const auto& [leads, times] : leaders) {
    if (!may_have_accepted(run, *leads, client, time)) continue;
    const auto deposed = std::ranges::find_if(
        times, [&](const Stretch& stretch) { return stretch.from <= time.until && time.from < stretch.until; });
    if (deposed != times.end())
      rejoined = std::max(rejoined.value_or(time.until), deposed->until);
    else if (!where(*leads, is_up, time).empty())
      others.push_back(leads);
  }
  if (!rejoined) return false;
  const Stretch rivalry{time.until, *rejoined};
  return std::ranges::all_of(others, [&](const Series* leads) { return where(*leads, is_down, rivalry).empty(); });
}

void admit_isolated_writes(const Evaluation& run, const RecordedSystem& system, Nanos lag,
                           std::vector<Operation>& operations) {
  DeposedLeaders leaders;
  for (const Series* leads : leadership_of(run, system))
    leaders.emplace_back(leads, times_deposed(run, system, *leads, lag));
  for (Operation& write : operations) {
    const bool changes = write.kind == OperationKind::kWrite || write.kind == OperationKind::kCas ||
                         write.kind == OperationKind::kDelete;
    if (!changes || write.outcome != OperationOutcome::kOk || !write.end_mono_ns) continue;
    const Stretch time{mono_from_ns(write.start_mono_ns - write.uncertainty_ns),
                       mono_from_ns(*write.end_mono_ns + write.uncertainty_ns)};
    if (is_of_deposed_leader(run, leaders, write.node, time)) write.outcome = OperationOutcome::kUnknown;
  }
}

// A stale read still shows that its value was written before it ended. The first read of each value is enough for that,
// and keeps the search for an order small.
void admit_stale_reads(std::vector<Operation>& operations) {
  using KeyAndValue = std::pair<std::string, std::optional<std::string>>;
  std::map<KeyAndValue, Operation*> first_reads;
  std::map<KeyAndValue, std::int64_t> written_from;
  for (Operation& operation : operations) {
    if (operation.client != ClientKind::kRegisters) continue;
    const KeyAndValue entry{operation.key, operation.value};
    if (operation.kind != OperationKind::kRead) {
      written_from[entry] = operation.start_mono_ns - operation.uncertainty_ns;
    } else if (operation.outcome == OperationOutcome::kOk) {
      operation.outcome = OperationOutcome::kUnknown;
      Operation*& first = first_reads[entry];
      if (first == nullptr || operation.end_mono_ns < first->end_mono_ns) first = &operation;
    }
  }
  for (const auto& [entry, read] : first_reads) {
    if (read->value) read->outcome = OperationOutcome::kOk;
    if (written_from.contains(entry)) read->start_mono_ns = std::min(read->start_mono_ns, written_from.at(entry));
  }
}

}  // namespace

std::vector<DocumentedWeakness> weaknesses_for(const Evaluation& run, const RecordedSystem& system,
                                               const InvariantViolation& violation) {
  const auto& versions = run.recorded.run.versions;
  const std::string version = versions.contains(system.name) ? versions.at(system.name) : "";
  std::vector<DocumentedWeakness> all;
  std::ranges::copy_if(system.documented, std::back_inserter(all), [&](const DocumentedWeakness& weakness) {
    return weakness.invariant == violation.code && weakness.affects(version) &&
           violation.count <= weakness.max_writes.value_or(violation.count) &&
           violation.lasted <= weakness.max_time.value_or(violation.lasted);
  });
  return all;
}

std::string documented_reason(const Evaluation& run, const RecordedSystem& system, const InvariantViolation& violation,
                              const Stretches& time) {
  for (const DocumentedWeakness& weakness : weaknesses_for(run, system, violation)) {
    if (weakness.when == DocumentedWhen::kAlways) return weakness.reason;
    if (weakness.when != DocumentedWhen::kCutFromLeader) continue;
    const Nanos unexplained = total(unless_cut_from_leader(run, system, violation.node, time));
    if (unexplained <= run.bound(system, "election_max").value_or(Nanos{})) return weakness.reason;
  }
  return "";
}

std::vector<Operation> without_admitted(const Evaluation& run, const RecordedSystem& system,
                                        const DocumentedWeakness& weakness, std::vector<Operation> operations) {
  if (weakness.when == DocumentedWhen::kIsolatedLeader) admit_isolated_writes(run, system, weakness.lag, operations);
  if (weakness.when == DocumentedWhen::kStaleRead) admit_stale_reads(operations);
  return operations;
}

}  // namespace zq::invariants
