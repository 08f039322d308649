// Notifies the receivers of the cluster and of the game day when a fault starts and ends.
//
// This folder sends notifications to webhooks, commands, mail, Slack, Grafana and Alertmanager.
#pragma once

#include <future>
#include <list>
#include <map>
#include <string>
#include <vector>

#include "controller/run/context.h"
#include "controller/run/notices/fault_receiver.h"

namespace zq {

// Returns the receivers of a run's faults. Fails with kInput if one lacks its program or secret.
Result<std::vector<NoticeSpec>> fault_receivers(const Cluster& cluster, const RunOptions& options);

// Each receiver gets its notifications in order, from other threads. Only finish() and the destructor wait for them.
class FaultNotices {
 public:
  // `run` must outlive this object, and its listener must accept calls from any thread.
  FaultNotices(const RunContext& run, const std::vector<NoticeSpec>& notices);

  // Reports what has happened by `now` to the faults of a plan that starts at `start`. It leaves the end of those
  // that last until the recovery to healed().
  void follow(const Plan& plan, MonoTime start, MonoTime now);
  // Reports the end of all faults that were in force when the run healed the nodes, which was at `at`.
  // With kHealFailed, it also corrects the process faults that were reported as ended.
  void healed(const Plan& plan, MonoTime start, MonoTime at, FaultUpdate::State how);
  // Waits for the deliveries, and adds a finding for each receiver that missed one.
  void finish();

 private:
  struct Channel {
    FaultReceiver receiver;
    // The latest delivery, which waits for the one before it. Its value is the first problem so far, or empty.
    std::future<std::string> latest = {};
  };
  struct FaultReport {
    MonoTime at;
    bool is_over = false, is_in_doubt = false;
  };
  void send(const Plan& plan, std::size_t fault, MonoTime start, MonoTime until, FaultUpdate::State state);

  const RunContext& run_;
  std::list<Channel> channels_;
  std::map<std::size_t, FaultReport> reported_;  // by index into Plan::faults
};

}  // namespace zq
