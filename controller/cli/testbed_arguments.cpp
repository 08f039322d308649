#include "controller/cli/testbed_arguments.h"

#include <fmt/format.h>
#include <unistd.h>

#include <cstdio>
#include <filesystem>
#include <utility>

#include "controller/cli/interrupt.h"
#include "controller/cli/terminal.h"

namespace zq {

OwnedTestbed::~OwnedTestbed() {
  if (Status down = take_down(); !down) fmt::print(stderr, "zonequake: {}\n", down.error().message);
}

void OwnedTestbed::hold(std::unique_ptr<Testbed> testbed, bool owned) {
  testbed_ = std::move(testbed);
  owned_ = owned;
}

Status OwnedTestbed::take_down() { return std::exchange(owned_, false) ? testbed_->down() : Status{}; }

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

std::function<void(const std::string&)> printing_to(std::FILE* out) {
  return [out](const std::string& line) { print_now(out, "  " + line + "\n"); };
}

TestbedOptions testbed_options(const TestbedArguments& arguments,
                               const std::function<void(const std::string&)>& print) {
  TestbedOptions options;
  options.agent_binary = std::filesystem::absolute(arguments.agent).string();
  options.bin_dir = arguments.bin_dir;
  options.progress = print;
  options.stop = interrupt_token();
  return options;
}

Status check_testbed(const TestbedArguments& arguments, const Cluster& cluster, OwnedTestbed& testbed) {
  if (!arguments.make) {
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
    testbed.hold(std::move(running), false);
    return {};
  }
  if (!cluster.testbed) {
    return fail(ErrorCode::kInput,
                "{}: --testbed needs a [testbed] table in the cluster file, with a recipe (the file that lists the "
                "processes to start)",
                cluster.path);
  }
  if (::geteuid() != 0) return fail(ErrorCode::kInput, "--testbed requires root; try sudo");
  ZQ_RETURN_IF_ERROR(find_agent(arguments.agent));
  return {};
}

Status make_testbed(const TestbedArguments& arguments, const Cluster& cluster, OwnedTestbed& testbed,
                    const std::function<void(const std::string&)>& print) {
  ZQ_TRY(const Cluster configured, with_parameters(cluster, arguments.settings));
  ZQ_TRY(Testbed up, Testbed::up(configured, testbed_options(arguments, print)));
  testbed.hold(std::make_unique<Testbed>(std::move(up)), !arguments.keep);
  return {};
}

}  // namespace zq
