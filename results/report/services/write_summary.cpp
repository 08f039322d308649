#include "results/report/services/write_summary.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/toml/hint.h"
#include "experiments/format/cluster/cluster.h"
#include "results/records/roles.h"
#include "results/records/rounded.h"
#include "results/verdict/services/writes.h"

namespace zq {
namespace {

constexpr std::size_t kWrongWritesShown = 10, kGroupsOfWritesShown = 4;

struct PlacedWrite {
  WriteFlaw flaw;
  const ServiceWrite* write;
  std::string period;   // "before the fault", "into the fault" or "after the heal"
  Nanos offset;         // from the edge of the period that those words name
  std::string zone;     // through which it was accepted; empty if unknown
  std::string leaders;  // "a1 and b1 both led redis"; empty if unknown
};

// That of the server, or else of the client. A balancer outside the zones hides it.
std::string zone_of_write(const RecordedRun& recorded, const ServiceWrite& write) {
  const std::string server = split_host_port(write.peer).value_or(HostPort{}).host;
  const auto is_server = [&](std::string_view address) { return address.substr(0, address.find('/')) == server; };
  std::string zone;
  for (const NodeRecord& node : recorded.nodes) {
    if (node.zone == kNeverLostZone) continue;
    if (std::ranges::any_of(split(node.addresses, ','), is_server)) return node.zone;
    if (node.name == write.node) zone = node.zone;
  }
  return zone;
}

std::string describe_leaders_at(const RecordedRun& recorded, MonoTime instant) {
  std::map<std::string, std::vector<std::string>> leaders;
  for (const HeldRole& role : roles_at(recorded.series, instant)) {
    if (role.instances == 0) leaders[role.subject].push_back(role.place);
  }
  std::vector<std::string> parts;
  for (const auto& [system, nodes] : leaders)
    parts.push_back(fmt::format("{} {}led {}", join_and(nodes), nodes.size() == 2 ? "both " : "", system));
  return join_and(parts);
}

std::vector<PlacedWrite> place_wrong_writes(const RecordedRun& recorded, const ServiceResult& result) {
  std::multimap<std::pair<std::string_view, std::string_view>, WriteFlaw> flaws;
  for (const WrongWrite& wrong : result.writes.wrong)
    flaws.emplace(std::pair<std::string_view, std::string_view>(wrong.unique, wrong.step), wrong.flaw);
  const std::int64_t healed = recorded.healed_mono_ns(), began = recorded.run.fault_mono_ns.value_or(healed);
  std::vector<PlacedWrite> all;
  for (const ServiceWrite& write : recorded.service_writes) {
    if (write.service != result.service.name) continue;
    const std::int64_t at = write.until_mono_ns;
    for (auto [flaw, last] = flaws.equal_range({write.unique, write.step}); flaw != last; ++flaw) {
      all.push_back({.flaw = flaw->second,
                     .write = &write,
                     .period = at < began    ? "before the fault"
                               : at < healed ? "into the fault"
                                             : "after the heal",
                     .offset = Nanos{std::abs(at - (at < healed ? began : healed))},
                     .zone = zone_of_write(recorded, write),
                     .leaders = describe_leaders_at(recorded, mono_from_ns(at))});
    }
  }
  return all;
}

// Returns a sentence for each period and set of leaders, in the order of time.
std::vector<std::string> describe_acceptance(const std::vector<PlacedWrite>& writes) {
  std::vector<std::vector<const PlacedWrite*>> groups;
  for (const PlacedWrite& placed : writes) {
    const auto is_alike = [&](const auto& group) {
      return group[0]->period == placed.period && group[0]->leaders == placed.leaders;
    };
    const auto group = std::ranges::find_if(groups, is_alike);
    (group == groups.end() ? groups.emplace_back() : *group).push_back(&placed);
  }
  std::vector<std::string> sentences;
  for (const auto& group : groups) {
    if (sentences.size() == kGroupsOfWritesShown) break;
    const auto [first, last] = std::ranges::minmax(group, {}, &PlacedWrite::offset);
    std::set<std::string> zones;
    for (const PlacedWrite* const placed : group) zones.insert(placed->zone);
    zones.erase("");
    const std::string from = rounded(first->offset), until = rounded(last->offset);
    const std::string who = group.size() == 1    ? (groups.size() == 1 ? "It was" : "1 of them was")
                            : groups.size() == 1 ? "All were"
                                                 : grouped(group.size()) + " of them were";
    std::string text =
        fmt::format("{} accepted {} {}", who, from == until ? from : from + " to " + until, first->period);
    if (!zones.empty()) text += ", through zone " + join_and({zones.begin(), zones.end()});
    if (!first->leaders.empty()) text += ", while " + first->leaders;
    sentences.push_back(std::move(text));
  }
  return sentences;
}

}  // namespace

WriteSummary summarize_writes(const RecordedRun& recorded, const ServiceResult& result) {
  const WriteResult& writes = result.writes;
  if (writes.wrong.empty()) {
    if (!result.service.checks_writes) return {};
    if (writes.unanswered > 0) return {"not readable", Style::kBad, describe_writes(result.service, writes)};
    const auto confirms_them = [&](const Check& check) {
      return check.question == Question::kWrites && check.subject == result.service.name && check.is_confirmed();
    };
    if (std::ranges::none_of(recorded.verdicts, confirms_them)) return {"unknown", Style::kWarning};
    return {"all " + grouped(writes.acknowledged), Style::kGood};
  }
  const std::size_t lost = writes.count(WriteFlaw::kLost);
  const bool is_only_out_of_reach = writes.count(WriteFlaw::kOutOfReach) == writes.wrong.size();
  WriteSummary summary{lost > 0               ? grouped(lost) + " lost"
                       : is_only_out_of_reach ? "out of reach"
                                              : grouped(writes.wrong.size()) + " wrong",
                       fails_by_writes(result.service, writes) ? Style::kBad : Style::kWarning,
                       describe_writes(result.service, writes)};
  if (!recorded.cuts.empty()) return summary;  // each cut has a sentence of its own
  // The other flaws often follow from the first.
  std::vector<PlacedWrite> first = place_wrong_writes(recorded, result);
  std::erase_if(first, [flaw = std::ranges::min(writes.wrong, {}, &WrongWrite::flaw).flaw](const PlacedWrite& placed) {
    return placed.flaw != flaw;
  });
  const std::vector<std::string> acceptance = describe_acceptance(first);
  summary.sentences.insert(summary.sentences.begin() + 1, acceptance.begin(), acceptance.end());
  return summary;
}

std::string render_wrong_writes(const RecordedRun& recorded, const ServiceResult& result, std::size_t width,
                                bool color) {
  const char* const flaw = result.writes.has_missing() ? " did not keep its writes" : " had wrong data";
  std::string text = styled(result.service.name + flaw, Style::kBad, color) + "\n";
  for (const std::string& sentence : summarize_writes(recorded, result).sentences)
    text += hanging("  ", sentence + ".", width);
  const std::vector<PlacedWrite> all = place_wrong_writes(recorded, result);
  Table table;
  for (const PlacedWrite& placed : std::span(all).first(std::min(all.size(), kWrongWritesShown))) {
    const ServiceWrite& write = *placed.write;
    const std::string& values = placed.flaw == WriteFlaw::kRepeated ? write.repeats : write.detail;
    table.add({{"write", values.empty() ? write.unique : to_plain_text(values)},
               {"flaw", std::string(to_string(placed.flaw))},
               {"accepted", rounded(placed.offset) + " " + placed.period},
               {"client", write.node.empty() ? "controller" : write.node}});
  }
  text += "\n" + table.render(width, color);
  if (all.size() > kWrongWritesShown)
    text += fmt::format("  and {} more; --json lists all\n", grouped(all.size() - kWrongWritesShown));
  return text;
}

nlohmann::json wrong_writes_json(const RecordedRun& recorded, const ServiceResult& result) {
  nlohmann::json list = nlohmann::json::array();
  for (const PlacedWrite& placed : place_wrong_writes(recorded, result)) {
    const ServiceWrite& write = *placed.write;
    list.push_back({{"service", write.service},
                    {"step", write.step},
                    {"unique", write.unique},
                    {"flaw", to_string(placed.flaw)},
                    {"values", placed.flaw == WriteFlaw::kRepeated ? write.repeats : write.detail},
                    {"accepted_mono_ns", write.until_mono_ns},
                    {"period", placed.period},
                    {"client", write.node},
                    {"zone", placed.zone},
                    {"leaders", placed.leaders}});
  }
  return list;
}

}  // namespace zq
