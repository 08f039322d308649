#include "controller/run/monitors/disconnected.h"

#include <utility>

namespace zq {
namespace {

// Agents that a fault will disconnect close their streams this long before it, to send pending observations in time.
constexpr Nanos kGoodbye = std::chrono::seconds(1);
constexpr Nanos kGoodbyeEach = std::chrono::milliseconds(10);
// Only the probe counters saved at whole seconds become samples: a shorter interval cannot show that no probe arrives.
constexpr Nanos kSampleEach = std::chrono::seconds(1);

}  // namespace

Result<std::vector<std::string>> DisconnectedAgents::leave_due(const Plan& plan, MonoTime fault_at) {
  fault_at_ = fault_at;
  std::vector<std::string> left;
  for (const auto& [node, from] : plan.disconnected) {
    const MonoTime now = clock_.now();
    if (silent_.contains(node) || now < fault_at + from - kGoodbye) continue;
    if (leaving_.insert(node).second) streams_.hang_up(node);
    const std::string& name = cluster_.nodes[node].name;
    const Result<bool> done = streams_.has_hung_up(node);
    if (!done) {
      return fail(ErrorCode::kUnavailable, "lost the connection to {} before its faults started: {}", name,
                  done.error().message);
    }
    if (*done) {
      leaving_.erase(node);
      silent_.insert(node);
      left.push_back(name);
    } else if (now >= fault_at + from + kGoodbye) {  // the fault broke the agent's stream
      return fail(ErrorCode::kUnavailable,
                  "{} was disconnected by the fault before it had sent all observations; is the machine overloaded?",
                  name);
    }
  }
  return left;
}

PerAgent<zonequake::HealReply> DisconnectedAgents::call_back(Nanos timeout) {
  // If the run ends at this moment, some agents are still closing their streams.
  const MonoTime deadline = clock_.now() + kGoodbye;
  while (!leaving_.empty() && clock_.now() < deadline) {
    std::erase_if(leaving_, [&](NodeId node) {
      const Result<bool> done = streams_.has_hung_up(node);
      if (done && *done) silent_.insert(node);
      return !done || *done;
    });
    if (!leaving_.empty()) clock_.sleep_for(kGoodbyeEach);
  }
  if (disconnected_nodes().empty()) return {};
  return streams_.call_back(timeout);
}

std::vector<std::string> DisconnectedAgents::disconnected_nodes() const {
  std::vector<std::string> names;
  for (const NodeId node : silent_) {
    if (streams_.is_away(node)) names.push_back(cluster_.nodes[node].name);
  }
  return names;
}

std::vector<std::string> DisconnectedAgents::give_up() {
  std::vector<std::string> names = disconnected_nodes();
  std::erase_if(silent_, [&](NodeId node) {
    if (streams_.is_away(node)) streams_.let_go(node);
    return streams_.is_away(node);
  });
  return names;
}

bool DisconnectedAgents::keep_stage(const PathStage& stage, const PathSnapshot& first, const PathSnapshot& last,
                                    Nanos from, Nanos until) {
  if (silent_.empty()) return false;
  stages_.push_back({.stage = stage, .first = first, .last = last, .from = from, .until = until});
  return true;
}

bool DisconnectedAgents::take_in() {
  if (silent_.empty()) return true;
  if (!disconnected_nodes().empty()) return false;
  const auto kept = hub_.take_kept_paths(silent_);
  if (!kept) return false;
  const NodeIndex nodes(cluster_);
  std::map<Nanos, PathSnapshot> counted;  // by time since the fault's start
  for (const auto& [node, replies] : *kept) {
    const ClockEstimate clock = streams_.clock(node).value_or(ClockEstimate{});
    for (const zonequake::PathsReply& reply : replies) {
      const Nanos due{reply.due_ns()};
      const MonoTime at = mono_from_ns(reply.at_mono_ns());
      if (due % kSampleEach == Nanos{0}) counted[due].add(nodes, node, reply, at, clock.at(at));
      for (KeptStage& stage : stages_) {
        if (due == stage.from) stage.first.add(nodes, node, reply, at, clock.at(at));
        if (due == stage.until) stage.last.add(nodes, node, reply, at, clock.at(at));
      }
    }
  }
  add_samples(counted);
  silent_.clear();
  return true;
}

void DisconnectedAgents::add_samples(const std::map<Nanos, PathSnapshot>& counted) {
  const PathSnapshot* before = nullptr;
  for (const auto& [due, after] : counted) {
    const PathSnapshot* const earlier = std::exchange(before, &after);
    if (earlier == nullptr) continue;
    std::set<NodeId> elsewhere;
    for (NodeId node = 0; node < cluster_.nodes.size(); ++node) {
      if (!earlier->answered(node) || !after.answered(node)) elsewhere.insert(node);
    }
    paths_.add(path_values(*earlier, after, elsewhere), fault_at_ + due, Nanos{});
  }
}

}  // namespace zq
