// Combines the members that the systems list with their signals, into the present state of each voter.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "controller/plan/safety/voters.h"
#include "controller/run/signals/signal_hub.h"

namespace zq {

class VoterReader {
 public:
  // Both must outlive the reader. Unless it `waits` for the adapters, a member list may be a few seconds old.
  VoterReader(const Cluster& cluster, SignalHub& hub, bool waits) : cluster_(cluster), hub_(hub), waits_(waits) {}

  // Returns the voters of every system that has a quorum. Its cost does not grow with the number of series.
  [[nodiscard]] SystemVoters read(MonoTime now);

 private:
  void read_members();
  void index_new_series(const std::vector<Series>& series);

  const Cluster& cluster_;
  SignalHub& hub_;
  const bool waits_;
  SystemVoters listed_;
  MonoTime members_due_;
  // Positions in SeriesCache::recent() by system, signal and node.
  std::map<std::string, std::map<std::string, std::map<std::string, std::size_t>>> positions_;
  std::size_t indexed_ = 0;
};

}  // namespace zq
