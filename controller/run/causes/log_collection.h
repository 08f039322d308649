// Has the agents follow the logs of systems, services and a testbed's processes, and stores what they found. No request
// is made during a fault, and none can fail the run.
#pragma once

#include <string>
#include <vector>

#include "controller/run/watch.h"
#include "results/records/logs.h"

namespace zq {

// A log that the agent of one node is to follow.
struct WantedLog {
  std::string name;                      // see FollowLogsRequest
  std::string declared;                  // the same, with its placeholders
  std::string subject = {}, owner = {};  // see LogPattern
};
using WantedLogs = std::vector<std::vector<WantedLog>>;  // by node

// Returns the logs of the cluster's systems and services. `processes` are those of the testbed, if there is one.
[[nodiscard]] WantedLogs wanted_logs(const Cluster& cluster, const std::vector<Site::ProcessInfo>& processes);

// Returns another program's text as one redacted line without control characters.
[[nodiscard]] std::string safe_log_text(std::string_view text);
// Adds the patterns and the excerpt of one log, whose times are on the node's clock.
void add_log_report(const NodeRecord& node, const WantedLog& log, const zonequake::LogReport& report,
                    RecordedLogs& records);

// Converts the agents' replies into redacted plain text on the controller's clock. A log that only some nodes lack, or
// that had no lines, gets no record.
[[nodiscard]] RecordedLogs log_records(const std::vector<NodeRecord>& nodes, const WantedLogs& wanted,
                                       const PerAgent<zonequake::LogsReply>& replies);

struct FollowedLogs {
  WantedLogs wanted = {};
  PerAgent<zonequake::FollowLogsReply> started = {};
};
// Call it when the baseline begins. Earlier lines could have the errors of the previous run, and hide those of this
// one.
[[nodiscard]] FollowedLogs follow_logs(const RunContext& run);
// Call it before the nodes are disarmed. It does nothing if the user has stopped the run or a fault may be in force.
void record_logs(const RunContext& run, const Watch& watch, const FollowedLogs& followed, MonoTime fault_at);

}  // namespace zq
