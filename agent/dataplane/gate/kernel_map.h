// Helpers that create, fill and read BPF maps through their file descriptors.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/os/unique_fd.h"

namespace zq {

// Creates a map that is used as the inner map of another.
Result<UniqueFd> create_map(unsigned type, const char* name, std::uint32_t key_size, std::uint32_t value_size,
                            std::size_t entries);

// Writes `count` entries, 1000 per system call. In a per-CPU map, `value_size` covers the values of all possible CPUs.
Status fill_map(int fd, const char* name, const void* keys, std::size_t key_size, const void* values,
                std::size_t value_size, std::size_t count);

template <class Key, class Value>
Status fill_map(int fd, const char* name, const std::vector<Key>& keys, const std::vector<Value>& values) {
  const std::size_t per_key = keys.empty() ? 1 : values.size() / keys.size();
  return fill_map(fd, name, keys.data(), sizeof(Key), values.data(), sizeof(Value) * per_key, keys.size());
}

// Removes a key. Succeeds if the key is absent.
Status remove_from_map(int fd, const char* name, const void* key);

// Returns the number of CPUs that per-CPU maps have values for.
[[nodiscard]] Result<std::size_t> possible_cpus();
Status lookup_map(int fd, const void* key, void* value);

// Reads up to `count` entries of a hash map into `keys` and `values`, and returns the number read.
Result<std::size_t> read_map(int fd, const char* name, void* keys, void* values, std::size_t count);

// Returns the value of one key for each CPU.
template <class Value>
Result<std::vector<Value>> read_per_cpu(int fd, std::uint32_t key) {
  static_assert(sizeof(Value) % 8 == 0, "the kernel rounds per-CPU values up to 8 bytes");
  ZQ_TRY(const std::size_t cpus, possible_cpus());
  std::vector<Value> values(cpus);
  ZQ_RETURN_IF_ERROR(lookup_map(fd, &key, values.data()));
  return values;
}

}  // namespace zq
