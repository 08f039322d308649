#include "agent/dataplane/delay_line/uplink.h"

#include <linux/if_packet.h>

#include <algorithm>
#include <cerrno>
#include <tuple>

#include "agent/base/time.h"
#include "agent/dataplane/delay_line/frame.h"
#include "agent/dataplane/netlink/links.h"

namespace zq {
namespace {

// Sending a batch of frames takes a few hundred us at most. It delays the next read of the TAP device, and the time of
// that read counts as the frame's arrival time.
constexpr std::size_t kBatchFrames = 32;
constexpr std::size_t kBatchBytes = std::size_t{256} << 10;
constexpr std::size_t kPartsPerFrame = kMaxFrameSize / FramePool::kChunkSize + 1;
// The bytes that may be queued on a busy uplink before the delay line waits.
constexpr int kSendBuffer = 32 << 20;
constexpr std::int64_t kRetryPause = 200'000;  // ns
// A send fails when memory is low or the uplink's qdisc is full. A full qdisc drops packets without a delay line too,
// so the number of attempts is limited.
constexpr std::uint16_t kMaxAttempts = 5;

bool later(const HeldFrame& a, const HeldFrame& b) {
  return std::tie(a.release_ns, a.number) > std::tie(b.release_ns, b.number);
}

template <class Value>
Status set_option(int fd, int level, int option, const Value& value, const char* what) {
  if (::setsockopt(fd, level, option, &value, sizeof value) == 0) return {};
  return fail_errno(errno, what);
}

}  // namespace

Result<LineUplink> LineUplink::open(const Uplink& uplink, FramePool& pool, LineCounters& counters) {
  // Protocol 0 makes the socket send-only.
  UniqueFd fd(::socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!fd) return fail_errno(errno, "cannot open a packet socket");
  ZQ_RETURN_IF_ERROR(
      set_option(fd.get(), SOL_PACKET, PACKET_VNET_HDR, int{1}, "cannot enable offloads on a packet socket"));
  ZQ_RETURN_IF_ERROR(
      set_option(fd.get(), SOL_SOCKET, SO_MARK, std::uint32_t{ZQ_LINE_MARK}, "cannot set SO_MARK on a packet socket"));
  ZQ_RETURN_IF_ERROR(
      set_option(fd.get(), SOL_SOCKET, SO_SNDBUFFORCE, kSendBuffer, "cannot set the send buffer of a packet socket"));
  sockaddr_ll address{};
  address.sll_family = AF_PACKET;
  address.sll_ifindex = static_cast<int>(uplink.index);
  if (::bind(fd.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) {
    return fail_errno(errno, fmt::format("cannot bind a packet socket to {}", uplink.device));
  }
  ZQ_TRY(auto netlink, NetlinkSocket::open());
  ZQ_TRY(const auto links, list_links(netlink));
  const Link* link = find_link(links, uplink.index);
  const bool bare = link != nullptr && link->framing == LinkFraming::kBare;
  return LineUplink(std::move(fd), bare, pool, counters);
}

LineUplink::LineUplink(UniqueFd socket, bool bare, FramePool& pool, LineCounters& counters)
    : socket_(std::move(socket)), bare_(bare), pool_(&pool), counters_(&counters) {
  waiting_.reserve(pool.chunks());  // the pages become resident only when used
  due_.reserve(kBatchFrames);
  messages_.resize(kBatchFrames);
  parts_.resize(kBatchFrames * kPartsPerFrame);
}

void LineUplink::hold(HeldFrame frame) {
  if (bare_) {
    take_link_header(pool_->data(frame.chunk) + kSteeringTagSize);
    frame.size -= std::uint32_t{kLinkHeaderSize};
  }
  waiting_.push_back(frame);
  std::ranges::push_heap(waiting_, later);
}

std::int64_t LineUplink::next_event_ns() const {
  if (!due_.empty()) return retry_ns_;
  return waiting_.empty() ? kNever : waiting_.front().release_ns;
}

void LineUplink::collect(std::int64_t now_ns) {
  std::size_t bytes = 0;
  for (const HeldFrame& frame : due_) bytes += frame.size;
  while (due_.size() < kBatchFrames && bytes < kBatchBytes && !waiting_.empty() &&
         waiting_.front().release_ns <= now_ns) {
    std::ranges::pop_heap(waiting_, later);
    due_.push_back(waiting_.back());
    waiting_.pop_back();
    bytes += due_.back().size;
  }
}

void LineUplink::describe_messages() {
  iovec* part = parts_.data();
  for (std::size_t i = 0; i < due_.size(); ++i) {
    msghdr& message = messages_[i].msg_hdr;
    message = {};
    message.msg_iov = part;
    std::size_t left = due_[i].size;
    std::size_t offset = kSteeringTagSize + (bare_ ? kLinkHeaderSize : 0);
    for (FramePool::Chunk chunk = due_[i].chunk; left > 0; chunk = pool_->next(chunk)) {
      const std::size_t size = std::min(left, FramePool::kChunkSize - offset);
      *part++ = {pool_->data(chunk) + offset, size};
      left -= size;
      offset = 0;
    }
    message.msg_iovlen = static_cast<std::size_t>(part - message.msg_iov);
  }
}

void LineUplink::send_due(std::int64_t now_ns) {
  if (now_ns < retry_ns_) return;
  collect(now_ns);
  while (!due_.empty() && now_ns >= retry_ns_) {
    describe_messages();
    const int sent = ::sendmmsg(socket_.get(), messages_.data(), static_cast<unsigned>(due_.size()), MSG_DONTWAIT);
    if (sent > 0) {
      finish(static_cast<std::size_t>(sent), true);
    } else {
      handle(errno, now_ns);
    }
  }
}

void LineUplink::handle(int error, std::int64_t now_ns) {
  if (error == EINTR) return;
  const bool full = error == EAGAIN;  // the socket's buffer is full: retry without a limit
  const bool refused = error == ENOBUFS || error == ENOMEM;
  if (full || (refused && ++due_.front().attempts < kMaxAttempts)) {
    counters_->send_retries.add(1);
    retry_ns_ = now_ns + kRetryPause;
    return;
  }
  finish(1, false);
}

void LineUplink::finish(std::size_t frames, bool sent) {
  const std::int64_t now_ns = to_ns(mono_now());
  const auto end = due_.begin() + static_cast<std::ptrdiff_t>(frames);
  for (auto frame = due_.begin(); frame != end; ++frame) {
    if (sent) {
      const std::uint64_t bytes = frame->size - kVnetHeaderSize;
      counters_->forwarded_packets.add(1);
      counters_->forwarded_bytes.add(bytes);
      LineCounters::Class& of_class = counters_->classes[frame->class_id];
      of_class.forwarded_packets.add(1);
      of_class.forwarded_bytes.add(bytes);
      const auto lateness = static_cast<std::uint64_t>(now_ns - frame->release_ns);
      if (lateness > counters_->worst_lateness_ns.get()) {
        counters_->worst_lateness_ns.set(lateness);
      }
    } else {
      counters_->send_errors.add(1);
    }
    release(*frame);
  }
  due_.erase(due_.begin(), end);
}

void LineUplink::release(const HeldFrame& frame) {
  counters_->held_packets.subtract(1);
  counters_->classes[frame.class_id].held_packets.subtract(1);
  for (FramePool::Chunk chunk = frame.chunk; chunk != FramePool::kNone;) {
    const FramePool::Chunk next = pool_->next(chunk);
    pool_->give(chunk);
    chunk = next;
  }
}

void LineUplink::discard() {
  for (const auto* frames : {&due_, &waiting_}) {
    for (const HeldFrame& frame : *frames) {
      counters_->discarded.add(1);
      release(frame);
    }
  }
  due_.clear();
  waiting_.clear();
}

}  // namespace zq
