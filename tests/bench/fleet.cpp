// Measures the real controller against simulated agents, for several sizes of cluster. See docs/tested.md.
// `scripts/bench fleet -h` lists its options.
#include <fcntl.h>
#include <fmt/format.h>
#include <signal.h>
#include <time.h>

#include <CLI/CLI.hpp>
#include <filesystem>
#include <fstream>

#include "agent/os/file.h"
#include "agent/os/subprocess.h"
#include "tests/bench/simulated/agents.h"

namespace zq::test {
namespace {

using namespace std::chrono_literals;
namespace fs = std::filesystem;

struct Options {
  std::vector<std::size_t> sizes = {500, 5000};
  SimulatedCluster cluster{.pods = 4, .pod_churn = 0, .arming = 150ms};
  int fault_seconds = 30;
  double interrupt_after = 0;
  bool checks = false, service = false, serve = false;
  std::string controller, folder;
  std::string max_churn;
};

constexpr const char* kExperiment = R"(title = "Zone b is partitioned"
[limits]
{limits}
[[phase]]
name = "baseline"
lasts = "5s"
[[phase]]
name = "partition"
lasts = "{seconds}s"
fault = [{{ kind = "partition", between = ["zone:b", "!zone:b"] }}]
[[phase]]
name = "recovery"
lasts = "10s"
[[expect]]
id = "b-is-unreachable"
during = "partition"
eventually = "max(net.reachable{{from_zone!=b, to_zone=b}}) == 0"
within = "5s"
[[expect]]
id = "the-rest-stays-reachable"
during = "partition"
always = "min(net.reachable{{from_zone!=b, to_zone!=b}}) == 1"
[[expect]]
id = "network-recovers"
during = "recovery"
eventually = "min(net.reachable) == 1"
within = "5s"
)";
constexpr const char* kCheck = R"([[signal]]
name = "kubelet"
kind = "measurement"
http = "http://127.0.0.1:10248/healthz"
every = "1s"
)";
constexpr const char* kService = R"([[service]]
name = "shop"
http = "http://10.66.0.1:8080/"
recover_within = "5s"
)";

double cpu_seconds(pid_t pid) {
  clockid_t clock{};
  timespec used{};
  if (::clock_getcpuclockid(pid, &clock) != 0 || ::clock_gettime(clock, &used) != 0) return 0;
  return static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) / 1e9;
}

// Returns a field of /proc/PID/status in MiB, or 0 after the process has exited.
double memory_mib(pid_t pid, const std::string& field) {
  const std::string status = read_file(fmt::format("/proc/{}/status", pid)).value_or("");
  const auto found = status.find(field);
  return found == std::string::npos ? 0 : std::stod(status.substr(found + field.size())) / 1024;
}

struct Measured {
  double armed = 0, arming_cpu = 0, fault_cores = 0, fault_mib = 0, heal = 0, verdict = 0;
  double cpu = 0, peak_mib = 0, results_mib = 0, agents_cpu = 0;
  int exit_code = 0;
};

Measured measure(const Options& options, const SimulatedAgents& agents, const fs::path& folder) {
  const UniqueFd log = open_file(folder / "run.log", O_WRONLY | O_CREAT | O_TRUNC).value();
  const MonoTime started = mono_now();
  const double agents_cpu = cpu_seconds(0);
  Subprocess controller = Subprocess::start({.argv = {options.controller, "run", "experiment.toml", "--cluster",
                                                      "cluster.toml", "--db", "results.db"},
                                             .env = {{"ZONEQUAKE_IDENTITY=identity.pem", "HOME=" + folder.string()}},
                                             .stdio = {-1, log.get(), log.get()},
                                             .directory = folder,
                                             .death_signal = SIGKILL})
                              .value();
  const Nanos lasts = from_seconds(options.interrupt_after > 0 ? options.interrupt_after : options.fault_seconds);
  Measured measured;
  double cpu_before = 0;
  std::optional<MonoTime> fault_end;
  std::size_t armed = 0;
  while (!controller.has_ended(mono_now() + 20ms)) {
    measured.cpu = std::max(measured.cpu, cpu_seconds(controller.pid()));
    measured.peak_mib = std::max(measured.peak_mib, memory_mib(controller.pid(), "VmHWM:"));
    if (const std::size_t now = agents.received("Arm").messages; now != std::exchange(armed, now))
      measured.arming_cpu = measured.cpu;
    const auto fault_at = agents.fault_at();
    if (!fault_at || mono_now() < *fault_at) {
      cpu_before = measured.cpu;
    } else if (mono_now() < *fault_at + lasts) {
      measured.fault_cores = (measured.cpu - cpu_before) / to_seconds(mono_now() - *fault_at);
      measured.fault_mib = std::max(measured.fault_mib, memory_mib(controller.pid(), "VmRSS:"));
    } else if (!fault_end) {
      fault_end = options.interrupt_after > 0 ? mono_now() : *fault_at + lasts;
      if (options.interrupt_after > 0) controller.signal(SIGINT);
    }
  }
  // The controller's last reading of the paths ends the recovery.
  measured.verdict = to_seconds(mono_now() - agents.received("MeasurePaths").last);
  measured.exit_code = controller.wait();
  measured.armed = to_seconds(agents.received("Arm").last + options.cluster.arming + options.cluster.delay - started);
  if (fault_end) measured.heal = to_seconds(agents.received("Heal").last - *fault_end);
  measured.agents_cpu = cpu_seconds(0) - agents_cpu;
  if (fs::exists(folder / "results.db"))
    measured.results_mib = static_cast<double>(fs::file_size(folder / "results.db")) / (1 << 20);
  return measured;
}

void print(const Options& options, const std::vector<Measured>& all) {
  const std::pair<const char*, double Measured::*> rows[] = {
      {"connected and armed after (s)", &Measured::armed},
      {"  controller's CPU until then (s)", &Measured::arming_cpu},
      {"CPU during the fault (cores)", &Measured::fault_cores},
      {"memory during the fault (MiB)", &Measured::fault_mib},
      {"last agent has the heal after (s)", &Measured::heal},
      {"verdict after the recovery's end (s)", &Measured::verdict},
      {"CPU of the whole run (s)", &Measured::cpu},
      {"peak memory (MiB)", &Measured::peak_mib},
      {"results file (MiB)", &Measured::results_mib},
      {"CPU of the simulated agents (s)", &Measured::agents_cpu}};
  fmt::print("{:<38}{:>10}{:>9.1f}x\n", "agents", fmt::join(options.sizes, ""),
             static_cast<double>(options.sizes.back()) / static_cast<double>(options.sizes.front()));
  for (const auto& [title, value] : rows) {
    fmt::print("{:<38}", title);
    for (const Measured& measured : all) fmt::print("{:>10.3f}", measured.*value);
    fmt::print("{:>9.1f}x\n", all.back().*value / all.front().*value);
  }
}

int run(const Options& options) {
  std::vector<Measured> all;
  for (const std::size_t size : options.sizes) {
    const fs::path folder = fs::absolute(options.folder) / fmt::format("{}-agents", size);
    fs::remove_all(folder);
    fs::create_directories(folder);
    SimulatedCluster cluster = options.cluster;
    cluster.agents = size;
    const SimulatedAgents agents(cluster, folder);
    if (options.checks) std::ofstream(folder / "cluster.toml", std::ios::app) << kCheck;
    if (options.service) std::ofstream(folder / "cluster.toml", std::ios::app) << kService;
    std::ofstream(folder / "experiment.toml")
        << fmt::format(kExperiment, fmt::arg("seconds", options.fault_seconds),
                       fmt::arg("limits", options.max_churn.empty() ? "" : "max_churn = '" + options.max_churn + "'"));
    fmt::print(stderr, "{} agents; the files are in {}\n", size, fs::proximate(folder).string());
    if (options.serve) {
      fmt::print(stderr, "serving until Ctrl-C; set ZONEQUAKE_IDENTITY to identity.pem there\n");
      ::pause();
    }
    all.push_back(measure(options, agents, folder));
    if (all.back().exit_code == 0) {
      fmt::print("the run passed\n");
    } else {
      fmt::print("the run did not pass:\n{}\n", read_file(folder / "run.log").value());
    }
    if (!agents.fault_at()) return 1;  // nothing was measured
    std::fflush(stdout);
  }
  print(options, all);
  return 0;
}

}  // namespace
}  // namespace zq::test

int main(int argc, char** argv) {
  zq::test::Options options;
  const auto build = std::filesystem::canonical("/proc/self/exe").parent_path().parent_path();
  options.controller = build / "bin/zonequake";
  options.folder = build / "bench/fleet-runs";
  CLI::App app(
      "Partitions zone b of a simulated cluster, and measures the controller.\n"
      "Node N is in zone a, b or c by turns; 0, 1 and 2 are masters.");
  int delay_ms = 0;
  app.add_option("sizes", options.sizes, "Numbers of agents (default: 500 5000)")->check(CLI::Range(3, 15'000));
  app.add_option("--fault", options.fault_seconds, "Seconds that the partition lasts (30)");
  app.add_option("--interrupt", options.interrupt_after, "Send Ctrl-C this many seconds into the fault");
  app.add_option("--delay", delay_ms, "Milliseconds by which each reply is late");
  app.add_option("--pods", options.cluster.pods, "Pods on each node (4)")->check(CLI::Range(0, 110));
  app.add_option("--churn", options.cluster.pod_churn, "Pods that are replaced each second");
  app.add_option("--die", options.cluster.dying, "Agents that exit 3 s into the fault")->delimiter(',');
  app.add_option("--hang", options.cluster.hanging, "Agents that stop answering then")->delimiter(',');
  app.add_option("--join", options.cluster.joining, "Number of nodes that join zone b then");
  app.add_option("--max-churn", options.max_churn, "The experiment's max_churn, such as 1%");
  app.add_flag("--checks", options.checks, "Run a health check on every node each second");
  app.add_flag("--service", options.service, "Measure a service, with the default clients and rate");
  app.add_flag("--unix", options.cluster.unix_sockets, "Use Unix sockets instead of TCP with TLS");
  app.add_flag("--serve", options.serve, "Only serve the agents, for other commands");
  app.add_option("--controller", options.controller, "Another zonequake, by its absolute path");
  app.add_option("--folder", options.folder, "Where to keep the files of the runs");
  CLI11_PARSE(app, argc, argv);
  options.cluster.delay = std::chrono::milliseconds(delay_ms);
  return zq::test::run(options);
}
