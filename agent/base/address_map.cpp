#include "agent/base/address_map.h"

#include <fmt/ranges.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <boost/endian/conversion.hpp>
#include <set>

namespace zq {

AddressMapChange change_between(std::vector<MappedPrefix> from, std::vector<MappedPrefix> to) {
  std::ranges::sort(from, {}, &MappedPrefix::prefix);
  std::ranges::sort(to, {}, &MappedPrefix::prefix);
  AddressMapChange change;
  auto before = from.begin();
  for (const MappedPrefix& entry : to) {
    for (; before != from.end() && before->prefix < entry.prefix; ++before) {
      change.gone.push_back(before->prefix);
    }
    const bool known = before != from.end() && before->prefix == entry.prefix;
    if (!known || *before != entry) change.put.push_back(entry);
    if (known) ++before;
  }
  for (; before != from.end(); ++before) change.gone.push_back(before->prefix);
  return change;
}

std::vector<MappedPrefix> with_change(std::vector<MappedPrefix> address_map, const AddressMapChange& change) {
  std::set<IpPrefix> replaced(change.gone.begin(), change.gone.end());
  for (const MappedPrefix& entry : change.put) replaced.insert(entry.prefix);
  std::erase_if(address_map, [&](const MappedPrefix& entry) { return replaced.contains(entry.prefix); });
  address_map.insert(address_map.end(), change.put.begin(), change.put.end());
  std::ranges::sort(address_map, {}, &MappedPrefix::prefix);
  return address_map;
}

std::string hash_address_map(const std::vector<MappedPrefix>& address_map) {
  constexpr std::size_t kEntry = 16 + 1 + 4;
  std::vector<std::array<std::uint8_t, kEntry>> entries;
  entries.reserve(address_map.size());
  for (const auto& [prefix, group, network] : address_map) {
    std::array<std::uint8_t, kEntry> entry{};
    const auto& bytes = prefix.address().bytes();
    std::copy(bytes.begin(), bytes.end(), entry.begin());
    entry[16] = static_cast<std::uint8_t>(prefix.mapped_length());
    const std::uint32_t place = group | static_cast<std::uint32_t>(network) << 24U;
    boost::endian::store_big_u32(&entry[17], place);
    entries.push_back(entry);
  }
  std::sort(entries.begin(), entries.end());
  std::array<std::uint8_t, SHA256_DIGEST_LENGTH> digest{};
  SHA256(entries.empty() ? nullptr : entries.front().data(), entries.size() * kEntry, digest.data());
  return fmt::format("{:02x}", fmt::join(digest, ""));
}

}  // namespace zq
