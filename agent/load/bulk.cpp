#include "agent/load/bulk.h"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstring>
#include <nlohmann/json.hpp>
#include <optional>
#include <vector>

#include "agent/base/json.h"
#include "agent/base/mutex.h"
#include "agent/base/text.h"
#include "agent/base/time.h"
#include "agent/os/bulk.h"
#include "agent/os/clocks.h"
#include "agent/os/thread.h"
#include "agent/os/unique_fd.h"

namespace zq {
namespace {

constexpr unsigned kMostStreams = 64;
constexpr Nanos kSampleInterval = std::chrono::milliseconds(100);  // polling of acknowledged bytes
constexpr Nanos kRetry = std::chrono::seconds(1);
constexpr Nanos kConnectTimeout = std::chrono::seconds(3);
// By default TCP backs off to minutes between retransmissions, and would notice the end of a partition too late.
constexpr int kUnansweredMs = 3000;
constexpr std::size_t kUnit = 32 << 10;
constexpr int kTurns = 16;  // sends per stream before the next stream is served

// One TCP connection that reconnects whenever it ends. Only the client's thread uses it.
class Stream {
 public:
  struct Way {
    IpAddress from, to;
    std::uint16_t port = 0;
    BulkRequest request{};
    std::uint64_t bytes_per_s = 0;  // 0 = no limit
  };

  explicit Stream(const Way& way) : way_(way) {}

  [[nodiscard]] bool flows() const { return flows_; }
  [[nodiscard]] MonoTime wake_at() const { return fd_ ? deadline_ : retry_at_; }
  [[nodiscard]] pollfd wait() const { return {.fd = fd_ ? fd_.get() : -1, .events = POLLOUT, .revents = 0}; }
  // Returns the number of bytes that the peer acknowledged since the last call.
  std::uint64_t take_acknowledged() {
    sample();
    return std::exchange(fresh_, 0);
  }

  // Connects or sends more data. `ready` is the result of poll(). An error says why the connection ended.
  Status advance(bool ready, MonoTime now) {
    if (!fd_) return now < retry_at_ ? Status() : noted(begin(now), now);
    if (!flows_ && !ready) {
      if (now < deadline_) return {};
      return noted(fail(ErrorCode::kTimeout, "no connection within {}", format_duration(kConnectTimeout)), now);
    }
    return ready ? noted(send_more(), now) : Status();
  }

 private:
  Status begin(MonoTime now) {
    sent_ = known_ = 0;
    deadline_ = now + kConnectTimeout;
    ZQ_TRY(fd_, connect_bulk(way_.from, way_.to, way_.port));
    const auto set = [&](int level, int option, const auto& value) {
      (void)::setsockopt(fd_.get(), level, option, &value, sizeof value);
    };
    set(IPPROTO_TCP, TCP_USER_TIMEOUT, kUnansweredMs);
    if (way_.bytes_per_s > 0) set(SOL_SOCKET, SO_MAX_PACING_RATE, way_.bytes_per_s);
    return {};
  }

  Status send_more() {
    ZQ_RETURN_IF_ERROR(check_connected(fd_.get()));
    flows_ = true;
    deadline_ = MonoTime::max();
    static const std::array<std::uint8_t, kUnit> kZeros{};
    for (int turn = 0; turn < kTurns; ++turn) {
      const bool head = sent_ < way_.request.size();
      const ssize_t taken = head ? ::send(fd_.get(), way_.request.data() + sent_, way_.request.size() - sent_,
                                          MSG_NOSIGNAL | MSG_DONTWAIT)
                                 : ::send(fd_.get(), kZeros.data(), kZeros.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
      if (taken < 0 && (errno == EAGAIN || errno == EINTR)) return {};
      if (taken < 0) return fail(ErrorCode::kUnavailable, "{}", std::strerror(errno));
      sent_ += static_cast<std::size_t>(taken);
    }
    return {};
  }

  Status noted(Status status, MonoTime now) {
    if (status) return status;
    sample();
    fd_.reset();
    flows_ = false;
    retry_at_ = now + kRetry;
    return status;
  }

  void sample() {
    if (!flows_) return;
    tcp_info info{};
    socklen_t size = sizeof info;
    if (::getsockopt(fd_.get(), IPPROTO_TCP, TCP_INFO, &info, &size) != 0 ||
        size < offsetof(tcp_info, tcpi_bytes_acked) + sizeof info.tcpi_bytes_acked)
      return;
    if (info.tcpi_bytes_acked > known_) fresh_ += info.tcpi_bytes_acked - known_;
    known_ = info.tcpi_bytes_acked;
  }

  const Way& way_;
  UniqueFd fd_;
  bool flows_ = false;
  MonoTime retry_at_{};
  MonoTime deadline_{};
  std::size_t sent_ = 0;
  std::uint64_t known_ = 0;  // bytes acknowledged on this connection
  std::uint64_t fresh_ = 0;  // bytes not yet returned by take_acknowledged()
};

class BulkClient : public RunningClient {
 public:
  BulkClient(const Stream::Way& way, unsigned streams)
      : way_(way), streams_(streams), thread_(std::bind_front(&BulkClient::run, this)) {}

  std::string report() override {
    const MutexLock lock(mutex_);
    const double seconds = to_seconds(sampled_at_ - reported_at_);
    // Report no rate while the streams are still connecting: 0 would look like a slow link.
    const bool known = seconds > 0 && (bytes_ > 0 || sampled_at_ - began_at_ >= kConnectTimeout);
    nlohmann::json mbps;
    if (known) mbps = static_cast<double>(bytes_ - reported_bytes_) * 8e-6 / seconds;
    reported_at_ = sampled_at_;
    reported_bytes_ = bytes_;
    const nlohmann::json report = {
        {"mbps", mbps}, {"streams", flowing_}, {"bytes", bytes_}, {"last_error", last_error_}};
    return json_line(report);
  }

 private:
  void run(const std::stop_token& stop) {
    std::vector<Stream> streams;
    streams.reserve(streams_);
    for (unsigned i = 0; i < streams_; ++i) streams.emplace_back(way_);
    std::vector<pollfd> waits;
    while (!stop.stop_requested()) {
      MonoTime until = mono_now() + kSampleInterval;
      waits.clear();
      for (const Stream& stream : streams) {
        waits.push_back(stream.wait());
        until = std::min(until, stream.wake_at());
      }
      (void)::poll(waits.data(), waits.size(), poll_timeout(until));
      std::optional<std::string> error;
      for (std::size_t i = 0; i < streams.size(); ++i) {
        if (Status went = streams[i].advance(waits[i].revents != 0, mono_now()); !went)
          error = std::move(went).error().message;
      }
      if (mono_now() >= next_sample_ || error) sample(streams, error);
    }
  }

  void sample(std::vector<Stream>& streams, const std::optional<std::string>& error) {
    const MutexLock lock(mutex_);
    const MonoTime before = std::exchange(sampled_at_, mono_now());
    next_sample_ = sampled_at_ + kSampleInterval;
    flowing_ = 0;
    const bool silent = bytes_ == 0;
    for (Stream& stream : streams) {
      bytes_ += stream.take_acknowledged();
      flowing_ += stream.flows() ? 1U : 0U;
    }
    if (silent && bytes_ > 0) reported_at_ = before;  // exclude the time spent connecting
    if (error) last_error_ = *error;
  }

  const Stream::Way way_;
  const unsigned streams_;
  MonoTime next_sample_{};  // used only by thread_

  Mutex mutex_;
  const MonoTime began_at_ = mono_now();
  MonoTime sampled_at_ ZQ_GUARDED_BY(mutex_) = began_at_;
  MonoTime reported_at_ ZQ_GUARDED_BY(mutex_) = began_at_;
  std::uint64_t bytes_ ZQ_GUARDED_BY(mutex_) = 0;
  std::uint64_t reported_bytes_ ZQ_GUARDED_BY(mutex_) = 0;
  unsigned flowing_ ZQ_GUARDED_BY(mutex_) = 0;
  std::string last_error_ ZQ_GUARDED_BY(mutex_);

  Thread thread_;  // declared last, so that it starts after all members are initialised
};

}  // namespace

Result<std::unique_ptr<RunningClient>> start_bulk(const BulkOptions& options) {
  if (options.from.is_v4() != options.to.is_v4() || options.port == 0 || options.streams == 0 ||
      options.streams > kMostStreams) {
    return fail(ErrorCode::kInput,
                "cannot send bulk data from {} to {}, port {}, in {} streams: expected one address "
                "family, a port and 1 to {} streams",
                options.from.to_string(), options.to.to_string(), options.port, options.streams, kMostStreams);
  }
  Stream::Way way{.from = options.from,
                  .to = options.to,
                  .port = options.port,
                  .request = bulk_request(short_hash(options.run), Nanos{0}),
                  .bytes_per_s = options.rate_bps / 8 / options.streams};
  if (options.rate_bps > 0) way.bytes_per_s = std::max<std::uint64_t>(way.bytes_per_s, 1);
  return std::make_unique<BulkClient>(way, options.streams);
}

}  // namespace zq
