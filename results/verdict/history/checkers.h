// Checks the history of one system against its promises. The functions do no I/O. Each takes all operations of the
// system, with those of each node in the order of their sequence numbers, and selects the ones that it needs. Every
// operation is widened by its clock uncertainty, which can hide a violation but never creates one.
//
// This folder has the checkers of clients' histories: linearizability, sessions, watches, locks, leases, replicas and
// lost writes.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "agent/base/operation.h"
#include "results/verdict/history/linearizability.h"

namespace zq::history {

using Operations = std::span<const Operation>;

// The result is kUnknown if the history has nothing that could have shown a violation, or if a search gave up.
struct CheckResult {
  Holds holds = Holds::kUnknown;
  std::string text = {};                // for kNo: a sentence without a final period
  std::vector<Operation> witness = {};  // for kNo: the deciding operations, by their start
  std::size_t count = 1;                // for kNo: the lost writes, or the keys on which replicas differ
};

// Removes the results that the clients of shared keys got after the first of `nodes` stopped recording. That node then
// deletes the keys, or may have written values that are not in the history. Call it before the checkers.
[[nodiscard]] std::vector<Operation> while_all_recorded(std::vector<Operation> operations,
                                                        std::span<const std::string> nodes);

// Each register is linearizable.
[[nodiscard]] CheckResult check_linearizable(Operations operations);
// No session reads a value that is older than one that it has read or written. Reads may be stale, but a write
// that starts after another has ended must be the newer one, as in ZooKeeper.
[[nodiscard]] CheckResult check_session_order(Operations operations);
// The revisions of each watch increase, and its values are the written ones. If `complete`, it skips no write.
[[nodiscard]] CheckResult check_watches(Operations operations, bool complete);
// Each node that uses a watched register has a watch that reaches the last revisions, however often it was replaced.
// One that stays behind is a violation only if its server kept answering. This needs the end of each node's history, so
// do not apply while_all_recorded().
[[nodiscard]] CheckResult check_watch_progress(Operations operations);
// A lock has one holder at a time, stays with it for its lease, and has increasing fencing tokens (revisions).
[[nodiscard]] CheckResult check_locks(Operations operations);
// No lease of the client kLeases ends before its time, and each abandoned one expires. An election may prolong all
// leases, so only the time after `healed_mono_ns` in which the quorum answered every read counts as a delay. Over
// any number of elections, a lease may last twice as long while its node's writes are acknowledged.
[[nodiscard]] CheckResult check_leases(Operations operations, std::int64_t healed_mono_ns);
// Each member's copy of a key equals what its writer read before. A difference counts only if the writer read the same
// again afterwards. The client reads a copy only when the member has caught up with that first read.
[[nodiscard]] CheckResult check_replicas(Operations operations);
// Every acknowledged write or deletion of the clients kWrites and kChanges was read back, unless a later one replaced
// it.
[[nodiscard]] CheckResult check_lost_writes(Operations operations);

// Returns "3 acknowledged writes were lost".
[[nodiscard]] std::string describe_loss(std::size_t writes);
// Returns a text such as "read e1-17" or "event e1-17 at revision 90".
[[nodiscard]] std::string describe(const Operation& operation);

}  // namespace zq::history
