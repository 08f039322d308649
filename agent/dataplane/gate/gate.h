// The gate is a BPF packet filter on the ingress and egress of each uplink. It drops, rejects or impairs packets
// between this node and groups of peers, and counts them. A fault applies only inside its scheduled time window,
// measured by the kernel's clock, and only while the agent keeps renewing the lease.
//
// If the kernel has tcx, the gate runs before all other programs and is removed when the process exits. Otherwise it is
// a filter on a clsact qdisc, which is created if needed. That filter survives a crash but passes everything once the
// lease expires; the next agent process removes it with clean_leftovers().
// Ownership: a Gate owns the kernel objects that it created. detach() and the destructor remove them.
// Threading: use it from one thread at a time, except renew_lease() and lease(), which may run on another.
//
// This folder loads and controls the gate. The other folders of agent/dataplane have its BPF program, the code that
// delays, rate-limits and rejects packets, and the netlink calls.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "agent/base/address_map.h"
#include "agent/base/error.h"
#include "agent/base/ip.h"
#include "agent/base/schedule.h"
#include "agent/base/time.h"
#include "agent/dataplane/bpf/gate_shared.h"
#include "agent/dataplane/gate/outgoing_flows.h"
#include "agent/dataplane/gate/probe_balance.h"
#include "agent/dataplane/gate/uplink.h"
#include "agent/dataplane/queues/shaper.h"

namespace zq {

// Settings of a gate on a router between zones instead of on a node. The address map then maps addresses to zones, and
// a packet's group follows from its source and destination zones, on ingress and egress alike.
struct GateTransit {
  std::uint32_t zones = 0;            // 0 = not on a router
  std::vector<std::uint32_t> groups;  // indexed by source zone * zones + destination zone
};
// As a group in GateTransit, lets the packets of a zone pair pass without counting them.
inline constexpr std::uint32_t kNoGroup = 0xffffffff;

struct GateConfig {
  GateTransit transit;
  std::uint32_t own_group = 0;  // unused on a router
  std::uint32_t groups = 0;
  ExternalGroups external = {};
  std::uint32_t flow_seed = 0;  // seeds the choice of connections for gray failures
  std::vector<MappedPrefix> address_map;
  std::vector<GateExemption> exempt;
  std::vector<Uplink> uplinks;
  bool avoid_tcx = false;  // use clsact even if the kernel has tcx
};

// Packet counters of one direction and group since attach(). gate_shared.h lists the fields; agent.proto explains them.
struct GateCounter : zq_counter {
  Direction direction{};
  std::uint32_t group = 0;
};

// Packet counters and timestamps of one fault's time window. gate_shared.h lists the fields; agent.proto explains them.
// `planned` is the segment as it was loaded, even after a heal.
struct WindowEvidence : zq_evidence {
  Direction direction{};
  std::uint32_t group = 0;
  std::uint32_t segment = 0;  // index among the faults of this group and direction
  FaultSegment planned;
  MonoTime start{};  // start of the fault schedule; `planned` is relative to it
};

// Packets on an uplink that the gate could not attribute to a group during faults. agent.proto explains the fields.
struct UnattributedPackets : zq_unattributed {
  static constexpr std::size_t kUndeclaredPeersNamed = 512;
  struct UndeclaredPeer {
    IpAddress address;
    std::uint64_t packets = 0;
    std::vector<std::uint64_t> sent = {}, received = {};  // payload fingerprints
    bool only_sent_to_nodes = false;
  };
  std::string device;
  std::vector<UndeclaredPeer> undeclared_peers;  // by descending packet count
};

// A source address of outgoing packets that is not in this node's group; see bpf/gate_sighting.h.
struct Sighting {
  IpAddress address;
  MonoTime at;        // time of the most recent packet
  unsigned from = 0;  // index of its ingress device; 0 = generated locally
};

class Gate {
 public:
  // Attaches the gate in the calling thread's network namespace, with an empty schedule and no lease. Without tcx it
  // writes a journal to `state_dir`, which must exist. Fails with kRefused if a gate is already attached, if another
  // filter would run before it, or if the journal of a previous agent process remains (see clean_leftovers()).
  // Creating clsact, and removing it in detach(), stops the device for one RCU grace period and resets its queue, so
  // outgoing packets are lost for 0.5 to 20 ms (measured). tcx and an existing clsact cause no loss.
  static Result<Gate> attach(const GateConfig& config, const std::string& state_dir);

  Gate(Gate&&) noexcept;
  Gate& operator=(Gate&&) noexcept;
  ~Gate();

  // Replaces the fault schedule atomically; no packet sees the old one after the call returns. Segments may overlap:
  // the first active one that matches applies. Evidence is reset, except for segments kept from a schedule with the
  // same `start`. Queues that impairments need are created first and remain until detach().
  // Fails with kInput if the schedule is inconsistent, and with kRefused if the kernel cannot provide the queues.
  // A schedule without segments heals: active windows end now and future ones are cancelled. The evidence of the
  // previous schedule stays readable and keeps recording packets that pass.
  Status load(const FaultSchedule& schedule);

  // Adds, moves or removes host addresses, each atomically. Prefixes cannot change after attach(). Fails with kKernel
  // when the spare capacity is used up: 1000 hosts plus 25% of the initial number. Nearby IPv4 addresses share
  // capacity, which is not freed when they are removed.
  Status change_address_map(const AddressMapChange& change);
  // Returns the selected pods whose packets escaped a fault before change_address_map() put them into their sets.
  [[nodiscard]] Result<std::vector<IpAddress>> late_pods() const;

  // Attaches the gate to another device. Call it in the gate's network namespace. Fails with kRefused while the delay
  // line runs, because that serves only the devices that existed when it started.
  Status add_uplink(const Uplink& uplink);

  // Attaches a gate that can only drop packets to a tunnel, such as a user-space VPN; see Backstop in uplink.h.
  Status add_backstop(const Backstop& backstop);

  // Extends the lease to now + length. Returns false if the lease has expired since the first renewal; it then stays
  // expired for the life of the gate. The kernel checks and writes in one step, so a paused process cannot revive it.
  Result<bool> renew_lease(Nanos length);
  // Ends the lease now, which heals all faults permanently.
  Status end_lease();
  struct Lease {
    MonoTime until;
    bool lapsed = false;
  };
  [[nodiscard]] Result<Lease> lease() const;

  [[nodiscard]] Result<std::vector<GateCounter>> counters() const;
  [[nodiscard]] Result<std::vector<WindowEvidence>> evidence() const;
  // Returns counts of unattributed packets per gated interface, in attachment order, then per add_backstop() tunnel.
  [[nodiscard]] Result<std::vector<UnattributedPackets>> unattributed() const;
  // Returns about the last 1000 source addresses of outgoing packets that are not in this node's group, since attach().
  [[nodiscard]] Result<std::vector<Sighting>> sightings() const;
  [[nodiscard]] Result<OutgoingFlows> outgoing_flows() const;
  // Returns the traffic that each exemption let through during faults, in the order of the configuration.
  [[nodiscard]] Result<std::vector<zq_exempted>> exempted() const;
  // Starts counting path probes (UDP from and to `port`) per device; port 0 stops. Must not be called during faults.
  void count_probes(std::uint16_t port);
  [[nodiscard]] Result<std::vector<ProbeCount>> probe_counts() const;
  // Returns the packet counters of every impairment queue since attach(). They stay readable after detach().
  [[nodiscard]] Result<std::vector<QueueState>> queues() const;
  // Returns the longest time that a packet can stay in any of the current queues.
  [[nodiscard]] Nanos longest_drain() const;

  // Returns the reasons why the gate can no longer be trusted, such as a detached program, another filter that runs
  // first or a removed device. Queries the kernel on each call, from any namespace. FilterMonitor (monitor.h) catches
  // changes between calls.
  [[nodiscard]] Result<std::vector<std::string>> violations() const;
  // Moves the gate back in front of tcx programs that were attached before it, and returns the violations found. Call
  // this cheap check several times a second: the kernel sends no notification, and those programs see packets first.
  [[nodiscard]] Result<std::vector<std::string>> stay_ahead() const;
  // Returns true if the gate is a clsact filter, which other filters can precede, and false if it uses tcx.
  [[nodiscard]] bool is_filter() const;

  // Ends all faults, lets queued packets drain (longest_drain() + 1 s, at most 65 s) and removes the gate. Idempotent.
  Status detach();

 private:
  struct Impl;
  explicit Gate(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace zq
