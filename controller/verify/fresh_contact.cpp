#include "controller/verify/fresh_contact.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "controller/plan/flatten.h"
#include "controller/verify/evidence.h"

namespace zq {
namespace {

// A busy process may read messages this long after they arrived.
constexpr Nanos kBacklog = std::chrono::seconds(2);
// A process that was paused reads its whole backlog at once. Two contacts this far apart are not from a backlog.
constexpr Nanos kContactsApart = std::chrono::seconds(2);

// The paths between node groups that no complete partition blocks.
class OpenPaths {
 public:
  explicit OpenPaths(const Plan& plan) : plan_(plan) {
    for (GroupId group = 0; group < plan.groups.size(); ++group) {
      for (const ScheduleEntry& entry : plan.schedules[plan.groups[group].front()].entries) {
        const bool egress = entry.direction == Direction::kEgress;
        closed_[{egress ? group : entry.peer, egress ? entry.peer : group}] = cut_windows(entry.segments);
      }
    }
  }

  // Returns whether a message could travel between the node groups, even relayed by others, at some time in `during`.
  [[nodiscard]] bool connect(GroupId from, GroupId to, const Window& during) const {
    // Addresses missing from the cluster file do not count as relays: leaks through them are what this check detects.
    const GroupId declared = plan_.external_ids.outside != 0 ? plan_.external_ids.outside : plan_.group_count();
    std::set<GroupId> reached{from};
    for (std::vector<GroupId> next{from}; !next.empty();) {
      const GroupId sender = next.back();
      next.pop_back();
      for (GroupId receiver = 0; receiver < declared; ++receiver) {
        if (is_open(sender, receiver, during) && reached.insert(receiver).second) {
          next.push_back(receiver);
        }
      }
    }
    return reached.contains(to);
  }

 private:
  [[nodiscard]] bool is_open(GroupId from, GroupId to, const Window& during) const {
    // No fault can block a path between two groups without agents. Treat it as closed, so that leaks over it are found.
    if (!plan_.has_agent(from) && !plan_.has_agent(to)) return false;
    const auto windows = closed_.find({from, to});
    return windows == closed_.end() || std::ranges::none_of(windows->second, [&](const Window& cut) {
             return cut.from <= during.from && during.until <= cut.until;
           });
  }

  const Plan& plan_;
  std::map<std::pair<GroupId, GroupId>, std::vector<Window>> closed_;
};

// Returns an exemption (traffic that faults spare) that may explain `contact` across a partition: it passed packets on
// both nodes, or covers all ports of an address, which may be that of a relay. Returns nullptr if there is none.
const Exemption* find_explanation(const Cluster& cluster, const Contact& contact,
                                  const std::map<NodeId, zonequake::EvidenceReply>& evidence) {
  for (std::uint32_t i = 0; i < cluster.exempt.size(); ++i) {
    const auto passed_on = [&](NodeId node) {
      const auto reply = evidence.find(node);
      return reply == evidence.end() || std::ranges::any_of(reply->second.exemptions(), [&](const auto& passed) {
               return passed.exemption() == i;
             });
    };
    const Exemption& exemption = cluster.exempt[i];
    const bool may_be_relay = exemption.prefix && exemption.port == 0;
    if (may_be_relay || (passed_on(contact.from) && passed_on(contact.to))) return &exemption;
  }
  return nullptr;
}

}  // namespace

Findings assess_contacts(const Plan& plan, const Cluster& cluster, MonoTime fault_at, const std::string& system,
                         const std::vector<Contact>& contacts,
                         const std::map<NodeId, zonequake::EvidenceReply>& evidence) {
  const OpenPaths paths(plan);
  std::map<std::pair<NodeId, NodeId>, MonoTime> first_across;
  Findings findings;
  for (const Contact& contact : contacts) {
    const Window during{contact.after - fault_at - kBacklog, contact.before - fault_at};
    const GroupId from = plan.schedules[contact.from].group;
    if (paths.connect(from, plan.schedules[contact.to].group, during)) continue;
    const MonoTime first = first_across.try_emplace({contact.from, contact.to}, contact.after).first->second;
    if (contact.after - first < kContactsApart) continue;
    const std::string text =
        fmt::format("{} on {} still received messages from {} at T+{}, across the partition", system,
                    cluster.nodes[contact.to].name, cluster.nodes[contact.from].name,
                    format_duration(std::chrono::floor<std::chrono::seconds>(contact.after - fault_at)));
    const std::string phase = phase_at(plan, contact.after - fault_at);
    const Exemption* const exemption = find_explanation(cluster, contact, evidence);
    if (exemption == nullptr) {
      findings.add({FindingCode::kPartitionLeak,
                    text + "; if a proxy relays them, list it as [[external]] in the cluster file",
                    {},
                    phase});
      break;
    }
    if (!findings.all().empty()) continue;
    findings.add({FindingCode::kTrafficLeftOut,
                  fmt::format("{}; the exemption of {} can explain that, because faults let exempt traffic pass", text,
                              exemption->to_string()),
                  {},
                  phase});
  }
  return findings;
}

}  // namespace zq
