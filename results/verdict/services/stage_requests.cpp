#include "results/verdict/services/stage_requests.h"

#include <algorithm>
#include <cmath>

#include "agent/api/request_latencies.h"

namespace zq {
namespace {

RequestCount requests_in(const RequestInterval& interval, UnknownRequests unknown) {
  const std::uint64_t failed = interval.failed() + (unknown == UnknownRequests::kFailed ? interval.unknown : 0);
  return {interval.ok + failed, failed};
}

}  // namespace

void StageRequests::for_each_since(std::size_t from, const auto& visit) const {
  for (const Stream& stream : streams_) {
    for (const RequestInterval* const interval : stream.intervals) {
      const std::size_t slot = slots_in(interval->from() - stage_.from);
      if (slot >= from && slot < end_) visit(stream, slot, *interval);
    }
  }
}

StageRequests::StageRequests(const PlannedService& service, const ServiceStage& stage,
                             std::span<const RequestInterval> requests)
    : objective_(service.objective), stage_(stage), end_(slots_in(stage.until - stage.from) + 1), totals_{stage} {
  double own_rates = 0;
  for (const PlannedClient& client : service.clients) {
    if (!stage.counts(client.node)) continue;
    own_rates += client.rate();
    for (const bool kept : {false, true}) add_stream(client, kept);
  }
  for (const RequestInterval& interval : requests) {
    if (interval.until() > stage.from && interval.from() < stage.until && interval.service == service.name)
      add(interval);
  }
  for (Stream& stream : streams_) fill_gaps(stream, stream.rate * service.rate() / own_rates);
  const Nanos inside = stage.until - stage.from - kRequestInterval;  // later intervals may reach into the next stage
  const Nanos slowest = latency(slots_in(inside - objective_.timeout), 1).value_or(Nanos{});
  end_ = slots_in(inside - std::min(slowest, objective_.timeout));
}

void StageRequests::add_stream(const PlannedClient& client, bool kept) {
  const double rate = kept ? client.kept_rate : client.fresh_rate;
  if (rate <= 0) return;
  const ClientGroup group{client.zone, kept};
  const auto index = static_cast<std::size_t>(std::ranges::find(groups_, group) - groups_.begin());
  if (index == groups_.size()) groups_.push_back(group);
  streams_.push_back({client.node, kept, rate, index, totals_.sessions, kept ? client.sessions : 0});
  totals_.sessions += streams_.back().sessions;
}

void StageRequests::add(const RequestInterval& interval) {
  const auto stream = std::ranges::find_if(
      streams_, [&](const Stream& other) { return other.kept == interval.kept && other.node == interval.node; });
  if (stream != streams_.end() && interval.from() >= stage_.from) stream->intervals.push_back(&interval);
  // In the totals, an interval on a boundary belongs to the stage that has most of it.
  const MonoTime middle = interval.from() + kRequestInterval / 2;
  if (middle < stage_.from || middle >= stage_.until) return;
  if (stream == streams_.end()) {
    totals_.uncounted += requests_in(interval, UnknownRequests::kLeftOut);
    return;
  }
  totals_.requests += interval.ok + interval.failed();
  totals_.failed += interval.failed();
  totals_.unknown += interval.unknown;
  // An older request began to hang in an earlier stage, in which its client may not have counted.
  if (const Nanos age{interval.hanging_ns}; age <= interval.until() - stage_.from + objective_.timeout)
    totals_.hanging = std::max(totals_.hanging, age);
}

// Adds the intervals that the client did not report, with as many unknown requests as it should have sent.
void StageRequests::fill_gaps(Stream& stream, double rate) {
  std::vector<MonoTime> starts;
  starts.reserve(stream.intervals.size() + 1);
  for (const RequestInterval* const interval : stream.intervals) starts.push_back(interval->from());
  starts.push_back(stage_.until);
  std::ranges::sort(starts);
  const auto unknown = static_cast<std::uint32_t>(std::ceil(rate * to_seconds(kRequestInterval)));
  // Half an interval allows for changes in the estimate of the client's clock.
  MonoTime due = stage_.from + kRequestInterval;
  for (const MonoTime start : starts) {
    for (; due + kRequestInterval / 2 < start; due += kRequestInterval) {
      unreported_.push_back({.service = {}, .node = {}, .from_mono_ns = to_ns(due), .unknown = unknown});
      stream.intervals.push_back(&unreported_.back());
    }
    due = start + kRequestInterval;
  }
}

std::vector<RequestCount> StageRequests::by_slot(UnknownRequests unknown) const {
  std::vector<RequestCount> slots(end_);
  for_each_since(0, [&](const Stream&, std::size_t slot, const RequestInterval& interval) {
    slots[slot] += requests_in(interval, unknown);
  });
  return slots;
}

GroupedRequests StageRequests::since(std::size_t from, UnknownRequests unknown) const {
  GroupedRequests all{{}, std::vector<RequestCount>(groups_.size()), std::vector<RequestCount>(totals_.sessions)};
  for_each_since(from, [&](const Stream& stream, std::size_t, const RequestInterval& interval) {
    all.groups[stream.group] += requests_in(interval, unknown);
    const std::vector<std::uint32_t>&ok = interval.ok_by_session, &failed = interval.failed_by_session;
    for (std::size_t i = 0; i < std::min(stream.sessions, ok.size()); ++i)
      all.sessions[stream.first_session + i] += {ok[i], 0};
    for (std::size_t i = 0; i < std::min(stream.sessions, failed.size()); ++i)
      all.sessions[stream.first_session + i] += {failed[i], failed[i]};
  });
  for (const RequestCount group : all.groups) all.total += group;
  return all;
}

std::set<std::string> StageRequests::clients_with_unknown(std::size_t from) const {
  std::set<std::string> nodes;
  for_each_since(from, [&](const Stream& stream, std::size_t, const RequestInterval& interval) {
    if (interval.unknown > 0) nodes.emplace(stream.node);
  });
  return nodes;
}

std::optional<Nanos> StageRequests::latency(std::size_t from, double share) const {
  RequestLatencies latencies;
  for_each_since(from, [&](const Stream&, std::size_t, const RequestInterval& interval) {
    if (!interval.latencies.empty()) latencies.merge(interval.latencies);
  });
  return latencies.percentile(share);
}

}  // namespace zq
