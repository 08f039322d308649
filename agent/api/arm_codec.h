// The settings with which a run claims (arms) a node, and their protobuf form.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "agent.pb.h"
#include "agent/base/address_map.h"
#include "agent/base/error.h"
#include "agent/base/time.h"

namespace zq {

struct ArmOrder {
  std::string run;
  std::uint64_t epoch = 0;
  // The following settings are the same on all nodes of the run.
  std::uint32_t groups = 0;
  ExternalGroups external = {};
  std::vector<MappedPrefix> address_map;
  std::vector<GateExemption> exempt;
  double probe_rate = 0;         // probes per second to each address in `targets`
  std::uint16_t probe_port = 0;  // on every node
  std::uint32_t flow_seed = 0;   // see agent/base/flow.h
  Nanos lease{};                 // lease and orphan timeouts: whole ms; 0 = agent's default
  Nanos orphan{};
  // The following settings differ from node to node.
  std::uint32_t group = 0;
  std::vector<IpAddress> own;  // addresses that peers probe
  std::vector<PathTarget> targets;
  std::uint32_t rejoins = 0;  // see ArmRequest
  bool operator==(const ArmOrder&) const = default;
};

// Converts an ArmOrder to a request. Empty parts stay unset, so the controller can encode the settings that all nodes
// share once and merge each node's own settings into them.
[[nodiscard]] zonequake::ArmRequest to_wire(const ArmOrder& order);

// Validates every value against its limits and the address map against its hash, before the agent acts on the request.
// Errors are kInput and name the field.
Result<ArmOrder> read_arm(const zonequake::ArmRequest& request);
// Moves the address map to `compressed_address_map`.
void compress_address_map(zonequake::ArmRequest& request);

}  // namespace zq
