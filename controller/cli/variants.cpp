#include "controller/cli/variants.h"

#include <algorithm>
#include <filesystem>

#include "agent/base/text.h"
#include "controller/systems/built_in_clusters.h"

namespace zq {
namespace {

// Adds `what`, which is a directory of programs, a recipe parameter or a cluster, to the variant.
Status add_to_variant(Variant& variant, const std::string& what) {
  std::error_code error;
  const bool exists = std::filesystem::exists(what, error);
  const bool is_directory = std::filesystem::is_directory(what, error);
  const bool is_parameter = !exists && what.find('=') != std::string::npos;
  if (!exists && !is_parameter && !built_in_clusters().contains(what)) {
    return fail(ErrorCode::kInput, "'{}' does not exist; give a directory of programs, a cluster file or KEY=VALUE",
                what);
  }
  if ((is_directory || is_parameter) && !variant.testbed.make)
    return fail(ErrorCode::kInput, "programs and parameters need a new testbed; add --testbed");
  if (is_parameter) {
    variant.testbed.settings.push_back(what);
    return {};
  }
  std::string& place = is_directory ? variant.testbed.bin_dir : variant.cluster;
  if (!place.empty()) return fail(ErrorCode::kInput, "the variant already has {}; use another name", place);
  place = what;
  return {};
}

}  // namespace

void VariantArguments::add_options(CLI::App& run) {
  run.add_option(
         "--variant", texts,
         "Compare two or more variants, baseline first. WHAT is a directory of programs, a recipe parameter "
         "KEY=VALUE, or a cluster file; repeat a NAME to combine them. The variants take turns until each has "
         "--repeat usable runs (10 is a good number). The exit code and the result files are those of the comparison")
      ->option_text("NAME=WHAT")
      ->allow_extra_args(false);
  if (CLI::Option* const keep = run.get_option_no_throw("--keep")) keep->excludes("--variant");
  run.add_option(
         "--fail-on", fail_on,
         "With --variant: 'regression' exits with 1 only on a regression; 'failure' (default) also if a run of the "
         "last variant failed")
      ->check(CLI::IsMember({"regression", "failure"}))
      ->option_text("WHAT")
      ->needs("--variant");
}

Result<std::vector<Variant>> parse_variants(const std::vector<std::string>& arguments,
                                            const std::vector<std::string>& clusters, const TestbedArguments& testbed) {
  std::vector<Variant> variants;
  if (arguments.empty()) {
    for (const std::string& cluster : clusters) variants.push_back({"", cluster, testbed});
    return variants;
  }
  for (const std::string& argument : arguments) {
    const std::string name = argument.substr(0, argument.find('='));
    // A forgotten name must not compare the unchanged cluster with itself.
    if (name == argument || name.empty() || !std::ranges::all_of(name, is_name_character)) {
      return fail(ErrorCode::kInput,
                  "cannot use --variant {}: it does not begin with a name of letters, digits and "
                  "\".-_\"; write NAME=DIRECTORY, NAME=CLUSTER or NAME=KEY=VALUE",
                  argument);
    }
    auto variant = std::ranges::find(variants, name, &Variant::name);
    if (variant == variants.end()) {
      variant = variants.insert(variant, {name, "", testbed});
      variant->testbed.bin_dir.clear();
    }
    const Status added = add_to_variant(*variant, argument.substr(name.size() + 1));
    if (!added) return fail(ErrorCode::kInput, "cannot use --variant {}: {}", argument, added.error().message);
  }
  if (variants.size() < 2)
    return fail(ErrorCode::kInput, "cannot compare one variant; add a --variant with another name");
  for (Variant& variant : variants) {
    if (clusters.size() > 1 || (variant.cluster.empty() && clusters.empty())) {
      return fail(ErrorCode::kInput, "cannot choose the cluster of the variant {}; pass exactly one --cluster",
                  variant.name);
    }
    if (variant.cluster.empty()) variant.cluster = clusters.front();
    if (variant.testbed.bin_dir.empty()) variant.testbed.bin_dir = testbed.bin_dir;
  }
  return variants;
}

}  // namespace zq
