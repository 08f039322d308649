#include "controller/check/members_after_loss.h"

#include <algorithm>

#include "controller/check/placement_model.h"

namespace zq {

const std::string& attribute_of(const MemberFacts& member, const std::string& name) {
  static const std::string kNone;
  const auto found = member.attributes.find(name);
  return found == member.attributes.end() ? kNone : found->second;
}

MembersAfterLoss::MembersAfterLoss(const Cluster& cluster, const Facts& facts, const std::set<std::string>& zones)
    : facts_(facts) {
  for (const MemberFacts& member : facts.members) {
    const bool lost = zones.contains(zone_of_member(cluster, member));
    by_id_[member.id].push_back({&member, lost});
    if (!lost && member.active) survivors_.push_back(&member);
  }
}

MembersAfterLoss::Host MembersAfterLoss::find(const AppFacts& app, const std::string& id) const {
  const auto found = by_id_.find(id);
  if (found == by_id_.end()) return {};
  const auto own =
      std::ranges::find_last_if(found->second, [&](Host host) { return host.member->system == app.system; });
  return own.empty() ? found->second.front() : own.front();
}

const std::set<std::string>& MembersAfterLoss::domains_of(const AppFacts& app, const SpreadLimit& rule) const {
  const auto [known, is_new] = domains_.try_emplace({rule.members.get(), rule.field, rule.counts_lost});
  if (!is_new) return known->second;
  for (const std::string& id : *rule.members) {
    const Host host = find(app, id);
    if (host.member != nullptr && (!host.lost || rule.counts_lost))
      known->second.insert(attribute_of(*host.member, rule.field));
  }
  return known->second;
}

}  // namespace zq
