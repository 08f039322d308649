// Renews the fault lease, without which the kernel ends all faults. Renewal continues until stop() while the
// controller sends heartbeats or is disconnected as planned. The kernel refuses to renew an expired lease; the keeper
// only detects and reports that.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "agent/base/error.h"
#include "agent/base/mutex.h"
#include "agent/base/time.h"
#include "agent/dataplane/gate/gate.h"
#include "agent/os/thread.h"

namespace zq {

// Decides when the lease that keeps faults active is renewed, and for how long. Does no I/O.
struct LeaseSettings {
  Nanos lease{};
  Nanos orphan{};  // a controller that is silent for longer is considered lost
  // The end of a planned disconnection. Until then missing heartbeats are ignored, and no lease extends beyond it.
  std::optional<MonoTime> disconnected_until = {};

  // Returns how long the controller has been silent, not counting a planned disconnection.
  [[nodiscard]] Nanos silence(MonoTime now, MonoTime last_beat) const;
  // Returns the length of the renewed lease from `now`, or nullopt if it must not be renewed.
  [[nodiscard]] std::optional<Nanos> renewal(MonoTime now, MonoTime last_beat, MonoTime held_until) const;
  // Returns when the lease on process faults expires. At the end of a planned disconnection it lasts one lease longer,
  // so that the agent restores the processes before the guardian intervenes.
  [[nodiscard]] MonoTime processes_until(MonoTime held_until) const;
};

class LeaseKeeper {
 public:
  // Is called with LeaseSettings::processes_until() at each renewal. Must not block.
  using RenewalCallback = std::function<void(MonoTime until)>;
  // Starts the keeper and renews the lease once; this counts as a heartbeat. `gate` must outlive the keeper. `idle`
  // means that there is no fault yet: until tighten(), the lease is longer by the orphan timeout and stalls are
  // ignored.
  static Result<std::unique_ptr<LeaseKeeper>> start(Gate& gate, Nanos lease, Nanos orphan, RenewalCallback renewed = {},
                                                    bool idle = false);
  ~LeaseKeeper();
  LeaseKeeper(const LeaseKeeper&) = delete;
  LeaseKeeper& operator=(const LeaseKeeper&) = delete;

  // Returns how long faults can last without a heartbeat: the last renewal is at the end of the orphan timeout.
  [[nodiscard]] Nanos longest_unheard() const { return orphan_ + lease_; }
  // Shortens the packet filter's lease, which is longer while no fault is active, to its normal length. Idempotent.
  Status tighten();
  // Records a heartbeat from the controller.
  void beat(MonoTime at);
  [[nodiscard]] Nanos silence(MonoTime now) const { return settings().silence(now, last_beat_); }
  // Records that the controller disconnects and will reconnect at `until`.
  void begin_disconnection(MonoTime until) { disconnected_until_ = until; }
  // Stops renewing the lease that keeps faults active, and waits for a renewal in progress. Idempotent.
  void stop();
  // Returns whether the lease that keeps faults active is valid, without querying the kernel.
  [[nodiscard]] bool held() const { return mono_now() < held_until_.load(); }
  // Returns the longest delay of the keeper's thread. The thread has the highest priority, so load is not the cause:
  // either the machine stalled, like a VM during a migration or snapshot, or this process was stopped.
  [[nodiscard]] Nanos longest_stall() const { return longest_stall_; }
  // Returns why the lease that keeps faults active was lost, if it was.
  [[nodiscard]] std::optional<std::string> failure() const;

 private:
  LeaseKeeper(Gate& gate, Nanos lease, Nanos orphan, RenewalCallback renewed);
  [[nodiscard]] LeaseSettings settings() const;
  Status renew(Nanos length);
  void run(const std::stop_token& stop);

  Gate& gate_;
  const Nanos lease_;
  const Nanos orphan_;
  const RenewalCallback renewed_;
  std::atomic<MonoTime> last_beat_;
  std::atomic<MonoTime> disconnected_until_{};  // zero = no planned disconnection
  std::atomic<MonoTime> held_until_{};          // when faults end unless renewed; zero = no lease
  std::atomic<Nanos> longest_stall_{};
  std::atomic<MonoTime> idle_until_{};  // when tighten() was called; max() until then
  Mutex renewing_;
  mutable Mutex mutex_;
  std::optional<std::string> failure_ ZQ_GUARDED_BY(mutex_);
  Thread thread_;
};

}  // namespace zq
