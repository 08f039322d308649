// The user's own metrics and alerts ([[signal]] in a cluster file): their queries and the resulting samples.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "controller/systems/adapter.h"
#include "controller/systems/common/alert_rules.h"
#include "controller/systems/common/prometheus.h"

namespace zq {

class OwnSignal final : public QuerySource {
 public:
  OwnSignal(const Cluster& cluster, SignalSpec spec);

  // Returns the queries for the nodes in `from`, or for kController if `from` is empty.
  [[nodiscard]] std::vector<NodeQuery> queries() const override;
  // Sets the faults, which decide whether an alert predates them or fires in a lost zone.
  void expect_faults(const FaultOutlook& faults) { alerts_.expect_faults(faults); }
  // Converts an answer to samples. If the query could not run, the result is unknown, not unhealthy.
  std::vector<Sample> interpret(const Answer& answer) override;
  [[nodiscard]] std::string trouble(NodeId node) const override;
  // Returns the querying nodes that have no result for the check, and why: "shop: no such command".
  [[nodiscard]] std::map<NodeId, std::string> silent() const;
  // Returns the querying nodes that find the service unhealthy, and why.
  [[nodiscard]] std::map<NodeId, std::string> unhealthy() const;
  // Describes AlertRules::stranded(), if there are any, in the same form.
  [[nodiscard]] std::map<NodeId, std::string> stranded_alerts() const;

 private:
  struct Reading {
    std::optional<double> ok{}, value{};
    std::string trouble{};  // empty if healthy
  };
  [[nodiscard]] NodeSet querying_nodes() const;
  // `promql` is used if the signal queries Prometheus.
  [[nodiscard]] zonequake::Query query_of(NodeId node, const std::string& promql) const;
  [[nodiscard]] Reading read(const zonequake::Observation& seen) const;
  [[nodiscard]] Reading read_http(const zonequake::Observation& seen) const;
  [[nodiscard]] Reading read_command(const zonequake::Observation& seen) const;
  [[nodiscard]] Reading read_query(const zonequake::Observation& seen) const;
  [[nodiscard]] Reading judge_value(std::string_view text) const;

  const Cluster& cluster_;
  const SignalSpec spec_;
  std::map<NodeId, Reading> newest_;
  std::map<NodeId, ScrapeTargets> targets_;
  AlertRules alerts_;
};

}  // namespace zq
