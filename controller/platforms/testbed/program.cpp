#include "controller/platforms/testbed/program.h"

#include <fmt/ranges.h>
#include <unistd.h>

#include <map>
#include <nlohmann/json.hpp>
#include <set>

#include "agent/os/file.h"
#include "agent/toml/hint.h"
#include "controller/site/files.h"

namespace zq::testbed {
namespace {

Result<std::vector<std::string>> expand_all(const std::vector<TemplateText>& texts, const TemplateContext& context) {
  std::vector<std::string> out;
  for (const TemplateText& text : texts) {
    ZQ_TRY(out.emplace_back(), expand(text, context));
  }
  return out;
}

Result<std::vector<std::pair<std::string, std::string>>> expand_pairs(const TemplatePairs& pairs,
                                                                      const TemplateContext& context) {
  std::vector<std::pair<std::string, std::string>> out;
  for (const auto& [name, value] : pairs) {
    ZQ_TRY(std::string expanded_name, expand(name, context));
    ZQ_TRY(std::string expanded_value, expand(value, context));
    out.emplace_back(std::move(expanded_name), std::move(expanded_value));
  }
  return out;
}

std::vector<std::string> usual_environment(const std::string& home) {
  return {"PATH=/usr/local/sbin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=" + home, "LC_ALL=C.UTF-8"};
}

Result<std::vector<std::string>> environment(const TemplatePairs& pairs, const std::string& home,
                                             const TemplateContext& context) {
  std::vector<std::string> env = usual_environment(home);
  ZQ_TRY(const auto more, expand_pairs(pairs, context));
  for (const auto& [name, value] : more) {
    const std::string prefix = name + "=";
    std::erase_if(env, [&](const std::string& earlier) { return earlier.starts_with(prefix); });
    env.push_back(prefix + value);
  }
  return env;
}

// Wraps the command in `unshare` for the requested namespaces, and in a shell that runs the set-up lines first.
std::vector<std::string> wrap(const ProcessRecipe& process, const std::string& node,
                              const std::vector<std::string>& setup, std::vector<std::string> command) {
  std::vector<std::string> argv;
  // The loop is in the process's cgroup, so a fault that kills the process also ends the loop.
  if (process.restart) {
    argv = {"/bin/sh", "-c", R"(while :; do "$@"; echo "$0 exited with $?"; sleep 1; done)", process.name};
  }
  if (process.own_mounts || process.own_hostname) argv.emplace_back("/usr/bin/unshare");
  if (process.own_mounts) {
    argv.insert(argv.end(), {"--mount", "--propagation", "private"});
  }
  if (process.own_hostname) argv.emplace_back("--uts");
  if (process.own_pids) {
    argv.insert(argv.end(), {"--pid", "--fork", "--kill-child", "--mount-proc"});
  }
  if (!setup.empty() || process.own_hostname) {
    std::string script = "set -e\n";
    if (process.own_hostname) script += "hostname " + node + "\n";
    for (const std::string& line : setup) script += line + "\n";
    argv.insert(argv.end(), {"/bin/sh", "-c", script + "exec \"$@\"", process.name});
  }
  argv.insert(argv.end(), command.begin(), command.end());
  return argv;
}

Result<Launch> plan_launch(const ProcessRecipe& process, const std::string& node, const TemplateContext& context) {
  const Layout layout{context.cluster->testbed_name()};
  Launch launch = begin_launch(layout, node, process.name, layout.node_cgroup(node) + "/" + process.name);
  launch.system = process.system;
  ZQ_TRY(const auto setup, expand_all(process.setup, context));
  ZQ_TRY(auto command, expand_all(process.command, context));
  launch.request.argv = wrap(process, node, setup, std::move(command));
  ZQ_TRY(launch.request.env, environment(process.env, launch.request.directory, context));
  launch.request.netns = layout.node_netns(node);
  ZQ_TRY(launch.files, expand_pairs(process.files, context));
  ZQ_TRY(launch.logs, expand_all(process.logs, context));
  launch.logs.push_back(launch.request.output);
  if (process.ready) {
    const ReadyRecipe& ready = *process.ready;
    launch.ready = ReadyCheck{ready.kind, {}, "", ready.timeout, launch.request.netns};
    ZQ_TRY(launch.ready->target, expand_all(ready.target, context));
    if (ready.contains) {
      ZQ_TRY(launch.ready->contains, expand(*ready.contains, context));
    }
  }
  return launch;
}

// An agent that reads a log on a stalled disk would hang, and a power failure would erase the evidence.
Status check_logs_off_disk(const ProcessRecipe& process, const Launch& launch, const Cluster& cluster) {
  const std::string disk = Layout{cluster.testbed_name()}.node_data_dir(launch.node) + "/";
  for (const std::string& log : launch.logs) {
    if (!log.starts_with(disk)) continue;
    return fail(ErrorCode::kInput, "{}: cannot follow the log {}: it is on the node's disk; write it to {{dir}}",
                process.position.to_string(), log);
  }
  return {};
}

}  // namespace

std::string Launch::pid_file(const Layout& layout) const { return layout.node_dir(node) + "/" + name + ".pid"; }

Launch begin_launch(const Layout& layout, const std::string& node, const std::string& name, const std::string& cgroup) {
  Launch launch;
  launch.node = node;
  launch.name = name;
  launch.request.cgroup = cgroup;
  launch.request.etc = layout.etc_dir();
  launch.request.directory = layout.node_dir(node);
  launch.request.env = usual_environment(launch.request.directory);
  launch.request.output = launch.request.errors = fmt::format("{}/{}.log", launch.request.directory, name);
  return launch;
}

Result<std::vector<Launch>> plan_launches(const Recipe& recipe, const TemplateContext& context) {
  std::vector<Launch> launches;
  for (const ProcessRecipe& process : recipe.processes) {
    if (process.on_core) {
      ZQ_TRY(launches.emplace_back(), plan_launch(process, kCoreNode, context));
      continue;
    }
    ZQ_TRY(const NodeSet nodes, process.on.resolve(*context.cluster, {}, nullptr));
    for (const NodeId id : nodes) {
      const Node& node = context.cluster->nodes[id];
      ZQ_TRY(launches.emplace_back(), plan_launch(process, node.name, context.for_node(node)));
      if (recipe.has_disk) ZQ_RETURN_IF_ERROR(check_logs_off_disk(process, launches.back(), *context.cluster));
    }
  }
  return launches;
}

std::vector<Launch> plan_agents(const Cluster& cluster, const std::string& agent_binary) {
  const Layout layout{cluster.testbed_name()};
  std::vector<Launch> launches;
  for (const Node& node : cluster.nodes) {
    if (!node.has_agent()) continue;
    Launch launch = begin_launch(layout, node.name, "agent", layout.agent_cgroup(node.name));
    const std::string& dir = launch.request.directory;
    const std::string socket = dir + "/agent.sock";
    // The agent starts in the controller's network namespace and enters the node's namespace itself.
    launch.request.argv = {agent_binary,     "serve",       "--node",       node.name, "--listen",
                           "unix:" + socket, "--state-dir", dir + "/agent", "--netns", layout.node_netns(node.name)};
    launch.ready = ReadyCheck{"unix", {socket}, "", std::chrono::seconds(30), ""};
    launches.push_back(std::move(launch));
  }
  return launches;
}

Result<std::vector<StepTarget>> step_targets(const StepRecipe& step, const Cluster& cluster) {
  ZQ_TRY(NodeSet nodes, step.on.resolve(cluster, {}, nullptr));
  if (nodes.empty() && step.pick == StepRecipe::Pick::kFirst) {
    return fail(ErrorCode::kInput, "{}: setup step '{}' needs a node, but '{}' selects none in {}",
                step.position.to_string(), step.name, step.on.text(), cluster.path);
  }
  if (step.pick == StepRecipe::Pick::kFirst) nodes = {*nodes.begin()};
  if (step.pick == StepRecipe::Pick::kRest && !nodes.empty()) nodes.erase(nodes.begin());
  std::vector<StepTarget> targets;
  for (const NodeId id : nodes) {
    if (!step.per_app) targets.push_back({&cluster.nodes[id], nullptr});
    for (const AppSpec& app : cluster.apps) {
      if (step.per_app && !app.owner.is_in_group()) targets.push_back({&cluster.nodes[id], &app});
    }
  }
  return targets;
}

Result<SpawnRequest> plan_step(const StepRecipe& step, const StepTarget& target, TemplateContext context) {
  const Layout layout{context.cluster->testbed_name()};
  context.node = target.node;
  context.app = target.app;
  SpawnRequest request;
  ZQ_TRY(request.argv, expand_all(step.command, context));
  ZQ_TRY(request.env, environment(step.env, layout.steps_dir(), context));
  request.netns = layout.node_netns(target.node->name);
  request.cgroup = layout.steps_cgroup();
  request.etc = layout.etc_dir();
  request.directory = layout.steps_dir();
  return request;
}

Status check_steps(const Recipe& recipe, const TemplateContext& context) {
  std::map<std::string, std::string> captured;
  TemplateContext with_captures = context;
  with_captures.vars = &captured;
  for (const auto* steps : {&recipe.before_start, &recipe.steps, &recipe.before_run}) {
    captured.clear();  // the lists of steps do not share captured output
    for (const StepRecipe& step : *steps) {
      ZQ_TRY(const auto targets, step_targets(step, *context.cluster));
      for (const StepTarget& target : targets) ZQ_RETURN_IF_ERROR(plan_step(step, target, with_captures));
      if (!step.capture.empty()) captured[step.capture] = "(captured)";
    }
  }
  return {};
}

Status check_families(const Recipe& recipe, const Cluster& cluster) {
  for (const Node& node : cluster.nodes) {
    if (recipe.needs_ipv4.empty() || node.host(true)) continue;
    return fail(ErrorCode::kInput, "{}: node {} has no IPv4 address: {}", node.position.to_string(), node.name,
                recipe.needs_ipv4);
  }
  return {};
}

Status check_bin_dir(const Recipe& recipe, TemplateContext context) {
  if (context.bin_dir.empty()) return {};
  std::set<std::string> programs;
  context.programs = &programs;
  ZQ_RETURN_IF_ERROR(plan_launches(recipe, context));
  std::vector<std::string> names;
  for (const std::string& program : programs) {
    if (find_in_bin_dir(program, context.bin_dir)) return {};
    names.push_back(program.substr(program.find_last_of("/|") + 1));
  }
  if (names.empty()) {
    return fail(ErrorCode::kInput,
                "cannot use --bin-dir {}: no process of the recipe uses {{bin:NAME}}; remove the option",
                context.bin_dir);
  }
  return fail(ErrorCode::kInput, "cannot use --bin-dir {}: {}; give the folder that contains {}", context.bin_dir,
              path_exists(context.bin_dir) ? "it has none of the recipe's programs" : "it does not exist",
              join_or(names));
}

std::string hosts_text(const Cluster& cluster) {
  std::string text;
  for (const Node& node : cluster.nodes) {
    for (const IpPrefix& address : node.addresses) {
      if (address.is_host()) text += fmt::format("{} {}\n", address.address().to_string(), node.name);
    }
  }
  return text + read_file("/etc/hosts").value_or("");
}

Status check_needs(const Recipe& recipe, const std::string& bin_dir) {
  std::vector<std::string> missing;
  std::set<std::string> packages;
  for (const auto& [file, package] : recipe.needs) {
    const auto path = find_program(file, bin_dir);
    if (!path) {
      return fail(ErrorCode::kInput, "the testbed's recipe needs {} ({}), which is {}", file, package,
                  where_it_is_not(bin_dir));
    }
    if (::access(path->c_str(), R_OK) == 0) continue;
    if (package.find(' ') != std::string::npos) {  // advice, because no Debian package has the file
      return fail(ErrorCode::kInput, "the testbed's recipe needs {}; {}", *path, package);
    }
    missing.push_back(*path);
    packages.insert(package);
  }
  if (missing.empty()) return {};
  return fail(ErrorCode::kInput, "the testbed's recipe needs {}; install it: apt-get install {}",
              fmt::join(missing, ", "), fmt::join(packages, " "));
}

void to_json(nlohmann::json& json, const Launch& launch) {
  const SpawnRequest& request = launch.request;
  json = {{"node", launch.node},      {"name", launch.name},
          {"system", launch.system},  {"argv", request.argv},
          {"env", request.env},       {"netns", request.netns},
          {"cgroup", request.cgroup}, {"directory", request.directory},
          {"output", request.output}, {"files", launch.files},
          {"etc", request.etc},       {"logs", launch.logs}};
}

void from_json(const nlohmann::json& json, Launch& launch) {
  json.at("node").get_to(launch.node);
  json.at("name").get_to(launch.name);
  json.at("system").get_to(launch.system);
  launch.logs = json.value("logs", std::vector<std::string>());
  json.at("argv").get_to(launch.request.argv);
  json.at("env").get_to(launch.request.env);
  json.at("netns").get_to(launch.request.netns);
  json.at("cgroup").get_to(launch.request.cgroup);
  json.at("directory").get_to(launch.request.directory);
  json.at("output").get_to(launch.request.output);
  launch.request.errors = launch.request.output;
  launch.request.etc = json.value("etc", "");
  json.at("files").get_to(launch.files);
}

}  // namespace zq::testbed
