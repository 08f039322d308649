// Follows the pods that are members of systems when they are replaced, move or get new addresses during a run.
#pragma once

#include <future>
#include <optional>

#include "controller/plan/plan.h"
#include "controller/run/cluster_api.h"
#include "controller/systems/in_pods.h"
#include "results/records/findings.h"

namespace zq {

// Where the members are now. A member is identified by its pod's name, which StatefulSets and operators keep.
class MemberPlaces {
 public:
  // The cluster must outlive this object.
  explicit MemberPlaces(const Cluster& cluster);

  // Takes a listing, and returns what has changed. A member that is not listed keeps its last place.
  Findings take(const SystemSpec& system, const std::vector<MemberPod>& listed);
  // In the order of SystemSpec::members.
  [[nodiscard]] const std::vector<MemberPod>& of(const SystemSpec& system) const { return current_.at(system.name); }
  // A member's signals and client stay on its first node. Returns a finding if a fault that has not ended at `at`
  // treats its current node differently, because the verdict would then be about the wrong side.
  [[nodiscard]] std::optional<RunFinding> on_wrong_side(const Plan& plan, Nanos at) const;
  // Updates the host names that a node has resolved before the run. Adds the pods' DNS names, so that clients need no
  // name server during a fault, and the pins that redirect running clients (see agent/load/following_target.h).
  void update_names(std::vector<zonequake::HostName>& names) const;

 private:
  const Cluster& cluster_;
  std::map<std::string, std::vector<MemberPod>> current_;  // by system
};

struct RunContext;

// Lists the pods once a second in the background. While the API does not answer, the members keep their last places.
class MemberFollower {
 public:
  // `run` must outlive this object.
  explicit MemberFollower(const RunContext& run);

  // Passes a new listing to the adapters and records the changes. Returns whether there are any. It does not block.
  bool follow(MonoTime now);
  [[nodiscard]] const MemberPlaces& places() const { return places_; }

 private:
  using Listing = std::map<const SystemSpec*, std::vector<MemberPod>>;
  Result<Listing> list();

  const RunContext& run_;
  MemberPlaces places_;
  MonoTime list_at_{};
  bool is_failing_ = false;
  std::unique_ptr<ClusterApi> api_;  // used only by the thread of listing_
  std::future<Result<Listing>> listing_;
};

}  // namespace zq
