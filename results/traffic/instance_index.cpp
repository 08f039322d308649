#include "results/traffic/instance_index.h"

#include "agent/base/list.h"

namespace zq {
namespace {

InstanceList instances_where(InstanceList list, const auto& is_wanted) {
  std::erase_if(list, [&](const InstanceRecord* instance) { return !is_wanted(*instance); });
  return list;
}

}  // namespace

InstanceIndex::InstanceIndex(const RecordedInstances& records) {
  for (const InstanceRecord& instance : records.all) {
    if (instance.was_ready) ready_.push_back(&instance);
    by_party_.try_emplace({instance.node, instance.owner}, &instance);
    // An address that was used again stays with its first instance, where the dead connections lead.
    for (const std::string& address : instance.addresses) by_address_.try_emplace(address, &instance);
  }
  for (const VirtualAddress& service : records.addresses) services_[service.address] = &service;
}

const InstanceRecord* InstanceIndex::find(const Party& party, const std::string& address) const {
  if (by_address_.contains(address)) return by_address_.at(address);
  return by_party_.contains(party) ? by_party_.at(party) : nullptr;
}

const VirtualAddress* InstanceIndex::service_at(const std::string& address) const {
  return services_.contains(address) ? services_.at(address) : nullptr;
}

InstanceList InstanceIndex::replicas_of(const InstanceRecord& instance) const {
  return instances_where(ready_, [&](const InstanceRecord& other) { return other.is_replica_of(instance); });
}

InstanceList InstanceIndex::behind(const VirtualAddress& service) const {
  return instances_where(ready_, [&](const InstanceRecord& instance) {
    return instance.scope == service.scope && contains(instance.services, service.name);
  });
}

InstanceList InstanceIndex::of_apps(std::span<const std::string> apps) const {
  return instances_where(ready_, [&](const InstanceRecord& instance) {
    return std::ranges::find_first_of(instance.apps, apps) != instance.apps.end();
  });
}

std::string workload_name_of(const InstanceRecord& instance) {
  return instance.apps.empty() ? instance.scope + "/" + instance.workload : instance.workload;
}

}  // namespace zq
