#include "controller/plan/addresses/pod_tracker.h"

#include <algorithm>

namespace zq {
namespace {

// A deleted pod stays selected for this many listings, in which its container normally ends.
constexpr std::uint64_t kListingsKept = 3;

const Container* container_with(const Inventory* inventory, const IpAddress& address) {
  if (inventory == nullptr) return nullptr;
  for (const Container& container : inventory->containers) {
    if (std::ranges::count(container.addresses, address, &LocalAddress::address) > 0) return &container;
  }
  return nullptr;
}

}  // namespace

Status PodTracker::take(const Cluster& cluster, const std::vector<PodSelector>& sets, const SelectedPods& pods) {
  ++listings_;
  for (std::size_t i = 0; i < sets.size(); ++i) {
    for (const SelectedPod& pod : pods.at(sets[i])) {
      const bool is_over = pod.ends && !pod.runs;
      const auto node = node_of_filtered_pod(cluster, pod);
      if (!node && is_over) continue;
      ZQ_RETURN_IF_ERROR(node);
      for (const IpAddress& address : pod.addresses) {
        Claim& claim = claims_[{address, pod.uid}];
        if (std::exchange(claim.listing, listings_) != listings_) claim.sets = 0;
        claim.sets |= pod_set_bit(i + 1);
        claim.node = *node;
        claim.ends = pod.ends;
        if (is_over && listings_ == 1) claim.released = true;
      }
    }
  }
  return {};
}

Result<PodAddresses> PodTracker::addresses(const Inventories& inventories) {
  PodAddresses all;
  for (auto& [key, claim] : claims_) {
    const IpAddress& address = key.first;
    const Container* const container = container_with(inventories[claim.node].get(), address);
    const bool is_listed = claim.listing + kListingsKept > listings_;
    if (container == nullptr && claim.netns) claim.released = true;
    if (claim.released) {
      // The container may be the pod's new sandbox, or another pod.
      if (container != nullptr && is_listed && !claim.ends) all.emplace(address, 0);
      continue;
    }
    all.emplace(address, 0);
    if (container == nullptr || !is_listed || (claim.ends && !claim.netns)) continue;
    // The number is 0 while the namespace has no process.
    if (claim.netns.value_or(0) == 0) claim.netns = container->netns;
    if (container->netns != 0 && container->netns != claim.netns) {
      return fail(ErrorCode::kUnavailable,
                  "cannot limit the fault to the selected pods: another container took over the address {} at once; "
                  "run the experiment while no selected pod ends",
                  address.to_string());
    }
    all[address] |= claim.sets;
  }
  return all;
}

}  // namespace zq
