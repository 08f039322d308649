#include "results/verdict/services/stage_requests.h"

#include <algorithm>

#include "agent/api/request_latencies.h"

namespace zq {
namespace {

// A client may lack this much of a stage, which covers its edges and one stall of its agent.
constexpr Nanos kBlindTimeAllowed = std::chrono::seconds(1);
constexpr double kUnknownShareAllowed = 0.02;  // besides that, because a long stage sees more stalls

}  // namespace

StageRequests::StageRequests(const PlannedService& service, const ServiceStage& stage,
                             std::span<const RequestInterval> requests)
    : objective_(service.objective), stage_(stage), slots_(slots_in(stage.until - stage.from) + 1), totals_{stage} {
  for (const PlannedClient& client : service.clients) {
    if (stage.lost.contains(client.node)) continue;
    for (const bool kept : {false, true}) add_stream(client, kept);
  }
  for (const RequestInterval& interval : requests) {
    if (interval.until() > stage.from && interval.from() < stage.until && interval.service == service.name)
      add(interval);
  }
}

void StageRequests::add_stream(const PlannedClient& client, bool kept) {
  const double rate = kept ? client.kept_rate : client.fresh_rate;
  if (rate <= 0) return;
  const ClientGroup group{client.zone, kept};
  const auto index = static_cast<std::size_t>(std::ranges::find(groups_, group) - groups_.begin());
  if (index == groups_.size()) groups_.push_back(group);
  streams_.push_back({client.node, kept, rate, index});
}

void StageRequests::add(const RequestInterval& interval) {
  const auto stream = std::ranges::find_if(
      streams_, [&](const Stream& other) { return other.kept == interval.kept && other.node == interval.node; });
  if (stream == streams_.end()) return;
  if (interval.from() >= stage_.from) stream->intervals.push_back(&interval);
  // In the totals, an interval on a boundary belongs to the stage that has most of it.
  const MonoTime middle = interval.from() + kRequestInterval / 2;
  if (middle < stage_.from || middle >= stage_.until) return;
  totals_.requests += interval.ok + interval.failed();
  totals_.failed += interval.failed();
  totals_.unknown += interval.unknown;
}

std::size_t StageRequests::slot_of(const RequestInterval& interval) const {
  return slots_in(interval.from() - stage_.from);
}

RequestCounts StageRequests::counts() const {
  std::vector<std::vector<RequestCount>> all(groups_.size(), std::vector<RequestCount>(slots_));
  for (const Stream& stream : streams_) {
    for (const RequestInterval* interval : stream.intervals) {
      RequestCount& count = all[stream.group][slot_of(*interval)];
      count.requests += interval->ok + interval->failed();
      count.failed += interval->failed();
    }
  }
  return {std::move(all), objective_.success};
}

std::size_t StageRequests::judged_until() const {
  const Nanos inside = stage_.until - stage_.from - kRequestInterval;  // later intervals may reach into the next stage
  const SlotRange last{slots_in(inside - objective_.timeout), slots_};
  const Nanos slowest = std::min(latency(last, 1).value_or(Nanos{}), objective_.timeout);
  return slots_in(inside - slowest);
}

std::optional<Nanos> StageRequests::latency(SlotRange range, double share) const {
  RequestLatencies latencies;
  for (const Stream& stream : streams_) {
    for (const RequestInterval* interval : stream.intervals) {
      if (interval->latencies.empty()) continue;
      const std::size_t slot = slot_of(*interval);
      if (slot >= range.from && slot < range.until) latencies.merge(interval->latencies);
    }
  }
  return latencies.percentile(share);
}

bool StageRequests::is_observed(const Stream& stream) const {
  MonoTime from = stage_.from;
  // After a heal, a client's machine may have to boot. It has the time to recover for that.
  if (!stage_.has_fault && !stage_.is_undisturbed && !stream.intervals.empty()) {
    const RequestInterval* const first = std::ranges::min(stream.intervals, {}, &RequestInterval::from_mono_ns);
    from = std::min(first->from(), from + objective_.recover_within);
  }
  if (stage_.until - from - length_of_slots(stream.intervals.size()) > kBlindTimeAllowed) return false;
  double unknown = 0;
  for (const RequestInterval* interval : stream.intervals) unknown += interval->unknown;
  const double seconds = to_seconds(kBlindTimeAllowed) + kUnknownShareAllowed * to_seconds(stage_.until - from);
  return unknown <= std::max(1.0, stream.rate * seconds);
}

std::set<std::string> StageRequests::unobserved() const {
  std::set<std::string> nodes;
  for (const Stream& stream : streams_) {
    if (!is_observed(stream)) nodes.emplace(stream.node);
  }
  return nodes;
}

double StageRequests::most_requests_in(Nanos duration) const {
  constexpr double kAtTheEdges = 2;  // a stream has one request at a random time in each period
  double most = 0;
  for (const Stream& stream : streams_) most += stream.rate * std::max(to_seconds(duration), 0.0) + kAtTheEdges;
  return most;
}

}  // namespace zq
