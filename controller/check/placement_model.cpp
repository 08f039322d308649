#include "controller/check/placement_model.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <functional>
#include <ranges>

#include "agent/base/pattern.h"

namespace zq {
namespace {

constexpr double kSlack = 1e-9;  // tolerance for rounding errors in resource sums

using UsedMembers = std::vector<const MemberFacts*>;

unsigned whole(const std::string& text) {
  unsigned value = 0;
  std::from_chars(text.data(), text.data() + text.size(), value);
  return value;
}

bool matches(const std::string& text, const std::string& pattern) {
  const auto compiled = Pattern::compile(pattern);
  return compiled && compiled->matches(text);
}

constexpr std::array kParts{&Resources::cpus, &Resources::memory_mib, &Resources::disk_mib,
                            &Resources::gpus, &Resources::ports,      &Resources::pods};

bool fits(const Resources& want, const Resources& room) {
  return std::ranges::all_of(kParts, [&](auto part) { return want.*part <= room.*part + kSlack; });
}

void limit(Resources& room, const Resources& most) {
  for (const auto part : kParts) room.*part = std::min(room.*part, most.*part);
}

void take(Resources& room, const Resources& used) {
  for (const auto part : kParts) room.*part -= used.*part;
}

// Returns the dominant resource share: the largest fraction of any resource in `all` that `want` needs.
double weight(const Resources& want, const Resources& all) {
  double largest = 0;
  for (const auto part : kParts) {
    if (all.*part > 0) largest = std::max(largest, want.*part / all.*part);
  }
  return largest;
}

bool allows_one(const Cluster& cluster, const PlacementConstraint& constraint, const UsedMembers& placed,
                const MemberFacts& candidate) {
  const std::string own = field_of(cluster, candidate, constraint.field);
  std::map<std::string, unsigned> groups;
  for (const MemberFacts* member : placed) ++groups[field_of(cluster, *member, constraint.field)];
  const auto same = groups.find(own);
  if (constraint.op == "IS") return own == constraint.value;
  if (constraint.op == "IS_NOT") return own != constraint.value;
  if (constraint.op == "LIKE") return !own.empty() && matches(own, constraint.value);
  if (constraint.op == "UNLIKE") return !matches(own, constraint.value);
  if (constraint.op == "UNIQUE") return same == groups.end();
  if (constraint.op == "MAX_PER") return same == groups.end() || same->second < whole(constraint.value);
  if (constraint.op == "CLUSTER") {
    if (!constraint.value.empty()) return own == constraint.value;
    return groups.empty() || same != groups.end();
  }
  if (constraint.op == "GROUP_BY") {
    if (same == groups.end()) return true;
    unsigned smallest = same->second;
    for (const auto& [value, count] : groups) smallest = std::min(smallest, count);
    return groups.size() >= whole(constraint.value) && same->second == smallest;
  }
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

std::string attribute_of(const MemberFacts& member, const std::string& name) {
  const auto found = member.attributes.find(name);
  return found == member.attributes.end() ? "" : found->second;
}

struct Instance {
  const AppFacts* app;
  double weight;
};

// Simulates rescheduling after the loss of `zones`, by first-fit-decreasing bin packing.
class Packing {
 public:
  Packing(const Cluster& cluster, const Facts& facts, const std::set<std::string>& zones)
      : cluster_(cluster), facts_(facts) {
    for (const MemberFacts& member : facts.members) {
      const bool lost = zones.contains(zone_of_member(cluster, member));
      by_id_[{member.system, member.id}] = {&member, lost};
      by_any_id_.emplace(member.id, InstanceHost{&member, lost});
      if (lost || !member.active) continue;
      if (!member.unused) {
        result_.unknown.push_back(
            fmt::format("{} does not report the free resources of {}", member.system, member.hostname));
        continue;
      }
      room_.emplace_back(&member, *member.unused);
      for (const auto part : kParts) all_.*part += (*member.unused).*part;
    }
    limit_to_declared();
  }

  Prediction pack() {
    std::vector<Instance> moving;
    for (const AppFacts& app : facts_.apps) collect(app, moving);
    std::ranges::stable_sort(moving, std::greater{}, &Instance::weight);
    for (const Instance& instance : moving) place(*instance.app);
    return std::move(result_);
  }

 private:
  struct InstanceHost {
    const MemberFacts* member;
    bool lost;
  };

  void limit_to_declared() {
    std::map<const MemberFacts*, Resources> left;
    for (const auto& [member, room] : room_) {
      if (member->total) left.emplace(member, *member->total);
    }
    for (const AppFacts& app : facts_.apps) {
      for (const std::string& id : app.running_on) {
        const auto found = left.find(find(app, id).member);
        if (found != left.end()) take(found->second, app.each);
      }
    }
    for (auto& [member, room] : room_) {
      if (const auto found = left.find(member); found != left.end()) limit(room, found->second);
    }
  }

  AppPrediction& prediction(const AppFacts& app) { return result_.apps[{app.system, app.id}]; }

  // Sorts the app's instances into those that keep running and those that must be rescheduled.
  void collect(const AppFacts& app, std::vector<Instance>& moving) {
    AppPrediction& predicted = prediction(app);
    UsedMembers& placed = placed_[&app];
    for (const std::string& id : app.running_on) {
      const auto found = find(app, id);
      if (found.member == nullptr) {
        result_.unknown.push_back(fmt::format(
            "app {} runs on a node with the id '{}', which no scheduler or master lists among its nodes", app.id, id));
        continue;
      }
      if (!found.lost) {
        placed.push_back(found.member);
        continue;
      }
      ++predicted.lost;
      if (!app.reschedules || (app.local_volumes && app.bound_to_volumes)) {
        ++predicted.left;
        predicted.why = app.reschedules ? "its local volumes are on the failed nodes" : "it is not rescheduled";
        if (!app.stays_because.empty()) predicted.why = app.stays_because;
        continue;
      }
      moving.push_back({&app, weight(app.each, all_)});
    }
  }

  // Finds node `id` in the app's own system, else in the others: Marathon apps run on agents that Mesos masters report.
  InstanceHost find(const AppFacts& app, const std::string& id) const {
    const auto own = by_id_.find({app.system, id});
    if (own != by_id_.end()) return own->second;
    const auto any = by_any_id_.find(id);
    return any == by_any_id_.end() ? InstanceHost{nullptr, false} : any->second;
  }

  // Returns the members that may not get another instance, because of the app's spread limits or anyway.
  std::set<std::string> closed_members(const AppFacts& app, const UsedMembers& placed) const {
    std::set<std::string> closed = app.excluded;
    for (const SpreadLimit& rule : app.spread) {
      std::map<std::string, unsigned> domains;
      for (const std::string& id : rule.members) {
        const InstanceHost known = find(app, id);
        if (known.member == nullptr || (known.lost && !rule.counts_lost)) continue;
        domains[attribute_of(*known.member, rule.field)] +=
            static_cast<unsigned>(std::ranges::count(placed, known.member));
      }
      const bool has_enough = !domains.empty() && domains.size() >= rule.min_domains;
      const unsigned fewest = has_enough ? std::ranges::min(std::views::values(domains)) : 0;
      for (const auto& [member, room] : room_) {
        const auto own = domains.find(attribute_of(*member, rule.field));
        if (own == domains.end() || own->second >= fewest + rule.max_skew) closed.insert(member->id);
      }
    }
    return closed;
  }

  void place(const AppFacts& app) {
    AppPrediction& predicted = prediction(app);
    UsedMembers& placed = placed_[&app];
    const std::string home = home_region(facts_, app);
    const std::set<std::string> closed = closed_members(app, placed);
    bool allowed = false;
    for (auto& [member, room] : room_) {
      if (!home.empty() && member->region.value_or(home) != home) continue;
      if (closed.contains(member->id) || !allows(cluster_, app, placed, *member)) continue;
      allowed = true;
      if (!fits(app.each, room)) continue;
      take(room, app.each);
      placed.push_back(member);
      ++predicted.moved;
      return;
    }
    ++predicted.waiting;
    predicted.why = allowed ? "no node that the app's constraints allow has enough free resources"
                    : home.empty()
                        ? "its constraints exclude all remaining nodes"
                        : "its constraints, or its restriction to the masters' region, exclude all remaining nodes";
  }

  const Cluster& cluster_;
  const Facts& facts_;
  std::map<std::pair<std::string, std::string>, InstanceHost> by_id_;
  std::map<std::string, InstanceHost> by_any_id_;
  std::vector<std::pair<const MemberFacts*, Resources>> room_;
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

std::string field_of(const Cluster& cluster, const MemberFacts& member, const std::string& field) {
  if (field == "hostname" || field == "@hostname") return member.hostname;
  if (field == "@zone") return member.zone.value_or(zone_of_member(cluster, member));
  if (field == "@region") return member.region.value_or(region_of_member(cluster, member));
  return attribute_of(member, field);
}

bool allows(const Cluster& cluster, const AppFacts& app, const UsedMembers& placed, const MemberFacts& candidate) {
  return std::ranges::all_of(app.constraints, [&](const PlacementConstraint& constraint) {
    return allows_one(cluster, constraint, placed, candidate);
  });
}

unsigned Prediction::waiting() const {
  unsigned sum = 0;
  for (const auto& [key, app] : apps) sum += app.waiting;
  return sum;
}

Prediction predict_loss(const Cluster& cluster, const Facts& facts, const std::set<std::string>& zones) {
  return Packing(cluster, facts, zones).pack();
}

AppPrediction predict_with_room(const Cluster& cluster, const Facts& facts, const AppFacts& app,
                                const std::set<std::string>& zones) {
  Facts roomy;
  roomy.members = facts.members;
  roomy.voters = facts.voters;
  roomy.apps = {app};
  roomy.apps.front().each = {};
  for (MemberFacts& member : roomy.members) member.unused = member.total = Resources{};
  return predict_loss(cluster, roomy, zones).apps.at({app.system, app.id});
}

std::string why_bound(const Cluster& cluster, const Facts& facts, const AppFacts& app, const std::string& zone) {
  if (!app.reschedules) return "the app's scheduler is configured not to replace lost instances";
  if (app.local_volumes) {
    return app.bound_to_volumes ? "its instances are bound to local volumes on the lost nodes"
                                : "the app's volumes stay on the lost nodes: new instances start without them";
  }
  const AppPrediction predicted = predict_with_room(cluster, facts, app, {zone});
  if (predicted.waiting == 0) return "";
  std::string list;
  for (const PlacementConstraint& constraint : app.constraints) {
    list += fmt::format("{}{} {}{}{}", list.empty() ? "" : ", ", constraint.field, constraint.op,
                        constraint.value.empty() ? "" : " ", constraint.value);
  }
  if (list.empty() && !app.home_region_only) return "no other zone has an active node";
  if (list.empty()) return "the app stays in its scheduler's own region: it has no constraint on @region";
  return fmt::format("its constraints prevent {} of {} instances from running in another zone ({})", predicted.waiting,
                     predicted.lost, list);
}

}  // namespace zq
