#include "results/records/queue_balance.h"

#include <fmt/format.h>

#include <map>
#include <tuple>

namespace zq {

std::string QueueBalance::to_string() const {
  std::string text = fmt::format("{}: {} enqueued {} {} sent", queue, given, balances() ? "=" : "but", sent);
  const auto add = [&](std::uint64_t packets, const char* what) {
    if (packets > 0) text += fmt::format(" + {} {}", packets, what);
  };
  add(dropped, "lost by the queue");
  add(excess, "over the rate");
  add(discarded, "discarded at its removal");
  add(held, "held");
  return text;
}

std::vector<QueueBalance> balance_queues(const std::vector<FaultEvidenceRecord>& evidence,
                                         const std::vector<QueueRecord>& queues) {
  using Key = std::tuple<std::string, bool, std::uint32_t, std::uint32_t>;
  std::map<Key, std::uint64_t> given;
  std::uint64_t total = 0;
  for (const FaultEvidenceRecord& record : evidence) {
    const zonequake::WindowEvidence& reported = record.reported;
    given[{record.node, record.egress(), reported.group(), reported.impairment()}] += reported.queued_segments();
    total += reported.queued_segments();
  }
  std::vector<QueueBalance> balances;
  if (total == 0) return balances;
  for (const QueueRecord& queue : queues) {
    const zonequake::QueueEvidence& reported = queue.reported;
    balances.push_back(
        {.queue = fmt::format("{} {} group {}: {}", queue.node, queue.egress() ? "egress to" : "ingress from",
                              reported.group(), queue.requested),
         .given = given[{queue.node, queue.egress(), reported.group(), reported.impairment()}],
         .sent = reported.sent_packets(),
         .dropped = reported.dropped_packets(),
         .excess = reported.excess_packets(),
         .discarded = reported.discarded_packets(),
         .held = reported.backlog_packets()});
  }
  return balances;
}

}  // namespace zq
