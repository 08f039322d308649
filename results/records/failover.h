// What happened when a run imitated the failover of a store.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/time.h"
#include "experiments/format/experiment/failover.h"

namespace zq {

// What the old primary has seen while it was read-only.
struct OldPrimaryRecord {
  std::uint64_t refused_writes = 0;
  std::uint64_t accepted_writes = 0;                   // a real replica accepts none
  std::uint64_t turned_away = 0;                       // the sessions that a real replica would have served
  std::uint64_t sessions = 0;                          // those that are open
  std::map<std::string, MonoTime> last_refusals = {};  // by the node of the client
};

// When a service that has missed its objective would serve again, as the kernel's timers have shown by expiring early.
struct RecoveryForecast {
  std::string service;
  std::optional<Nanos> after = {};  // since the heal; empty = none of those timers helps
  bool is_minimum = false;          // it waited for further connections afterwards
};

struct FailoverRecord {
  std::string node;  // of the store
  Failover failover = {};
  std::uint64_t ended_connections = 0;  // on the store's side
  std::uint64_t ignored_packets = 0;    // those to a silent address or connection, after the store's return
  std::uint64_t new_answers = 0;        // the look-ups of its name that got the new address
  OldPrimaryRecord old_primary = {};
  std::vector<RecoveryForecast> forecasts = {};
};

}  // namespace zq
