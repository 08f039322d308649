#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <functional>

#include "agent/base/text.h"
#include "agent/base/url.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/inputs.h"
#include "controller/cli/interrupt.h"
#include "controller/fleet/ssh.h"

namespace zq {
namespace {

constexpr std::string_view kUnix = "unix:";
constexpr const char* kAgentSocket = "/run/zonequake/agent.sock";  // on every node
constexpr const char* kArchive = "zonequake-agent.tar.gz";
// On a node, the identity waits here until `setup` has accepted the installation.
constexpr const char* kStagedIdentity = "/run/zonequake-identity.pem";
// Prefix of every remote command: sets $as_root to sudo unless the user is root. Works in any POSIX login shell.
constexpr const char* kAsRoot = "as_root=; [ $(id -u) = 0 ] || as_root='sudo -n'; ";

struct SshArguments {
  std::string cluster, archive, identities, user, config;
  std::vector<std::string> nodes;
  bool dry_run = false;
};

bool has_tcp(const Node& node) { return !node.agent.starts_with(kUnix); }
std::string identity_in(const std::string& folder, const Node& node) { return folder + "/" + node.name + ".pem"; }
std::string take_identity(const Node& node) {
  if (!has_tcp(node)) return "true";
  return fmt::format("$as_root sh -c 'umask 077 && cat >{}'", kStagedIdentity);
}

// Returns the install command. The agent listens on its IP address, or on all addresses if the file has a host name.
std::string install_on(const Node& node) {
  std::string listen;
  if (const auto agent = split_host_port(node.agent); agent && has_tcp(node)) {
    listen = fmt::format(" --identity {} --listen '{}'", kStagedIdentity,
                         IpAddress::parse(agent->host) ? node.agent : fmt::format("[::]:{}", agent->port));
  }
  return fmt::format(
      "dir=$(mktemp -d) && tar -xzf - -C $dir && $as_root sh $dir/zonequake-agent/setup install --node {}{}; "
      "code=$?; rm -rf $dir; $as_root rm -f {}; exit $code",
      node.name, listen, kStagedIdentity);
}
// Returns the command of --dry-run, which prints the node's kernel and the version of the installed agent.
std::string inspect_node(const Node& /*node*/) {
  return "$as_root true && uname -srm && if [ -e /usr/bin/zonequake-agent ]; then /usr/bin/zonequake-agent --version; "
         "elif [ -e /opt/zonequake-agent ]; then /opt/zonequake-agent/bin/zonequake-agent --version; "
         "else echo no agent; fi";
}
std::string no_input(const Node& /*node*/) { return {}; }
std::string remove_from(const Node& /*node*/) {
  return "if [ -e /opt/zonequake-agent ]; then $as_root sh /opt/zonequake-agent/setup remove && echo removed; "
         "elif [ -e /usr/bin/zonequake-agent ]; then "
         "echo 'cannot remove the agent: a package installed it; run apt purge zonequake-agent there'; exit 1; "
         "else echo no agent was installed; fi";
}

Result<std::vector<const Node*>> wanted_nodes(const Cluster& cluster, const std::vector<std::string>& names) {
  if (cluster.testbed) {
    return fail(ErrorCode::kInput, "{} describes a testbed, which starts its own agents", cluster.path);
  }
  std::vector<const Node*> nodes;
  for (const std::string& name : names) {
    const Node* const node = cluster.find_node(name);
    if (node == nullptr || !node->has_agent()) {
      return fail(ErrorCode::kInput, "--node {}: {} has no node of that name with an agent", name, cluster.path);
    }
    nodes.push_back(node);
  }
  if (!names.empty()) return nodes;
  for (const Node& node : cluster.nodes) {
    if (node.has_agent()) nodes.push_back(&node);
  }
  return nodes;
}

SshTarget target_of(const Node& node, const SshArguments& arguments) {
  const auto v4 = node.host(true);
  return {(v4 ? v4 : node.host(false))->to_string(), arguments.user};
}

std::vector<Result<std::string>> run_on(const std::vector<const Node*>& nodes, const SshArguments& arguments,
                                        const std::function<std::string(const Node&)>& command,
                                        const std::function<std::string(const Node&)>& input) {
  std::vector<SshCommand> commands;
  for (const Node* const node : nodes) {
    commands.push_back({target_of(*node, arguments), kAsRoot + command(*node), input(*node)});
  }
  return run_by_ssh(commands, arguments.config, interrupt_token());
}

// Prints each node's command output or error, and returns the exit code.
int print_results(const std::vector<const Node*>& nodes, const std::vector<Result<std::string>>& results) {
  std::size_t width = 0;
  for (const Node* const node : nodes) width = std::max(width, node->name.size());
  std::size_t failed = 0;
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const std::string start = fmt::format("{:<{}}  ", nodes[i]->name, width);
    std::string text = results[i] ? *results[i] : "FAILED: " + results[i].error().message;
    replace_all(text, "\n", results[i] ? ", " : "\n" + std::string(start.size(), ' '));
    fmt::print("{}{}\n", start, text);
    if (!results[i]) ++failed;
  }
  if (failed == 0) return kExitPassed;
  fmt::print(stderr, "zonequake: {} of {} nodes failed\n", failed, nodes.size());
  return kExitFailed;
}

Result<int> run_on_all(const SshArguments& arguments, const std::function<std::string(const Node&)>& command) {
  ZQ_TRY(const Cluster cluster, find_cluster(arguments.cluster));
  ZQ_TRY(const auto nodes, wanted_nodes(cluster, arguments.nodes));
  return print_results(nodes, run_on(nodes, arguments, command, no_input));
}

Status check_identities(const std::vector<const Node*>& nodes, const std::string& folder) {
  for (const Node* const node : nodes) {
    std::error_code error;
    if (!has_tcp(*node) || std::filesystem::is_regular_file(identity_in(folder, *node), error)) continue;
    return fail(ErrorCode::kInput,
                "the agent of {} listens on TCP and needs a certificate; pass --identities with the directory that "
                "'zonequake agents pki issue agent {}' wrote it to",
                node->name, node->name);
  }
  return {};
}

Result<int> install_agents(const SshArguments& arguments) {
  if (arguments.dry_run) return run_on_all(arguments, inspect_node);
  std::string archive = arguments.archive.empty() ? data_dir() + "/" + kArchive : arguments.archive;
  if (std::error_code error; !std::filesystem::is_regular_file(archive, error)) {
    return fail(ErrorCode::kInput,
                "cannot find the agent archive {}; build one with scripts/package (in build/release/packages) and pass "
                "--archive FILE",
                archive);
  }
  ZQ_TRY(const Cluster cluster, find_cluster(arguments.cluster));
  ZQ_TRY(const auto nodes, wanted_nodes(cluster, arguments.nodes));
  ZQ_RETURN_IF_ERROR(check_identities(nodes, arguments.identities));
  // Copy the certificates first, because an agent on TCP does not start without one.
  const auto identified = run_on(nodes, arguments, take_identity, [&](const Node& node) {
    return has_tcp(node) ? identity_in(arguments.identities, node) : "";
  });
  auto results = run_on(nodes, arguments, install_on, [&](const Node&) { return archive; });
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (!identified[i]) results[i] = identified[i];
  }
  return print_results(nodes, results);
}

Result<int> remove_agents(const SshArguments& arguments) {
  return run_on_all(arguments, arguments.dry_run ? inspect_node : remove_from);
}

Status make_socket_folder(const std::string& socket) {
  const std::string folder = std::filesystem::path(socket).parent_path();
  std::error_code ignored;  // access() decides
  std::filesystem::create_directories(folder, ignored);
  if (::access(folder.c_str(), W_OK) == 0) return {};
  return fail(ErrorCode::kInput,
              "cannot create the socket {}: you may not write to {}; run this as root, or name sockets in a directory "
              "of your own in the cluster file",
              socket, folder);
}

// sshd opens the agent's socket as the user who logged in, so sudo does not help. A failed login is no error here,
// because the forwarding reports it and tries again.
Status check_root_logins(const std::vector<Forward>& forwards, const std::string& config) {
  std::vector<SshCommand> commands;
  for (const Forward& forward : forwards) commands.push_back({forward.target, "id -u"});
  const auto outputs = run_by_ssh(commands, config, interrupt_token());
  for (std::size_t i = 0; i < outputs.size(); ++i) {
    const std::string output = outputs[i].value_or("");
    const std::vector<std::string_view> lines = lines_of(output);
    if (lines.empty() || parse_integer<unsigned>(lines.back()).value_or(0U) == 0U) continue;
    return fail(ErrorCode::kInput,
                "cannot forward the agent's socket of {}: only root may open it, and SSH logs in as another user; pass "
                "--user root, or let the agents listen on TCP (see 'zonequake help agent')",
                forwards[i].target.host);
  }
  return {};
}

Result<int> connect_agents(const SshArguments& arguments) {
  ZQ_TRY(const Cluster cluster, find_cluster(arguments.cluster));
  ZQ_TRY(const auto nodes, wanted_nodes(cluster, arguments.nodes));
  std::vector<Forward> forwards;
  for (const Node* const node : nodes) {
    if (has_tcp(*node)) continue;
    const std::string here = node->agent.substr(kUnix.size());
    if (here == kAgentSocket) {
      fmt::print("{} is this machine, whose own agent listens on {}; no SSH tunnel needed\n", node->name, here);
      continue;
    }
    ZQ_RETURN_IF_ERROR(make_socket_folder(here));
    forwards.push_back({target_of(*node, arguments), here, kAgentSocket});
  }
  if (forwards.empty()) {
    return fail(ErrorCode::kInput,
                "{}: no other node has agent = \"unix:/PATH\", so there is no Unix socket to forward", cluster.path);
  }
  ZQ_RETURN_IF_ERROR(check_root_logins(forwards, arguments.config));
  fmt::print("forwarding {} sockets to agents; press Ctrl-C to stop\n", forwards.size());
  std::fflush(stdout);
  forward_by_ssh(forwards, arguments.config, interrupt_token(), [&](std::size_t place, const std::string& why) {
    fmt::print(stderr, "zonequake: {}: {}; trying again\n", forwards[place].here, why);
  });
  return kExitPassed;
}

void add_ssh_options(CLI::App* verb, SshArguments& arguments) {
  verb->add_option("--cluster,-c", arguments.cluster, "Cluster file")->required();
  verb->add_option("--node", arguments.nodes, "Only this node; may be repeated");
  verb->add_option("--user", arguments.user,
                   "SSH user, who must be root or, except for 'connect', have passwordless sudo; default: from the SSH "
                   "configuration");
  verb->add_option("--ssh-config", arguments.config, "SSH configuration file to use instead of ~/.ssh/config")
      ->check(CLI::ExistingFile);
  verb->footer(
      "Intended for a first trial, and for distributions without an agent package. Runs this machine's ssh to "
      "the first address of each node; set ports, keys and jump hosts in the SSH configuration.\n"
      "Exit code: 0 succeeded on all nodes, 1 failed on some, 64 bad input.");
}

}  // namespace

void add_agents_command(CLI::App& app, int& exit_code) {
  CLI::App* agents = app.add_subcommand("agents", "Install and check the agents, and issue their certificates");
  agents->require_subcommand(1);
  const auto arguments = std::make_shared<SshArguments>();
  const auto add = [&](const char* name, const char* help, Result<int> (*work)(const SshArguments&)) {
    CLI::App* verb = agents->add_subcommand(name, help);
    add_ssh_options(verb, *arguments);
    on_call(verb, arguments, exit_code, work);
    return verb;
  };
  CLI::App* install = add("install", "Copy the agent to /opt/zonequake-agent over SSH, and start it", install_agents);
  install->add_option("--archive", arguments->archive,
                      "Agent archive built by scripts/package; default: the one installed with zonequake");
  install->add_option(
      "--identities", arguments->identities,
      "For agents on TCP: the directory with the NODE.pem files written by 'zonequake agents pki issue agent'");
  add("connect",
      "Forward the cluster file's Unix sockets to the nodes' agents until Ctrl-C; requires root on the nodes",
      connect_agents);
  CLI::App* removal = add("remove", "Remove everything that 'agents install' installed", remove_agents);
  for (CLI::App* verb : {install, removal}) {
    verb->add_flag("--dry-run", arguments->dry_run, "Only log in to each node and show its kernel and agent version");
  }
  add_doctor_command(*agents, exit_code);
  add_pki_command(*agents, exit_code);
}

}  // namespace zq
