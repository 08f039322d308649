// When the faults of a plan start and which addresses they take away, for interpreting observations during a run.
#pragma once

#include <cstdint>
#include <set>
#include <vector>

#include "agent/base/prefix_map.h"
#include "agent/base/time.h"

namespace zq {

struct Cluster;
struct Plan;

// It keeps no reference to the plan, so another thread can use it. All times are on the controller's clock.
class FaultOutlook {
 public:
  FaultOutlook() = default;  // no fault is scheduled yet
  // `start` is the end of the baseline.
  FaultOutlook(const Cluster& cluster, const Plan& plan, MonoTime start);

  // Returns the start of the first fault, or the end of the baseline if the plan has none.
  [[nodiscard]] MonoTime first_start() const { return first_start_; }
  // Returns from when a query that failed counts as an outage: from when it was sent, or from the start of a fault that
  // hit it in flight. Otherwise that fault would seem to have done harm before it began.
  [[nodiscard]] MonoTime failing_since(MonoTime sent, MonoTime ended) const;
  // Returns whether an address to which the controller connects is on the lost side of a network fault at that time.
  [[nodiscard]] bool is_lost(const IpAddress& address, MonoTime at) const;

 private:
  struct Loss {
    MonoTime from, until;
    std::set<std::uint32_t> groups;  // by GroupId
    bool has_controller = false;
  };

  MonoTime first_start_ = MonoTime::max();
  std::set<MonoTime> starts_;
  std::vector<Loss> losses_;
  PrefixMap<std::uint32_t> groups_;
};

}  // namespace zq
