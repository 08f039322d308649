// The variants that `zonequake run --variant` compares.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "controller/cli/testbed_arguments.h"

namespace zq {

// The label with the name of a run's variant.
inline constexpr const char* kVariantLabel = "variant";

// A cluster file, and the programs and recipe parameters of its testbed.
struct Variant {
  std::string name;     // empty in a command without --variant
  std::string cluster;  // as for --cluster
  TestbedArguments testbed;
  std::string hash = {};  // of the programs and parameters, so that --resume ignores other builds

  // Returns the labels of its runs: `others`, and the name and hash if it has a name.
  [[nodiscard]] std::map<std::string, std::string> labels_with(std::map<std::string, std::string> others) const;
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

// Validates a named variant's programs and parameters, so that a mistake shows before the first run.
Status check_variant(const Variant& variant, const Cluster& cluster);

}  // namespace zq
