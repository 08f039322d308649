// The bounds that all kinds of systems provide under the same names. A bound is a time limit derived from the system's
// live timeouts. Some systems provide additional ones.
#pragma once

#include <array>
#include <string_view>

namespace zq {

struct BoundInfo {
  std::string_view name;
  std::string_view meaning;  // help text; the bound's value is in seconds
};

// These time limits count from the fault's start, except the last three, which count from the heal or restart.
inline constexpr std::array<BoundInfo, 14> kCommonBounds{{
    {"unreachable_min", "no member is marked unreachable before this"},
    {"unreachable_max", "every lost member has been marked unreachable"},
    {"unreachable_new_leader_max", "as unreachable_max, if the leader was lost too"},
    {"reschedule_max", "from marked unreachable until a replacement runs elsewhere"},
    {"reschedule_new_leader_max", "as reschedule_max, if the leader was lost too"},
    {"leader_exit_max", "a leader that lost its majority has stepped down"},
    {"election_max", "the majority has a serving leader"},
    {"overlap_max", "the longest time with two leaders at once"},
    {"scheduler_exit_max", "as leader_exit_max, for schedulers that are not masters"},
    {"scheduler_election_max", "as election_max, for schedulers that are not masters"},
    {"safe_cut_max",
     "the longest partition that must have no effect: no member marked unreachable, no task "
     "changed; it can be far below unreachable_min"},
    {"reregister_max", "from the heal: every member is back and surplus copies are gone"},
    {"start_max", "from the restart of killed processes until they answer"},
    {"start_alone_max", "as start_max, if too few are restarted for a quorum"},
}};

// The variables of expressions that are no bounds, but counts.
inline constexpr std::array<std::string_view, 4> kCountVariables{"replicas", "predicted_waiting",
                                                                 "predicted_replacements", "quorum_writes"};

// The bound of a cluster with services: the longest time within which one of them has to recover.
inline constexpr const char* kRecoverMax = "recover_max";
// The bound of a scheduler whose test updates are dry runs: for how long an isolated leader still answers them.
inline constexpr const char* kStaleDryRunMax = "stale_dry_run_max";

}  // namespace zq
