#include "agent/paths/prober.h"

#include <sys/prctl.h>

#include <algorithm>
#include <functional>

#include "agent/os/clocks.h"
#include "agent/paths/receiver.h"
#include "agent/paths/sender.h"

namespace zq {

Result<std::unique_ptr<PathProber>> PathProber::start(const ArmOrder& order, const std::string& node) {
  std::unique_ptr<PathProber> prober(new PathProber());
  if (order.probe_port != 0) {
    for (const auto& own : order.own) {
      ZQ_TRY(auto socket, open_path_socket(own, order.probe_port));
      prober->sockets_.push_back(std::move(socket));
    }
  }
  for (const bool v4 : {true, false}) {
    const auto own = std::ranges::find(order.own, v4, &IpAddress::is_v4);
    if (own == order.own.end()) continue;
    const auto is_wanted = [&](PathSocket::Kind kind) {
      return std::ranges::any_of(order.targets, [&](const PathTarget& target) {
        return target.address.is_v4() == v4 && socket_kind(target) == kind;
      });
    };
    if (is_wanted(PathSocket::Kind::kPings)) {
      ZQ_TRY(auto socket, open_echo_socket(*own));
      prober->sockets_.push_back(std::move(socket));
    }
    if (is_wanted(PathSocket::Kind::kConnects)) {
      ZQ_TRY(auto socket, open_connect_socket(*own, order.probe_port));
      prober->sockets_.push_back(std::move(socket));
    }
  }
  ZQ_TRY(prober->sender_, PathSender::make(order, node, prober->sockets_));
  prober->receiver_ = std::make_unique<PathReceiver>(order, prober->sockets_, *prober->sender_);
  prober->thread_ = Thread(std::bind_front(&PathProber::run, prober.get()));
  return prober;
}

PathProber::PathProber() = default;
PathProber::~PathProber() = default;

// A wake-up costs more than a packet, so arriving packets wait in the socket until the next probes are due.
void PathProber::run(const std::stop_token& stop) {
  (void)::prctl(PR_SET_TIMERSLACK, 10'000UL, 0UL, 0UL, 0UL);
  for (MonoTime next = mono_now(); sleep_unless_stopped(next - mono_now(), stop);) {
    next = sender_->send_due();
    receiver_->catch_up();
  }
}

void PathProber::set_schedule(const FaultSchedule& schedule) { sender_->set_schedule(schedule); }

void PathProber::begin_stage(std::uint32_t number) {
  const MutexLock lock(stage_mutex_);
  if (number == 0) number = stage_ + 1;
  if (number <= stage_) return;
  stage_ = number;
  receiver_->begin_stage(number);
  sender_->begin_stage(number);
}

zonequake::PathsReply PathProber::measure() {
  zonequake::PathsReply counts;
  receiver_->catch_up();
  sender_->measure(counts);
  receiver_->measure(counts);
  return counts;
}

std::map<IpAddress, ProbeTraffic> PathProber::traffic() {
  receiver_->catch_up();
  auto traffic = receiver_->traffic();
  sender_->add_sent(traffic);
  return traffic;
}

}  // namespace zq
