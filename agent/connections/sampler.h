// Samples a node's connections during a run, and keeps the samples until the controller fetches them after its end.
// Sampling therefore costs the controller nothing during a fault, and continues on a disconnected node.
//
// This folder samples the connections between programs: sockets, their owners, NAT and dropped flows.
#pragma once

#include <condition_variable>
#include <functional>
#include <set>
#include <vector>

#include "agent.pb.h"
#include "agent/base/mutex.h"
#include "agent/base/process_action.h"
#include "agent/base/schedule.h"
#include "agent/base/time.h"
#include "agent/os/thread.h"

namespace zq {

// Returns the instants at which faults start or end.
[[nodiscard]] std::set<MonoTime> fault_changes(const FaultSchedule& schedule,
                                               const std::vector<ProcessAction>& actions);

// Returns when to take the sample after the one at `last`: shortly before and after each of `changes`, and otherwise
// every few seconds, more rarely as time passes without a change. `jitter` is a random number from 0 to 1.
[[nodiscard]] MonoTime next_sample_time(MonoTime last, const std::set<MonoTime>& changes, double jitter);

// Removes samples where they are densest, until `most` are left, but never the first two or the last.
void thin_samples(std::vector<zonequake::NodeConnections>& samples, std::size_t most);

// Thread-safe. Only the destructor waits for a sample in progress, so the other calls cannot delay a heal.
class ConnectionSampler {
 public:
  // `read` runs on the sampler's thread, which destroys it when it stops.
  using Read = std::function<zonequake::NodeConnections()>;
  explicit ConnectionSampler(Read read);

  // Replaces the changes that are still to come; see next_sample_time().
  void expect(const std::set<MonoTime>& changes);
  void stop() { thread_.request_stop(); }
  [[nodiscard]] zonequake::ConnectionsReply samples();

  static constexpr std::size_t kMostSamples = 60;

 private:
  void keep_sampling(const Read& read, const std::stop_token& stopped);

  Mutex mutex_;
  std::condition_variable_any wake_;
  std::set<MonoTime> changes_ ZQ_GUARDED_BY(mutex_) = {mono_now()};
  std::vector<zonequake::NodeConnections> samples_ ZQ_GUARDED_BY(mutex_);
  Thread thread_;  // declared last, because it uses the other members
};

}  // namespace zq
