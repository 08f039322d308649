#include "controller/campaign/side_by_side.h"

#include <sched.h>

#include <algorithm>
#include <sstream>
#include <thread>

#include "agent/base/text.h"
#include "agent/os/file.h"
#include "controller/plan/services.h"
#include "controller/platforms/registry.h"

namespace zq {
namespace {

// For the controller, the agents, and the requests at the default rate. Three runs of a small service took 0.55 cores.
constexpr double kCoresOfRun = 0.35;
// The rest is for the peaks of failovers and restarts.
constexpr double kUsableShare = 0.75;
// The cost of a higher rate is not known before the first run.
constexpr double kMostSharedRate = 100;
constexpr Nanos kTimeToMeasureLoad = std::chrono::seconds(1);

cpu_set_t usable_cores() {
  cpu_set_t cores;
  CPU_ZERO(&cores);
  (void)::sched_getaffinity(0, sizeof cores, &cores);
  return cores;
}

// Returns the clock ticks for which those cores were busy since the boot, and all their ticks. See proc_stat(5).
std::pair<double, double> ticks_of(const cpu_set_t& cores) {
  constexpr int kIdle = 3, kIoWait = 4, kFields = 8;
  double busy = 0, all = 0;
  std::istringstream text(read_file("/proc/stat").value_or(""));
  for (std::string line; std::getline(text, line) && line.starts_with("cpu");) {
    std::istringstream fields(line.substr(3));
    std::size_t core = 0;
    if (line[3] == ' ' || !(fields >> core) || !CPU_ISSET(core, &cores)) continue;
    double ticks = 0;
    for (int i = 0; i < kFields && fields >> ticks; ++i) {
      all += ticks;
      if (i != kIdle && i != kIoWait) busy += ticks;
    }
  }
  return {busy, all};
}

MachineRoom measure_room(double bytes_before) {
  const cpu_set_t cores = usable_cores();
  const auto [busy_before, all_before] = ticks_of(cores);
  std::this_thread::sleep_for(kTimeToMeasureLoad);
  const auto [busy, all] = ticks_of(cores);
  const double count = CPU_COUNT(&cores), bytes = available_bytes();
  return {count, all > all_before ? count * (busy - busy_before) / (all - all_before) : count, bytes,
          bytes_before - bytes};
}

}  // namespace

double available_bytes() {
  std::istringstream text(read_file("/proc/meminfo").value_or(""));
  double kibibytes = 0;
  for (std::string word; text >> word;) {
    if (word == "MemAvailable:") text >> kibibytes;
  }
  return 1024 * kibibytes;
}

std::size_t testbeds_that_fit(const MachineRoom& room) {
  const double by_cpu = kUsableShare * room.cores / (room.busy_cores + kCoresOfRun);
  // Programs grow under load.
  const double by_memory = 1 + room.free_bytes / (2 * std::max(room.bytes_of_testbed, 1.0));
  return static_cast<std::size_t>(std::max(1.0, std::min(by_cpu, by_memory)));
}

bool may_run_side_by_side(const Cluster& cluster) {
  double rate = 0;
  for (const PlannedService& service : plan_services(cluster, {})) rate += service.rate();
  // The user's programs and receivers may have state of their own.
  const auto runs_program = [](const ServiceSpec& service) { return !service.command.empty(); };
  return !cluster.is_real() && rate <= kMostSharedRate && std::ranges::none_of(cluster.services, runs_program) &&
         cluster.signals.empty() && cluster.notices.empty() && cluster.hooks.empty() &&
         std::ranges::all_of(platforms_of(cluster),
                             [&](const Platform* platform) { return platform->can_run_side_by_side(cluster); });
}

Result<TestbedCopies> TestbedCopies::start(ClusterTarget& first, const RunSeries& series, double bytes_before,
                                           const std::string& db, const CampaignContext& context) {
  ZQ_RETURN_IF_ERROR(first.bring_up(context.print, context.stop));
  const std::size_t count = series.testbeds_to_use(std::min(kMost, testbeds_that_fit(measure_room(bytes_before))));
  if (count > 1) context.print(fmt::format("starting {} more, to run side by side", plural(count - 1, "testbed")));
  TestbedCopies copies;
  std::vector<ClusterTarget*> targets{&first};
  const PrintLine silent = [](const std::string&) {};
  std::vector<std::pair<ClusterTarget*, std::future<Status>>> starting;
  for (std::size_t number = 2; number <= count; ++number) {
    auto copy = first.copy(number);
    if (!copy) continue;  // such as for a name that is now too long
    ClusterTarget* const target = copies.others_.emplace_back(*std::move(copy)).get();
    starting.emplace_back(target,
                          std::async(std::launch::async, &ClusterTarget::bring_up, target, silent, context.stop));
  }
  for (auto& [target, future] : starting) {
    const Status started = future.get();
    if (started) targets.push_back(target);
    if (!started && !context.stop.stop_requested()) context.print("going on with one less: " + started.error().message);
  }
  if (targets.size() == 1) return copies;
  for (ClusterTarget* const target : targets) {
    ZQ_TRY(Store store, Store::open(db));
    Campaign& campaign =
        copies.campaigns_.emplace_back(copies.stores_.emplace_back(std::move(store)), context.stop, silent, false);
    copies.copies_.push_back({campaign, *target});
  }
  return copies;
}

}  // namespace zq
