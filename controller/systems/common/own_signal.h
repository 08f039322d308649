// Checks of the user's own service, [[signal]] in a cluster file, as probes and what their answers mean.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "controller/systems/adapter.h"
#include "controller/systems/common/prometheus.h"

namespace zq {

class OwnSignal {
 public:
  OwnSignal(const Cluster& cluster, SignalSpec spec);

  [[nodiscard]] const std::string& name() const { return spec_.name; }
  // What the nodes that ask have to do, or kController.
  [[nodiscard]] std::vector<NodeProbe> probes() const;
  // What cannot be told is unknown: the service is not bad because a probe could not be made.
  std::vector<Sample> interpret(const Answer& answer);
  // Why it is not good, or not known, by who asked: "shop from b1: no connection in time".
  [[nodiscard]] std::map<NodeId, std::string> troubles() const;
  // Returns the nodes that cannot tell how the service is, and why: "shop: no such command".
  [[nodiscard]] std::map<NodeId, std::string> silent() const;
  // Returns the nodes that find the service bad, and why.
  [[nodiscard]] std::map<NodeId, std::string> bad() const;

 private:
  struct Reading {
    std::optional<double> ok{}, value{};
    std::string trouble{};  // empty: it is good
  };
  [[nodiscard]] NodeSet askers() const;
  // `query` is used if the signal queries Prometheus.
  [[nodiscard]] zonequake::Probe probe_of(NodeId node, const std::string& query) const;
  [[nodiscard]] Reading read(const zonequake::Observation& seen) const;
  [[nodiscard]] Reading read_http(const zonequake::Observation& seen) const;
  [[nodiscard]] Reading read_command(const zonequake::Observation& seen) const;
  [[nodiscard]] Reading read_query(const zonequake::Observation& seen) const;
  [[nodiscard]] Reading judge_value(std::string_view text) const;

  const Cluster& cluster_;
  const SignalSpec spec_;
  std::map<NodeId, Reading> newest_;
  std::map<NodeId, ScrapeTargets> targets_;
};

}  // namespace zq
