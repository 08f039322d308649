// The client of a service; see ServiceProbe in agent.proto. It has a thread of its own, so that neither its rate nor a
// large response to another probe distorts the other's times.
#pragma once

#include <functional>
#include <stop_token>
#include <vector>

#include "agent.pb.h"
#include "agent/base/mutex.h"
#include "agent/os/thread.h"
#include "agent/probe/http.h"

namespace zq {

class ServiceClient {
 public:
  // Sends requests until destruction. The probe must have passed OpenLoop::check(). The client's thread calls
  // `on_report` after each new report, and inherits the caller's namespaces and blocked signals.
  ServiceClient(zonequake::Probe probe, ConnectRule rule, std::function<void()> on_report);

  // Returns the reports since the last call.
  [[nodiscard]] std::vector<zonequake::Observation> take_reports();

 private:
  void run(const std::stop_token& stop);

  const zonequake::Probe probe_;
  const std::function<void()> on_report_;
  HttpClient http_;
  Mutex mutex_;
  std::vector<zonequake::Observation> reports_ ZQ_GUARDED_BY(mutex_);
  Thread thread_;  // declared last, so that all other members exist when it starts
};

}  // namespace zq
