#include "controller/verify/impairment_witness.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <set>
#include <string>
#include <tuple>

#include "agent/api/address_codec.h"
#include "agent/base/prefix_map.h"
#include "controller/plan/faults.h"

namespace zq {
namespace {

constexpr double kOffloadTolerance = 0.1;
// In addition to its burst, a rate-limit queue sends one whole GSO (offloaded) packet before it throttles.
constexpr double kLargestUnitBytes = 512 << 10;
constexpr double kRateTolerance = 0.1;

// Returns whether the rules `applied` to a shared address differ from an impairment planned to a node that has it.
bool misses_impairment(const Plan& plan, NodeId sender, const NodeSet& holders,
                       const std::vector<FaultSegment>& applied) {
  return !holders.contains(sender) && std::ranges::any_of(holders, [&](NodeId holder) {
    const auto requested = plan.schedules[sender].segments_for(Direction::kEgress, plan.schedules[holder].group);
    return requested != applied && std::ranges::count(requested, Treatment::kImpair, &FaultSegment::treatment) > 0;
  });
}

bool has_sent_to(const zonequake::EvidenceReply& reply, GroupId peer) {
  return std::ranges::any_of(reply.counters(), [&](const zonequake::GateCounter& counter) {
    return counter.direction() == zonequake::EGRESS && counter.group() == peer && counter.passed_packets() > 0;
  });
}

}  // namespace

Findings assess_offload(const Plan& plan, const std::vector<FaultEvidenceRecord>& evidence) {
  Findings findings;
  std::set<std::string> flagged_nodes;
  for (const FaultEvidenceRecord& record : evidence) {
    const zonequake::WindowEvidence& reported = record.reported;
    if (!record.impairs() || reported.impairment() >= plan.impairments.size()) continue;
    const double loss = plan.impairments[reported.impairment()].loss.expected();
    const auto draws = static_cast<double>(reported.impaired_packets());
    const double missed = static_cast<double>(reported.impaired_segments()) - draws;
    if (loss >= 1 || missed * loss < 1 || missed < kOffloadTolerance * draws) continue;
    if (!flagged_nodes.insert(record.node).second) continue;
    findings.add({FindingCode::kLossUnderOffload,
                  fmt::format("segmentation offload on {} merged {} packets into {} large ones, and the fault '{}' "
                              "dropped those large packets whole, which distorts the loss; {} on that node",
                              record.node, reported.impaired_segments(), reported.impaired_packets(), record.requested,
                              record.egress() ? "run `ip link set DEVICE gso_max_segs 1`"
                                              : "run `ethtool -K DEVICE gro off lro off`"),
                  record.node});
  }
  return findings;
}

Findings assess_shaping(const std::vector<FaultEvidenceRecord>& evidence, const std::vector<QueueRecord>& queues) {
  struct Input {
    std::uint64_t packets = 0;
    std::int64_t first_ns = std::numeric_limits<std::int64_t>::max(), last_ns = 0;
  };
  std::map<std::tuple<std::string, bool, std::uint32_t, std::uint32_t>, Input> inputs;
  for (const FaultEvidenceRecord& record : evidence) {
    const zonequake::WindowEvidence& reported = record.reported;
    if (reported.queued_segments() == 0) continue;
    Input& input = inputs[{record.node, record.egress(), reported.group(), reported.impairment()}];
    input.packets += reported.queued_segments();
    input.first_ns = std::min(input.first_ns, reported.first_impaired_mono_ns());
    input.last_ns = std::max(input.last_ns, reported.last_impaired_mono_ns());
  }
  Findings findings;
  for (const QueueRecord& queue : queues) {
    const zonequake::QueueEvidence& reported = queue.reported;
    const auto found = inputs.find({queue.node, queue.egress(), reported.group(), reported.impairment()});
    if (found == inputs.end()) continue;
    const Input& input = found->second;
    const double seconds = to_seconds(Nanos{input.last_ns - input.first_ns + reported.drain_ns()});
    const double allowed = (1 + kRateTolerance) * static_cast<double>(queue.rate_bps) / 8 * seconds +
                           static_cast<double>(reported.burst_bytes()) + kLargestUnitBytes;
    const bool too_fast = queue.rate_bps > 0 && static_cast<double>(reported.sent_bytes()) > allowed;
    if (reported.sent_packets() > 0 && !too_fast) continue;
    findings.add(
        {FindingCode::kQueueNotInForce,
         fmt::format("the queue for '{}' on {} did not work as requested: it received {} packets and sent {} bytes in "
                     "{:.1f} s",
                     queue.requested, queue.node, input.packets, reported.sent_bytes(), seconds),
         queue.node});
  }
  return findings;
}

Findings assess_shared_addresses(const Plan& plan, const Cluster& cluster, const SharedAddresses& shared,
                                 const std::map<NodeId, zonequake::EvidenceReply>& evidence) {
  std::map<IpAddress, NodeSet> senders;
  for (const auto& [node, reply] : evidence) {
    for (const zonequake::Unattributed& uplink : reply.unattributed()) {
      for (const auto& peer : uplink.undeclared_peers()) {
        const auto address = read_address(peer.address(), "external address");
        const auto holders = address ? shared.find(*address) : shared.end();
        if (holders == shared.end() || !misses_impairment(plan, node, holders->second, {})) continue;
        senders[*address].insert(node);
      }
    }
  }
  // For a shared address inside a declared subnet, the packet filter has only the whole subnet's counter.
  PrefixMap<GroupId> subnets;
  for (const MappedPrefix& entry : plan.address_map) {
    if (plan.is_external(entry.group) || shared.contains(entry.prefix.address())) {
      subnets.set(entry.prefix, entry.group);
    }
  }
  for (const auto& [address, holders] : shared) {
    const GroupId* const group = subnets.find(address);
    if (group == nullptr || !plan.is_external(*group)) continue;
    for (const auto& [node, reply] : evidence) {
      if (has_sent_to(reply, *group) &&
          misses_impairment(plan, node, holders, plan.schedules[node].segments_for(Direction::kEgress, *group))) {
        senders[address].insert(node);
      }
    }
  }
  Findings findings;
  for (const auto& [address, nodes] : senders) {
    findings.add({FindingCode::kTrafficNotReadable,
                  fmt::format("packets from {} to {} were not impaired, because {} share that "
                              "address; put those nodes on the same side of every fault, or list the address under "
                              "[[exempt]], which no fault affects",
                              list_nodes(cluster, nodes, kNodesShown), address.to_string(),
                              list_nodes(cluster, shared.at(address), kNodesShown))});
  }
  return findings;
}

}  // namespace zq
