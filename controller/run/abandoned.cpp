#include "controller/run/abandoned.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <map>

#include "agent/base/text.h"
#include "agent/base/time.h"
#include "controller/fleet/session.h"
#include "controller/run/clock.h"
#include "results/store/identity.h"

namespace zq {
namespace {

constexpr Nanos kDescribeAgentsTimeout = std::chrono::seconds(5);
constexpr Nanos kOldestAbandonedRun = std::chrono::hours(1);

bool is_abandoned(const RunRecord& run) {
  return run.verdict == RunVerdict::kInterrupted &&
         real_clock.wall_ns() - run.started_wall_ns < kOldestAbandonedRun.count() &&
         life_of({run.controller_pid, run.controller_start_ticks, run.boot_id}) == Life::kGone;
}

}  // namespace

bool end_abandoned(const Store& store, const Cluster& cluster, const Hosting& hosting,
                   const std::function<void(const std::string&)>& print) {
  auto runs = store.runs({});
  if (!runs) return false;
  std::erase_if(*runs, [](const RunRecord& run) { return !is_abandoned(run); });
  if (runs->empty()) return false;
  FleetSession fleet = hosting.connect(cluster, "heal-" + cluster.name);
  std::map<std::string, std::size_t> nodes;  // number of nodes that each session holds
  for (const NodeDiagnosis& node : fleet.describe(kDescribeAgentsTimeout)) {
    const std::string& holder = node.reply.holder_run();
    if (!holder.empty()) ++nodes[holder];
  }
  bool ended = false;
  for (const auto& [session, count] : nodes) {
    // Match by session ID: the PID and start time could be those of a live controller in another container.
    const auto run = std::ranges::find(*runs, session, &RunRecord::session);
    if (run == runs->end()) continue;
    fleet.speak_for(session);
    const auto replies = fleet.faults().disarm();
    const auto healed =
        static_cast<std::size_t>(std::ranges::count_if(replies, [](const auto& reply) { return reply.has_value(); }));
    print(
        fmt::format("run {} still held {} (blocking other runs) after its controller exited; removed the run's faults "
                    "from {} of those nodes",
                    run->id, plural(count, "node"), std::min(healed, count)));
    ended = true;
  }
  return ended;
}

}  // namespace zq
