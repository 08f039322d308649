#include "controller/cli/testbed_arguments.h"

#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <utility>

#include "controller/cli/terminal.h"
#include "controller/run/offline_plan.h"
#include "results/report/table.h"

namespace zq {

void TestbedArguments::add_options(CLI::App& command) {
  command.add_flag("--testbed", make,
                   "Create the cluster on this machine first and remove it afterwards; requires root");
  command.add_flag("--keep", keep, "With --testbed: leave the cluster up afterwards");
  command.add_option("--agent", agent, "With --testbed: path of the agent binary (default: next to zonequake)");
  command.add_option("--bin-dir", bin_dir,
                     "With --testbed: a directory with another version of the programs that the testbed runs");
  command.add_option("--set", settings, "With --testbed: KEY=VALUE for a parameter of the recipe; may be repeated")
      ->allow_extra_args(false)
      ->needs("--testbed");
}

Result<Cluster> with_parameters(Cluster cluster, const std::vector<std::string>& settings) {
  for (const std::string& setting : settings) {
    const std::size_t equals = setting.find('=');
    if (equals == std::string::npos) {
      return fail(ErrorCode::kInput, "cannot use --set {}: it has no value; write KEY=VALUE", setting);
    }
    if (cluster.testbed) cluster.testbed->parameters[setting.substr(0, equals)] = setting.substr(equals + 1);
  }
  return cluster;
}

PrintLine printing_to(std::FILE* out) {
  return [out](const std::string& line) { print_now(out, hanging("  ", line, terminal_width(::fileno(out)))); };
}

Result<std::unique_ptr<ClusterTarget>> open_target(const TestbedArguments& arguments, const Cluster& cluster) {
  using Lifetime = ClusterTarget::Lifetime;
  ZQ_RETURN_IF_ERROR(check_systems(cluster));
  TestbedOptions options;
  options.agent_binary = std::filesystem::absolute(arguments.agent).string();
  options.bin_dir = arguments.bin_dir;
  // Without a recipe, a testbed needs no --testbed.
  const bool starts_project = cluster.testbed && !cluster.has_recipe() && !Testbed::open(cluster);
  if (!arguments.make && !starts_project) {
    ZQ_TRY(std::unique_ptr<Testbed> running, running_testbed(cluster, "add --testbed to create it for this run, or "));
    if (running) ZQ_RETURN_IF_ERROR(running->check_environment(cluster));
    std::error_code missing;
    if (!arguments.bin_dir.empty() &&
        !(running && std::filesystem::equivalent(arguments.bin_dir, running->bin_dir(), missing))) {
      return fail(
          ErrorCode::kInput,
          "cannot use --bin-dir {}: the testbed is already running other programs; pass the option to `zonequake "
          "testbed up`, or add --testbed",
          arguments.bin_dir);
    }
    return ClusterTarget::open(cluster, Lifetime::kExisting, options, std::move(running));
  }
  if (!cluster.testbed) {
    return fail(ErrorCode::kInput,
                "{}: --testbed needs a [testbed] table in the cluster file, with a recipe (the file that lists the "
                "processes to start)",
                cluster.path);
  }
  if (arguments.make && ::geteuid() != 0) return fail(ErrorCode::kInput, "--testbed requires root; try sudo");
  ZQ_RETURN_IF_ERROR(find_agent(arguments.agent));
  ZQ_TRY(Cluster configured, with_parameters(cluster, arguments.settings));
  return ClusterTarget::open(std::move(configured), arguments.keep ? Lifetime::kKept : Lifetime::kTemporary, options,
                             nullptr);
}

}  // namespace zq
