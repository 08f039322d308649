// Path probes are numbered packets that nodes exchange throughout a run. They verify a fault independently of the
// gate (our BPF packet filter): what the receiver counts shows whether a path was open. Agents get UDP probes.
// Agentless targets get ICMP echo requests or TCP connection attempts, and only their replies are evidence.
//
// CPU load does not distort latencies, except between the sender's clock reading and its system call: arrival times are
// kernel timestamps, and an echo reports how long the receiver held it.
//
// A probe has the flag `in_window` while the sender's fault schedule partitions the path. Such a probe is a leak if it
// arrives. The flag ends kWindowMargin before the partition does, so that a delayed probe is not mistaken for a leak.
//
// While a fault selects packets only by size, agents also get probes that are just large enough to match it. These
// count only in `sent_in_window` and `received_in_window`.
//
// This folder measures the network paths between nodes, with path probes and throughput measurements.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "agent.pb.h"
#include "agent/api/arm_codec.h"
#include "agent/base/error.h"
#include "agent/base/ip.h"
#include "agent/base/mutex.h"
#include "agent/base/schedule.h"
#include "agent/base/time.h"
#include "agent/dataplane/gate/probe_balance.h"
#include "agent/os/thread.h"
#include "agent/paths/socket.h"

namespace zq {

class PathReceiver;
class PathSender;

// Sends and receives path probes on one background thread until it is destroyed. Thread-safe.
class PathProber {
 public:
  // Starts probing the order's targets; `node` is this node's name. Probes to an agent leave from nearest_address(),
  // others from the first address of their family, and none are sent without a probe port. Sockets are opened in the
  // calling thread's network namespace. Returns kRefused if an address is not local, a port is in use, or the node
  // lacks a target's family.
  static Result<std::unique_ptr<PathProber>> start(const ArmOrder& order, const std::string& node);
  ~PathProber();
  PathProber(const PathProber&) = delete;
  PathProber& operator=(const PathProber&) = delete;

  // Sets the fault schedule that decides which probes get `in_window` (sent during a partition). On return, the old one
  // flags no more probes. Call it with an empty schedule before removing a fault schedule from the kernel.
  void set_schedule(const FaultSchedule& schedule);

  // Starts stage (measurement period) `number`, or the next one for 0; does nothing unless the number increases. Stages
  // count from 0. Every probe carries the sender's stage, so a receiver need not compare clocks to assign it.
  void begin_stage(std::uint32_t number);

  // Returns the probe counts since start(). rtt_p50_ns covers only the echoes since the last call, and stage_* only the
  // current stage (measurement period). `at_mono_ns` is not set.
  [[nodiscard]] zonequake::PathsReply measure();
  // Returns the number of UDP datagrams, including echoes, exchanged with each agent since start().
  [[nodiscard]] std::map<IpAddress, ProbeTraffic> traffic();

 private:
  PathProber();
  void run(const std::stop_token& stop);

  std::vector<PathSocket> sockets_;
  std::unique_ptr<PathSender> sender_;
  std::unique_ptr<PathReceiver> receiver_;  // calls sender_, so it must be destroyed first
  Mutex stage_mutex_;
  std::uint32_t stage_ ZQ_GUARDED_BY(stage_mutex_) = 0;
  Thread thread_;
};

}  // namespace zq
