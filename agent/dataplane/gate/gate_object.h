// Owns the gate's BPF programs and maps: address map, lease and counters. Nothing is pinned, so the kernel frees them
// when the last filter and the last file descriptor are gone.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "agent/base/error.h"
#include "agent/dataplane/bpf/gate_shared.h"
#include "agent/dataplane/gate/address_tree.h"
#include "agent/dataplane/gate/gate.h"
#include "agent/dataplane/gate/kernel_schedule.h"
#include "agent/dataplane/queues/shaper.h"
#include "agent/os/unique_fd.h"

struct gate;

namespace zq {

class GateObject {
 public:
  // Loads the programs and fills the address map. Fails with kInput if the configuration is inconsistent.
  static Result<GateObject> load(const GateConfig& config);

  Status change_address_map(const AddressMapChange& change);       // see Gate::change_address_map()
  [[nodiscard]] Result<std::vector<IpAddress>> late_pods() const;  // see Gate::late_pods()
  // Registers another network device in the BPF maps. `slot` is its position among the devices that have the gate.
  Status add_uplink(const Uplink& uplink, std::size_t slot) const;
  Status add_backstop(const Backstop& backstop) const;

  [[nodiscard]] int program_fd(Direction direction) const;
  // Loads a new program that tail-calls the gate, because a tcx hook does not accept the same program twice.
  [[nodiscard]] Result<UniqueFd> make_front(Direction direction) const;
  [[nodiscard]] KernelSchedule::Maps schedule_maps() const;
  [[nodiscard]] int rejects_fd() const;                 // ring buffer of zq_rejected
  [[nodiscard]] std::uint64_t rejects_unheard() const;  // rejects lost to a full ring buffer
  [[nodiscard]] ShaperPrograms shaper_programs() const;
  [[nodiscard]] int tails_fd() const;  // the tail call map; see zq_tail
  // Sets the time span of the faults, in which the gate counts packets that it cannot attribute to a group of nodes.
  void set_faults(MonoTime from, MonoTime until) const;

  // Runs the BPF program that renews the lease (the time until which the gate applies faults). A length of 0 ends it.
  [[nodiscard]] Result<zq_renewal> run_lease(std::uint64_t length_ns) const;
  [[nodiscard]] Result<zq_lease> lease() const;
  // Returns the gate's packet counters summed over all CPUs, ordered by group of nodes and then by direction.
  [[nodiscard]] Result<std::vector<GateCounter>> counters() const;
  // Returns, for each of `uplinks`, the packets that the gate could attribute to no node. All must be registered here.
  [[nodiscard]] Result<std::vector<UnattributedPackets>> unattributed(const std::vector<Uplink>& uplinks) const;
  [[nodiscard]] Result<std::vector<Sighting>> sightings() const;
  [[nodiscard]] Result<OutgoingFlows> outgoing_flows() const;
  // Returns the packet counters of each configured exemption (a rule for traffic that faults do not affect).
  [[nodiscard]] Result<std::vector<zq_exempted>> exempted() const;
  void count_probes(std::uint16_t port) const;
  [[nodiscard]] Result<std::vector<ProbeCount>> probe_counts() const;

 private:
  struct Destroy {
    void operator()(::gate* skeleton) const;
  };
  explicit GateObject(::gate* skeleton);

  std::unique_ptr<::gate, Destroy> skeleton_;
  PodAddresses pods_;
  AddressTree addresses4_;
  std::uint32_t groups_ = 0;
};

}  // namespace zq
