// A testbed is a cluster on this machine: the regions, zones and nodes of a cluster file as network namespaces, running
// the processes of a recipe. Its state is in /run/zonequake/testbed/NAME. It outlives the command that started it,
// until down() removes it completely. The nodes can also be the containers of a Compose project; see project.h.
#pragma once

#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "controller/site/site.h"
#include "experiments/format/cluster/cluster.h"
#include "results/records/setup.h"

namespace zq {

struct TestbedOptions {
  std::string agent_binary;                          // absolute path of zonequake-agent
  std::string bin_dir;                               // searched first for the recipe's {bin:NAME}; may be empty
  std::function<void(const std::string&)> progress;  // receives progress messages; may be null
  std::stop_token stop;                              // makes up() tear down and return kCancelled
  // A failed up() keeps the logs in a new directory below this one, unless this is empty.
  std::string failure_logs = "/var/tmp";
  // The testbed of a Compose project ends with the object that up() returns, or else with remove_abandoned_testbeds().
  bool is_temporary = false;
  // The user has agreed to what no sandbox contains. Without it, up() starts no copy that has such a part.
  bool has_consent = false;
};

class Testbed final : public Site {
 public:
  // Creates the testbed and waits until every process is ready and the recipe's steps are done. Tears it down again on
  // error. Returns kExists if a testbed with this name is already up.
  static Result<Testbed> up(const Cluster& cluster, const TestbedOptions& options);
  // Validates the cluster, its recipe and the options like up(), but changes nothing. Returns its future setup().
  static Result<RunSetup> check(const Cluster& cluster, const TestbedOptions& options);
  // Opens the cluster's running testbed. Returns kNotFound if there is none and kRefused if it is incomplete.
  // Thaws the disks of dead agents.
  static Result<Testbed> open(const Cluster& cluster);
  static Result<Testbed> open(const std::string& name);
  // Restarts dead processes and runs the recipe's [[before_run]] steps, so that a run is not affected by the previous
  // one. Reserves the testbed until this object is destroyed. Returns kExists if another process has reserved it.
  Status prepare_run(const Cluster& cluster, const TestbedOptions& options);

  Testbed(Testbed&&) noexcept;
  Testbed& operator=(Testbed&&) noexcept;
  ~Testbed() override;  // leaves the testbed up, unless it is temporary

  [[nodiscard]] bool is_testbed() const override { return true; }
  [[nodiscard]] std::string node_dir(const std::string& node) const override;
  [[nodiscard]] std::string cluster_data() const override;
  [[nodiscard]] std::string disk(const std::string& node) const override;
  [[nodiscard]] std::string netns(const std::string& node) const override;
  [[nodiscard]] std::string agent_endpoint(const std::string& node) const override;
  Status kill(const std::vector<std::string>& nodes) override;
  void expect_kill(const std::vector<std::string>& nodes) override;
  Status restart(const std::vector<std::string>& nodes) override;
  [[nodiscard]] Result<std::vector<ProcessInfo>> status() const override;
  [[nodiscard]] Status environment_alive() const override;
  [[nodiscard]] std::optional<Nanos> cpu_wait() const override;

  // Returns the recipe, parameters and programs as up() found them.
  [[nodiscard]] const RunSetup& setup() const;
  // Returns the TestbedOptions::bin_dir that was given to up(), which prepare_run() also uses.
  [[nodiscard]] const std::string& bin_dir() const;

  // Returns one line for each emulated WAN link of the testbed.
  [[nodiscard]] Result<std::vector<std::string>> environment() const;
  // Like environment_alive(), but also returns kRefused if the cluster file's links or Compose project differ from the
  // testbed's.
  [[nodiscard]] Status check_environment(const Cluster& cluster) const;

  // Runs a command in a node's network namespace on the caller's terminal and returns its exit code.
  Result<int> exec(const std::string& node, const std::vector<std::string>& argv) const;

  // Returns the PID of another process that has reserved the testbed.
  [[nodiscard]] std::optional<int> other_user() const;
  // Removes processes, mounts, namespaces, cgroups and files. Idempotent.
  Status down();
  // Like down(), but needs only the name, for when the cluster file is gone or up() was interrupted.
  static Status down_by_name(const std::string& name);

 private:
  struct Impl;
  explicit Testbed(std::unique_ptr<Impl> impl);
  // Mounts the node's disk if it is off. Returns false if the witness contradicts the power failure.
  Result<bool> power_on(const std::string& node);

  std::unique_ptr<Impl> impl_;
};

// Returns the names of the existing testbeds.
[[nodiscard]] std::vector<std::string> testbed_names();
// Removes the temporary testbeds whose commands have died, and returns a line about each.
std::vector<std::string> remove_abandoned_testbeds();
// Returns kRefused if another process has a run on the testbed.
Status check_testbed_unused(const std::string& name);

}  // namespace zq
