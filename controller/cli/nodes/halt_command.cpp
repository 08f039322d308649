#include <fmt/chrono.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <future>
#include <iostream>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "agent/base/mutex.h"
#include "agent/base/text.h"
#include "agent/os/clocks.h"
#include "agent/os/thread.h"
#include "agent/toml/hint.h"
#include "controller/cli/cluster_arguments.h"
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/inputs.h"
#include "controller/fleet/session.h"
#include "controller/platforms/kubernetes/api/client.h"
#include "controller/platforms/kubernetes/current_nodes.h"
#include "controller/platforms/registry.h"
#include "controller/run/processes/process_steps.h"
#include "results/records/digest.h"

namespace zq {
namespace {

// How long the agents get to answer before a halt also logs in to Kubernetes, and again before it forwards ports.
constexpr Nanos kHaltHeadStart = std::chrono::milliseconds(250);
// How much longer that login may take once a node is halted, which ends the run on all of them.
constexpr Nanos kHaltLoginGrace = std::chrono::seconds(2);
// The time in which a controller notices a halt, and begins to undo its hooks.
constexpr Nanos kHaltNoticed = std::chrono::seconds(5);

struct HaltArguments {
  std::string cluster, why;
  bool lift = false, all = false;

  [[nodiscard]] Digest digest(const Cluster& found) const { return all ? Digest() : Digest(found.nodes); }
};

void print_merged(const Digest& digest, const std::vector<NodeMessage>& messages) {
  for (const std::string& text : digest.texts(messages)) fmt::print("{}\n", text);
  std::fflush(stdout);
}

// Prints the error of each node that did not respond, followed by `otherwise(node)`, and returns the exit code.
template <class Reply>
int name_silent(const Cluster& cluster, const Digest& digest, const PerAgent<Reply>& replies, const auto& otherwise) {
  std::vector<NodeMessage> errors;
  for (std::size_t i = 0; i < replies.size(); ++i) {
    if (replies[i] || replies[i].error().code == ErrorCode::kNotFound) continue;
    const std::string consequence = otherwise(cluster.nodes[i].name);
    errors.push_back({replies[i].error().message + consequence, cluster.nodes[i].name, consequence});
  }
  const std::vector<std::string> texts = digest.texts(errors);
  for (const std::string& text : texts) fmt::print(stderr, "zonequake: {}\n", text);
  if (texts.size() < errors.size())
    fmt::print(stderr, "zonequake: to list all {} nodes, repeat this with --all\n", errors.size());
  return errors.empty() ? kExitPassed : kExitUndecided;
}

// Returns the nodes that other agents report as disconnected by a run, with the longest time their faults can last.
std::map<std::string, Nanos> disconnected_nodes(const PerAgent<zonequake::HaltReply>& replies) {
  std::map<std::string, Nanos> disconnected;
  for (const auto& reply : replies) {
    if (!reply) continue;
    for (const std::string& node : reply->disconnected()) {
      disconnected[node] = std::max(disconnected[node], Nanos{reply->disconnected_ns()});
    }
  }
  return disconnected;
}

// Returns the longest time that the halted runs' faults can last on an unreachable node; 0 if there was no run.
Nanos longest_unheard(const PerAgent<zonequake::HaltReply>& replies) {
  Nanos longest{};
  for (const auto& reply : replies) {
    if (reply) longest = std::max(longest, Nanos{reply->unheard_ns()});
  }
  return longest;
}

std::string what_was_halted(const zonequake::HaltReply& reply) {
  if (reply.run().empty()) return "halted; no run was active";
  const Nanos drained{reply.drained_ns()};
  std::string text = fmt::format("halted; the faults of run {} are healed", reply.run());
  if (drained > Nanos{0}) {
    text += fmt::format("; delayed packets arrive within {}", format_duration(drained));
  }
  for (const std::string& left : reply.left()) text += "; but " + left;
  for (const std::string& dead : reply.dead()) {
    text += "; but a killed process has not restarted: " + dead;
  }
  return text;
}

// Prints the replies to a halt; in a large cluster, together after one second and at the end.
// After that second, it also prints the nodes that have not responded yet, because their timeout can be long.
class HaltProgress {
 public:
  HaltProgress(const Cluster& cluster, const Digest& digest) : digest_(digest) {
    for (const Node& node : cluster.nodes) {
      if (node.has_agent()) silent_.insert(node.name);
    }
    printer_ = Thread([this](const std::stop_token& stop) { print_pending(stop); });
  }
  ~HaltProgress() {
    printer_ = {};
    print_merged(digest_, unprinted_);
  }
  void heard(const std::string& node, const zonequake::HaltReply& reply) {
    const MutexLock lock(mutex_);
    silent_.erase(node);
    if (!heard_.insert(node).second && reply.run().empty()) return;  // it was reached in both ways
    const NodeMessage message{fmt::format("{}: {}", node, what_was_halted(reply)), node, reply.run()};
    // No store records what a halt could not revert, so each such node keeps its line.
    if (digest_.is_large() && reply.left().empty() && reply.dead().empty()) {
      unprinted_.push_back(message);
    } else {
      print_merged(digest_, {message});
    }
  }
  [[nodiscard]] std::set<std::string> halted() {
    const MutexLock lock(mutex_);
    return heard_;
  }

 private:
  static constexpr Nanos kMoment = std::chrono::seconds(1);

  void print_pending(const std::stop_token& stop) {
    if (!sleep_unless_stopped(kMoment, stop)) return;
    const MutexLock lock(mutex_);
    if (silent_.empty()) return;
    print_merged(digest_, std::exchange(unprinted_, {}));
    fmt::print(stderr, "zonequake: no answer yet from {}\n", join_first({silent_.begin(), silent_.end()}, 5));
  }

  const Digest& digest_;
  Mutex mutex_;
  std::set<std::string> silent_ ZQ_GUARDED_BY(mutex_);
  std::set<std::string> heard_ ZQ_GUARDED_BY(mutex_);
  std::vector<NodeMessage> unprinted_ ZQ_GUARDED_BY(mutex_);
  Thread printer_;
};

// The replies of a cluster's nodes to a halt.
struct HaltRound {
  Cluster cluster;
  PerAgent<zonequake::HaltReply> replies;
};

// Halts the nodes that have not answered yet.
HaltRound halt_nodes(const Cluster& cluster, const Testbed* testbed, const ApiUse& api, const std::string& why,
                     HaltProgress& progress) {
  std::vector<std::string> addresses = agent_addresses(cluster, testbed);
  const std::set<std::string> halted = progress.halted();
  for (std::size_t i = 0; i < addresses.size(); ++i) {
    if (halted.contains(cluster.nodes[i].name)) addresses[i].clear();
  }
  FleetSession fleet = hosting_of(cluster, testbed).connect(cluster, "halt", addresses, api);
  // Take each reply as it arrives, so that unreachable nodes do not delay the others.
  const auto take = [&](std::size_t node, const zonequake::HaltReply& reply) {
    progress.heard(cluster.nodes[node].name, reply);
  };
  return {cluster, fleet.halt(why, take)};
}

// Returns the cluster with the nodes that Kubernetes lists now, or else with the saved ones.
Cluster with_listed_nodes(const Cluster& last, const std::stop_token& stop) {
  Result<Cluster> current = relist_nodes(last, stop);
  if (current) return std::move(*current);
  fmt::print(stderr, "zonequake: warning: using only the saved nodes: {}\n", current.error().message);
  return last;
}

// Halts the nodes that Kubernetes lists now. `stop` ends the login.
HaltRound halt_after_login(const Cluster& saved, const std::stop_token& stop, const std::string& why,
                           HaltProgress& progress) {
  const Cluster cluster = with_listed_nodes(saved, stop);
  HaltRound quick = halt_nodes(cluster, nullptr, {.stop = stop, .forwards_after = kHaltHeadStart}, why, progress);
  const auto was_called = [](const auto& reply) { return reply || reply.error().code != ErrorCode::kInput; };
  if (!progress.halted().empty() || std::ranges::none_of(quick.replies, was_called)) return quick;
  // Port forwarding may be broken, and the direct path only slow.
  return halt_nodes(cluster, nullptr, {.stop = stop}, why, progress);
}

// Returns whether `reply` says more about a node than `other` does. kInput means that the agent was not even called.
bool says_more(const Result<zonequake::HaltReply>& reply, const Result<zonequake::HaltReply>& other) {
  if (reply) return !other || other->run().empty();
  return !other && other.error().code == ErrorCode::kInput && reply.error().code != ErrorCode::kInput;
}

// Halts the nodes with what this machine has saved, because a fault may have taken the Kubernetes API or its login
// away. Meanwhile it tries the API, for new nodes, new agent pods and agents that only port forwarding reaches.
HaltRound halt_everywhere(const Cluster& cluster, const Testbed* testbed, const std::string& why,
                          const Digest& digest) {
  HaltProgress progress(cluster, digest);
  const auto halt_directly = [&] { return halt_nodes(cluster, testbed, {.is_allowed = false}, why, progress); };
  if (testbed != nullptr || !cluster.workload_traits().hosts_agents) return halt_directly();
  std::stop_source head_start, login;
  auto through_api = std::async(std::launch::async, [&] {
    (void)sleep_unless_stopped(kHaltHeadStart, head_start.get_token());
    return halt_after_login(cluster, login.get_token(), why, progress);
  });
  const HaltRound direct = halt_directly();
  head_start.request_stop();
  if (!progress.halted().empty() && through_api.wait_for(kHaltLoginGrace) == std::future_status::timeout)
    login.request_stop();
  HaltRound all = through_api.get();
  const NodeIndex current(all.cluster);
  for (std::size_t i = 0; i < direct.replies.size(); ++i) {
    const std::optional<NodeId> node = current.find(cluster.nodes[i].name);
    if (node && says_more(direct.replies[i], all.replies[*node])) all.replies[*node] = direct.replies[i];
  }
  return all;
}

Result<int> halt(const HaltArguments& arguments, const Cluster& cluster, const Testbed* testbed) {
  const auto began = std::chrono::system_clock::now();
  const std::string why = arguments.why.empty() ? "no reason was given" : arguments.why;
  const HaltRound round = halt_everywhere(cluster, testbed, why, arguments.digest(cluster));
  const auto& replies = round.replies;
  const auto disconnected = disconnected_nodes(replies);
  const Nanos unheard = longest_unheard(replies);
  const auto otherwise = [&](const std::string& node) -> std::string {
    const auto found = disconnected.find(node);
    if (found == disconnected.end() && unheard == Nanos{}) {
      const ArmSettings usual;
      return fmt::format(
          "; any fault on that node expires within {} after its controller exits, unless the run has a longer "
          "--lease or --orphan",
          format_duration(usual.lease + usual.orphan));
    }
    if (found == disconnected.end()) {
      const auto end = std::chrono::system_clock::to_time_t(began + std::chrono::ceil<std::chrono::seconds>(unheard));
      return fmt::format("; its faults expire by {:%H:%M:%S} at the latest", fmt::localtime(end));
    }
    return fmt::format(
        "; a fault has disconnected that node: its faults expire within {}, or immediately if root stops its agent. "
        "Then run 'zonequake halt' again",
        format_duration(std::chrono::ceil<std::chrono::seconds>(found->second)));
  };
  int exit_code = name_silent(round.cluster, arguments.digest(round.cluster), replies, otherwise);
  const auto leaves_something = [](const auto& reply) { return reply && reply->left_size() + reply->dead_size() > 0; };
  if (std::ranges::any_of(replies, leaves_something)) exit_code = kExitUndecided;
  if (std::ranges::none_of(replies, [](const auto& reply) { return reply.has_value(); })) {
    return fail(ErrorCode::kUnavailable, "no node was halted");
  }
  fmt::print("New runs are refused until you run:\n  zonequake halt --lift --cluster {} --reason '...'\n",
             shell_word(arguments.cluster));
  return exit_code;
}

// Returns the user's reason for lifting a halt, for the nodes' audit logs. Prompts for it on a terminal if empty.
Result<std::string> reason_to_lift(std::string reason) {
  if (reason.empty() && ::isatty(STDIN_FILENO) == 1) {
    fmt::print(stderr, "Why is it safe to run experiments again? ");
    std::getline(std::cin, reason);
  }
  if (reason.find_first_not_of(' ') != std::string::npos) return reason;
  return fail(ErrorCode::kInput, "cannot lift the halt without a reason; pass --reason");
}

Result<int> lift_halt(const HaltArguments& arguments, const Cluster& cluster, const Testbed* testbed) {
  ZQ_TRY(const std::string why, reason_to_lift(arguments.why));
  FleetSession fleet = hosting_of(cluster, testbed).connect(cluster, "halt");
  const auto replies = fleet.resume(why);
  std::vector<NodeMessage> resumed;
  for (std::size_t i = 0; i < replies.size(); ++i) {
    if (!replies[i]) continue;
    const std::string& halted = replies[i]->halted();
    const std::string& node = cluster.nodes[i].name;
    resumed.push_back({node + (halted.empty() ? ": was not halted" : ": accepts runs again; it was " + halted), node});
  }
  const Digest digest = arguments.digest(cluster);
  print_merged(digest, resumed);
  return name_silent(cluster, digest, replies, [](const std::string&) { return "; it may still be halted"; });
}

// A halt must start no agents for a Compose project, and must work although the project has changed.
Result<std::unique_ptr<Testbed>> testbed_to_halt(const Cluster& cluster) {
  if (!cluster.testbed || cluster.has_recipe()) return running_testbed(cluster);
  Result<Testbed> running = Testbed::open(cluster);
  if (running) return std::make_unique<Testbed>(std::move(*running));
  return fail(ErrorCode::kInput, "cannot halt {}: it has no agents, and so no fault", cluster.name);
}

Result<int> halt_or_lift(const HaltArguments& arguments) {
  ZQ_TRY(const Cluster cluster, find_cluster(arguments.cluster, /*is_urgent=*/true));
  if (arguments.lift) {
    ZQ_TRY(const std::unique_ptr<Testbed> testbed, testbed_to_halt(cluster));
    return lift_halt(arguments, with_listed_nodes(cluster, {}), testbed.get());
  }
  const Result<std::unique_ptr<Testbed>> testbed = testbed_to_halt(cluster);
  Result<int> halted =
      testbed.and_then([&](const std::unique_ptr<Testbed>& found) { return halt(arguments, cluster, found.get()); });
  std::fflush(stdout);
  // A hook's fault stays even if no agent answers. A controller that is alive undoes its own hooks.
  const Status undone = complete_undos(cluster, longest_undo(cluster) + kHaltNoticed, [&](const std::string& line) {
    if (!testbed) halted = 0;  // the hooks were all that there was to halt
    fmt::print("{}\n", line);
    std::fflush(stdout);
  });
  if (undone) return halted;
  if (!halted) report_error(halted.error());
  return std::unexpected(undone.error());
}

}  // namespace

void add_halt_command(CLI::App& app, int& exit_code) {
  const auto arguments = std::make_shared<HaltArguments>();
  CLI::App* command = app.add_subcommand("halt", "Heal every fault on every node immediately, for any user's run");
  command->footer(
      "Works from any machine that can reach the agents, even if the run's controller has died. The agents "
      "refuse new runs until 'zonequake halt --lift'. On the machine of a controller that has died, and as its user, "
      "it also undoes that controller's hooks.\n"
      "Exit code: 0 done on all nodes, 2 an agent did not respond, or something could not be reverted.\n\n"
      "Examples:\n"
      "zonequake halt --cluster prod.toml --reason 'checkout is slow'\n"
      "zonequake halt --lift --cluster prod.toml --reason 'rolled back'");
  command->add_option("--cluster,-c", arguments->cluster, kClusterHelp)->required();
  add_context_option(*command);
  command->add_option("--reason", arguments->why,
                      "Reason shown to anyone who starts a run; with --lift, why runs are safe again");
  command->add_flag("--lift", arguments->lift,
                    "Allow runs again; needs a reason for the nodes' audit logs, and prompts for it on a terminal");
  command->add_flag("--all", arguments->all, "Print a line for each node, even in a large cluster");
  on_call(command, arguments, exit_code, halt_or_lift);
}

}  // namespace zq
