#include "controller/cli/inputs.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <iostream>
#include <iterator>
#include <ranges>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/interrupt.h"
#include "controller/systems/files.h"
#include "experiments/format/experiment/experiment_parse.h"
#include "experiments/format/refusal.h"
#include "results/report/table.h"

namespace zq {

namespace fs = std::filesystem;

Result<std::string> find_experiment(const std::string& name) {
  std::error_code error;
  if (names_a_file(name)) {
    if (fs::is_regular_file(name, error)) return name;
    return fail(ErrorCode::kInput, "there is no experiment file {}", name);
  }
  const auto known = shipped_files("catalogue");
  if (const auto exact = known.find(name); exact != known.end()) return exact->second;
  const auto all = std::views::keys(known);
  std::vector<std::string> near;
  std::ranges::copy_if(all, std::back_inserter(near),
                       [&](const std::string& stem) { return stem.find(name) != std::string::npos; });
  if (near.size() == 1) return known.at(near.front());
  if (near.empty()) near.assign(all.begin(), all.end());
  if (fs::is_regular_file(name, error)) near = {"./" + name};
  if (fs::is_regular_file(name + ".toml", error)) near = {name + ".toml"};
  const std::string_view meant = near.size() == 1 ? near.front() : nearest_name(name, near);
  const std::string hint = !meant.empty()     ? fmt::format("; did you mean '{}'?", meant)
                           : near.size() < 10 ? fmt::format("; candidates: {}", join_or(near))
                                              : "; `zonequake catalogue` lists them";
  return fail(ErrorCode::kInput, "'{}' is neither a path nor an experiment of the catalogue{}", name, hint);
}

Result<Experiment> read_experiment(const std::string& name, std::optional<std::uint32_t> seed) {
  ZQ_TRY(const std::string path, find_experiment(name));
  ZQ_TRY(Experiment experiment, load_experiment(path));
  if (seed) set_seed(experiment, *seed);
  return experiment;
}

void print_warnings(std::span<const std::string> warnings) {
  for (const std::string& warning : warnings)
    fmt::print(stderr, "{}", fold("zonequake: warning: " + warning + "\n", terminal_width(STDERR_FILENO)));
}

Result<Cluster> find_cluster(const std::string& name, bool is_urgent) {
  ZQ_TRY(Cluster cluster, read_cluster({.cluster = name, .is_urgent = is_urgent}));
  print_warnings(cluster.warnings);
  return cluster;
}

Result<std::unique_ptr<Testbed>> running_testbed(const Cluster& cluster, const std::string& advice) {
  if (!cluster.testbed) return nullptr;
  auto running = Testbed::open(cluster);
  const bool is_missing = !running && running.error().code == ErrorCode::kNotFound;
  if (running && !cluster.has_recipe()) ZQ_RETURN_IF_ERROR(running->check_environment(cluster));
  if (is_missing && cluster.is_attached()) {
    TestbedOptions options;
    options.agent_binary = default_agent();
    options.stop = interrupt_token();
    options.is_temporary = true;
    running = Testbed::up(cluster, options);
  } else if (is_missing) {
    return fail(ErrorCode::kInput, "the testbed '{}' is not up; {}start it with: zonequake testbed up --cluster {}",
                cluster.testbed_name(), advice, shell_word(cluster.path));
  }
  ZQ_TRY(Testbed testbed, std::move(running));
  return std::make_unique<Testbed>(std::move(testbed));
}

std::string default_agent() {
  std::error_code error;
  return (fs::read_symlink("/proc/self/exe", error).parent_path() / "zonequake-agent").string();
}

Result<std::string> find_agent(const std::string& path) {
  std::error_code error;
  if (fs::exists(path, error)) return fs::absolute(path, error).string();
  return fail(ErrorCode::kInput, "{} does not exist; build zonequake-agent, or pass --agent PATH", path);
}

Result<std::vector<Deviation>> known_deviations() {
  const fs::path file = fs::path(data_dir()) / "guide" / "deviations.toml";
  std::error_code error;
  if (!fs::exists(file, error)) return std::vector<Deviation>{};
  return load_deviations(file.string());
}

Result<std::map<std::string, std::string>> parse_pairs(const std::vector<std::string>& arguments,
                                                       const std::string& option) {
  std::map<std::string, std::string> pairs;
  for (const std::string& argument : arguments) {
    const std::size_t equals = argument.find('=');
    if (equals == 0 || equals == std::string::npos) {
      return fail(ErrorCode::kInput, "{} takes KEY=VALUE, not '{}'", option, argument);
    }
    pairs[argument.substr(0, equals)] = argument.substr(equals + 1);
  }
  return pairs;
}

Result<Nanos> parse_duration_of(std::string_view option, const std::string& text) {
  const auto duration = parse_duration(text);
  if (duration) return *duration;
  return fail(ErrorCode::kInput, "{}: {}", option, duration.error().message);
}

Result<std::map<std::string, double>> parse_bounds(const std::vector<std::string>& arguments) {
  ZQ_TRY(const auto pairs, parse_pairs(arguments, "--bound"));
  std::map<std::string, double> bounds;
  for (const auto& [name, text] : pairs) {
    ZQ_TRY(const Nanos duration, parse_duration_of("--bound " + name, text));
    bounds[name] = to_seconds(duration);
  }
  return bounds;
}

Result<Nanos> parse_age_of(std::string_view option, const std::string& text) {
  const bool in_days = text.ends_with('d');
  const auto age = parse_duration(in_days ? text.substr(0, text.size() - 1) + "h" : text);
  if (age) return in_days ? *age * 24 : *age;
  return fail(ErrorCode::kInput, "{}: '{}' is not an age; write it like 90d or 12h", option, text);
}

Status confirm(bool yes, const std::string& question, const std::string& otherwise) {
  if (yes) return {};
  if (::isatty(STDIN_FILENO) != 1) {
    return fail(ErrorCode::kRefused, "{}: cannot prompt for confirmation without a terminal; pass --yes", otherwise);
  }
  fmt::print(stderr, "{} [y/N] ", question);
  std::string answer;
  std::getline(std::cin, answer);
  if (answer == "y" || answer == "yes") return {};
  return fail(ErrorCode::kRefused, "{}", otherwise);
}

int report_error(const Error& error) {
  fmt::print(stderr, "zonequake: {}\n", message_with_code(error));
  return exit_code_of(error);
}

int report_results_error(const Error& error) {
  const int code = report_error(error);
  return code == kExitUndecided ? kExitInternal : code;
}

}  // namespace zq
