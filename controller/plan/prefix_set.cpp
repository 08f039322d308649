#include "controller/plan/prefix_set.h"

#include <algorithm>
#include <iterator>
#include <tuple>

namespace zq {
namespace {

// Sorts by address family first, and puts a prefix after all prefixes that contain it.
auto order(const IpPrefix& prefix) { return std::tuple(prefix.is_v4(), prefix.address(), prefix.length()); }

}  // namespace

PrefixSet::PrefixSet(std::vector<IpPrefix> prefixes) {
  std::ranges::sort(prefixes, {}, order);
  for (const IpPrefix& prefix : prefixes) {
    if (widest_.empty() || !widest_.back().overlaps(prefix)) widest_.push_back(prefix);
  }
}

const IpPrefix* PrefixSet::find(const IpAddress& address) const {
  // Only the last prefix that starts at or before the address can contain it.
  const auto after = std::ranges::upper_bound(widest_, order(IpPrefix::host(address)), {}, order);
  if (after == widest_.begin() || !std::prev(after)->contains(address)) return nullptr;
  return &*std::prev(after);
}

}  // namespace zq
