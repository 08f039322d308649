// Turns a recipe (the testbed's software) into restartable processes for each node, by filling in its placeholders.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "controller/platforms/testbed/recipe.h"
#include "controller/site/layout.h"
#include "controller/site/spawn.h"

namespace zq::testbed {

// A readiness check, which runs inside the network namespace `netns`.
struct ReadyCheck {
  std::string kind;
  std::vector<std::string> target;
  std::string contains;
  Nanos timeout{0};
  std::string netns;
};

// One process of a testbed, with all that is needed to start it again. The state file stores it, without `ready`.
struct Launch {
  std::string node;
  std::string name;
  std::string system;  // from the recipe; empty for agents and the WAN emulator
  SpawnRequest request;
  std::vector<std::pair<std::string, std::string>> files;  // written before every start
  std::optional<ReadyCheck> ready;
  std::vector<std::string> logs = {};  // the files that runs read: the output of a recipe's process, and its `logs`

  [[nodiscard]] std::string pid_file(const Layout& layout) const;
};

// Returns a Launch with its cgroup, directory, environment and log file set, but without a command.
Launch begin_launch(const Layout& layout, const std::string& node, const std::string& name, const std::string& cgroup);

// The node, and optionally the app, for one execution of a step. The command is expanded later, because it may use
// values that earlier steps capture.
struct StepTarget {
  const Node* node = nullptr;
  const AppSpec* app = nullptr;
};

// Plans every process of the recipe, in the recipe's order.
Result<std::vector<Launch>> plan_launches(const Recipe& recipe, const TemplateContext& context);
// Plans one agent process for each node that has an agent.
std::vector<Launch> plan_agents(const Cluster& cluster, const std::string& agent_binary);
// Returns the nodes (and apps) that a step runs on, in order.
Result<std::vector<StepTarget>> step_targets(const StepRecipe& step, const Cluster& cluster);
// Expands a step's command and environment for one target.
Result<SpawnRequest> plan_step(const StepRecipe& step, const StepTarget& target, TemplateContext context);
// Expands all steps with dummy captured values, to find errors before anything is started.
Status check_steps(const Recipe& recipe, const TemplateContext& context);
// Checks that the files in the recipe's [needs] exist. Returns kInput with the package to install.
Status check_needs(const Recipe& recipe, const std::string& bin_dir = {});
// Returns kInput if --bin-dir was given but that directory contains none of the recipe's programs.
Status check_bin_dir(const Recipe& recipe, TemplateContext context);
// Returns a hosts file with the nodes' addresses, followed by this machine's own entries.
[[nodiscard]] std::string hosts_text(const Cluster& cluster);
// Returns kInput if the recipe needs IPv4 and a node has no IPv4 address.
Status check_families(const Recipe& recipe, const Cluster& cluster);

void to_json(nlohmann::json& json, const Launch& launch);
void from_json(const nlohmann::json& json, Launch& launch);

}  // namespace zq::testbed
