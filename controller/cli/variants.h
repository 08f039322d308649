// The variants that `--variant` of `run` and `survive` compares.
#pragma once

#include <string>
#include <vector>

#include "controller/cli/testbed_arguments.h"

namespace zq {

// A cluster file, and the programs and recipe parameters of its testbed.
struct Variant {
  std::string name;     // empty in a command without --variant
  std::string cluster;  // as for --cluster
  TestbedArguments testbed;
};

// The command-line options --variant and --fail-on.
struct VariantArguments {
  std::vector<std::string> texts;
  std::string fail_on = "failure";

  void add_options(CLI::App& run);
  [[nodiscard]] bool given() const { return !texts.empty(); }
};

// Parses the arguments of --variant. Each variant starts from `clusters` (at most one) and `testbed`. Without
// arguments, it returns a nameless variant for each cluster. Fails with kInput.
Result<std::vector<Variant>> parse_variants(const std::vector<std::string>& arguments,
                                            const std::vector<std::string>& clusters, const TestbedArguments& testbed);

}  // namespace zq
