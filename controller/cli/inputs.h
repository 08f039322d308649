// Helpers that the subcommands share: finding and parsing their inputs, and reporting errors.
#pragma once

#include <CLI/CLI.hpp>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/error.h"
#include "controller/platforms/registry.h"
#include "controller/platforms/testbed/testbed.h"
#include "controller/systems/files.h"
#include "experiments/format/cluster/cluster.h"
#include "experiments/format/experiment/deviations.h"
#include "experiments/format/experiment/experiment.h"

namespace zq {

// Returns the path of an experiment. `name` is a path, a catalogue name ("t1-c2-agent-zone-partitioned") or a unique
// substring of one. Fails with kInput and lists the candidates.
Result<std::string> find_experiment(const std::string& name);
// Finds and reads an experiment. `seed`, the value of --seed, replaces the experiment's own.
Result<Experiment> read_experiment(const std::string& name, std::optional<std::uint32_t> seed);
inline constexpr const char* kSeedHelp = "Seed of random() in selectors, to select the same nodes again";
inline constexpr const char* kClusterHelp = "Cluster file, Compose file, or a built-in cluster such as bare-3-zones";
// Calls read_cluster(), and prints the warnings.
Result<Cluster> find_cluster(const std::string& name, bool is_urgent = false);
// Prints warnings about a cluster to stderr.
void print_warnings(std::span<const std::string> warnings);

// Opens the cluster's testbed, or returns null for a real cluster. If the testbed is not up, fails with kInput and a
// message that has `advice` before the command that starts it. A running Compose project gets temporary agents instead.
Result<std::unique_ptr<Testbed>> running_testbed(const Cluster& cluster, const std::string& advice = "");
// Returns the default of --agent: zonequake-agent in the directory of this binary.
std::string default_agent();
// Returns the agent's absolute path; kInput when there is no such file.
Result<std::string> find_agent(const std::string& path);

// Loads the known bugs of the tested systems from data_dir()/guide/deviations.toml; empty if that file is missing.
Result<std::vector<Deviation>> known_deviations();

// Parses KEY=VALUE arguments. The error names `option`.
Result<std::map<std::string, std::string>> parse_pairs(const std::vector<std::string>& arguments,
                                                       const std::string& option);

// Parses a duration such as "10s". The error names `option`.
Result<Nanos> parse_duration_of(std::string_view option, const std::string& text);
inline constexpr const char* kBoundHelp =
    "NAME=DURATION: value of a bound that depends on the cluster's timeouts, such as unreachable_max=30s";
// Parses the NAME=DURATION arguments of --bound into seconds.
Result<std::map<std::string, double>> parse_bounds(const std::vector<std::string>& arguments);

// Like parse_duration_of(), but also accepts days: "90d".
Result<Nanos> parse_age_of(std::string_view option, const std::string& text);

// Prompts "QUESTION [y/N]" unless `yes` is set. Fails with kRefused and the message `otherwise` if the user declines or
// stdin is not a terminal.
Status confirm(bool yes, const std::string& question, const std::string& otherwise);

// Prints "zonequake: MESSAGE" to stderr and returns the exit code for the error.
int report_error(const Error& error);
// Like report_error(), for commands that read results. An unreachable file or server exits with 70, because 2 would be
// mistaken for an inconclusive run.
int report_results_error(const Error& error);

// Registers `work` as the command's callback. `exit_code` receives its result, or on error the result of `report`.
template <class Arguments>
void on_call(CLI::App* command, const std::shared_ptr<Arguments>& arguments, int& exit_code,
             Result<int> (*work)(const Arguments&), int (*report)(const Error&) = report_error) {
  command->callback([command, arguments, &exit_code, work, report] {
    if (!command->get_subcommands().empty()) return;  // the subcommand has done the work
    const Result<int> code = work(*arguments);
    exit_code = code ? *code : report(code.error());
  });
}

}  // namespace zq
