#include <fmt/ranges.h>

#include <filesystem>
#include <nlohmann/json.hpp>

#include "agent/base/json.h"
#include "agent/base/text.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/inputs.h"
#include "controller/cli/interrupt.h"
#include "controller/fleet/session.h"
#include "controller/inspect/discover/cluster_text.h"
#include "controller/inspect/discover/drift.h"
#include "controller/inspect/discover/survey.h"
#include "controller/inspect/query_once.h"
#include "controller/platforms/kubernetes/node_listing.h"
#include "controller/platforms/registry.h"
#include "controller/site/files.h"
#include "controller/systems/files.h"
#include "results/report/table.h"

namespace zq {
namespace {

constexpr Nanos kAgentsTimeout = std::chrono::seconds(5);

struct DiscoverArguments {
  std::vector<std::string> systems, agents, zones;
  std::string cluster, region, name = "discovered", output;
  std::string kubeconfig = kDefaultKubeconfig, context, name_space = kOwnNamespace;
  bool all_nodes = false, force = false, json = false;
};

Result<DraftHints> parse_hints(const DiscoverArguments& arguments) {
  DraftHints hints{.zones = {}, .region = arguments.region};
  for (const std::string& zone : arguments.zones) {
    const std::size_t equals = zone.find('=');
    if (equals == 0 || equals == std::string::npos) {
      return fail(ErrorCode::kInput, "--zone takes NAME=PREFIX, like a=10.1.0.0/16, not '{}'", zone);
    }
    ZQ_TRY(const IpPrefix prefix, IpPrefix::parse(zone.substr(equals + 1)));
    hints.zones.emplace_back(prefix, zone.substr(0, equals));
  }
  return hints;
}

struct NewFile {
  std::string text;
  std::vector<std::string> notes;
};

Result<NewFile> query_systems(const DiscoverArguments& arguments, const DraftHints& hints) {
  if (arguments.all_nodes) return fail(ErrorCode::kInput, "--all-nodes is only for `discover kubernetes`");
  std::vector<SystemSource> sources;
  std::vector<std::string> origin;
  for (const std::string& system : arguments.systems) {
    ZQ_TRY(SystemSource source, parse_source(system));
    origin.push_back(fmt::format("{} at {}", source.kind, source.endpoint));
    sources.push_back(std::move(source));
  }
  if (!arguments.agents.empty()) origin.push_back(fmt::format("{} agents", arguments.agents.size()));
  ZQ_TRY(const Survey found, survey(sources, arguments.agents, hints, interrupt_token()));
  return NewFile{cluster_text(found.draft, arguments.name, fmt::format("{}", fmt::join(origin, ", "))), found.notes};
}

Result<NewFile> query_kubernetes(const DiscoverArguments& arguments, const DraftHints& hints) {
  if (arguments.systems != std::vector<std::string>{"kubernetes"} || !arguments.agents.empty()) {
    return fail(ErrorCode::kInput,
                "`discover kubernetes` takes no endpoint, --agents or further systems; select the cluster with "
                "--kubeconfig and --context");
  }
  ZQ_TRY(const auto client, kubernetes::Client::connect(arguments.kubeconfig, arguments.context));
  ZQ_TRY(kubernetes::Listing listing, kubernetes::list_nodes(client, arguments.name_space));
  kubernetes::find_api(client, listing);
  ZQ_TRY(Draft draft, kubernetes::draft_of(listing, hints));
  SystemSource& system = draft.systems.front().source;
  if (arguments.all_nodes) draft.nodes_from = system.name;
  const kubernetes::Context& context = client.credentials().context();
  if (!context.name.empty()) {
    // The context alone is not enough: it has the same name in the kubeconfig of every kubeadm cluster.
    system.settings["context"] = context.name;
    system.settings["kubeconfig"] = fmt::to_string(fmt::join(kubernetes::kubeconfig_paths(arguments.kubeconfig), ":"));
  }
  std::set<std::string> zones;
  for (const DraftNode& node : draft.nodes) zones.insert(node.zone);
  draft.notes.insert(draft.notes.begin(), fmt::format("found {} in {} at {}", plural(draft.nodes.size(), "node"),
                                                      plural(zones.size(), "zone"), context.server));
  for (std::string& note : draft.notes) note = to_plain_text(note);
  return NewFile{cluster_text(draft, arguments.name, "Kubernetes") + kubernetes::apps_text(draft), draft.notes};
}

Result<int> write_new_file(const DiscoverArguments& arguments) {
  if (arguments.systems.empty() && arguments.agents.empty()) {
    return fail(ErrorCode::kInput, "nothing to query; name a system as KIND=ENDPOINT, or pass --agents or --cluster");
  }
  if (arguments.json) {
    return fail(ErrorCode::kInput, "--json requires --cluster");
  }
  const std::string& path = arguments.output;
  if (!path.empty() && !arguments.force && testbed::path_exists(path)) {
    return fail(ErrorCode::kExists,
                "{} exists; pass --force to replace it, or --cluster {} to see what has changed since it was written",
                path, shell_word(path));
  }
  ZQ_TRY(const DraftHints hints, parse_hints(arguments));
  const bool is_kubernetes = std::ranges::any_of(
      arguments.systems, [](const std::string& system) { return system.starts_with("kubernetes"); });
  ZQ_TRY(const NewFile found, is_kubernetes ? query_kubernetes(arguments, hints) : query_systems(arguments, hints));
  const std::string& text = found.text;
  if (path.empty()) {
    fmt::print("{}", text);
  } else {
    ZQ_RETURN_IF_ERROR(testbed::write_file(std::filesystem::absolute(path), text));
  }
  for (const std::string& note : found.notes)
    fmt::print(stderr, "{}", fold("zonequake: " + note + "\n", terminal_width(::fileno(stderr))));
  if (arguments.all_nodes) return kExitPassed;
  // Parse the new file: the parser's errors list the placeholders that the user must fill in.
  if (const auto read = parse_cluster(text, path.empty() ? "standard output" : path); !read) {
    fmt::print(stderr,
               "zonequake: some values could not be discovered; fill them in before using the file, or pass --zone and "
               "--region:\n"
               "{}\n",
               read.error().message);
  }
  return kExitPassed;
}

Result<int> show_drift(const DiscoverArguments& arguments) {
  if (!arguments.systems.empty() || !arguments.agents.empty() || !arguments.output.empty()) {
    return fail(
        ErrorCode::kInput,
        "--cluster cannot be combined with systems, --agents or --output: the file names the systems and agents to "
        "query, and is never modified");
  }
  ZQ_TRY(const Cluster cluster, find_cluster(arguments.cluster));
  ZQ_TRY(const std::unique_ptr<Testbed> testbed, running_testbed(cluster));
  FleetSession fleet = hosting_of(cluster, testbed.get()).connect(cluster, "discover");
  const std::vector<NodeDiagnosis> nodes = fleet.describe(kAgentsTimeout);
  ZQ_TRY(const RollCall roll,
         call_roll(cluster, hosting_of(cluster, testbed.get()), [&](const std::vector<NodeQuery>& queries) {
           return query_once(fleet, cluster, queries, interrupt_token());
         }));
  const Attribution reported = attribute_containers(cluster, reported_inventories(nodes));
  std::vector<Drift> drift = find_drift(cluster, roll, reported);
  for (const NodeDiagnosis& node : nodes) {
    if (!node.error.empty()) drift.push_back({"silent", node.node, node.error});
  }
  nlohmann::json list = nlohmann::json::array();
  for (const Drift& difference : drift) {
    if (!arguments.json) fmt::print("{:<8} {}\n", difference.kind, difference.text);
    list.push_back({{"kind", difference.kind}, {"node", difference.node}, {"text", difference.text}});
  }
  if (arguments.json) {
    auto silent = roll.silent;
    silent.insert(roll.unable.begin(), roll.unable.end());
    const nlohmann::json document = {{"cluster", cluster.name},
                                     {"file", cluster.path},
                                     {"drift", std::move(list)},
                                     {"silent_systems", std::move(silent)}};
    fmt::print("{}\n", json_indented(document));
  } else if (drift.empty()) {
    fmt::print("{} matches what the agents and systems report\n", cluster.path);
  }
  for (const auto& [system, why] : roll.unable) {
    fmt::print(stderr, "zonequake: cannot list the members of {}: {}\n", system, why);
  }
  for (const std::string& text : describe_differences(cluster, reported)) {
    fmt::print(stderr, "zonequake: addresses {}\n", text);
  }
  return drift.empty() ? kExitPassed : kExitFailed;
}

Result<int> discover(const DiscoverArguments& arguments) {
  return arguments.cluster.empty() ? write_new_file(arguments) : show_drift(arguments);
}

}  // namespace

void add_discover_command(CLI::App& app, int& exit_code) {
  auto arguments = std::make_shared<DiscoverArguments>();
  CLI::App* discover_nodes =
      app.add_subcommand("discover", "Generate a cluster file from live systems, or detect drift");
  discover_nodes->footer(
      "'zonequake discover kubernetes -o cluster.toml' reads the Nodes of kubectl's current context, and writes a "
      "file that is ready to run. It needs no agents.\n\n"
      "Name any other system as KIND=ENDPOINT. 'zonequake systems' lists the kinds, and the endpoint has the same "
      "form as in a cluster file. With --agents, the nodes' agents query the system, so the endpoint may contain "
      "{ip} and {name}. Otherwise this machine queries the named server. A scheduler or a master leads to "
      "the rest of its cluster, and notes say what may be missing. Append other [[system]] keys as in "
      "KIND=ENDPOINT,credentials=env:NAME,OPTION=VALUE.\n\n"
      "The cluster is not changed. A value that cannot be discovered is written as \"?\" and listed on stderr; "
      "other commands reject the file until you fill it in.\n\n"
      "With --cluster, queries the file's systems and agents, and lists nodes that were added, removed or moved "
      "to another zone, addresses that changed, and agents and systems that did not respond. The file is not "
      "modified.\n\n"
      "Exit code: 0 file written or no differences, 1 differences found, 2 no agent or system responded, 3 "
      "stopped, 64 bad input, 70 internal error.");
  discover_nodes->add_option("SYSTEM", arguments->systems, "kubernetes, or KIND=ENDPOINT of a system to query");
  discover_nodes->add_option("--agents,-a", arguments->agents,
                             "Addresses of the agents: /PATH of a Unix socket, or HOST:PORT");
  discover_nodes
      ->add_option(
          "--zone", arguments->zones,
          "NAME=PREFIX: put nodes with an address in the subnet PREFIX into zone NAME, overriding what systems report")
      ->allow_extra_args(false);
  discover_nodes->add_option("--region", arguments->region, "Region of the nodes for which no system reports one");
  discover_nodes->add_option("--kubeconfig", arguments->kubeconfig,
                             "Kubernetes: the kubeconfig (default: as for kubectl)");
  discover_nodes->add_option("--context", arguments->context, "Kubernetes: its context (default: the current one)");
  discover_nodes->add_option("--namespace,-n", arguments->name_space, "Kubernetes: the namespace of the Helm release")
      ->capture_default_str();
  discover_nodes
      ->add_flag("--all-nodes", arguments->all_nodes, "Kubernetes: list the nodes before each run, not in the file")
      ->excludes("--zone", "--region");
  discover_nodes->add_option("--name", arguments->name, "The cluster's name")->capture_default_str();
  discover_nodes->add_option("--output,-o", arguments->output, "Write to this file, not to stdout");
  discover_nodes->add_flag("--force", arguments->force, "Replace the --output file if it exists");
  discover_nodes->add_option("--cluster,-c", arguments->cluster,
                             "Show what has changed since this cluster file was written");
  discover_nodes->add_flag("--json", arguments->json, "With --cluster: as JSON");
  on_call(discover_nodes, arguments, exit_code, discover);
}

}  // namespace zq
