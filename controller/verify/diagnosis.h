// Turns the agents' replies into the report of `zonequake agents doctor` on what each node supports. It does no I/O.
#pragma once

#include <string>
#include <vector>

#include "agent.pb.h"
#include "agent/base/error.h"
#include "controller/plan/addresses/address_map.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

struct NodeDiagnosis {
  std::string node;
  std::string address;  // the agent's address; empty without an agent
  std::string error;    // why the agent is unusable: no reply, wrong version or wrong node
  zonequake::DescribeReply reply;
  bool timed_out = false;  // no reply in time: the agent may be slow rather than down
  std::string zone = {};
  bool is_silent = false;                       // nothing answered at `address`, not even with a refusal
  std::vector<std::string> blocked_ports = {};  // see find_blocked_ports()
  bool needs_only_survive = false;              // it may lack what only other experiments need

  [[nodiscard]] bool needs(const std::string& name) const;  // a capability
  // Returns one message for each problem that prevents any run.
  [[nodiscard]] std::vector<std::string> obstacles() const;
  // Returns the problems that prevent any run, and the missing capabilities and ports that only some experiments need.
  [[nodiscard]] std::vector<std::string> problems() const;
};

// Returns all nodes' run-blocking problems, merging equal ones: "a1 is held by run x (also on 5 other nodes)".
[[nodiscard]] std::vector<std::string> common_obstacles(const std::vector<NodeDiagnosis>& nodes);

// Returns one diagnosis per node, in the cluster's order. `addresses` and `replies` are indexed by node.
[[nodiscard]] std::vector<NodeDiagnosis> diagnose(const Cluster& cluster, const std::vector<std::string>& addresses,
                                                  std::vector<Result<zonequake::DescribeReply>> replies);

// Returns each node's inventory (its agent's description of the machine), or null if the agent did not answer.
[[nodiscard]] Inventories reported_inventories(const std::vector<NodeDiagnosis>& nodes);

// Returns the root qdiscs in a dump of a node's network configuration, such as "veth0: fq_codel".
[[nodiscard]] std::vector<std::string> root_qdiscs(const std::string& dump);

// Renders the report as text. Nodes with identical results are listed together. `of_cluster` are the other problems.
[[nodiscard]] std::string render_diagnosis(const std::vector<NodeDiagnosis>& nodes,
                                           const std::vector<std::string>& of_cluster = {});
[[nodiscard]] std::string diagnosis_json(const std::vector<NodeDiagnosis>& nodes,
                                         const std::vector<std::string>& of_cluster = {});

}  // namespace zq
