// What the commands share: finding and reading what they are given, and saying what went wrong.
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
#include "controller/testbed/testbed.h"
#include "experiments/format/cluster/cluster.h"
#include "experiments/format/experiment/deviations.h"
#include "experiments/format/experiment/experiment.h"
#include "results/report/run_summary.h"
#include "results/store/store.h"

namespace zq {

// A path as it is, or the name of an experiment of the catalogue ("t1-c2-agent-zone-partitioned",
// or a part of it that only one has). kInput names the candidates.
Result<std::string> find_experiment(const std::string& name);
// Loads an experiment file, and prints the warnings about it to standard error.
Result<Experiment> load_with_warnings(const std::string& path);
// Finds and reads an experiment. `seed`, the value of --seed, replaces the experiment's own.
Result<Experiment> read_experiment(const std::string& name, std::optional<std::uint32_t> seed);
inline constexpr const char* kSeedHelp =
    "Seed of random() in selectors, to select the same nodes again";
inline constexpr const char* kClusterHelp =
    "Cluster file, or the name of one that comes with zonequake (bare-3-zones)";
// Whether names among the nodes' addresses are looked up. What needs the agents only leaves them open: a fault may have
// cut off the name server.
enum class HostNames { kLookUp, kLeaveOpen };
// The cluster of a file, or of one that comes with zonequake ("swarm-one-zone"). Its recipe may be one of those that do.
Result<Cluster> find_cluster(const std::string& name, HostNames names = HostNames::kLookUp);
// The folder with catalogue/, clusters/ and recipes/: $ZONEQUAKE_DATA, or where this program's package put
// it (../share/zonequake), or else the checkout that it was built from.
std::string data_dir();
// Paths of the TOML files in one of its folders, by their names without suffix.
std::map<std::string, std::string> shipped_files(const std::string& folder);

// The cluster's testbed, null where its nodes are other machines. kInput when it is not up: what to
// do, with `advice` in front.
Result<std::unique_ptr<Testbed>> running_testbed(const Cluster& cluster,
                                                 const std::string& advice = "");
// The agent's binary beside this one, for --agent.
std::string default_agent();
// Returns the agent's absolute path; kInput when there is no such file.
Result<std::string> find_agent(const std::string& path);

// The known deviations in data_dir()/page/deviations.toml; none where there is no such file.
Result<std::vector<Deviation>> known_deviations();

inline constexpr const char* kDbHelp =
    "SQLite file with the results; $ZONEQUAKE_DB sets the default";
// $ZONEQUAKE_DB, or zonequake.db in the current folder.
std::string default_db();

// How this command was called, for the commands that it proposes.
Invocation own_invocation(const std::string& db);

// Opens the store and reports (to stderr) runs whose controller died.
Result<Store> open_store(const std::string& path);
// For --db of the commands that look at results.
inline constexpr const char* kResultsHelp =
    "SQLite file with the results, or postgresql://HOST/DATABASE; $ZONEQUAKE_DB sets the default";
// Opens results to look at them, which Store::open_to_read() explains; reports the same. Of a PostgreSQL server only
// those runs are there that `wanted` means, as select_runs() reads it.
Result<Store> open_results(const std::string& db, std::span<const std::string> wanted);
// The runs of a file or server, as Store::runs().
Result<std::vector<RunRecord>> list_runs(const std::string& db, const RunFilter& filter);

// "key=value" arguments.
Result<std::map<std::string, std::string>> parse_pairs(const std::vector<std::string>& arguments,
                                                       const std::string& option);

// What the option says, like "10s"; the error names the option.
Result<Nanos> parse_duration_of(std::string_view option, const std::string& text);
// "NAME=DURATION" arguments of --timer, in seconds.
Result<std::map<std::string, double>> parse_timers(const std::vector<std::string>& arguments);

// The same of a duration that may be days, too: "90d", "12h".
Result<Nanos> parse_age_of(std::string_view option, const std::string& text);

// A run's number, or "last".
Result<RunId> parse_run_id(const Store& store, const std::string& text);

// Asks at the terminal: "QUESTION [y/N]". kRefused, with `otherwise` as what is so now, unless the answer is yes or
// `yes` says so beforehand, and where nobody can be asked.
Status confirm(bool yes, const std::string& question, const std::string& otherwise);

// Prints "zonequake: MESSAGE" and returns the exit code that fits.
int report_error(const Error& error);
// The same for commands that look at results and ask no cluster: what they cannot reach is a file or a server, and must
// not pass for runs that leave a question open.
int report_results_error(const Error& error);

// Does `work` when the command is called, and sets the exit code that it returns, or that `report`
// has for its error.
template <class Arguments>
void on_call(CLI::App* command, const std::shared_ptr<Arguments>& arguments, int& exit_code,
             Result<int> (*work)(const Arguments&), int (*report)(const Error&) = report_error) {
  command->callback([arguments, &exit_code, work, report] {
    const Result<int> code = work(*arguments);
    exit_code = code ? *code : report(code.error());
  });
}

}  // namespace zq
