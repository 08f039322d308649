// Carries out the failovers of a run at their times, proves them, and records them.
//
// This folder has the stages of an imitated failover, the proof that it worked, and the estimate of when the service
// would recover.
#pragma once

#include <memory>
#include <vector>

#include "controller/plan/plan.h"
#include "controller/run/context.h"
#include "controller/run/failover/imitation.h"
#include "controller/run/platform.h"

namespace zq {

class Watch;

// Returns the means of the cluster's platforms, if FailoverMeans::check() accepts the cluster. Fails with kInput.
Result<const FailoverMeans*> failover_means(const Cluster& cluster, const Platforms& platforms);

// Does nothing for an experiment without a failover.
class Failovers {
 public:
  // The run must outlive the object.
  explicit Failovers(const RunContext& run) : run_(run) {}

  // Call it before the agents report their addresses, because a store may get a new one. Fails with kInput if a
  // failover cannot be imitated.
  Status prepare();
  [[nodiscard]] bool empty() const { return stores_.empty(); }

  // Takes the steps that are due. `start` is T.
  Status take_due(const Plan& plan, MonoTime start);
  // Returns the records so far.
  [[nodiscard]] std::vector<FailoverRecord> records();

  // Call it after the recovery. It adds the findings, makes the forecasts for the services that still fail, and stores
  // the records.
  Status finish(Watch& watch, const Plan& plan, MonoTime start);

 private:
  struct Store {
    const Fault* fault;
    std::unique_ptr<StoreImitation> imitation;
    FailoverRecord record;
    std::size_t steps_taken = 0;
  };

  void prove(Store& store, const Plan& plan, MonoTime start);

  const RunContext& run_;
  std::vector<Store> stores_;
};

}  // namespace zq
