// The testbed of a command that runs experiments: either already up, or created and removed by the command.
#pragma once

#include <CLI/CLI.hpp>
#include <cstdio>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "controller/cli/inputs.h"
#include "controller/testbed/testbed.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

// Holds a testbed, and removes it on destruction if it owns it.
class OwnedTestbed {
 public:
  OwnedTestbed() = default;
  OwnedTestbed(const OwnedTestbed&) = delete;
  OwnedTestbed& operator=(const OwnedTestbed&) = delete;
  ~OwnedTestbed();

  Testbed* get() { return testbed_.get(); }
  // Takes the testbed. It is removed later only if `owned` is true.
  void hold(std::unique_ptr<Testbed> testbed, bool owned);
  Status take_down();

 private:
  std::unique_ptr<Testbed> testbed_;
  bool owned_ = false;
};

// The command-line options --testbed, --keep, --agent, --bin-dir and --set.
struct TestbedArguments {
  bool make = false, keep = false;
  std::string agent = default_agent(), bin_dir;
  std::vector<std::string> settings = {};

  void add_options(CLI::App& command);
};

// Returns the cluster with the recipe's parameters overridden by `settings`, the KEY=VALUE arguments of --set.
Result<Cluster> with_parameters(Cluster cluster, const std::vector<std::string>& settings);

// Returns a function that prints each line to `out`, indented.
[[nodiscard]] std::function<void(const std::string&)> printing_to(std::FILE* out);

// Returns options that report each step to `print` and stop when the command is interrupted.
[[nodiscard]] TestbedOptions testbed_options(const TestbedArguments& arguments,
                                             const std::function<void(const std::string&)>& print);

// Validates the testbed options, and opens the running testbed unless one is to be created. Fails with kInput.
Status check_testbed(const TestbedArguments& arguments, const Cluster& cluster, OwnedTestbed& testbed);
// Creates the testbed. Fails like Testbed::up().
Status make_testbed(const TestbedArguments& arguments, const Cluster& cluster, OwnedTestbed& testbed,
                    const std::function<void(const std::string&)>& print);

}  // namespace zq
