// What a verdict covers, and what it leaves open.
#pragma once

#include <map>
#include <span>

#include "results/records/findings.h"
#include "results/report/services/service_summary.h"

namespace zq {

struct VerdictScope {
  std::string tested = {};  // only for a series: what was lost, for how long, and at which rate
  std::vector<std::string> never_lost = {}, not_checked = {};
  // By service, the share of the requests from inside the affected zone that succeeded. They do not count.
  std::map<std::string, double> served_inside = {};
  std::vector<std::string> not_judged = {};  // only for a series: what discovery has left out, and why
  std::vector<std::string> blocked = {};     // the calls to the outside that a sandbox refused
  std::vector<std::string> held = {};        // only for a series: what each lost zone had, and who chose that

  // Returns whether of() takes the findings with this code.
  [[nodiscard]] static bool shows(FindingCode code) {
    return code == FindingCode::kNeverLost || code == FindingCode::kCallBlocked;
  }
  [[nodiscard]] static VerdictScope of(const Findings& findings, std::span<const ServiceSummary> services);
  // Adds that of another run. The worst share stays.
  void merge(const VerdictScope& other);
  // Returns up to seven sentences, such as "Never lost: proxy-1; 10.0.0.2 (resolver)".
  [[nodiscard]] std::vector<std::string> lines() const;
};

}  // namespace zq
