#include <fmt/chrono.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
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
#include "controller/cli/commands.h"
#include "controller/cli/exit_code.h"
#include "controller/cli/inputs.h"
#include "controller/fleet/session.h"
#include "results/records/digest.h"

namespace zq {
namespace {

struct HaltArguments {
  std::string cluster, why;
  bool lift = false, each_node = false;

  [[nodiscard]] Digest digest(const Cluster& found) const { return each_node ? Digest() : Digest(found.nodes); }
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
    fmt::print(stderr, "zonequake: to list all {} nodes, repeat this with --each-node\n", errors.size());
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
    const NodeMessage message{fmt::format("{}: {}", node, what_was_halted(reply)), node, reply.run()};
    // No store records what a halt could not revert, so each such node keeps its line.
    if (digest_.is_large() && reply.left().empty() && reply.dead().empty()) {
      unprinted_.push_back(message);
    } else {
      print_merged(digest_, {message});
    }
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
  std::vector<NodeMessage> unprinted_ ZQ_GUARDED_BY(mutex_);
  Thread printer_;
};

Result<int> halt(const HaltArguments& arguments, const Cluster& cluster, FleetSession& fleet) {
  const auto began = std::chrono::system_clock::now();
  const Digest digest = arguments.digest(cluster);
  auto waiting = std::make_unique<HaltProgress>(cluster, digest);
  const std::string why = arguments.why.empty() ? "no reason was given" : arguments.why;
  // Take each reply as it arrives, so that unreachable nodes do not delay the others.
  const auto replies = fleet.halt(why, [&](std::size_t node, const zonequake::HaltReply& reply) {
    waiting->heard(cluster.nodes[node].name, reply);
  });
  waiting.reset();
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
  int exit_code = name_silent(cluster, digest, replies, otherwise);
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

Result<int> lift_halt(const HaltArguments& arguments, const Cluster& cluster, FleetSession& fleet) {
  ZQ_TRY(const std::string why, reason_to_lift(arguments.why));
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

Result<int> halt_or_lift(const HaltArguments& arguments) {
  ZQ_TRY(const Cluster cluster, find_cluster(arguments.cluster, HostNames::kLeaveOpen));
  ZQ_TRY(const std::unique_ptr<Testbed> testbed, running_testbed(cluster));
  FleetSession fleet(cluster, agent_addresses(cluster, testbed.get()), "halt");
  return arguments.lift ? lift_halt(arguments, cluster, fleet) : halt(arguments, cluster, fleet);
}

}  // namespace

void add_halt_command(CLI::App& app, int& exit_code) {
  const auto arguments = std::make_shared<HaltArguments>();
  CLI::App* command = app.add_subcommand("halt", "Heal every fault on every node immediately, for any user's run");
  command->footer(
      "Works from any machine that can reach the agents, even if the run's controller has died. The agents "
      "refuse new runs until 'zonequake halt --lift'.\n"
      "Exit code: 0 done on all nodes, 2 an agent did not respond or could not revert everything.\n\n"
      "Examples:\n"
      "zonequake halt --cluster prod.toml --reason 'checkout is slow'\n"
      "zonequake halt --lift --cluster prod.toml --reason 'rolled back'");
  command->add_option("--cluster,-c", arguments->cluster, kClusterHelp)->required();
  command->add_option("--reason", arguments->why,
                      "Reason shown to anyone who starts a run; with --lift, why runs are safe again");
  command->add_flag("--lift", arguments->lift,
                    "Allow runs again; needs a reason for the nodes' audit logs, and prompts for it on a terminal");
  command->add_flag("--each-node", arguments->each_node, "Print a line for each node, even in a large cluster");
  on_call(command, arguments, exit_code, halt_or_lift);
}

}  // namespace zq
