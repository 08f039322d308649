#include "agent/dataplane/delay_line/delay_line.h"

#include <bpf/bpf.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/resource.h>

#include <algorithm>
#include <csignal>
#include <ctime>

#include "agent/dataplane/delay_line/frame.h"
#include "agent/os/realtime.h"

namespace zq {
namespace {

constexpr int kNiceInstead = -20;
constexpr int kReadBatch = 32;
constexpr std::int64_t kStampInterval = 5'000'000;  // ns between heartbeats
// A shorter sleep costs more time than it saves.
constexpr std::int64_t kShortestSleep = 3'000;  // ns
// Waking up takes 0.05 to 0.5 ms in a VM, and longer the more its CPUs are idle. Anything above that is a stall of the
// machine, which does not predict the next wake-up.
constexpr std::int64_t kLongestOversleep = 500'000;  // ns
// The poll interval of callers that wait for the delay line's thread.
constexpr auto kThreadPollInterval = std::chrono::microseconds(50);
constexpr auto kLongestCatchUp = std::chrono::seconds(1);

std::int64_t now_in_ns() { return to_ns(mono_now()); }

Status check_packet_socket() {
  const UniqueFd fd(::socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0));
  if (!fd) return fail_errno(errno, "cannot open a packet socket");
  return {};
}

bool realtime_is_granted() {
  bool granted = false;
  Thread([&] { granted = run_in_real_time(Urgency::kDelayLine); }).join();
  return granted;
}

}  // namespace

Capability delay_line_capability() {
  constexpr const char* kFollows =
      "without netem this node cannot delay packets (needs root or CAP_NET_ADMIN and "
      "CAP_NET_RAW, and a kernel with CONFIG_TUN and CONFIG_PACKET)";
  Status status = check_tap();
  if (status) status = check_packet_socket();
  if (!status) {
    return {capability::kDelayLine, false, fmt::format("{}: {}", status.error().message, kFollows)};
  }
  if (realtime_is_granted()) {
    return {capability::kDelayLine, true,
            "delay and jitter work in user space, through a TAP device and a real-time thread"};
  }
  return {capability::kDelayLine, true,
          "delay and jitter through a TAP device; real-time scheduling is denied (needs CAP_SYS_NICE "
          "and a cgroup with cpu.rt_runtime_us), so delays may be tens of ms too long while the "
          "node is busy"};
}

Result<std::unique_ptr<DelayLine>> DelayLine::start(const Options& options) {
  if (options.uplinks.size() > kMaxLineUplinks) {
    return fail(ErrorCode::kInput, "cannot start the user-space delay queue: it supports at most {} interfaces, not {}",
                kMaxLineUplinks, options.uplinks.size());
  }
  ZQ_TRY(FramePool pool, FramePool::make(options.max_bytes));
  ZQ_TRY(Tap tap, Tap::make(options.device));
  UniqueFd wake(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
  if (!wake) return fail_errno(errno, "cannot create an eventfd");
  std::unique_ptr<DelayLine> line(
      new DelayLine(std::move(tap), std::move(pool), std::move(wake), options.liveness_map_fd));
  for (const Uplink& uplink : options.uplinks) {
    ZQ_TRY(LineUplink opened, LineUplink::open(uplink, line->pool_, line->counters_));
    line->uplinks_.push_back(std::move(opened));
  }
  line->thread_ = Thread([&line = *line] { line.run(); });
  line->set_classes({});  // waits until the delay thread runs
  return line;
}

DelayLine::DelayLine(Tap tap, FramePool pool, UniqueFd wake, int liveness_map_fd)
    : tap_(std::move(tap)),
      pool_(std::move(pool)),
      wake_(std::move(wake)),
      liveness_map_fd_(liveness_map_fd),
      reader_(tap_.fd(), pool_),
      random_(std::random_device{}()) {
  for (LineDrawState& draw : draws_) draw.last = static_cast<std::uint32_t>(random_());
  classes_.push_back(std::make_unique<Classes>());
  wanted_ = classes_.back().get();
  served_ns_ = now_in_ns();
}

DelayLine::~DelayLine() { stop(); }

void DelayLine::stop() {
  if (!thread_.joinable()) return;
  catch_up();
  stop_ = true;
  wake();
  thread_.join();
}

void DelayLine::wake() const { (void)::eventfd_write(wake_.get(), 1); }

void DelayLine::catch_up() {
  const std::uint64_t number = ++requested_;
  const MonoTime deadline = mono_now() + kLongestCatchUp;
  wake();
  while (running_ && caught_up_ < number && mono_now() < deadline) {
    std::this_thread::sleep_for(kThreadPollInterval);
  }
}

void DelayLine::set_classes(const std::vector<QueueClass>& classes) {
  auto wanted = std::make_unique<Classes>();
  for (const QueueClass& queue : classes) {
    (*wanted)[queue.id & ZQ_CLASS_MASK] = line_delay(queue.impairment);
  }
  classes_.push_back(std::move(wanted));
  wanted_ = classes_.back().get();
  wake();
  while (running_ && used_ != classes_.back().get()) std::this_thread::sleep_for(kThreadPollInterval);
  classes_.erase(classes_.begin(), classes_.end() - 1);
}

bool DelayLine::serving() const {
  return running_ && !stop_ && !gone_ && now_in_ns() - served_ns_ < kLineLiveness.count();
}

DelayLineStats DelayLine::stats() const {
  return {.forwarded_packets = counters_.forwarded_packets.get(),
          .forwarded_bytes = counters_.forwarded_bytes.get(),
          .send_errors = counters_.send_errors.get(),
          .send_retries = counters_.send_retries.get(),
          .overflowed = counters_.overflowed.get() + tap_.dropped(),
          .held_packets = counters_.held_packets.get(),
          .discarded = counters_.discarded.get(),
          .worst_lateness = Nanos(counters_.worst_lateness_ns.get()),
          .realtime = realtime_,
          .serving = serving()};
}

std::vector<DelayLine::ClassCount> DelayLine::class_counts() const {
  std::vector<ClassCount> counts;
  for (std::size_t id = 0; id < counters_.classes.size(); ++id) {
    const LineCounters::Class& of_class = counters_.classes[id];
    const ClassCount count{static_cast<std::uint16_t>(id), of_class.forwarded_packets.get(),
                           of_class.forwarded_bytes.get(), of_class.held_packets.get()};
    if ((*classes_.back())[id] || count.forwarded_packets != 0 || count.held_packets != 0) {
      counts.push_back(count);
    }
  }
  return counts;
}

// ---- Functions that run on the delay line's thread

void DelayLine::prepare_thread() {
  sigset_t all;
  ::sigfillset(&all);
  ::pthread_sigmask(SIG_BLOCK, &all, nullptr);
  ::prctl(PR_SET_NAME, "zq-delay-line");
  ::prctl(PR_SET_TIMERSLACK, 1);
  realtime_ = run_in_real_time(Urgency::kDelayLine);
  if (!realtime_) (void)::setpriority(PRIO_PROCESS, 0, kNiceInstead);
}

void DelayLine::run() {
  prepare_thread();
  while (!stop_) serve_once();
  write_stamp(0);
  for (LineUplink& uplink : uplinks_) uplink.discard();
  running_ = false;
}

void DelayLine::serve_once() {
  current_ = wanted_;
  used_ = current_;
  const std::uint64_t requested = requested_;
  if (requested != caught_up_) readable_ = !gone_;
  const bool more = readable_ && read_frames();
  const std::int64_t now = now_in_ns();
  for (LineUplink& uplink : uplinks_) uplink.send_due(now);
  stamp(now);
  if (!more) caught_up_ = requested;
  // Wake up early enough for the next frame. Renewing the thread's heartbeat may be a little late.
  wait(more ? now : std::min(next_event_ns() - oversleep_ns_, now + kStampInterval));
}

std::int64_t DelayLine::next_event_ns() const {
  std::int64_t next = LineUplink::kNever;
  for (const LineUplink& uplink : uplinks_) next = std::min(next, uplink.next_event_ns());
  return next;
}

// Reads a batch of frames from the TAP device. Returns true if there may be more.
bool DelayLine::read_frames() {
  const std::int64_t next_event = next_event_ns();
  for (int i = 0; i < kReadBatch; ++i) {
    const LineReader::Outcome outcome = reader_.read();
    if (outcome == LineReader::Outcome::kNothing) {
      readable_ = false;
      return false;
    }
    if (outcome == LineReader::Outcome::kGone) {
      gone_ = true;
      readable_ = false;
      return false;
    }
    const std::int64_t now = now_in_ns();
    if (outcome == LineReader::Outcome::kLost) {
      counters_.send_errors.add(1);
    } else {
      accept_frame(now);
    }
    if (now >= next_event) return true;
  }
  return true;
}

void DelayLine::accept_frame(std::int64_t now_ns) {
  const auto steered = take_steering_tag(reader_.head(), reader_.size());
  if (!steered) return;  // the frame did not come from the gate
  if (steered->uplink_slot >= uplinks_.size()) {
    counters_.send_errors.add(1);
    return;
  }
  HeldFrame frame;
  frame.size = static_cast<std::uint32_t>(reader_.size() - kSteeringTagSize);
  frame.chunk = reader_.keep();
  if (frame.chunk == FramePool::kNone) {
    counters_.overflowed.add(1);
    return;
  }
  frame.class_id = steered->class_id;
  frame.number = frames_++;
  frame.release_ns = now_ns;
  if (const auto& delay = (*current_)[frame.class_id]) {
    frame.release_ns += draw_delay(*delay, draws_[frame.class_id], random_);
  }
  frame.release_ns = order_.admit(flows_.flow_of(*steered), now_ns, frame.release_ns);
  counters_.held_packets.add(1);
  counters_.classes[frame.class_id].held_packets.add(1);
  uplinks_[steered->uplink_slot].hold(frame);
}

void DelayLine::stamp(std::int64_t now_ns) {
  served_ns_.store(now_ns, std::memory_order_relaxed);
  if (gone_ || now_ns - stamped_ns_ < kStampInterval) return;
  stamped_ns_ = now_ns;
  write_stamp(now_ns + kLineLiveness.count());
}

void DelayLine::write_stamp(std::int64_t until_ns) const {
  if (liveness_map_fd_ < 0) return;
  const std::uint32_t key = 0;
  const auto value = static_cast<std::uint64_t>(until_ns);
  (void)::bpf_map_update_elem(liveness_map_fd_, &key, &value, BPF_ANY);
}

void DelayLine::wait(std::int64_t until_ns) {
  const std::int64_t left = until_ns - now_in_ns();
  if (left < kShortestSleep) {
    readable_ = !gone_;  // reading the TAP device costs less than polling it first
    return;
  }
  const timespec timeout{left / 1'000'000'000, left % 1'000'000'000};
  pollfd descriptors[] = {{wake_.get(), POLLIN, 0}, {gone_ ? -1 : tap_.fd(), POLLIN, 0}};
  const int ready = ::ppoll(descriptors, 2, &timeout, nullptr);
  if (ready == 0) {
    const std::int64_t oversleep = std::min(now_in_ns() - until_ns, kLongestOversleep);
    oversleep_ns_ += (oversleep - oversleep_ns_) / 8;
  }
  if (ready <= 0) return;
  if (descriptors[0].revents != 0) {
    std::uint64_t count = 0;
    (void)!::read(wake_.get(), &count, sizeof count);
  }
  readable_ = !gone_ && descriptors[1].revents != 0;
}

}  // namespace zq
