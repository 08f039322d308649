#include "controller/verify/exempted.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "controller/plan/faults.h"

namespace zq {
namespace {

constexpr std::size_t kExemptingNodesShown = 6;

}  // namespace

void ExemptedTraffic::add(const std::string& node, const zonequake::EvidenceReply& reply) {
  for (const zonequake::ExemptionEvidence& reported : reply.exemptions()) {
    ExemptTraffic& passed = passed_[reported.exemption()];
    passed.packets += reported.packets();
    passed.nodes.push_back(node);
  }
}

std::vector<UsedExemption> ExemptedTraffic::used(const Cluster& cluster) const {
  std::vector<UsedExemption> all;
  for (const auto& [place, passed] : passed_) {
    if (place < cluster.exempt.size() && passed.packets > 0) all.push_back({cluster.exempt[place], passed.nodes});
  }
  return all;
}

Findings ExemptedTraffic::assess_spared(const Cluster& cluster, const std::vector<Exemption>& spared) const {
  std::set<std::string> texts;
  for (const Exemption& exemption : spared) texts.insert(exemption.to_string());
  const auto is_spared = [&](const Exemption& exemption) { return texts.contains(exemption.to_string()); };
  if (spared.empty() || std::ranges::any_of(used(cluster), is_spared, &UsedExemption::exemption)) return {};
  Findings findings;
  findings.add({FindingCode::kNothingSpared, fmt::format("no packet used the spared {}", fmt::join(texts, " or "))});
  return findings;
}

std::vector<std::string> ExemptedTraffic::lines(const Cluster& cluster) const {
  std::vector<std::string> lines;
  for (const auto& [place, passed] : passed_) {
    lines.push_back(fmt::format("exemption for {}: {} packets passed on {}",
                                place < cluster.exempt.size() ? cluster.exempt[place].to_string()
                                                              : "the controller's connections to its agents",
                                passed.packets, list_names(passed.nodes, kExemptingNodesShown)));
  }
  return lines;
}

}  // namespace zq
