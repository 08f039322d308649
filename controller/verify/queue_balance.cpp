#include "controller/verify/queue_balance.h"

#include <fmt/format.h>

#include <map>
#include <tuple>

namespace zq {

std::string QueueBalance::to_string() const {
  std::string text =
      fmt::format("{}: {} given {} {} sent", queue, given, balances() ? "=" : "but", sent);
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
  for (const FaultEvidenceRecord& one : evidence) {
    const zonequake::WindowEvidence& told = one.told;
    given[{one.node, one.egress(), told.group(), told.impairment()}] += told.queued_segments();
    total += told.queued_segments();
  }
  std::vector<QueueBalance> balances;
  if (total == 0) return balances;
  for (const QueueRecord& one : queues) {
    const zonequake::QueueEvidence& told = one.told;
    balances.push_back(
        {.queue = fmt::format("{} {} group {}: {}", one.node,
                              one.egress() ? "egress to" : "ingress from", told.group(), one.asked),
         .given = given[{one.node, one.egress(), told.group(), told.impairment()}],
         .sent = told.sent_packets(),
         .dropped = told.dropped_packets(),
         .excess = told.excess_packets(),
         .discarded = told.discarded_packets(),
         .held = told.backlog_packets()});
  }
  return balances;
}

}  // namespace zq
