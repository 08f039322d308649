#include "controller/run/causes/instance_evidence.h"

#include <algorithm>

#include "controller/run/causes/log_collection.h"

namespace zq {

void record_instances(const RunContext& run, const Plan& plan, const PlatformWatches& platforms, MonoTime fault_at,
                      MonoTime healed_at) {
  FaultTimes times{.start = fault_at, .end = run.clock.now()};
  for (const PlannedFault& fault : plan.faults) {
    const Nanos until = std::min<Nanos>(fault.window.until, healed_at - fault_at);
    times.losses.push_back({fault_at + fault.window.from, fault_at + until, fault.impact.lost});
  }
  RecordedInstances records;
  for (const auto& platform : platforms) platform->add_instances(fault_at, records);
  const std::size_t redacted = records.events.size();
  run.hub.systems().add_instances(times, records);
  for (InstanceEvent& event : std::span(records.events).subspan(redacted)) {
    event.reason = safe_log_text(event.reason);
    event.message = safe_log_text(event.message);
  }
  if (!records.all.empty() || !records.addresses.empty()) run.recorder.put_instances(std::move(records));
}

}  // namespace zq
