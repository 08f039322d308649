// A testbed of two nodes in which tests can crash the controller, or one node with its agent and guardian.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "agent/os/file.h"
#include "tests/e2e/crash/cell.h"
#include "tests/e2e/crash/memory_group.h"
#include "tests/e2e/crash/tap.h"
#include "tests/e2e/crash/witness.h"
#include "tests/support/agent_process.h"
#include "tests/support/disk.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {

// Returns the guardian of the agent whose state is below the folder, or 0.
[[nodiscard]] pid_t find_guardian(const std::string& folder);

class StruckCluster {
 public:
  StruckCluster();
  StruckCluster(const StruckCluster&) = delete;
  StruckCluster& operator=(const StruckCluster&) = delete;
  ~StruckCluster();

  // Begins a run, whose controller is the one that is struck from then on.
  Running& run(const std::string& experiment, const std::vector<std::string>& more = {});

  // Returns once it has happened. A guardian only needs the disk when it has to restore processes,
  // so that a disk that fails is the agent's, and the agent is killed.
  void strike(Blow blow, Victim victim);
  // Continues stopped processes, repairs the disks, and starts the agent if it is dead.
  void recover();
  [[nodiscard]] pid_t process_of(Victim victim) const;  // 0 = there is none that lives

  [[nodiscard]] Tap& tap() { return *tap_; }
  [[nodiscard]] std::string db() const { return results_->path() + "/results.db"; }
  // Tells whether the struck agent's audit log has the command.
  [[nodiscard]] bool agent_has_done(const std::string& command) const;
  [[nodiscard]] std::string agent_log() const { return read_file(folder_ + "/agent.log").value_or(""); }

  // Dumps links, addresses, routes, queues, filters and programs of both nodes.
  [[nodiscard]] std::string network() const;
  // Lists the processes of both nodes, with those that are stopped or frozen.
  [[nodiscard]] std::string processes() const;
  [[nodiscard]] std::unique_ptr<Witness> call_witness() const;

  // Takes everything down and returns leftovers, including programs that the kernel still holds.
  std::vector<std::string> take_down();

 private:
  struct Node {
    std::string name, address;
    test::TestNetns netns;
  };

  void start_agent();
  void lose_power(std::vector<pid_t> processes, test::Disk& disk) const;
  void renew_devices() const;
  [[nodiscard]] ProcessCgroup cgroup_of_node(const std::string& node) const;

  const Workspace work_;
  const std::string folder_;
  const std::string cluster_file_;  // names the tap as b1's agent; its testbed is up
  const MemoryGroup agents_, controllers_;
  std::optional<test::Disk> state_, results_;
  const Node a_, b_;
  std::vector<pid_t> stopped_;
  std::unique_ptr<test::Child> agent_;
  std::unique_ptr<Tap> tap_;
  std::unique_ptr<Running> controller_;
};

}  // namespace zq::e2e
