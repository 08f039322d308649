#include "controller/run/monitors/member_follower.h"

#include <algorithm>
#include <utility>

#include "controller/run/context.h"

namespace zq {
namespace {

constexpr Nanos kMemberPodsEach = std::chrono::seconds(1);
constexpr Nanos kMemberPodsTimeout = std::chrono::seconds(3);  // the end of the run waits for the last request

bool treats_alike(const PlannedFault& fault, NodeId first, NodeId second) {
  return std::ranges::all_of(fault.sides, [&](const NodeSet& side) {
    // A fault with one side acts on processes, or between the nodes of that side.
    return side.contains(first) == side.contains(second) && (fault.sides.size() > 1 || !side.contains(first));
  });
}

}  // namespace

MemberPlaces::MemberPlaces(const Cluster& cluster) : cluster_(cluster) {
  for (const SystemSpec& system : cluster.systems) current_[system.name] = system.members;
}

Findings MemberPlaces::take(const SystemSpec& system, const std::vector<MemberPod>& listed) {
  Findings changes;
  std::vector<MemberPod>& members = current_.at(system.name);
  for (const MemberPod& pod : listed) {
    const std::string& node = cluster_.nodes[pod.node].name;
    const auto member = std::ranges::find(members, pod.name, &MemberPod::name);
    if (member == members.end()) {
      changes.add(
          {FindingCode::kMemberNotFollowed,
           fmt::format("pod {} on {} joined {} during the run, and no agent queries it", pod.name, node, system.name)});
    } else if (*member != pod) {
      const NodeId first = system.members[static_cast<std::size_t>(member - members.begin())].node;
      changes.add({FindingCode::kMemberReplaced,
                   fmt::format("pod {} of {} was replaced, and is now at {} on {}", pod.name, system.name,
                               pod.addresses.front().to_string(), node),
                   cluster_.nodes[first].name});
      *member = pod;
    }
  }
  for (const MemberPod& pod : members) {
    const MemberPod& other = *std::ranges::find(members, pod.addresses, &MemberPod::addresses);
    if (&other == &pod) continue;
    changes.add(
        {FindingCode::kMemberNotFollowed, fmt::format("the queries for the pods {} and {} of {} reach the same address",
                                                      other.name, pod.name, system.name)});
  }
  return changes;
}

std::optional<RunFinding> MemberPlaces::on_wrong_side(const Plan& plan, Nanos at) const {
  for (const SystemSpec& system : cluster_.systems) {
    for (std::size_t i = 0; i < system.members.size(); ++i) {
      const NodeId first = system.members[i].node, now = of(system)[i].node;
      const auto is_harmless = [&](const PlannedFault& fault) {
        return fault.window.until <= at || treats_alike(fault, first, now);
      };
      if (first == now || std::ranges::all_of(plan.faults, is_harmless)) continue;
      return RunFinding{
          FindingCode::kMemberNotFollowed,
          fmt::format("pod {} of {} moved from {} to {}, which the faults treat differently", system.members[i].name,
                      system.name, cluster_.nodes[first].name, cluster_.nodes[now].name)};
    }
  }
  return std::nullopt;
}

void MemberPlaces::update_names(std::vector<zonequake::HostName>& names) const {
  MovedAddresses moved;
  for (const SystemSpec& system : cluster_.systems) moved.merge(moves_between(system.members, of(system)));
  for (zonequake::HostName& name : names) redirect(name, moved);
  for (const auto& [first, now] : moved) {
    names.emplace_back().set_name(first);
    names.back().add_addresses(now);
  }
  for (const SystemSpec& system : cluster_.systems) {
    const std::string within = "." + system.name_space;
    for (const MemberPod& pod : of(system)) {
      if (pod.dns_name.empty()) continue;
      for (const std::string& suffix : {std::string(), within, within + ".svc", within + ".svc.cluster.local"}) {
        names.emplace_back().set_name(pod.dns_name + suffix);
        for (const IpAddress& address : pod.addresses) names.back().add_addresses(address.to_string());
      }
    }
  }
}

MemberFollower::MemberFollower(const RunContext& run)
    : run_(run), places_(run.cluster), api_(run.hosting().open_api(run.cluster)) {}

Result<MemberFollower::Listing> MemberFollower::list() {
  Listing all;
  for (const SystemSpec& system : run_.cluster.systems) {
    if (!system.is_in_pods()) continue;
    ZQ_TRY(all[&system], api_->list_members(system, kMemberPodsTimeout));
  }
  return all;
}

bool MemberFollower::follow(MonoTime now) {
  if (now < list_at_ || std::ranges::none_of(run_.cluster.systems, &SystemSpec::is_in_pods)) return false;
  if (!listing_.valid()) listing_ = std::async(std::launch::async, &MemberFollower::list, this);
  if (listing_.wait_for(Nanos{0}) == std::future_status::timeout) return false;
  list_at_ = now + kMemberPodsEach;
  const Result<Listing> listing = listing_.get();
  const bool was_failing = std::exchange(is_failing_, !listing);
  if (!listing && listing.error().code == ErrorCode::kInput) {
    run_.log.add({FindingCode::kMemberNotFollowed, listing.error().message});
  } else if (!listing && !was_failing) {
    run_.log.event(EventKind::kNote, listing.error().message);
  }
  bool has_changed = false;
  for (const auto& [system, pods] : listing.value_or(Listing())) {
    Findings changes = places_.take(*system, pods);
    if (changes.all().empty()) continue;
    run_.log.merge(std::move(changes));
    run_.hub.members().relocate(system->name, places_.of(*system));
    has_changed = true;
  }
  if (run_.log.findings().has(FindingEffect::kInvalid)) list_at_ = MonoTime::max();  // or it would repeat
  return has_changed;
}

}  // namespace zq
