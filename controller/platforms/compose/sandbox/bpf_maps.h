// Reads the maps of a copy's BPF programs, also those that another process has attached.
#pragma once

#include <bpf/bpf.h>

#include <array>
#include <bit>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "agent/base/ip.h"
#include "agent/os/unique_fd.h"
#include "controller/platforms/compose/sandbox/firewall_shared.h"

namespace zq::compose {

inline constexpr std::size_t kMostBpfIds = 64;  // a cgroup's programs of one type, or a program's maps

[[nodiscard]] inline zq_firewall_address address_for_map(const IpAddress& address) {
  return std::bit_cast<zq_firewall_address>(address.bytes());
}

[[nodiscard]] inline IpAddress address_from_map(const zq_firewall_address& address) {
  return IpAddress::from_bytes(std::bit_cast<std::array<std::uint8_t, sizeof address>>(address));
}

template <class Value>
[[nodiscard]] std::optional<Value> find_in_map(int map, const auto& key) {
  Value value{};
  return bpf_map_lookup_elem(map, &key, &value) == 0 ? std::optional(value) : std::nullopt;
}

// Returns the program's maps by name, or none if it has another name.
[[nodiscard]] std::map<std::string, UniqueFd> maps_of_program(int program, std::string_view name);

}  // namespace zq::compose
