#include "controller/check/workload_losses.h"

#include <fmt/format.h>

#include <algorithm>

#include "agent/base/list.h"
#include "controller/check/placement_model.h"
#include "controller/check/rules.h"
#include "controller/plan/services.h"

namespace zq {
namespace {

// The instances that do the same work: those of an app and of its peers.
struct ServingGroup {
  std::vector<std::string> ready_on;
  unsigned own_ready = 0;  // without those of the peers
  unsigned quorum = 0;
};

// Instances on the `inactive` members do not count. Marathon lists them as running until Mesos marks their agents.
ServingGroup serving_group(const Facts& facts, const AppFacts& app, const std::set<std::string>& inactive) {
  ServingGroup group{.ready_on = app.ready_on};
  std::erase_if(group.ready_on, [&](const std::string& id) { return inactive.contains(id); });
  group.own_ready = static_cast<unsigned>(group.ready_on.size());
  unsigned size = app.instances;
  for (const AppFacts& other : app.peers.empty() ? std::span<const AppFacts>() : facts.apps) {
    if (!contains(app.peers, other.id)) continue;
    group.ready_on.insert(group.ready_on.end(), other.ready_on.begin(), other.ready_on.end());
    size += other.instances;
  }
  if (app.needs_majority && size > 1) group.quorum = size / 2 + 1;
  return group;
}

// On Kubernetes, the zones of the cluster file are only a copy of the labels. Elsewhere they decide, and a member that
// is not in the file may have another name for one of them.
bool has_known_zone(const Cluster& cluster, const MemberFacts& member) {
  if (rules::runs_pods(cluster)) return member.zone.has_value();
  return std::ranges::count(cluster.zones, zone_of_member(cluster, member), &Zone::name) > 0;
}

// Returns what the loss of `zones` takes from a scheduler that depends on offers, or an empty string if it keeps
// working.
std::string lost_control_plane(const Cluster& cluster, const std::set<std::string>& zones) {
  for (const auto& [role, votes] :
       {std::pair("master", true), std::pair("coordinator", true), std::pair("scheduler", false)}) {
    unsigned lost = 0, left = 0;
    for (const Node& node : cluster.nodes) {
      if (contains(node.roles, role)) ++(zones.contains(node.zone) ? lost : left);
    }
    if (lost > 0 && left <= (votes ? lost : 0)) return fmt::format("{} {}s", votes ? "its quorum of" : "all its", role);
  }
  return "";
}

// The loss of one zone or region.
class PlaceLoss {
 public:
  // `facts` must outlive it.
  PlaceLoss(const Cluster& cluster, const Facts& facts, const std::set<std::string>& zones, bool replacements)
      : members_(cluster, facts, zones), replacements_(replacements), placement_(predict_loss(cluster, facts, zones)) {
    for (const MemberFacts& member : facts.members) {
      if (has_known_zone(cluster, member)) is_lost_[member.id] = zones.contains(zone_of_member(cluster, member));
    }
    if (std::ranges::any_of(facts.apps, [](const AppFacts& app) { return app.offers.has_value(); })) {
      may_wait_ = waiting_in_other_orders(cluster, facts, zones);
      control_plane_ = lost_control_plane(cluster, zones);
    }
  }

  [[nodiscard]] const std::string& control_plane() const { return control_plane_; }

  [[nodiscard]] PredictedLoss of(const AppFacts& app, const ServingGroup& group) const {
    const Count ready = count(group.ready_on);
    PredictedLoss loss{.left = ready.left, .stays_because = app.stays_because};
    if (app.incomplete) {
      loss.unknown.emplace_back("the scheduler's list of its instances is malformed");
      return loss;
    }
    // A hazard is reported only if it holds wherever the nodes without a zone are.
    const unsigned at_best = ready.left + ready.unknown;
    if (ready.unknown > 0) loss.unknown.emplace_back("it runs on a node whose zone is unknown");
    if (app.is_deploying && ready.lost > 0 && at_best > 0)
      loss.unknown.emplace_back("it is being deployed, so its other instances may not be ready; wait for that");
    if (group.own_ready == 0) {
      loss.hazards.insert(LossHazard::kNotReady);
    } else if (at_best == 0) {
      if (!app.serves_own_node) loss.hazards.insert(LossHazard::kNoneLeft);
    } else {
      if (at_best < group.quorum) loss.hazards.insert(LossHazard::kNoQuorum);
      const bool loses_operator = !app.operator_on.empty() && count(app.operator_on).lost == app.operator_on.size();
      if (loses_operator && count({app.primary_on}).lost > 0) loss.hazards.insert(LossHazard::kNoOperator);
      for (const auto& [balancer, members] : app.kept_endpoints) {
        if (count(members).lost > 0) loss.balancers.push_back(balancer);
      }
      if (!loss.balancers.empty()) loss.hazards.insert(LossHazard::kEndpointsStay);
    }
    // One app for each zone is meant to stay there.
    if (!control_plane_.empty() || (!app.peers.empty() && at_best > 0)) return loss;
    const std::size_t unknown = loss.unknown.size();
    add_replacements(app, loss);
    if (is_replaced_soon(app, loss)) loss.hazards = {LossHazard::kReplacedSoon};
    if (!replacements_ && !loss.fails_requests()) loss.unknown.resize(unknown);  // they decide nothing
    return loss;
  }

 private:
  struct Count {
    unsigned lost = 0, left = 0, unknown = 0;
  };

  [[nodiscard]] Count count(const std::vector<std::string>& members) const {
    Count counted;
    for (const std::string& id : members) {
      const auto found = is_lost_.find(id);
      ++(found == is_lost_.end() ? counted.unknown : found->second ? counted.lost : counted.left);
    }
    return counted;
  }

  static bool is_replaced_soon(const AppFacts& app, const PredictedLoss& loss) {
    return loss.hazards == std::set{LossHazard::kNoneLeft} && loss.unknown.empty() && loss.stays_because.empty() &&
           app.replaced_after && from_seconds(*app.replaced_after) < kDefaultRecovery;
  }

  // Finds what blocks the replacements by applying one more restriction at a time.
  void add_replacements(const AppFacts& app, PredictedLoss& loss) const {
    const AppPrediction& placed = placement_.apps.at({app.system, app.id});
    // The DC/OS guide wants every app to fail over, whereas Kubernetes has kinds that are meant to stay.
    if (app.offers && !loss.stays_because.empty()) {
      if (placed.lost == 0 || loss.fails_requests()) return;
      loss.hazards.insert(LossHazard::kNotReplaced);
      loss.waiting = placed.lost;
      return;
    }
    if (placed.moved + placed.waiting == 0) return;
    loss.unknown.insert(loss.unknown.end(), app.unknown.begin(), app.unknown.end());
    const bool knows_room = placement_.unknown.empty();
    if (!knows_room) loss.unknown.emplace_back("the free resources for its replacements are unknown");
    if (placed.waiting == 0) {
      if (may_wait_.contains(&app))
        loss.unknown.emplace_back("whether its replacements fit depends on the order of the offers; add agents");
      return;
    }
    AppFacts relaxed = app;
    relaxed.spread.clear();
    if (relaxed.offers) relaxed.offers->counts_lost = false;
    const AppPrediction by_all_rules = predict_with_room(members_, app);
    // Lost instances can also help: they keep up the number of groups of a GROUP_BY.
    const unsigned by_constraints = std::min(by_all_rules.waiting, predict_with_room(members_, relaxed).waiting);
    loss.waiting = knows_room ? placed.waiting : by_all_rules.waiting;
    loss.rules = by_all_rules.rules;
    loss.lacks = placed.lacks;
    if (by_constraints > 0) loss.hazards.insert(LossHazard::kConstraints);
    if (by_all_rules.waiting > by_constraints)
      loss.hazards.insert(app.offers ? LossHazard::kLostCount : LossHazard::kSpread);
    if (loss.waiting > by_all_rules.waiting) loss.hazards.insert(LossHazard::kNoRoom);
  }

  MembersAfterLoss members_;
  bool replacements_;
  std::string control_plane_;
  Prediction placement_;
  std::set<const AppFacts*> may_wait_;
  std::map<std::string, bool> is_lost_;  // by MemberFacts::id, for the members with a zone
};

}  // namespace

PredictedSurvival predict_survival(const Cluster& cluster, const Facts& facts, PredictionOptions options) {
  std::map<std::string, std::set<std::string>> zones;  // by place
  std::set<std::string> inactive;
  for (const MemberFacts& member : facts.members) {
    if (!member.active) inactive.insert(member.id);
    const std::string zone = zone_of_member(cluster, member);
    const std::string place = options.regions ? region_of_member(cluster, member) : zone;
    if (has_known_zone(cluster, member) && !place.empty()) zones[place].insert(zone);
  }
  PredictedSurvival survival{.level = options.regions ? "region" : "zone", .replacements = options.replacements};
  std::map<std::string, PlaceLoss> losses;
  for (const auto& [place, lost] : zones) {
    const PlaceLoss& loss = losses.try_emplace(place, cluster, facts, lost, options.replacements).first->second;
    if (!loss.control_plane().empty()) survival.control_plane[place] = loss.control_plane();
  }
  for (const AppFacts& app : facts.apps) {
    if (app.table_name.empty()) continue;
    const ServingGroup group = serving_group(facts, app, inactive);
    PredictedWorkload workload{.id = app.id,
                               .name = app.table_name,
                               .app = app.spec_name,
                               .desired = app.instances,
                               .ready = group.own_ready,
                               .quorum = group.quorum,
                               .uses_offers = app.offers.has_value(),
                               .operator_name = app.operator_name,
                               .accepted = app.accepted,
                               .has_members = app.has_members,
                               .is_spread_by_chance = app.is_spread_by_chance && app.peers.empty()};
    for (const auto& [place, loss] : losses) workload.losses[place] = loss.of(app, group);
    survival.workloads.push_back(std::move(workload));
  }
  // `survive` has this order too.
  std::map<std::string, std::size_t> rank{{"", cluster.apps.size()}};
  for (std::size_t i = 0; i < cluster.apps.size(); ++i) rank[cluster.apps[i].name] = i;
  std::ranges::stable_sort(survival.workloads, {}, [&](const PredictedWorkload& row) { return rank[row.app]; });
  return survival;
}

}  // namespace zq
