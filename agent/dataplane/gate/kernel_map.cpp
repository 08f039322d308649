#include "agent/dataplane/gate/kernel_map.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>

#include <algorithm>
#include <cerrno>

namespace zq {
namespace {

constexpr std::size_t kBatch = 1000;
// ENOTSUPP, which user-space headers lack. Before Linux 5.13, LPM tries return it for batch operations.
constexpr int kNotSupported = 524;

}  // namespace

Result<UniqueFd> create_map(unsigned type, const char* name, std::uint32_t key_size, std::uint32_t value_size,
                            std::size_t entries) {
  // The kernel rejects a map of size 0.
  const auto size = static_cast<std::uint32_t>(std::max<std::size_t>(entries, 1));
  UniqueFd fd(bpf_map_create(static_cast<bpf_map_type>(type), name, key_size, value_size, size, nullptr));
  if (!fd) return fail_errno(errno, fmt::format("cannot create BPF map {} of {} entries", name, size));
  return fd;
}

Status fill_map(int fd, const char* name, const void* keys, std::size_t key_size, const void* values,
                std::size_t value_size, std::size_t count) {
  const auto* key = static_cast<const std::uint8_t*>(keys);
  const auto* value = static_cast<const std::uint8_t*>(values);
  for (std::size_t done = 0; done < count;) {
    const std::size_t part = std::min(kBatch, count - done);
    auto filled = static_cast<std::uint32_t>(part);
    int rc = bpf_map_update_batch(fd, key + done * key_size, value + done * value_size, &filled, nullptr);
    if (rc == -kNotSupported) {
      for (filled = 0; filled < part; ++filled) {
        const std::size_t i = done + filled;
        rc = bpf_map_update_elem(fd, key + i * key_size, value + i * value_size, BPF_ANY);
        if (rc != 0) break;
      }
    }
    if (rc != 0) {
      return fail_errno(
          errno, fmt::format("cannot fill BPF map {} with {} entries (failed at {})", name, count, done + filled));
    }
    done += part;
  }
  return {};
}

Status remove_from_map(int fd, const char* name, const void* key) {
  if (bpf_map_delete_elem(fd, key) == 0 || errno == ENOENT) return {};
  return fail_errno(errno, fmt::format("cannot remove an entry of BPF map {}", name));
}

Result<std::size_t> read_map(int fd, const char* name, void* keys, void* values, std::size_t count) {
  auto read = static_cast<std::uint32_t>(count);
  std::uint32_t next = 0;
  // ENOENT means that the batch reached the end of the map.
  if (bpf_map_lookup_batch(fd, nullptr, &next, keys, values, &read, nullptr) != 0 && errno != ENOENT) {
    return fail_errno(errno, fmt::format("cannot read BPF map {}", name));
  }
  return read;
}

Result<std::size_t> possible_cpus() {
  const int cpus = libbpf_num_possible_cpus();
  if (cpus <= 0) return fail_errno(-cpus, "cannot count CPUs");
  return static_cast<std::size_t>(cpus);
}

Status lookup_map(int fd, const void* key, void* value) {
  if (bpf_map_lookup_elem(fd, key, value) != 0) return fail_errno(errno, "cannot read a BPF map");
  return {};
}

}  // namespace zq
