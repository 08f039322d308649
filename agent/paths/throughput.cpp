#include "agent/paths/throughput.h"

#include <endian.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <boost/endian/conversion.hpp>
#include <cerrno>
#include <cstring>
#include <list>
#include <utility>

#include "agent/base/text.h"
#include "agent/os/bulk.h"
#include "agent/os/clocks.h"
#include "agent/os/netns.h"
#include "agent/paths/socket.h"

namespace zq {
namespace {

constexpr std::ptrdiff_t kMaxConnections = 64;
constexpr Nanos kConnectTimeout = std::chrono::seconds(10);
constexpr Nanos kReplyTimeout = std::chrono::seconds(10);
constexpr std::size_t kChunk = 256 << 10;
constexpr int kTurns = 16;
// One send() leaves as one offload unit of up to 64 KiB, which takes half a second at 1 Mbit/s. The sender therefore
// keeps each unit small relative to the total that it has sent.
constexpr std::size_t kLeastUnit = 4 << 10;
constexpr std::size_t kUnitsSent = 256;
// The receiver polls every kPollIntervalMs. A gap above kReceiverStall means that it had no CPU. If the whole machine
// stalled, no data could arrive and the rate limiter's tokens for that time are lost.
constexpr int kPollIntervalMs = 10;  // ms
constexpr Nanos kReceiverStall = std::chrono::milliseconds(25);

// The receiver's result: the bytes received and the nanoseconds that took, both big endian.
using Reply = std::array<std::uint64_t, 2>;

// Measures the data that arrives on one connection.
class Arrivals {
 public:
  explicit Arrivals(UniqueFd fd) : fd_(std::move(fd)) {}
  [[nodiscard]] int fd() const { return fd_.get(); }
  [[nodiscard]] bool is_of_the_run() const { return begun_; }
  // Returns the time at which the measurement ends even if no more data arrives, or max() if none is running.
  [[nodiscard]] MonoTime until() const { return reported_ || !begun_ || endless_ ? MonoTime::max() : until_; }

  // Reads the available data. Returns false when the connection should be closed.
  bool take(std::uint64_t run) {
    // Limit the reads of an endless transfer, so that it cannot starve other connections.
    for (int turn = 0; turn < kTurns || !endless_; ++turn) {
      const ssize_t got = begun_ ? ::recv(fd_.get(), nullptr, kChunk, MSG_TRUNC | MSG_DONTWAIT)
                                 : ::recv(fd_.get(), request_.data() + have_, request_.size() - have_, MSG_DONTWAIT);
      if (got < 0) return errno == EAGAIN || errno == EINTR;
      if (got == 0) {
        if (!endless_) report();
        return false;
      }
      if (endless_) continue;
      if (begun_) {
        count(static_cast<std::uint64_t>(got));
      } else if (!begin(static_cast<std::size_t>(got), run)) {
        return false;
      }
    }
    return true;
  }
  // Detects the measurement's end and CPU stalls. Call it at least every kPollIntervalMs during a measurement.
  void check_clock() {
    const MonoTime now = mono_now();
    if (now >= until()) return report();
    notice_stall(now);
  }

 private:
  [[nodiscard]] std::uint64_t word(std::size_t index) const {  // a 64-bit field of the request
    return boost::endian::load_big_u64(&request_[index * sizeof(std::uint64_t)]);
  }
  bool begin(std::size_t got, std::uint64_t run) {
    have_ += got;
    if (have_ < request_.size()) return true;
    const Nanos length{static_cast<std::int64_t>(word(2))};
    endless_ = length == Nanos{0};
    if (word(0) != kBulkMagic || word(1) != run ||
        (!endless_ && (length < Throughput::kShortest || length > Throughput::kLongest))) {
      return false;
    }
    begun_ = true;
    if (endless_) return true;
    first_ = last_poll_ = mono_now();
    warm_ = first_ + length / 3;
    until_ = first_ + length;
    return true;
  }
  // Excludes a stall (a time without CPU), and the data that was buffered when it ended, from the measurement.
  void notice_stall(MonoTime now) {
    if (now - std::exchange(last_poll_, now) > kReceiverStall) end_stretch();
  }
  void end_stretch() {
    counted_.bytes += last_.bytes - from_.bytes;
    counted_.took += last_.at - from_.at;
    from_ = last_ = {};
  }
  // Counts the bytes that arrive between the end of the warm-up and the end of the measurement.
  void count(std::uint64_t got) {
    const MonoTime now = mono_now();
    if (now > until_) return report();
    notice_stall(now);
    total_ += got;
    if (now < warm_ || !has_read_all(fd_.get())) return;
    last_ = {now, total_};
    if (from_.at == MonoTime{}) from_ = last_;
  }
  void report() {
    if (reported_) return;
    reported_ = true;
    end_stretch();
    if (counted_.took == Nanos{0}) counted_ = {total_, mono_now() - first_};
    const Reply reply{htobe64(counted_.bytes), htobe64(static_cast<std::uint64_t>(counted_.took.count()))};
    (void)::send(fd_.get(), reply.data(), sizeof reply, MSG_NOSIGNAL | MSG_DONTWAIT);
    (void)::shutdown(fd_.get(), SHUT_WR);
  }

  UniqueFd fd_;
  BulkRequest request_{};
  std::size_t have_ = 0;
  bool begun_ = false, reported_ = false;
  bool endless_ = false;  // a bulk client: data is discarded until the connection closes
  MonoTime first_{}, warm_{}, until_{}, last_poll_{};
  std::uint64_t total_ = 0;
  struct Mark {
    MonoTime at{};
    std::uint64_t bytes = 0;  // total received by then
  };
  Mark from_, last_;  // start and end of the measured interval since the last CPU stall
  Goodput counted_;   // bytes and time measured before the last CPU stall
};

Result<UniqueFd> listen_on(const IpAddress& own, std::uint16_t port) {
  const std::string name = fmt::format("throughput {} port {}", own.to_string(), port);
  UniqueFd fd(::socket(own.is_v4() ? AF_INET : AF_INET6, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!fd) return fail_errno(errno, name);
  const int on = 1;
  // Connections of the previous run may still be closing.
  (void)::setsockopt(fd.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  keep_windows_open(fd.get());
  const SocketAddress address = socket_address(own, port);
  if (::bind(fd.get(), reinterpret_cast<const sockaddr*>(&address.storage), address.length) == 0 &&
      ::listen(fd.get(), 16) == 0) {
    return fd;
  }
  if (errno == EADDRINUSE || errno == EADDRNOTAVAIL) {
    return fail(
        ErrorCode::kRefused,
        "{}: {}; free the port for path probes (test traffic between nodes), or correct the node's addresses in "
        "the cluster file",
        name, std::strerror(errno));
  }
  return fail_errno(errno, name);
}

}  // namespace

Result<std::unique_ptr<Throughput>> Throughput::start(const std::string& run, const std::vector<IpAddress>& own,
                                                      std::uint16_t port) {
  UniqueFd stopped(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
  UniqueFd cancelled(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
  if (!stopped || !cancelled) return fail_errno(errno, "creating an eventfd for throughput tests");
  std::unique_ptr<Throughput> self(
      new Throughput(short_hash(run), own, port, std::move(stopped), std::move(cancelled)));
  ZQ_TRY(self->netns_, open_netns("/proc/thread-self/ns/net"));
  if (port == 0) return self;
  for (const auto& address : own) {
    ZQ_TRY(auto listener, listen_on(address, port));
    self->listeners_.push_back(std::move(listener));
  }
  self->thread_ = Thread([raw = self.get()] { raw->accept_all(); });
  return self;
}

Throughput::Throughput(std::uint64_t run, std::vector<IpAddress> own, std::uint16_t port, UniqueFd stopped,
                       UniqueFd cancelled)
    : run_(run), own_(std::move(own)), port_(port), stopped_(std::move(stopped)), cancelled_(std::move(cancelled)) {}

Throughput::~Throughput() { stop(); }

void Throughput::cancel() {
  MutexLock lock(mutex_);
  (void)::eventfd_write(cancelled_.get(), 1);
  idle_.wait(lock, [this]() ZQ_REQUIRES(mutex_) { return under_way_.empty(); });
  eventfd_t count = 0;
  (void)::eventfd_read(cancelled_.get(), &count);
}

void Throughput::stop() {
  {
    const MutexLock lock(mutex_);
    ended_ = true;
  }
  cancel();
  (void)::eventfd_write(stopped_.get(), 1);
  if (thread_.joinable()) thread_.join();
  listeners_.clear();
}

void Throughput::accept_all() {
  std::list<Arrivals> connections;
  std::vector<pollfd> polled;
  while (true) {
    polled.assign(1, {stopped_.get(), POLLIN, 0});
    // Any host can connect, so only connections that have sent this run's header count towards the limit.
    const bool room = std::ranges::count_if(connections, &Arrivals::is_of_the_run) < kMaxConnections;
    for (const auto& listener : listeners_) {
      polled.push_back({listener.get(), static_cast<short>(room ? POLLIN : 0), 0});
    }
    MonoTime until = mono_now() + kLongest;
    for (const auto& connection : connections) {
      polled.push_back({connection.fd(), POLLIN, 0});
      until = std::min(until, connection.until());
    }
    const bool measuring =
        std::ranges::any_of(connections, [](const Arrivals& each) { return each.until() != MonoTime::max(); });
    const int time_limit = poll_timeout(until);
    (void)::poll(polled.data(), polled.size(), measuring ? std::min(time_limit, kPollIntervalMs) : time_limit);
    if (polled[0].revents != 0) return;
    std::size_t at = 1 + listeners_.size();
    for (auto it = connections.begin(); it != connections.end(); ++at) {
      const bool going = polled[at].revents == 0 || it->take(run_);
      if (going) it->check_clock();
      it = going ? std::next(it) : connections.erase(it);
    }
    for (std::size_t i = 0; i < listeners_.size() && room; ++i) {
      if (polled[1 + i].revents == 0) continue;
      UniqueFd fd(::accept4(listeners_[i].get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
      if (!fd) continue;
      connections.emplace_back(std::move(fd));
      if (std::ssize(connections) <= kMaxConnections) continue;
      const auto oldest = std::ranges::find(connections, false, &Arrivals::is_of_the_run);
      connections.erase(oldest);
    }
  }
}

Result<Goodput> Throughput::measure(const IpAddress& peer, Nanos length) {
  if (length < kShortest || length > kLongest) {
    return fail(ErrorCode::kInput, "throughput: {} is outside {} to {}", format_duration(length),
                format_duration(kShortest), format_duration(kLongest));
  }
  const auto from = nearest_address(own_, peer);
  if (port_ == 0 || !from) {
    return fail(ErrorCode::kRefused, "cannot measure throughput to {}: this node has no {}", peer.to_string(),
                port_ == 0 ? "probe port" : "address of that IP family");
  }
  {
    const MutexLock lock(mutex_);
    if (ended_)
      return fail(ErrorCode::kCancelled, "cannot measure throughput to {}: the run is ending", peer.to_string());
    if (!under_way_.insert(peer).second) {
      return fail(ErrorCode::kRefused, "throughput to {}: a measurement is already running", peer.to_string());
    }
  }
  auto result = send_to(peer, *from, length);
  const MutexLock lock(mutex_);
  under_way_.erase(peer);
  idle_.notify_all();
  if (!result) {
    return std::unexpected(std::move(result).error().with_context("throughput to " + peer.to_string()));
  }
  return result;
}

Result<Goodput> Throughput::send_to(const IpAddress& peer, const IpAddress& from, Nanos length) const {
  UniqueFd fd;
  ZQ_RETURN_IF_ERROR(in_netns(netns_.get(), [&]() -> Status {
    ZQ_TRY(fd, connect_bulk(from, peer, port_));
    return {};
  }));
  // Waits for poll() events on the socket. Returns false once the deadline has passed.
  const auto wait = [&](short events, MonoTime deadline) -> Result<bool> {
    std::array<pollfd, 2> polled{pollfd{fd.get(), events, 0}, {cancelled_.get(), POLLIN, 0}};
    const int ready = ::poll(polled.data(), polled.size(), poll_timeout(deadline));
    if (polled[1].revents != 0) return fail(ErrorCode::kCancelled, "the run is ending");
    return ready > 0 || mono_now() < deadline;
  };
  ZQ_TRY(const bool connected, wait(POLLOUT, mono_now() + kConnectTimeout));
  ZQ_RETURN_IF_ERROR(check_connected(fd.get()));
  if (!connected) {
    return fail(ErrorCode::kTimeout, "no connection within {}", format_duration(kConnectTimeout));
  }

  std::vector<std::uint8_t> data(kChunk);
  const BulkRequest request = bulk_request(run_, length);
  std::copy(request.begin(), request.end(), data.begin());
  const MonoTime end = mono_now() + length;
  const MonoTime time_limit = end + kReplyTimeout;
  std::size_t sent = 0;
  Reply reply{};
  for (std::size_t have = 0; have < sizeof reply;) {
    const bool sending = mono_now() < end;
    ZQ_TRY(const bool going, wait(static_cast<short>(sending ? POLLIN | POLLOUT : POLLIN), sending ? end : time_limit));
    if (!going && !sending) {
      return fail(ErrorCode::kTimeout, "the peer reported no result within {} after the transfer",
                  format_duration(kReplyTimeout));
    }
    if (sending) {
      const std::size_t unit = std::clamp(sent / kUnitsSent, kLeastUnit, data.size());
      const ssize_t taken = ::send(fd.get(), data.data(), unit, MSG_NOSIGNAL | MSG_DONTWAIT | MSG_EOR);
      if (taken > 0) sent += static_cast<std::size_t>(taken);
    }
    const ssize_t got =
        ::recv(fd.get(), reinterpret_cast<char*>(reply.data()) + have, sizeof reply - have, MSG_DONTWAIT);
    if (got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR)) {
      return fail(ErrorCode::kUnavailable,
                  "the peer closed the connection ({}); check that the peer's agent is armed for the same run "
                  "(prepared for it by the controller)",
                  got == 0 ? "end of stream" : std::strerror(errno));
    }
    if (got > 0) have += static_cast<std::size_t>(got);
  }
  return Goodput{be64toh(reply[0]), Nanos{static_cast<std::int64_t>(be64toh(reply[1]))}};
}

}  // namespace zq
