#include "agent/probe/service/client.h"

#include <utility>

#include "agent/probe/service/open_loop.h"

namespace zq {

ServiceClient::ServiceClient(zonequake::Probe probe, ConnectRule rule, std::function<void()> on_report)
    : probe_(std::move(probe)),
      on_report_(std::move(on_report)),
      http_(std::move(rule)),
      thread_(std::bind_front(&ServiceClient::run, this)) {}

std::vector<zonequake::Observation> ServiceClient::take_reports() {
  const MutexLock lock(mutex_);
  return std::exchange(reports_, {});
}

void ServiceClient::run(const std::stop_token& stop) {
  const std::stop_callback wake(stop, [this] { http_.wake(); });
  OpenLoop loop(probe_, http_);
  while (!stop.stop_requested()) {
    if (std::optional<zonequake::Observation> report = loop.advance()) {
      report->set_probe(probe_.id());
      const MutexLock lock(mutex_);
      reports_.push_back(std::move(*report));
      on_report_();
    }
    loop.wait();
  }
}

}  // namespace zq
