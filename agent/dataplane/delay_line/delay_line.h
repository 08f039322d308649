// The delay line delays packets in user space on kernels without sch_netem. A real-time thread reads frames from a TAP
// device (offloads intact), holds each for the delay of its class, and sends it through the uplink's root qdisc on a
// packet socket with SO_MARK = ZQ_LINE_MARK. The egress gate recognises the second pass by that mark.
//
// The gate adds an outer 802.1ad "steering" tag with TCI = (uplink slot << 10) + class id, which the delay line
// removes. A frame never leaves before the previous frame of its flow, even with jitter or after a class change. The
// thread keeps moving a heartbeat (the "stamp") to now + 100 ms. If the heartbeat expires, the gate stops redirecting
// packets and the run is invalid. Delayed packets lose their skb priority, mark and pacing time.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "agent/base/capability.h"
#include "agent/base/error.h"
#include "agent/dataplane/delay_line/draw.h"
#include "agent/dataplane/delay_line/frame.h"
#include "agent/dataplane/delay_line/order.h"
#include "agent/dataplane/delay_line/pool.h"
#include "agent/dataplane/delay_line/uplink.h"
#include "agent/dataplane/gate/uplink.h"
#include "agent/dataplane/netlink/tap.h"
#include "agent/dataplane/queues/shaper_numbers.h"
#include "agent/os/thread.h"
#include "agent/os/unique_fd.h"

namespace zq {

inline constexpr Nanos kLineLiveness = std::chrono::milliseconds(100);
inline constexpr std::size_t kMaxLineUplinks = 16;

struct DelayLineStats {
  std::uint64_t forwarded_packets = 0, forwarded_bytes = 0;
  std::uint64_t send_errors = 0;   // lost unintentionally because the uplink refused them
  std::uint64_t send_retries = 0;  // sent later because the uplink was full or memory was low
  // Frames lost because max_bytes was exceeded or the thread could not read fast enough.
  std::uint64_t overflowed = 0;
  std::uint64_t held_packets = 0;  // currently held; see DelayLine::catch_up()
  std::uint64_t discarded = 0;     // still held when the delay line stopped
  Nanos worst_lateness{};          // the most that any frame left after its release time
  bool realtime = false;           // whether SCHED_FIFO was granted
  bool serving = false;            // the thread keeps up and the TAP device exists
};

// Reports whether this node can run a delay line, and warns if real-time scheduling is denied. Creates nothing.
[[nodiscard]] Capability delay_line_capability();

class DelayLine {
 public:
  struct Options {
    std::string device = "zq-egress";
    std::vector<Uplink> uplinks;  // the outgoing interfaces, at most kMaxLineUplinks
    int liveness_map_fd = -1;     // BPF array with one u64 for the heartbeat; -1 = none
    std::uint64_t max_bytes = 512ULL << 20;
  };
  // Creates the TAP device in the calling thread's network namespace and starts the thread. The device is removed with
  // this object or the process. Needs CAP_NET_ADMIN and CAP_NET_RAW.
  // The caller must add the qdiscs before it brings the device up. Otherwise the kernel's own packets are dropped while
  // the qdiscs change, and count as losses of the delay line.
  static Result<std::unique_ptr<DelayLine>> start(const Options& options);
  ~DelayLine();  // calls stop()
  DelayLine(const DelayLine&) = delete;
  DelayLine& operator=(const DelayLine&) = delete;

  // Clears the heartbeat and stops the thread. Held frames are discarded and counted. Idempotent. The device remains
  // until destruction, and accepts packets only until its ring is full.
  void stop();

  // Waits until every frame that reached the device earlier is held or forwarded, and so appears in the counters.
  // Returns after one second if the thread cannot keep up, and at once if it has stopped.
  void catch_up();

  // Replaces all classes (delay settings) for frames read later. Held frames keep their release time, and frames of an
  // unknown class are not delayed. Must not run concurrently with itself or class_counts().
  void set_classes(const std::vector<QueueClass>& classes);
  [[nodiscard]] unsigned device_index() const { return tap_.index(); }
  [[nodiscard]] DelayLineStats stats() const;  // only one thread may call it at a time
  // The packet counters of one delay class. class_counts() returns every class that is configured or has had a packet.
  struct ClassCount {
    std::uint16_t id = 0;
    std::uint64_t forwarded_packets = 0, forwarded_bytes = 0, held_packets = 0;
  };
  [[nodiscard]] std::vector<ClassCount> class_counts() const;

 private:
  using Classes = std::array<std::optional<LineDelay>, ZQ_CLASS_MASK + 1>;  // by class id

  DelayLine(Tap tap, FramePool pool, UniqueFd wake, int liveness_map_fd);
  void wake() const;
  [[nodiscard]] bool serving() const;

  // These functions run on the delay line's thread, which reads frames, sends each when due and writes its heartbeat.
  void run();
  void prepare_thread();
  void serve_once();
  bool read_frames();
  void accept_frame(std::int64_t now_ns);
  void stamp(std::int64_t now_ns);
  void write_stamp(std::int64_t until_ns) const;
  void wait(std::int64_t until_ns);
  [[nodiscard]] std::int64_t next_event_ns() const;

  Tap tap_;
  FramePool pool_;
  UniqueFd wake_;
  int liveness_map_fd_;
  LineReader reader_;
  LineCounters counters_;
  LineRandom random_;
  std::vector<LineUplink> uplinks_;
  FragmentFlows flows_;
  FlowOrder order_;
  std::array<LineDrawState, ZQ_CLASS_MASK + 1> draws_{};
  std::uint64_t frames_ = 0;
  std::int64_t stamped_ns_ = 0;
  std::int64_t oversleep_ns_ = 0;  // moving average of the wake-up latency
  bool readable_ = true;
  const Classes* current_ = nullptr;

  // The following members are shared between threads.
  std::vector<std::unique_ptr<const Classes>> classes_;  // the last holds the current delays
  std::atomic<const Classes*> wanted_{nullptr}, used_{nullptr};
  // Sequence numbers of the last catch_up() call and of the last one for which the thread has drained the device.
  std::atomic<std::uint64_t> requested_{0}, caught_up_{0};
  std::atomic<bool> stop_{false}, running_{true}, gone_{false}, realtime_{false};
  std::atomic<std::int64_t> served_ns_{0};  // when the thread last finished a loop iteration
  Thread thread_;
};

}  // namespace zq
