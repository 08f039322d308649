#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "agent/base/text.h"
#include "agent/os/file.h"
#include "agent/usage/usage.h"
#include "controller/cli/cluster_arguments.h"
#include "controller/cli/commands.h"
#include "controller/cli/defaults.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/inputs.h"
#include "controller/cli/results_access.h"
#include "controller/platforms/compose/cluster.h"
#include "controller/platforms/compose/default_files.h"
#include "controller/systems/built_in_clusters.h"
#include "controller/systems/trusted_files.h"

namespace zq {
namespace {

namespace fs = std::filesystem;

constexpr auto kReadableByAll = static_cast<fs::perms>(0644);

// The scripts only pass the command line to `zonequake __complete`; see print_candidates().
const std::map<std::string, std::string> kCompletionScripts{{"bash", R"sh(_zonequake() {
  local found
  if found=$("$1" __complete -- "${COMP_WORDS[@]:0:COMP_CWORD}" "$2" 2>/dev/null); then
    compopt -o filenames
    found+=$'\n'$(compgen -f -- "$2")
  fi
  mapfile -t COMPREPLY < <(cut -f1 <<<"$found" | grep .)
}
complete -F _zonequake zonequake
)sh"},
                                                            {"zsh", R"sh(#compdef zonequake
_zonequake() {
  local -a found
  found=(${(f)"$(${(Q)words[1]} __complete -- "${(@Q)words[1,CURRENT]}")"}) && _files
  found=(${found/$'\t'/:})
  _describe zonequake found
  (( compstate[nmatches] ))
}
if [[ $funcstack[1] == _zonequake ]]; then _zonequake; else compdef _zonequake zonequake; fi
)sh"},
                                                            {"fish", R"sh(function __zonequake_complete
  set -l words (commandline -opc)
  set -l current (commandline -ct)
  $words[1] __complete -- $words "$current"; and __fish_complete_path "$current"
end
complete -c zonequake -f -a '(__zonequake_complete)'
)sh"}};

struct SetupArguments {
  const CLI::App& app;
  std::string shell = {}, directory = {};
  std::vector<std::string> words = {};
};

Result<int> write_steps_for_project(const std::vector<std::string>& files) {
  constexpr const char* kName = "services.toml";
  if (std::error_code error; fs::exists(fs::symlink_status(kName, error)))
    return fail(ErrorCode::kExists, "cannot write {}: it exists; edit it, or move it away", kName);
  ZQ_TRY(const Cluster cluster,
         find_cluster({.cluster = files.front(), .more_files = {files.begin() + 1, files.end()}}));
  ZQ_TRY(std::string text, read_text_file(fs::path(data_dir()) / "init" / kName));
  const std::string entry = compose::likely_entry(cluster), file = fs::path(files.front()).filename();
  replace_all(text, "shop.internal", entry);
  ZQ_RETURN_IF_ERROR(replace_file(fs::absolute(kName), text, Durable::kNo));
  fs::permissions(kName, kReadableByAll);
  fmt::print(R"(Wrote services.toml, a journey to adapt to the project in {3}.
Begin with a URL that needs the database. Then try your journey, and use that:
  {0}{1} failover http://{2}/
  {0}{1} try --compose {3} services.toml
  {0}{1} failover services.toml
)",
             ::geteuid() == 0 ? "" : "sudo ", own_invocation(default_db()).program, entry, file);
  return kExitPassed;
}

Result<int> write_first_files(const SetupArguments& /*arguments*/) {
  constexpr std::array kFiles{"cluster.toml", "experiment.toml", "services.toml", kDefaultsFile};
  ZQ_RETURN_IF_ERROR(check_trusted(fs::current_path(), FileChoice::kDefault));
  const auto project = compose::find_default_files(fs::current_path());
  if (project && fs::path(project->front()).parent_path() == fs::current_path())
    return write_steps_for_project(*project);
  std::error_code error;
  for (const char* const name : kFiles) {
    if (!fs::exists(fs::symlink_status(name, error))) continue;
    return fail(ErrorCode::kExists, "cannot write {}: it exists; run init in an empty directory", name);
  }
  for (const char* const name : kFiles) {
    const fs::path source = fs::path(data_dir()) / "init" / name;
    if (fs::copy_file(source, name, error)) fs::permissions(name, kReadableByAll, error);
    if (!error) continue;
    for (const char* const written : kFiles) ::unlink(written);  // a leftover would make the next try fail
    return fail(ErrorCode::kInput, "cannot copy {} here: {}", source.string(), error.message());
  }
  const std::string program = own_invocation(default_db()).program;
  fmt::print(R"(Wrote four files:
  cluster.toml     etcd in three zones, as a testbed on this machine
  experiment.toml  partitions the zone of the leader and checks the failover
  services.toml    a journey to adapt to your own service; see its comments
  zonequake.toml   makes cluster.toml the default of --cluster in this directory

Preview the fault, run the experiment, and write its report as a web page:
  {1} plan experiment.toml --leader etcd=e1
  {0}{1} run experiment.toml --testbed
  {0}{1} report last
)",
             ::geteuid() == 0 ? "" : "sudo ", program);
  return kExitPassed;
}

Result<int> print_script(const SetupArguments& arguments) {
  fmt::print("{}", kCompletionScripts.at(arguments.shell));
  return kExitPassed;
}

// Prints a line "CANDIDATE<tab>DESCRIPTION" for each completion of the last word. Exits with 0 if the shell should
// offer file names too, and otherwise with 1.
Result<int> print_candidates(const SetupArguments& arguments) {
  const CLI::App* command = &arguments.app;
  const CLI::Option* value_of = nullptr;  // the option whose value comes next
  for (std::size_t i = 1; i + 1 < arguments.words.size(); ++i) {
    const std::string& word = arguments.words[i];
    if (word == "=") continue;  // bash splits "--cluster=FILE" into three words
    const auto inner = visible_commands(*command);
    const auto named = std::ranges::find(inner, word, &CLI::App::get_name);
    if (named != inner.end()) command = *named;
    value_of = word.starts_with('-') ? command->get_option_no_throw(word) : nullptr;
    if (value_of != nullptr && value_of->get_items_expected_max() == 0) value_of = nullptr;
  }
  const std::string& current = arguments.words.back();
  const auto offer = [&current](const std::string& word, const std::string& description) {
    if (word.starts_with(current)) fmt::print("{}\t{}\n", word, description);
  };
  for (const CLI::App* inner : visible_commands(*command)) offer(inner->get_name(), inner->get_description());
  for (const CLI::Option* option : visible_options(*command)) {
    if (current.starts_with('-') && !option->get_positional())
      offer("--" + option->get_single_name(), option->get_description());
    if (value_of == nullptr && option->get_positional()) value_of = option;
  }
  if (value_of == nullptr || current.starts_with('-')) return 1;
  const std::string& name = value_of->get_single_name();
  if (name == "cluster") {
    for (const std::string& cluster : built_in_clusters()) offer(cluster, "built-in cluster");
  } else if (name == "experiment") {
    for (const auto& file : shipped_files("catalogue")) offer(file.first, "built-in experiment");
  }
  for (const std::string& choice : choices_of(*value_of)) offer(choice, "");
  return value_of->get_type_name().starts_with("TEXT") && choices_of(*value_of).empty() ? 0 : 1;
}

Result<int> write_man_pages(const SetupArguments& arguments) {
  std::map<std::string, std::string> pages{{"zonequake.1", man_page(arguments.app, 1, Subcommands::kSeparate)}};
  for (const CLI::App* command : visible_commands(arguments.app))
    pages["zonequake-" + command->get_name() + ".1"] = man_page(*command, 1, Subcommands::kIncluded);
  std::error_code error;  // replace_file() reports a directory that could not be created
  fs::create_directories(arguments.directory, error);
  for (const auto& [name, text] : pages) {
    const fs::path path = fs::absolute(arguments.directory) / name;
    ZQ_RETURN_IF_ERROR(replace_file(path, text, Durable::kNo));
    fs::permissions(path, kReadableByAll);
  }
  return kExitPassed;
}

}  // namespace

void add_init_command(CLI::App& app, int& exit_code) {
  CLI::App* init = app.add_subcommand("init", "Write a first cluster file, experiment and file of services");
  init->footer(
      "Beside a Compose file, writes only services.toml for that project. Elsewhere, writes cluster.toml, "
      "experiment.toml, services.toml and zonequake.toml, or nothing if one of them exists. The first two partition a "
      "three-zone etcd on this machine, which needs root and "
      "/usr/bin/etcd.");
  on_call(init, std::make_shared<SetupArguments>(SetupArguments{app}), exit_code, write_first_files);
}

void add_shell_commands(CLI::App& app, int& exit_code) {
  const auto arguments = std::make_shared<SetupArguments>(SetupArguments{app});
  CLI::App* completion = app.add_subcommand("completion", "Print a shell completion script");
  completion->footer(
      "To load it, add one of these lines to your shell's startup file:\n"
      "source <(zonequake completion bash)\n"
      "source <(zonequake completion zsh)\n"
      "zonequake completion fish | source");
  completion->add_option("shell", arguments->shell, "Your shell")->required()->check(CLI::IsMember(kCompletionScripts));
  on_call(completion, arguments, exit_code, print_script);

  CLI::App* complete = app.add_subcommand("__complete");
  complete->add_option("words", arguments->words)->required();
  on_call(complete, arguments, exit_code, print_candidates);

  CLI::App* man = app.add_subcommand("man", "Write the man pages to a directory");
  man->add_option("directory", arguments->directory, "For example /usr/local/share/man/man1")->required();
  on_call(man, arguments, exit_code, write_man_pages);
}

}  // namespace zq
