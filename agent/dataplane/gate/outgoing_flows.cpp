#include "agent/dataplane/gate/outgoing_flows.h"

#include <arpa/inet.h>
#include <bpf/bpf.h>
#include <fcntl.h>

#include <cerrno>

#include "agent/dataplane/bpf/gate_shared.h"
#include "agent/dataplane/gate/kernel_address_map.h"

namespace zq {

Result<OutgoingFlows> OutgoingFlows::open(int map) {
  UniqueFd own(::fcntl(map, F_DUPFD_CLOEXEC, 0));
  if (!own) return fail_errno(errno, "cannot open the gate's outgoing flows");
  return OutgoingFlows(std::move(own));
}

Result<std::vector<OutgoingFlow>> OutgoingFlows::take() const {
  std::uint32_t count = ZQ_MAX_OUTGOING_FLOWS;
  std::uint32_t next = 0;
  std::vector<zq_outgoing_flow> keys(count);
  std::vector<zq_flow_facts> values(count);
  // ENOENT means that the batch reached the end of the map.
  if (bpf_map_lookup_and_delete_batch(map_.get(), nullptr, &next, keys.data(), values.data(), &count, nullptr) != 0 &&
      errno != ENOENT) {
    return fail_errno(errno, "cannot read the gate's outgoing flows");
  }
  std::vector<OutgoingFlow> flows;
  for (std::size_t i = 0; i < count; ++i) {
    const zq_outgoing_flow& key = keys[i];
    const Flow flow{.first = {from_kernel(key.source), ntohs(key.port[0])},
                    .second = {from_kernel(key.destination), ntohs(key.port[1])},
                    .protocol = static_cast<std::uint8_t>(key.protocol)};
    flows.push_back({flow, values[i].dropped, values[i].opens != 0, values[i].connected != 0, values[i].cgroup});
  }
  return flows;
}

}  // namespace zq
