#include "agent/dataplane/reject/rejector.h"

#include <netinet/in.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <span>

#include "agent/dataplane/reject/reject_answer.h"

namespace zq {
namespace {

constexpr double kBurst = 1'000;  // size of the token bucket, in replies

// Opens a raw socket that sends complete IP packets, with `mark` as their SO_MARK unless it is 0.
Result<UniqueFd> open_raw(int family, std::uint32_t mark) {
  UniqueFd fd(::socket(family, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, IPPROTO_RAW));
  if (!fd) {
    return fail_errno(errno, "cannot open a raw socket to reject packets (needs CAP_NET_RAW)");
  }
  if (mark != 0 && ::setsockopt(fd.get(), SOL_SOCKET, SO_MARK, &mark, sizeof mark) != 0) {
    return fail_errno(errno, "cannot set SO_MARK on the socket that rejects packets (needs CAP_NET_ADMIN)");
  }
  return fd;
}

}  // namespace

Result<std::unique_ptr<Rejector>> Rejector::start(int ring_fd) {
  std::unique_ptr<Rejector> rejector(new Rejector());
  ZQ_RETURN_IF_ERROR(rejector->open_sockets());
  rejector->ring_.reset(ring_buffer__new(
      ring_fd,
      [](void* self, void* data, std::size_t size) {
        if (size >= sizeof(zq_rejected)) {
          static_cast<Rejector*>(self)->take(*static_cast<const zq_rejected*>(data));
        }
        return 0;
      },
      rejector.get(), nullptr));
  if (!rejector->ring_) return fail_errno(errno, "cannot read the buffer of packets to reject");
  rejector->thread_ = Thread([&self = *rejector] { self.run(); });
  return rejector;
}

// Opens a socket for each direction; packets to a peer carry the mark that takes them past the gate.
Status Rejector::open_sockets() {
  for (const int direction : {ZQ_EGRESS, ZQ_INGRESS}) {
    const std::uint32_t mark = direction == ZQ_EGRESS ? ZQ_REPLY_MARK : 0;
    ZQ_TRY(v4_[static_cast<std::size_t>(direction)], open_raw(AF_INET, mark));
    // Ignore errors, because a node without IPv6 has no IPv6 packets to reject.
    auto v6 = open_raw(AF_INET6, mark);
    if (v6) v6_[static_cast<std::size_t>(direction)] = std::move(*v6);
  }
  wake_ = UniqueFd(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
  if (!wake_) return fail_errno(errno, "cannot create an eventfd");
  return {};
}

Rejector::~Rejector() {
  if (!thread_.joinable()) return;
  stops_ = true;
  reset_forgotten();
  thread_.join();
}

void Rejector::reset_forgotten() {
  is_healed_ = true;
  (void)::eventfd_write(wake_.get(), 1);
}

Rejector::Stats Rejector::stats() const {
  return {.answered = answered_, .silent = silent_, .excess = excess_, .failed = failed_};
}

void Rejector::run() {
  constexpr Nanos kLongestWait = std::chrono::minutes(1);
  std::array<pollfd, 2> waits{pollfd{ring_buffer__epoll_fd(ring_.get()), POLLIN, 0}, {wake_.get(), POLLIN, 0}};
  for (bool stops = false; !stops;) {
    const Nanos wait = std::clamp<Nanos>(forgotten_.next_due() - mono_now(), Nanos{}, kLongestWait);
    const auto timeout = static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(wait).count());
    if (::poll(waits.data(), waits.size(), timeout) < 0 && errno != EINTR) return;
    eventfd_t wakes = 0;
    (void)::eventfd_read(wake_.get(), &wakes);
    stops = stops_;
    (void)ring_buffer__consume(ring_.get());
    // No limit applies, because a program would wait forever for a reset that is left out.
    for (const PacketToSend& reset : forgotten_.take_due(stops || is_healed_ ? MonoTime::max() : mono_now()))
      send(reset);
  }
}

void Rejector::take(const zq_rejected& event) {
  const auto packet = std::span(event.bytes).first(std::min<std::size_t>(event.length, sizeof event.bytes));
  const bool is_incoming = event.direction == ZQ_INGRESS;
  if (event.reset_at != 0) {
    for (const PacketToSend& reset :
         forgotten_.forget(packet, is_incoming ? Direction::kIngress : Direction::kEgress, event.ifindex,
                           mono_from_ns(static_cast<std::int64_t>(event.reset_at))))
      send(reset);
    return;
  }
  auto answer = reject_answer(packet);
  if (!answer) {
    ++silent_;
  } else if (!may_answer()) {
    ++excess_;
  } else {
    send({is_incoming ? Direction::kEgress : Direction::kIngress, event.ifindex, *std::move(answer)});
  }
}

bool Rejector::may_answer() {
  const MonoTime now = mono_now();
  tokens_ = std::min(kBurst, tokens_ + to_seconds(now - filled_) * kMaxAnswersPerSecond);
  filled_ = now;
  if (tokens_ < 1) return false;
  tokens_ -= 1;
  return true;
}

void Rejector::send(const PacketToSend& packet) {
  const std::vector<std::uint8_t>& answer = packet.bytes;
  const std::size_t direction = packet.direction == Direction::kIngress ? ZQ_INGRESS : ZQ_EGRESS;
  sockaddr_storage storage{};
  const bool v4 = answer[0] >> 4 == 4;
  if (v4) {
    auto* to = reinterpret_cast<sockaddr_in*>(&storage);
    to->sin_family = AF_INET;
    std::memcpy(&to->sin_addr, answer.data() + 16, sizeof to->sin_addr);
  } else {
    auto* to = reinterpret_cast<sockaddr_in6*>(&storage);
    to->sin6_family = AF_INET6;
    std::memcpy(&to->sin6_addr, answer.data() + 24, sizeof to->sin6_addr);
    if (IN6_IS_ADDR_LINKLOCAL(&to->sin6_addr)) to->sin6_scope_id = packet.device;
  }
  const int fd = v4 ? v4_[direction].get() : v6_[direction].get();
  const socklen_t size = v4 ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
  const bool is_sent = ::sendto(fd, answer.data(), answer.size(), 0, reinterpret_cast<sockaddr*>(&storage), size) >= 0;
  ++(is_sent ? answered_ : failed_);
}

}  // namespace zq
