#include "agent/load/service/tally.h"

#include <utility>

#include "agent/api/protocol.h"

namespace zq {
namespace {

using zonequake::ServiceReport;

constexpr Nanos kExampleSpacing = std::chrono::seconds(1);

void count_for(SessionNumber session, google::protobuf::RepeatedField<std::uint32_t>& counts) {
  if (!session) return;
  const auto index = static_cast<int>(*session);
  counts.Resize(std::max(counts.size(), index + 1), 0);
  ++counts[index];
}

}  // namespace

RequestTally::RequestTally(const zonequake::ServiceClient& service, MonoTime start)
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

void RequestTally::add_success(MonoTime scheduled, SessionNumber session, Nanos latency) {
  Stream& stream = settle(scheduled, session.has_value());
  count_for(session, *stream.counts.mutable_ok_by_session());
  stream.counts.set_ok(stream.counts.ok() + 1);
  stream.latencies.add(latency);
}

void RequestTally::add_failure(MonoTime scheduled, SessionNumber session, RequestFailure failure) {
  ServiceReport::Interval& counts = settle(scheduled, session.has_value()).counts;
  if (failure.cause() != ServiceReport::NOT_SENT) count_for(session, *counts.mutable_failed_by_session());
  switch (failure.cause()) {
    case ServiceReport::RESPONSE:
    case ServiceReport::PAGE:
    case ServiceReport::SIMILAR_PAGE:
    case ServiceReport::WRONG_DATA:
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
  failure.set_kept(session.has_value());
  *report_.add_failures() = std::move(failure);
}

void RequestTally::add_hanging(MonoTime now, Nanos length) {
  ServiceReport::Interval& interval = interval_at(now).kept.counts;
  interval.set_hanging_ns(std::max(interval.hanging_ns(), length.count()));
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
