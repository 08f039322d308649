#include "agent/dataplane/gate/address_tree.h"

#include <sys/mman.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <ranges>
#include <set>
#include <utility>

#include "agent/base/ip.h"

namespace zq {
namespace {

constexpr unsigned kHostLength = 32;

std::uint32_t first_bits(std::uint32_t address, unsigned count) { return count == 0 ? 0 : address >> (32 - count); }

}  // namespace

std::size_t AddressTree::nodes_for(const std::vector<Entry>& entries) {
  std::size_t nodes = 1;
  for (const unsigned bits : {8U, 16U, 24U}) {
    std::set<std::uint32_t> below;
    for (const Entry& entry : entries) {
      if (entry.length > bits) below.insert(first_bits(entry.address, bits));
    }
    nodes += below.size();
  }
  // Leave room for hosts added later. Each needs up to two trie nodes of its own, plus one of 256 on the second level.
  constexpr std::size_t kLaterHosts = 1000;
  return nodes + nodes / 4 + 2 * kLaterHosts + 256;
}

Result<AddressTree> AddressTree::fill(int map_fd, std::size_t nodes, std::vector<Entry> entries) {
  void* const memory = ::mmap(nullptr, nodes * sizeof(zq_address_node), PROT_READ | PROT_WRITE, MAP_SHARED, map_fd, 0);
  if (memory == MAP_FAILED) return fail_errno(errno, "cannot mmap the packet filter's addresses");
  AddressTree tree;
  tree.nodes_ = {static_cast<zq_address_node*>(memory), nodes};
  std::ranges::sort(entries, {}, &Entry::length);
  for (const Entry& entry : entries) {
    ZQ_RETURN_IF_ERROR(tree.set(entry.address, entry.length, entry.place + 1));
  }
  entries.erase(std::ranges::find(entries, kHostLength, &Entry::length), entries.end());
  tree.networks_ = std::move(entries);
  return tree;
}

AddressTree::AddressTree(AddressTree&& other) noexcept { *this = std::move(other); }
AddressTree& AddressTree::operator=(AddressTree&& other) noexcept {
  std::swap(nodes_, other.nodes_);
  std::swap(used_, other.used_);
  std::swap(networks_, other.networks_);
  return *this;
}
AddressTree::~AddressTree() {
  if (!nodes_.empty()) ::munmap(nodes_.data(), nodes_.size_bytes());
}

Status AddressTree::put(const Entry& host) { return set(host.address, kHostLength, host.place + 1); }

Status AddressTree::remove(std::uint32_t host) {
  const auto around = std::ranges::find_if(networks_ | std::views::reverse, [&](const Entry& network) {
    return first_bits(host, network.length) == first_bits(network.address, network.length);
  });
  return set(host, kHostLength, around == networks_.rend() ? 0 : around->place + 1);
}

Status AddressTree::set(std::uint32_t address, unsigned length, std::uint32_t value) {
  zq_address_node* node = &nodes_.front();
  unsigned bits = 8;  // address bits consumed up to and including this trie node
  for (; length > bits; bits += 8) {
    __u32& slot = node->slot[first_bits(address, bits) & 0xff];
    if (slot == value) return {};  // the enclosing prefix already has this value
    if ((slot & ZQ_DEEPER) == 0) {
      if (used_ == nodes_.size()) {
        return fail(ErrorCode::kKernel, "the packet filter's address table has no room for {}",
                    IpAddress::from_v4(address).to_string());
      }
      // Fill the new trie node before linking it in, because the gate reads concurrently.
      std::ranges::fill(nodes_[used_].slot, slot);
      std::atomic_ref(slot).store(ZQ_DEEPER | static_cast<std::uint32_t>(used_++), std::memory_order_release);
    }
    node = &nodes_[slot & ~ZQ_DEEPER];
  }
  const std::size_t count = std::size_t{1} << (bits - length);
  const std::size_t first = first_bits(address, bits) & 0xff;
  for (__u32& slot : std::span(node->slot).subspan(first, count)) {
    std::atomic_ref(slot).store(value, std::memory_order_relaxed);
  }
  return {};
}

}  // namespace zq
