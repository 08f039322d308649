// Queries agents and systems for the node information of a cluster file. Changes nothing on the cluster.
//
// This folder implements `zonequake discover`: the survey of a cluster, and the file that it writes.
#pragma once

#include <stop_token>
#include <string>
#include <vector>

#include "controller/inspect/discover/draft.h"

namespace zq {

struct Survey {
  Draft draft;
  std::vector<std::string> notes;  // warnings, such as agents and systems that did not respond
};

// Discovers a cluster. Each of `agents` is "unix:/PATH", "/PATH" or "HOST:PORT". Systems are queried through the agents
// if there are any, else from this machine. Fails with kUnavailable if no node was found, with kInput for settings that
// are invalid in a cluster file, and otherwise like resolve_access().
Result<Survey> survey(const std::vector<SystemSource>& systems, const std::vector<std::string>& agents,
                      const DraftHints& hints, const std::stop_token& stop);

}  // namespace zq
