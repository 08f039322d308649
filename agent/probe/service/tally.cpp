#include "agent/probe/service/tally.h"

#include <utility>

#include "agent/api/protocol.h"

namespace zq {
namespace {

using zonequake::ServiceReport;

constexpr Nanos kExampleSpacing = std::chrono::seconds(1);

}  // namespace

RequestTally::RequestTally(const zonequake::ServiceProbe& service, MonoTime start)
    : has_fresh_(service.fresh_rate() > 0), has_kept_(service.kept_rate() > 0), from_(start) {}

RequestTally::OpenInterval& RequestTally::interval_at(MonoTime time) {
  const auto index = static_cast<std::size_t>((time - from_) / kRequestInterval);
  if (index >= open_.size()) open_.resize(index + 1);
  return open_[index];
}

void RequestTally::expect(MonoTime scheduled) { ++interval_at(scheduled).expected; }

RequestTally::Stream& RequestTally::settle(MonoTime scheduled, bool kept) {
  OpenInterval& interval = interval_at(scheduled);
  --interval.expected;
  return kept ? interval.kept : interval.fresh;
}

void RequestTally::add_success(MonoTime scheduled, bool kept, Nanos latency) {
  Stream& stream = settle(scheduled, kept);
  stream.counts.set_ok(stream.counts.ok() + 1);
  stream.latencies.add(latency);
}

void RequestTally::add_failure(MonoTime scheduled, bool kept, RequestFailure failure) {
  ServiceReport::Interval& counts = settle(scheduled, kept).counts;
  switch (failure.cause()) {
    case ServiceReport::RESPONSE:
      counts.set_wrong(counts.wrong() + 1);
      break;
    case ServiceReport::TIMEOUT:
      counts.set_timed_out(counts.timed_out() + 1);
      break;
    case ServiceReport::NOT_SENT:
      counts.set_unknown(counts.unknown() + 1);
      break;
    default:
      counts.set_errors(counts.errors() + 1);
  }
  MonoTime& next_example = next_example_[failure.cause()];
  if (scheduled < next_example) return;
  next_example = scheduled + kExampleSpacing;
  failure.set_at_mono_ns(to_ns(scheduled));
  failure.set_kept(kept);
  *report_.add_failures() = std::move(failure);
}

void RequestTally::add_dead_peer(MonoTime at, const std::string& peer) {
  RequestFailure& failure = *report_.add_failures();
  failure.set_at_mono_ns(to_ns(at));
  failure.set_kept(true);
  failure.set_cause(ServiceReport::DEAD_PEER);
  failure.set_peer(peer);
}

void RequestTally::report(const Stream& stream, bool kept) {
  ServiceReport::Interval& interval = *report_.add_intervals();
  interval = stream.counts;
  interval.set_from_mono_ns(to_ns(from_));
  interval.set_kept(kept);
  for (const std::uint32_t number : stream.latencies.packed()) interval.add_latencies(number);
}

std::optional<ServiceReport> RequestTally::take(MonoTime now) {
  while (from_ + kRequestInterval <= now && interval_at(from_).expected == 0) {
    if (has_fresh_) report(open_.front().fresh, false);
    if (has_kept_) report(open_.front().kept, true);
    open_.pop_front();
    from_ += kRequestInterval;
  }
  if (report_.intervals().empty()) return std::nullopt;
  return std::exchange(report_, ServiceReport());
}

MonoTime RequestTally::interval_end(MonoTime now) const {
  return now + kRequestInterval - (now - from_) % kRequestInterval;
}

}  // namespace zq
