// What the placement of each workload's instances implies for the loss of each zone, without a fault. `zonequake check`
// shows it, and `zonequake survive` compares its measurements with it. It is never part of a run's verdict.
#pragma once

#include <map>
#include <nlohmann/json_fwd.hpp>
#include <set>
#include <string>
#include <vector>

namespace zq {

// Ordered from the worst. Those up to kEndpointsStay fail the workload. kReplacedSoon and kNotReplaced never do, and
// the others only if replacements are expected.
enum class LossHazard {
  kNotReady,       // no instance is ready even now
  kNoneLeft,       // all ready instances are lost
  kNoQuorum,       // too few members of a likely quorum are left
  kNoOperator,     // its primary is lost together with the operator that would fail it over
  kEndpointsStay,  // a load balancer keeps sending requests to the lost instances
  kReplacedSoon,   // all ready instances are lost, but their replacements are due within the time to recover
  kConstraints,    // the placement rules, other than those on the spread, exclude the remaining nodes
  kSpread,         // a spread constraint excludes the remaining nodes
  kLostCount,      // the constraints exclude the remaining nodes for as long as they count the lost instances
  kNoRoom,         // the remaining nodes lack resources
  kNotReplaced,    // Marathon does not try to replace the lost instances
};

// One workload after the loss of one zone or region. It is sound if it has no hazard and nothing is unknown.
struct PredictedLoss {
  std::set<LossHazard> hazards = {};
  unsigned left = 0;                        // ready instances in the other zones
  unsigned waiting = 0;                     // lost instances that get no replacement because of a hazard
  std::string stays_because = {};           // why lost instances are not replaced; empty if they are
  std::vector<std::string> balancers = {};  // the names of those with kEndpointsStay
  std::vector<std::string> unknown = {};    // missing data that may hide a hazard
  // For the user: the rules that exclude nodes, and the resources that the other nodes lack.
  std::set<std::string> rules = {}, lacks = {};

  [[nodiscard]] bool fails_requests() const;
  // Returns whether `survive` would not pass it, with or without --replacements.
  [[nodiscard]] bool fails(bool replacements) const;
  // Returns the text of its cell in the table, such as "ok", "DOWN" or "2 pending".
  [[nodiscard]] std::string cell() const;
};

struct PredictedWorkload {
  std::string id;        // "Deployment shop/web"
  std::string name;      // short, but unique in the table: "web"
  std::string app = {};  // the name of its [[app]]; empty if it has none
  unsigned desired = 0, ready = 0;
  unsigned quorum = 0;                               // the instances that it likely needs; 0 if it is no quorum
  std::map<std::string, PredictedLoss> losses = {};  // by place; all workloads have the same places
  bool uses_offers = false;  // selects Marathon's terms and remedies instead of those of Kubernetes
  // See AppFacts.
  std::string operator_name = {}, accepted = {};
  bool has_members = false, is_spread_by_chance = false;
};

struct PredictedSurvival {
  std::string level = "zone";  // what the places are: "zone" or "region"
  std::vector<PredictedWorkload> workloads = {};
  bool replacements = false;  // lost instances must be replaced
  // By place: what its loss takes from the scheduler, such as "its quorum of masters". It then replaces nothing.
  std::map<std::string, std::string> control_plane = {};

  // Returns the lines about the control plane, and one for each workload that `survive` would not pass. It states each
  // hazard with its places and its remedy.
  [[nodiscard]] std::vector<std::string> findings() const;
  // Returns such a line for each other workload with hazards, also if they are accepted.
  [[nodiscard]] std::vector<std::string> warnings() const;
  // Returns one line for each piece of missing data.
  [[nodiscard]] std::vector<std::string> unknown() const;
  // Returns a sentence if the measured result of the [[app]] `app` contradicts what was predicted for `place`. It is
  // empty if they agree or nothing was predicted.
  [[nodiscard]] std::string difference(const std::string& app, const std::string& place, bool survived) const;

  // Renders the table of workloads by places. A long one leaves out the sound workloads, and counts them.
  [[nodiscard]] std::string table(std::size_t width, bool color) const;
  // Returns the array `workloads` of docs/kubernetes.md.
  [[nodiscard]] nlohmann::json json() const;
};

}  // namespace zq
