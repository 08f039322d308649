// Predicts where a scheduler could place app instances after the loss of zones, from the apps' constraints and the
// members' free resources. It models Marathon, Swarm and Kubernetes, and does no I/O.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "controller/check/members_after_loss.h"
#include "controller/systems/facts.h"

namespace zq {

// These return a member's zone or region from the cluster file, or else from its own labels. Empty if unknown.
[[nodiscard]] std::string zone_of_member(const Cluster& cluster, const MemberFacts& member);
[[nodiscard]] std::string region_of_member(const Cluster& cluster, const MemberFacts& member);

// Returns the first of the app's constraints that forbids one more instance on `candidate`, given the instances on
// `placed`, or null. The operators are Marathon's, and IS_NOT is Swarm's "!=".
[[nodiscard]] const PlacementConstraint* violated_constraint(const AppFacts& app,
                                                             const std::vector<const MemberFacts*>& placed,
                                                             const MemberFacts& candidate);

struct AppPrediction {
  unsigned lost = 0;     // instances that ran in the lost zones
  unsigned moved = 0;    // lost instances that can be placed elsewhere
  unsigned waiting = 0;  // lost instances that the scheduler keeps trying to place
  unsigned left = 0;     // lost instances that the scheduler does not replace
  std::string why;       // why instances are not placed or not replaced, for the user
  // If instances wait: the rules that exclude members, such as "@zone LIKE b", and what the other members lack.
  std::set<std::string> rules, lacks;
};

struct Prediction {
  std::map<std::pair<std::string, std::string>, AppPrediction> apps;  // (system, app)
  std::vector<std::string> unknown;  // missing data that makes the simulated placement inexact

  [[nodiscard]] unsigned waiting() const;
};

// Predicts the placement after the loss of `zones`. Packs their instances first-fit-decreasing into the free resources
// of the remaining active members, honouring constraints. A running instance counts with the resources that its app
// declares, even if the scheduler allocated less. The result is exact if all moved instances have the same size.
// Otherwise an optimal packing may place more instances than this greedy, single-pass one.
[[nodiscard]] Prediction predict_loss(const Cluster& cluster, const Facts& facts, const std::set<std::string>& zones);

// Returns the apps of `facts` that are left waiting in any of several pseudo-random orders of instances and members.
// A scheduler that depends on offers takes them as they come. The same facts give the same result.
[[nodiscard]] std::set<const AppFacts*> waiting_in_other_orders(const Cluster& cluster, const Facts& facts,
                                                                const std::set<std::string>& zones);

// Like predict_loss(), for one app on members with unlimited resources, so that only its rules prevent a placement.
[[nodiscard]] AppPrediction predict_with_room(const MembersAfterLoss& members, const AppFacts& app);

// Returns why the app's instances in `zone` could not move even with unlimited resources. Empty if they could.
[[nodiscard]] std::string why_bound(const Cluster& cluster, const Facts& facts, const AppFacts& app,
                                    const std::string& zone);

}  // namespace zq
