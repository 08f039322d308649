// Converts address maps, address map changes and inventories to and from protobuf. A round trip yields an equal value.
// Errors are kInput and name the invalid field.
#pragma once

#include <cstdint>
#include <vector>

#include "agent.pb.h"
#include "agent/base/address_map.h"
#include "agent/base/error.h"
#include "agent/base/inventory.h"

namespace zq {

using AddressMapEntries = google::protobuf::RepeatedPtrField<zonequake::AddressMapEntry>;

[[nodiscard]] zonequake::AddressMapEntry to_wire(const MappedPrefix& entry);
// Parses an address map. `groups`, here and below, is the number of address groups that the run has.
Result<std::vector<MappedPrefix>> read_address_map(const AddressMapEntries& entries, std::uint32_t groups);

// Builds the request that changes an agent's address map. The caller sets the run's id and the map's hash.
[[nodiscard]] zonequake::AddressMapRequest to_wire(const AddressMapChange& change);
Result<AddressMapChange> read_address_map_change(const zonequake::AddressMapRequest& request, std::uint32_t groups);

[[nodiscard]] zonequake::Inventory to_wire(const Inventory& inventory);
Result<Inventory> read_inventory(const zonequake::Inventory& message);

}  // namespace zq
