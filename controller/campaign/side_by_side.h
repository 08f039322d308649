// Starts as many copies of a testbed as the machine has room for, so that a series can run on all of them at once.
#pragma once

#include <list>

#include "controller/campaign/cluster_target.h"
#include "controller/campaign/series.h"

namespace zq {

// What the machine has left while one testbed is up and idle.
struct MachineRoom {
  double cores = 0, busy_cores = 0;  // of those that this process may use
  double free_bytes = 0, bytes_of_testbed = 0;
};
// Returns how many testbeds fit, the first one included. All load on the machine is taken to be that of the first.
[[nodiscard]] std::size_t testbeds_that_fit(const MachineRoom& room);

// Returns whether testbeds of the cluster cannot affect each other, and its clients are light enough to share a
// machine.
[[nodiscard]] bool may_run_side_by_side(const Cluster& cluster);

// Returns the memory that the machine has left.
[[nodiscard]] double available_bytes();

class TestbedCopies {
 public:
  static constexpr std::size_t kMost = 8;  // Docker has addresses for about 30 networks

  // Brings `first` up, which must be temporary and outlive the result, and then as many others as the series can use.
  // It does without those that cannot start. `bytes_before` is available_bytes() without any testbed, and `db` is the
  // path of the context's store. Fails like ClusterTarget::bring_up().
  static Result<TestbedCopies> start(ClusterTarget& first, const RunSeries& series, double bytes_before,
                                     const std::string& db, const CampaignContext& context);

  // Returns them for RunSeries::run(), or none if only the first is up.
  [[nodiscard]] std::span<const TestbedCopy> all() const { return copies_; }

 private:
  std::vector<std::unique_ptr<ClusterTarget>> others_;
  std::list<Store> stores_;
  std::list<Campaign> campaigns_;
  std::vector<TestbedCopy> copies_;
};

}  // namespace zq
