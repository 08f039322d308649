// `zonequake catalogue`: lists the built-in experiments, or the statements of the DC/OS guide.
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <set>

#include "agent/base/json.h"
#include "agent/base/text.h"
#include "controller/campaign/catalogue.h"
#include "controller/campaign/overview.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/inputs.h"
#include "controller/cli/safety_arguments.h"
#include "controller/cli/terminal.h"
#include "controller/plan/evaluate.h"
#include "controller/run/offline_plan.h"
#include "controller/systems/files.h"
#include "experiments/format/experiment/guide.h"
#include "results/report/table.h"

namespace zq {
namespace {

struct CatalogueArguments {
  std::string cluster, topology;
  std::vector<std::string> select, bounds;
  ClusterLimits limits;
  bool guide = false, json = false;
};

// Prints how many experiments cannot run on the cluster, grouped by the first reason of each.
void print_unsupported(const std::vector<CatalogueEntry>& entries, const Cluster& cluster, std::size_t width) {
  std::map<std::string, std::size_t> reasons;
  for (const CatalogueEntry& entry : entries) {
    if (!entry.blast) ++reasons[entry.why_not.front()];
  }
  if (reasons.empty()) return;
  if (std::ranges::none_of(entries, [](const auto& entry) { return entry.blast.has_value(); })) {
    print_paragraph(
        fmt::format("No experiment in the catalogue can run on {}. See `zonequake help experiment` to write your own.",
                    cluster.name));
  }
  fmt::print("\nCannot run on {}:\n", cluster.name);
  for (const auto& [reason, count] : reasons) {
    fmt::print("{}", hanging(fmt::format("{:4}  ", count), reason, width));
  }
}

void print_entries(const std::vector<CatalogueEntry>& entries, const Cluster* cluster) {
  const std::size_t width = terminal_width();
  const bool color = wants_color(STDOUT_FILENO);
  std::string caveat;
  bool assumes = false;
  for (const CatalogueEntry& entry : entries) {
    if (cluster != nullptr && !entry.blast) continue;
    const Experiment& experiment = entry.experiment;
    if (experiment.caveat != caveat) {
      fmt::print("{}{}\n", caveat.empty() ? "" : "\n", styled(experiment.caveat, Style::kStrong, color));
    }
    caveat = experiment.caveat;
    const std::string does = entry.blast ? describe_blast(entry) : describe_fault_kinds(experiment);
    fmt::print(
        "  {}\n{}", entry.name,
        hanging("    ", fmt::format("{} ({}; {})", experiment.title, format_duration(entry.lasts), does), width));
    assumes = assumes || !entry.assumed_bounds.empty();
  }
  if (cluster != nullptr) print_unsupported(entries, *cluster, width);
  fmt::print("\n");
  print_paragraph(fmt::format("Files to copy: {0}/catalogue/NAME.toml; more in {0}/examples", data_dir()));
  if (!assumes) return;
  fmt::print("\n");
  print_paragraph(fmt::format(
      "Durations assume {}s for each bound (a limit derived from the cluster's timeouts). `plan --live` reads "
      "the real values; --bound NAME=DURATION sets one.",
      kAssumedBound));
}

// Returns the experiments and checks that test a statement of the DC/OS guide, or why there are none.
std::string tested_by(const GuideStatement& statement) {
  std::vector<std::string> names = statement.experiments;
  for (const std::string& check : statement.checks) {
    names.push_back(fmt::format("check --only {}", check));
  }
  return names.empty() ? statement.note : fmt::format("{}", fmt::join(names, ", "));
}

nlohmann::json as_json(const GuideStatement& statement) {
  return {{"id", statement.id},     {"topology", statement.topology},       {"kind", statement.kind},
          {"text", statement.text}, {"experiments", statement.experiments}, {"checks", statement.checks},
          {"note", statement.note}};
}

Result<int> print_guide(const CatalogueArguments& arguments) {
  ZQ_TRY(const GuideIndex guide, load_built_in_guide());
  auto document = nlohmann::json::array();
  Table table;
  for (const GuideStatement& statement : guide.statements) {
    if (!arguments.topology.empty() && statement.topology != arguments.topology) continue;
    document.push_back(as_json(statement));
    table.add({{"id", statement.id, Style::kStrong},
               {"the DC/OS guide says", statement.text},
               {"tested by", tested_by(statement)}});
  }
  fmt::print("{}", arguments.json ? json_indented(document) + "\n"
                                  : table.render(terminal_width(), wants_color(STDOUT_FILENO)));
  return kExitPassed;
}

Result<int> print_catalogue(const CatalogueArguments& arguments) {
  if (arguments.guide) return print_guide(arguments);
  ZQ_TRY(const auto given, parse_bounds(arguments.bounds));
  std::optional<Cluster> cluster;
  if (!arguments.cluster.empty()) {
    ZQ_TRY(cluster, find_limited_cluster({arguments.cluster}, arguments.limits, AgentUse::kNone));
    ZQ_RETURN_IF_ERROR(check_systems(*cluster));
  }
  const Cluster* const on = cluster ? &*cluster : nullptr;
  ZQ_TRY(std::vector<CatalogueEntry> entries, read_catalogue(given, on));
  std::set<std::string> used;
  for (const CatalogueEntry& entry : entries) used.merge(bounds_of(entry.experiment));
  ZQ_RETURN_IF_ERROR(check_bound_names(given, used));
  ZQ_RETURN_IF_ERROR(check_selection(entries, arguments.select));
  std::erase_if(entries, [&](const CatalogueEntry& entry) {
    const bool has_topology = arguments.topology.empty() || entry.topology == arguments.topology;
    return !has_topology || !is_selected(entry.experiment, arguments.select);
  });
  if (!arguments.json) {
    print_entries(entries, on);
    return kExitPassed;
  }
  auto document = nlohmann::json::array();
  for (const CatalogueEntry& entry : entries) document.push_back(as_json(entry, on != nullptr));
  fmt::print("{}\n", json_indented(document));
  return kExitPassed;
}

}  // namespace

void add_catalogue_command(CLI::App& app, int& exit_code) {
  auto arguments = std::make_shared<CatalogueArguments>();
  CLI::App* catalogue = app.add_subcommand("catalogue", "List the built-in experiments with their duration and faults");
  catalogue->footer(
      "Does not contact any cluster. With --cluster, shows which experiments can run on that cluster, which "
      "nodes they affect, and why the others cannot run. With --guide, shows every caveat and recommendation of "
      "the DC/OS multi-datacenter guide and what tests it.\n"
      "Exit code: 0, 64 bad input, 70 internal error.");
  catalogue->add_option("--cluster,-c", arguments->cluster, "Cluster file to plan the experiments for");
  catalogue->add_option("--topology", arguments->topology, "Only experiments for this topology of the DC/OS guide")
      ->check(CLI::IsMember({"T1", "T2", "T3", "T4", "control"}));
  catalogue
      ->add_option("--select", arguments->select,
                   "Only experiments with this tag, or this topology or caveat of the DC/OS guide (see --guide)")
      ->allow_extra_args(false);
  catalogue->add_option("--bound", arguments->bounds, kBoundHelp)->allow_extra_args(false);
  catalogue->add_flag("--guide", arguments->guide, "List the statements of the DC/OS guide and what tests each");
  catalogue->add_flag("--json", arguments->json, "Print as a JSON array");
  add_limit_options(*catalogue, arguments->limits);
  on_call(catalogue, arguments, exit_code, print_catalogue);
}

}  // namespace zq
