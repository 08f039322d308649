#include "agent/api/address_map_codec.h"

#include "agent/api/address_codec.h"
#include "agent/base/scope.h"

namespace zq {
namespace {

using LocalAddresses = google::protobuf::RepeatedPtrField<zonequake::LocalAddress>;

void write_local(const std::vector<LocalAddress>& addresses, LocalAddresses& message) {
  for (const LocalAddress& local : addresses) {
    zonequake::LocalAddress& written = *message.Add();
    written.set_address(to_wire(local.address));
    written.set_device(local.device);
  }
}

Result<std::vector<LocalAddress>> read_local(const LocalAddresses& message) {
  std::vector<LocalAddress> addresses;
  addresses.reserve(static_cast<std::size_t>(message.size()));
  for (const auto& local : message) {
    ZQ_TRY(const IpAddress address, read_address(local.address(), "inventory"));
    addresses.push_back({address, local.device()});
  }
  return addresses;
}

using WireNetworks = google::protobuf::RepeatedPtrField<zonequake::Network>;

void write_networks(const std::vector<IpPrefix>& networks, WireNetworks& message) {
  for (const IpPrefix& network : networks) {
    zonequake::Network& written = *message.Add();
    written.set_address(to_wire(network.address()));
    written.set_length(network.mapped_length());
  }
}

Result<std::vector<IpPrefix>> read_networks(const WireNetworks& message) {
  std::vector<IpPrefix> networks;
  for (const zonequake::Network& network : message) {
    ZQ_TRY(const IpPrefix prefix, read_prefix(network.address(), network.length(), "inventory"));
    networks.push_back(prefix);
  }
  return networks;
}

}  // namespace

zonequake::AddressMapEntry to_wire(const MappedPrefix& entry) {
  zonequake::AddressMapEntry message;
  message.set_address(to_wire(entry.prefix.address()));
  message.set_length(entry.prefix.mapped_length());
  message.set_group(entry.group);
  message.set_network(entry.network);
  return message;
}

Result<std::vector<MappedPrefix>> read_address_map(const AddressMapEntries& entries, std::uint32_t groups) {
  std::vector<MappedPrefix> address_map;
  address_map.reserve(static_cast<std::size_t>(entries.size()));
  for (const auto& entry : entries) {
    ZQ_TRY(const IpPrefix prefix, read_prefix(entry.address(), entry.length(), "address map"));
    if (entry.group() >= groups) {
      return fail(ErrorCode::kInput, "address map entry {}: group {} does not exist; the run has {} groups of nodes",
                  prefix.to_string(), entry.group(), groups);
    }
    if (entry.network() > kMaxNetworks) {
      return fail(ErrorCode::kInput,
                  "address map entry {}: network number {} is above {}, the most networks that a node can be on",
                  prefix.to_string(), entry.network(), kMaxNetworks);
    }
    address_map.push_back({prefix, entry.group(), static_cast<std::uint8_t>(entry.network())});
  }
  return address_map;
}

zonequake::AddressMapRequest to_wire(const AddressMapChange& change) {
  zonequake::AddressMapRequest request;
  for (const MappedPrefix& entry : change.put) *request.add_put() = to_wire(entry);
  for (const IpPrefix& prefix : change.gone) {
    zonequake::AddressMapEntry& message = *request.add_gone();
    message.set_address(to_wire(prefix.address()));
    message.set_length(prefix.mapped_length());
  }
  for (const auto& [address, sets] : change.pods) {
    zonequake::PodAddress& message = *request.add_pods();
    message.set_address(to_wire(address));
    message.set_sets(sets);
  }
  return request;
}

Result<AddressMapChange> read_address_map_change(const zonequake::AddressMapRequest& request, std::uint32_t groups) {
  AddressMapChange change;
  ZQ_TRY(change.put, read_address_map(request.put(), groups));
  for (const auto& entry : request.gone()) {
    ZQ_TRY(const IpPrefix prefix, read_prefix(entry.address(), entry.length(), "removed prefix"));
    change.gone.push_back(prefix);
  }
  for (const auto& pod : request.pods()) {
    ZQ_TRY(const IpAddress address, read_address(pod.address(), "pod"));
    change.pods[address] = static_cast<std::uint8_t>(pod.sets());
  }
  return change;
}

zonequake::Inventory to_wire(const Inventory& inventory) {
  zonequake::Inventory message;
  message.set_revision(inventory.revision);
  message.set_as_before_mono_ns(to_ns(inventory.as_before));
  write_local(inventory.addresses, *message.mutable_addresses());
  message.set_netns(inventory.netns);
  for (const Container& container : inventory.containers) {
    zonequake::Container& written = *message.add_containers();
    written.set_netns(container.netns);
    write_local(container.addresses, *written.mutable_addresses());
    write_local(container.ungated, *written.mutable_ungated());
  }
  write_networks(inventory.inner, *message.mutable_inner());
  write_networks(inventory.local, *message.mutable_local());
  for (const SeenAddress& seen : inventory.seen) {
    zonequake::SeenAddress& written = *message.add_seen();
    written.set_address(to_wire(seen.address));
    written.set_device(seen.device);
    written.set_since_mono_ns(to_ns(seen.since));
  }
  return message;
}

Result<Inventory> read_inventory(const zonequake::Inventory& message) {
  Inventory inventory;
  inventory.revision = message.revision();
  inventory.as_before = mono_from_ns(message.as_before_mono_ns());
  ZQ_TRY(inventory.addresses, read_local(message.addresses()));
  inventory.netns = message.netns();
  for (const auto& container : message.containers()) {
    ZQ_TRY(auto addresses, read_local(container.addresses()));
    ZQ_TRY(auto ungated, read_local(container.ungated()));
    inventory.containers.push_back({container.netns(), std::move(addresses), std::move(ungated)});
  }
  ZQ_TRY(inventory.inner, read_networks(message.inner()));
  ZQ_TRY(inventory.local, read_networks(message.local()));
  for (const auto& seen : message.seen()) {
    ZQ_TRY(const IpAddress address, read_address(seen.address(), "inventory"));
    inventory.seen.push_back({address, seen.device(), mono_from_ns(seen.since_mono_ns())});
  }
  return inventory;
}

}  // namespace zq
