// Counts the packets that bypassed the faults because of an exemption. It does no I/O.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "agent.pb.h"
#include "experiments/format/cluster/cluster.h"
#include "results/records/findings.h"
#include "results/records/scope.h"

namespace zq {

class ExemptedTraffic {
 public:
  void add(const std::string& node, const zonequake::EvidenceReply& reply);

  // Returns a line for each exemption that was used: "exemption for tcp port 22 (SSH): 48 packets passed on a1, b1".
  [[nodiscard]] std::vector<std::string> lines(const Cluster& cluster) const;
  // Returns those of the cluster file's exemptions that were used.
  [[nodiscard]] std::vector<UsedExemption> used(const Cluster& cluster) const;
  // Returns a finding if a run spared suspects, which are among the cluster's exemptions, and no packet used any.
  [[nodiscard]] Findings assess_spared(const Cluster& cluster, const std::vector<Exemption>& spared) const;

 private:
  struct ExemptTraffic {
    std::uint64_t packets = 0;
    std::vector<std::string> nodes;
  };
  std::map<std::uint32_t, ExemptTraffic> passed_;  // by index in Cluster::exempt
};

}  // namespace zq
