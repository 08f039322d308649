// A map from IP prefixes to values with longest-prefix matching. A lookup does one search for each distinct prefix
// length.
#pragma once

#include <functional>
#include <map>
#include <utility>

#include "agent/base/ip.h"

namespace zq {

template <class Value>
class PrefixMap {
 public:
  // Sets the value of a prefix and replaces any previous value.
  void set(const IpPrefix& prefix, Value value) {
    by_length_[prefix.mapped_length()].insert_or_assign(prefix.address(), std::move(value));
  }

  // Returns the value of the longest prefix that contains the address, or nullptr.
  [[nodiscard]] const Value* find(const IpAddress& address) const {
    for (const auto& [length, networks] : by_length_) {
      const auto found = networks.find(first_address(address, length));
      // Compare the families, because a short IPv6 prefix contains all IPv4-mapped addresses.
      if (found != networks.end() && found->first.is_v4() == address.is_v4()) return &found->second;
    }
    return nullptr;
  }

 private:
  std::map<unsigned, std::map<IpAddress, Value>, std::greater<>> by_length_;  // longest first
};

}  // namespace zq
