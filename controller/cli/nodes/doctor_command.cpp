#include <google/protobuf/util/json_util.h>

#include "agent/os/subprocess.h"
#include "controller/cli/cluster_arguments.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/inputs.h"
#include "controller/cli/interrupt.h"
#include "controller/fleet/credentials.h"
#include "controller/fleet/session.h"
#include "controller/inspect/query_once.h"
#include "controller/inspect/roll_call.h"
#include "controller/inspect/run_ports.h"
#include "controller/platforms/registry.h"
#include "controller/systems/topology_labels.h"
#include "controller/verify/diagnosis.h"
#include "results/records/digest.h"
#include "results/report/table.h"

namespace zq {
namespace {

constexpr Nanos kTimeLimit = std::chrono::seconds(5);

struct DoctorArguments {
  ClusterChoice choice;
  std::string agent = default_agent();
  bool json = false;
};

void print(const std::vector<NodeDiagnosis>& nodes, bool json, const std::vector<std::string>& of_cluster = {}) {
  fmt::print("{}",
             json ? diagnosis_json(nodes, of_cluster) : fold(render_diagnosis(nodes, of_cluster), terminal_width()));
}

Result<int> examine_cluster(const DoctorArguments& arguments) {
  ZQ_TRY(const Cluster cluster, find_cluster(arguments.choice));
  ZQ_TRY(const std::unique_ptr<Testbed> testbed, running_testbed(cluster));
  FleetSession fleet = hosting_of(cluster, testbed.get()).connect(cluster, "doctor");
  std::vector<NodeDiagnosis> nodes = fleet.describe(kTimeLimit);
  for (NodeDiagnosis& node : nodes) node.needs_only_survive = cluster.path.starts_with(kContextPrefix);
  std::vector<std::string> of_cluster;
  for (const Platform* const platform : platforms_of(cluster))
    std::ranges::move(platform->diagnose(cluster, testbed.get()), std::back_inserter(of_cluster));
  if (const Result<ControlPath> path = fleet.control_path(); path && !path->relays.empty() && !path->tunnels) {
    of_cluster.emplace_back(
        "the API server reaches the agents through a tunnel that no fault can spare; open the agents' port to this "
        "machine, or run zonequake as a Job");
  }
  ZQ_RETURN_IF_ERROR(check_claims(cluster, attribute_containers(cluster, reported_inventories(nodes))));
  const auto roll = call_roll(cluster, hosting_of(cluster, testbed.get()), [&](const std::vector<NodeQuery>& queries) {
    return query_once(fleet, cluster, queries, interrupt_token());
  });
  if (roll) {
    ZQ_RETURN_IF_ERROR(check_topology_labels(cluster, roll->topology_labels()));
    for (const auto& [system, why] : roll->silent) {
      fmt::print(stderr, "zonequake: {} did not report the zones of its nodes: {}\n", system, why);
    }
  } else {
    fmt::print(stderr, "zonequake: cannot query the systems for the zones of their nodes: {}\n", roll.error().message);
  }
  if (common_obstacles(nodes).empty()) {
    const auto blocked = find_blocked_ports(fleet, cluster, hosting_of(cluster, testbed.get()), interrupt_token());
    for (std::size_t i = 0; i < nodes.size(); ++i) nodes[i].blocked_ports = blocked[i];
  }
  print(nodes, arguments.json, of_cluster);
  const auto own = own_certificate();
  bool complete = of_cluster.empty();
  std::vector<NodeMessage> errors;
  for (const NodeDiagnosis& node : nodes) {
    complete = complete && node.problems().empty();
    if (node.error.empty()) continue;
    const std::string hint = fmt::format("; is its agent running, and is {} its address?", node.address);
    errors.push_back({node.error + (node.is_silent ? hint : ""), node.node});
  }
  for (const std::string& error : Digest(cluster.nodes).texts(errors)) fmt::print(stderr, "zonequake: {}\n", error);
  if (own && own->days_left() < kFewDays) {
    fmt::print(stderr,
               "zonequake: your own certificate, {}, expires in {} days, after which agents on TCP reject it; renew it "
               "with 'zonequake agents pki issue {} {}'\n",
               identity_path(), own->days_left(), to_string(own->identity.role), own->identity.name);
  }
  return complete ? kExitPassed : kExitUndecided;
}

Result<int> examine_this_machine(const DoctorArguments& arguments) {
  ZQ_TRY(const std::string agent, find_agent(arguments.agent));
  // The agent runs as a child process here, so its findings depend on the calling user's privileges.
  ZQ_TRY(const CapturedOutput output, run_and_capture({.argv = {agent, "describe", "--json"}}, Capture::kOutput));
  if (output.exit_code != 0) return fail(ErrorCode::kInternal, "'{} describe' failed", agent);
  NodeDiagnosis node{.node = "this machine", .address = arguments.agent, .error = {}, .reply = {}};
  if (!google::protobuf::util::JsonStringToMessage(output.text, &node.reply).ok()) {
    return fail(ErrorCode::kInternal,
                "cannot parse the output of '{} describe'; check that it has the same version as zonequake",
                arguments.agent);
  }
  node.reply.set_node(node.node);
  print({node}, arguments.json);
  return node.problems().empty() ? kExitPassed : kExitUndecided;
}

Result<int> examine(const DoctorArguments& arguments) {
  return arguments.choice.cluster.empty() ? examine_this_machine(arguments) : examine_cluster(arguments);
}

}  // namespace

void add_doctor_command(CLI::App& app, int& exit_code) {
  auto arguments = std::make_shared<DoctorArguments>();
  CLI::App* doctor = app.add_subcommand("doctor", "Check that each node has what is needed to inject faults");
  doctor->footer(
      "With --cluster, queries every agent (a testbed must be up), and rejects the file if agents or systems "
      "report different addresses or zones for its nodes. If all nodes are free, it tests the ports that a run needs, "
      "for which it briefly attaches a BPF filter that drops nothing. With --context, it tests only what `survive` "
      "needs. "
      "Without either, checks this machine.\n"
      "Exit code: 0 every experiment can run, 2 something is missing, 64 bad input, 70 internal error.");
  doctor->add_option("--cluster,-c", arguments->choice.cluster, kClusterHelp);
  add_context_option(*doctor);
  doctor
      ->add_option("--namespace,-n", arguments->choice.name_space,
                   "Also test the permissions for this Kubernetes namespace")
      ->option_text("NAME");
  doctor->add_option("--agent", arguments->agent,
                     "Without --cluster: path of the agent binary (default: next to zonequake)");
  doctor->add_flag("--json", arguments->json, "Print as JSON");
  on_call(doctor, arguments, exit_code, examine);
}

}  // namespace zq
