#include "tests/e2e/crash/witness.h"

#include <algorithm>

namespace zq::e2e {
namespace {

constexpr auto kLookEach = std::chrono::milliseconds(20);
// Tolerance at both ends of a fault: processes take a moment to stand still.
constexpr Nanos kLag = std::chrono::milliseconds(500);

}  // namespace

Witness::Witness(const Node& a, const Node& b, ProcessCgroup processes) : processes_(std::move(processes)) {
  for (const Node* node : {&a, &b}) {
    datagrams_.add_endpoint(datagrams_.add_host(node->netns), node->address);
  }
  datagrams_.start(kLookEach);
  watcher_ = std::thread([this] { watch(); });
}

void Witness::watch() {
  while (watching_) {
    const MonoTime began = mono_now();
    const bool stood_still = stand_still();
    looks_.push_back({began, mono_now(), stood_still});
    std::this_thread::sleep_for(kLookEach);
  }
}

void Witness::stop() {
  if (!watcher_.joinable()) return;
  watching_ = false;
  watcher_.join();
  sent_ = datagrams_.stop();
}

Witness::Harm Witness::harm_after(MonoTime moment) const {
  Harm harm;
  for (const Datagram& datagram : sent_) {
    if (!datagram.arrived && datagram.sent > moment) harm.traffic = datagram.sent - moment;
  }
  for (const Look& look : looks_) {
    if (look.stood_still && look.ended > moment) harm.processes = look.ended - moment;
  }
  return harm;
}

std::string Witness::contradiction(MonoTime from, MonoTime until) const {
  const auto inside = [&](MonoTime began, MonoTime ended) { return began > from + kLag && ended < until - kLag; };
  std::size_t sent = 0;
  for (const Datagram& datagram : sent_) {
    if (!inside(datagram.sent, datagram.sent)) continue;
    ++sent;
    if (datagram.arrived) {
      return fmt::format("a datagram got through {} after the partition started",
                         format_duration(datagram.sent - from));
    }
  }
  for (const Look& look : looks_) {
    if (inside(look.began, look.ended) && !look.stood_still) {
      return fmt::format("processes ran {} after they were paused", format_duration(look.began - from));
    }
  }
  return sent > 0 ? "" : "no datagram was sent meanwhile";
}

}  // namespace zq::e2e
