#include "controller/check/placement_model.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>
#include <limits>
#include <random>
#include <ranges>
#include <span>

#include "agent/base/pattern.h"
#include "agent/base/text.h"
#include "controller/check/member_room.h"

namespace zq {
namespace {

using UsedMembers = std::vector<const MemberFacts*>;

unsigned whole(const std::string& text) {
  return text == "inf" ? std::numeric_limits<unsigned>::max() : parse_integer<unsigned>(text).value_or(0);
}

bool matches(const std::string& text, const std::string& pattern) {
  const auto compiled = Pattern::compile(pattern);
  return compiled && compiled->matches(text);
}

// Returns the dominant resource share: the largest fraction of any resource in `all` that `want` needs.
double weight(const Resources& want, const Resources& all) {
  double largest = 0;
  for (const auto& [name, part] : kResourceParts) {
    if (all.*part > 0) largest = std::max(largest, want.*part / all.*part);
  }
  return largest;
}

// The scheduler sees only what the member reports, not the zones of the cluster file.
std::string constrained_value(const MemberFacts& member, const std::string& field) {
  if (field == "hostname" || field == "@hostname") return member.hostname;
  if (field == "@zone") return member.zone.value_or("");
  if (field == "@region") return member.region.value_or("");
  return attribute_of(member, field);
}

std::string constraint_text(const AppFacts& app, const PlacementConstraint& constraint) {
  std::string text = constraint.field + " " + constraint.op;
  if (!constraint.value.empty()) return text + " " + constraint.value;
  if (constraint.op == "GROUP_BY" && app.offers && app.offers->fixed_groups)
    text += ", which needs a number in this version";
  return text;
}

// Returns whether GROUP_BY with the number `wanted` lets a group of `own` instances grow.
bool group_may_grow(const AppFacts& app, const std::map<std::string, unsigned>& groups, unsigned own, unsigned wanted) {
  const auto sizes = std::views::values(groups);
  if (!app.offers || !app.offers->fixed_groups)
    return own == 0 || (groups.size() >= wanted && own == std::ranges::min(sizes));
  if (wanted == 0) return false;  // Marathon divides by it, and starts nothing
  if (own == 0) return groups.size() < wanted;
  const unsigned share = app.instances / wanted;
  unsigned above_share = 0;
  for (const unsigned size : sizes) above_share += size - std::min(size, share);
  return own < share || (own == share && above_share < app.instances % wanted);
}

bool allows_one(const AppFacts& app, const PlacementConstraint& constraint, const UsedMembers& placed,
                const MemberFacts& candidate) {
  const std::string own = constrained_value(candidate, constraint.field);
  if (app.offers && own.empty()) return constraint.op == "UNLIKE";
  std::map<std::string, unsigned> groups;
  for (const MemberFacts* member : placed) ++groups[constrained_value(*member, constraint.field)];
  const auto same = groups.find(own);
  if (constraint.op == "IS") return own == constraint.value;
  if (constraint.op == "IS_NOT") return own != constraint.value;
  if (constraint.op == "LIKE") return matches(own, constraint.value);
  if (constraint.op == "UNLIKE") return !matches(own, constraint.value);
  if (constraint.op == "UNIQUE") return same == groups.end();
  if (constraint.op == "MAX_PER") return same == groups.end() || same->second < whole(constraint.value);
  if (constraint.op == "CLUSTER") {
    if (!constraint.value.empty()) return own == constraint.value;
    return groups.empty() || same != groups.end();
  }
  if (constraint.op == "GROUP_BY")
    return group_may_grow(app, groups, same == groups.end() ? 0 : same->second, whole(constraint.value));
  return true;
}

// Returns the only region that the app may run in, or an empty string if it may run in any.
std::string home_region(const Facts& facts, const AppFacts& app) {
  if (!app.home_region_only) return "";
  for (const VoterFacts& voter : facts.voters) {
    if (voter.region) return *voter.region;
  }
  return "";
}

bool has_gpus(const MemberFacts* member) { return member != nullptr && member->total && member->total->gpus > 0; }

struct Instance {
  const AppFacts* app;
  double weight;
};

// Simulates rescheduling after the loss of `zones`, by first-fit-decreasing bin packing.
class Packing {
 public:
  // Places only `apps`. Without `counts_resources`, every member has enough of them.
  Packing(const MembersAfterLoss& members, std::span<const AppFacts> apps, bool counts_resources)
      : members_(members), apps_(apps), counts_resources_(counts_resources) {
    room_.reserve(members.survivors().size());
    for (const MemberFacts* const survivor : members.survivors()) {
      const MemberFacts& member = *survivor;
      if (counts_resources && !member.unused) {
        result_.unknown.push_back(
            fmt::format("{} does not report the free resources of {}", member.system, member.hostname));
        continue;
      }
      room_.emplace_back(&member, MemberRoom(member));
      for (const auto& [name, part] : kResourceParts) all_.*part += member.unused.value_or(Resources{}).*part;
    }
    if (counts_resources) limit_to_declared();
  }

  Prediction pack() {
    std::vector<Instance> moving;
    for (const AppFacts& app : apps_) collect(app, moving);
    std::ranges::stable_sort(moving, std::greater{}, &Instance::weight);
    for (const Instance& instance : moving) place(*instance.app);
    return std::move(result_);
  }

  Prediction pack_shuffled(unsigned seed) {
    std::mt19937 random(seed);
    std::vector<Instance> moving;
    for (const AppFacts& app : apps_) collect(app, moving);
    std::ranges::shuffle(moving, random);
    std::ranges::shuffle(room_, random);
    // Chance alone rarely tries the worst cases: the small instances come first, or many share one offer.
    if (seed % 2 == 0) std::ranges::stable_sort(moving, {}, &Instance::weight);
    const bool share_offers = seed % 4 < 2;
    for (const Instance& instance : moving) place(*instance.app, share_offers ? 0 : random());
    return std::move(result_);
  }

 private:
  void limit_to_declared() {
    std::map<const MemberFacts*, Resources> left;
    for (const auto& [member, room] : room_) {
      if (member->total) left.emplace(member, *member->total);
    }
    for (const AppFacts& app : apps_) {
      for (const std::string& id : app.running_on) {
        const auto found = left.find(members_.find(app, id).member);
        if (found == left.end()) continue;
        for (const auto& [name, part] : kResourceParts) found->second.*part -= app.each.*part;
      }
    }
    for (auto& [member, room] : room_) {
      if (const auto found = left.find(member); found != left.end()) room.limit(found->second);
    }
  }

  AppPrediction& prediction(const AppFacts& app) { return result_.apps[{app.system, app.id}]; }

  // Sorts the app's instances into those that keep running and those that must be rescheduled.
  void collect(const AppFacts& app, std::vector<Instance>& moving) {
    AppPrediction& predicted = prediction(app);
    UsedMembers& placed = placed_[&app];
    for (const std::string& id : app.running_on) {
      const auto found = members_.find(app, id);
      if (found.member == nullptr) {
        result_.unknown.push_back(fmt::format(
            "app {} runs on a node with the id '{}', which no scheduler or master lists among its nodes", app.id, id));
        continue;
      }
      if (!found.lost || (app.offers && app.offers->counts_lost)) placed.push_back(found.member);
      if (!found.lost) continue;
      ++predicted.lost;
      if (!app.reschedules || (app.local_volumes && app.bound_to_volumes)) {
        ++predicted.left;
        predicted.why = app.reschedules ? "its local volumes are on the failed nodes" : "it is not rescheduled";
        if (!app.stays_because.empty()) predicted.why = app.stays_because;
      }
    }
    std::size_t wanted = predicted.lost - predicted.left;
    // What is queued even now needs offers too, whereas the surplus of a deployment is not replaced.
    if (app.offers && app.reschedules)
      wanted = app.instances - std::min<std::size_t>(app.instances, app.running_on.size() - predicted.lost);
    moving.insert(moving.end(), wanted, Instance{&app, weight(app.each, all_)});
  }

  // Returns a test of whether the rule lets a member get another instance.
  [[nodiscard]] std::function<bool(const MemberFacts&)> spread_test(const AppFacts& app, const SpreadLimit& rule,
                                                                    const UsedMembers& placed) const {
    const std::set<std::string>& domains = members_.domains_of(app, rule);
    std::map<std::string, unsigned> counts;
    for (const MemberFacts* const member : placed) {
      if (rule.members->contains(member->id)) ++counts[attribute_of(*member, rule.field)];
    }
    const bool are_all_used = !counts.empty() && counts.size() == domains.size() && domains.size() >= rule.min_domains;
    const unsigned most = (are_all_used ? std::ranges::min(std::views::values(counts)) : 0) + rule.max_skew;
    return [&domains, &rule, counts = std::move(counts), most](const MemberFacts& member) {
      const std::string& domain = attribute_of(member, rule.field);
      const auto own = counts.find(domain);
      return (own == counts.end() ? 0 : own->second) < most && domains.contains(domain);
    };
  }

  // An instance next to GPUs shows that Marathon's default, which its API does not report, was changed.
  [[nodiscard]] bool avoids_gpus(const AppFacts& app) const {
    return app.offers && app.offers->avoids_gpus && std::ranges::none_of(app.running_on, [&](const std::string& id) {
             return has_gpus(members_.find(app, id).member);
           });
  }

  // Returns the rule that keeps the app's next instance from the member, or an empty string.
  [[nodiscard]] std::string excluding_rule(const AppFacts& app, const MemberFacts& member,
                                           const MemberRoom& room) const {
    const std::string home = home_region(members_.facts(), app);
    if (!home.empty() && member.region.value_or(home) != home) return "only the masters' region";
    if (const PlacementConstraint* const violated = violated_constraint(app, placed_.at(&app), member))
      return constraint_text(app, *violated);
    if (!app.offers) return "";
    if (has_gpus(&member) && avoids_gpus(app)) return "no agents with GPUs";
    if (!room.has_role_of(*app.offers)) return fmt::format("resource role {}", fmt::join(app.offers->roles, " or "));
    const auto port = room.unavailable_port(*app.offers);
    return port ? fmt::format("host port {}", *port) : "";
  }

  // Tries the members in a circle, from the index `first`.
  void place(const AppFacts& app, std::size_t first = 0) {
    AppPrediction& predicted = prediction(app);
    if (predicted.waiting > 0) {  // its instances are alike
      ++predicted.waiting;
      return;
    }
    UsedMembers& placed = placed_[&app];
    std::vector<std::function<bool(const MemberFacts&)>> spread_tests;
    spread_tests.reserve(app.spread.size());
    for (const SpreadLimit& rule : app.spread) spread_tests.push_back(spread_test(app, rule, placed));
    std::set<std::string> excluding, lacking;
    for (std::size_t i = 0; i < room_.size(); ++i) {
      auto& [member, room] = room_[(first + i) % room_.size()];
      const auto allows_it = [&candidate = *member](const auto& test) { return test(candidate); };
      if (app.excluded.contains(member->id) || !std::ranges::all_of(spread_tests, allows_it)) continue;
      if (std::string rule = excluding_rule(app, *member, room); !rule.empty()) {
        excluding.insert(std::move(rule));
      } else if (const char* const resource = counts_resources_ ? room.lacking_resource(app) : nullptr) {
        lacking.insert(resource);
      } else {
        room.take(app);
        placed.push_back(member);
        ++predicted.moved;
        return;
      }
    }
    predicted.waiting = 1;
    predicted.why = lacking.empty() ? "its constraints exclude all remaining nodes"
                                    : "no node that the app's constraints allow has enough free resources";
    predicted.rules = std::move(excluding);
    predicted.lacks = std::move(lacking);
  }

  const MembersAfterLoss& members_;
  std::span<const AppFacts> apps_;
  bool counts_resources_;
  std::vector<std::pair<const MemberFacts*, MemberRoom>> room_;
  Resources all_;
  std::map<const AppFacts*, UsedMembers> placed_;
  Prediction result_;
};

}  // namespace

std::string zone_of_member(const Cluster& cluster, const MemberFacts& member) {
  if (member.node) return cluster.nodes[*member.node].zone;
  if (member.zone) return *member.zone;
  return attribute_of(member, "zone");
}

std::string region_of_member(const Cluster& cluster, const MemberFacts& member) {
  if (member.node) return cluster.nodes[*member.node].region;
  if (member.region) return *member.region;
  return attribute_of(member, "region");
}

const PlacementConstraint* violated_constraint(const AppFacts& app, const UsedMembers& placed,
                                               const MemberFacts& candidate) {
  for (const PlacementConstraint& constraint : app.constraints) {
    if (!allows_one(app, constraint, placed, candidate)) return &constraint;
  }
  return nullptr;
}

unsigned Prediction::waiting() const {
  unsigned sum = 0;
  for (const auto& [key, app] : apps) sum += app.waiting;
  return sum;
}

Prediction predict_loss(const Cluster& cluster, const Facts& facts, const std::set<std::string>& zones) {
  return Packing({cluster, facts, zones}, facts.apps, /*counts_resources=*/true).pack();
}

std::set<const AppFacts*> waiting_in_other_orders(const Cluster& cluster, const Facts& facts,
                                                  const std::set<std::string>& zones) {
  constexpr unsigned kOrders = 20;  // five of each kind that pack_shuffled() has
  const MembersAfterLoss members(cluster, facts, zones);
  std::set<const AppFacts*> waiting;
  for (unsigned seed = 0; seed < kOrders; ++seed) {
    const Prediction tried = Packing(members, facts.apps, /*counts_resources=*/true).pack_shuffled(seed);
    for (const AppFacts& app : facts.apps) {
      if (tried.apps.at({app.system, app.id}).waiting > 0) waiting.insert(&app);
    }
  }
  return waiting;
}

AppPrediction predict_with_room(const MembersAfterLoss& members, const AppFacts& app) {
  return Packing(members, {&app, 1}, /*counts_resources=*/false).pack().apps.at({app.system, app.id});
}

std::string why_bound(const Cluster& cluster, const Facts& facts, const AppFacts& app, const std::string& zone) {
  if (!app.reschedules) return "the app's scheduler is configured not to replace lost instances";
  if (app.local_volumes) {
    return app.bound_to_volumes ? "its instances are bound to local volumes on the lost nodes"
                                : "the app's volumes stay on the lost nodes: new instances start without them";
  }
  const AppPrediction predicted = predict_with_room({cluster, facts, {zone}}, app);
  if (predicted.waiting == 0) return "";
  if (predicted.rules.empty()) return "no other zone has an active node that can run it";
  return fmt::format("its constraints prevent {} of {} instances from running in another zone ({})", predicted.waiting,
                     predicted.lost, fmt::join(predicted.rules, ", "));
}

}  // namespace zq
