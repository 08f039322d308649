// Finds a scheduler's instances behind the owners and addresses that agents see.
#pragma once

#include "results/records/instances.h"
#include "results/traffic/links.h"

namespace zq {

using InstanceList = std::vector<const InstanceRecord*>;

// All results point into the records, which must outlive the index. They are null if nothing is known.
class InstanceIndex {
 public:
  explicit InstanceIndex(const RecordedInstances& records);

  // The address helps if the party's node was not sampled.
  [[nodiscard]] const InstanceRecord* find(const Party& party, const std::string& address = {}) const;
  [[nodiscard]] const VirtualAddress* service_at(const std::string& address) const;

  // These return the instances that were ready in the baseline.
  [[nodiscard]] InstanceList replicas_of(const InstanceRecord& instance) const;
  [[nodiscard]] InstanceList behind(const VirtualAddress& service) const;
  [[nodiscard]] InstanceList of_apps(std::span<const std::string> apps) const;

 private:
  InstanceList ready_;
  std::map<Party, const InstanceRecord*> by_party_;
  std::map<std::string, const InstanceRecord*> by_address_;
  std::map<std::string, const VirtualAddress*> services_;
};

// Returns "db" for a workload of the user, and "kube-system/coredns" for any other.
[[nodiscard]] std::string workload_name_of(const InstanceRecord& instance);

}  // namespace zq
