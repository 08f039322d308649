#include "controller/platforms/compose/container_programs.h"

#include <fmt/format.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <string_view>

#include "agent/os/proc.h"
#include "agent/toml/names.h"
#include "results/traffic/lasting_damage.h"

namespace zq::compose {
namespace {

// A younger one may be a helper that a server starts for one request.
constexpr Nanos kAgeOfLastingProgram = std::chrono::seconds(2);

bool has_tcp_socket(int pid) {
  const auto is_tcp = [pid](const OpenSocket& socket) {
    std::array<char, sizeof "TCPv6"> protocol{};
    const std::string path = fmt::format("/proc/{}/fd/{}", pid, socket.descriptor);
    return ::getxattr(path.c_str(), "system.sockprotoname", protocol.data(), protocol.size()) > 0 &&
           std::string_view(protocol.data(), protocol.size()).starts_with("TCP");
  };
  return std::ranges::any_of(list_open_sockets(pid).value_or(std::vector<OpenSocket>()), is_tcp);
}

Nanos age_of_process(const ProcessStat& process) {
  timespec now{};
  ::clock_gettime(CLOCK_BOOTTIME, &now);
  const Nanos tick = Nanos{std::chrono::seconds(1)} / ::sysconf(_SC_CLK_TCK);
  return std::chrono::seconds(now.tv_sec) + Nanos{now.tv_nsec} - tick * static_cast<std::int64_t>(process.start_ticks);
}

bool has_program(const std::vector<ContainerProgram>& programs, const ContainerProgram& wanted) {
  return std::ranges::any_of(programs, [&](const ContainerProgram& program) {
    return program.pid == wanted.pid && program.start_ticks == wanted.start_ticks;
  });
}

}  // namespace

ContainerPrograms read_container_programs(const std::vector<Container>& containers, Forks forks) {
  std::map<int, ProcessStat> processes;
  std::map<int, std::vector<int>> children;
  for (const int pid : list_processes()) {
    const std::optional<ProcessStat> process = read_process_stat(pid);
    if (!process || process->has_exited) continue;
    children[process->parent].push_back(pid);
    processes.emplace(pid, *process);
  }
  ContainerPrograms programs;
  for (const Container& container : containers) {
    if (container.is_holder || container.node.empty() || !processes.contains(container.pid)) continue;
    for (std::vector<int> open{container.pid}; !open.empty();) {
      const int pid = open.back();
      open.pop_back();
      open.append_range(std::exchange(children[pid], {}));
      if (const ProcessStat& process = processes.at(pid); !process.is_mere_fork || forks == Forks::kIncluded) {
        programs[container.id].push_back(
            {process.name, pid, process.start_ticks, age_of_process(process), has_tcp_socket(pid)});
      }
    }
  }
  return programs;
}

void add_ended_programs(const std::vector<Container>& containers, const ContainerPrograms& before,
                        const ContainerPrograms& now, MonoTime at, RecordedInstances& records) {
  for (const Container& container : containers) {
    if (!before.contains(container.id) || !now.contains(container.id)) continue;
    const std::vector<ContainerProgram>& earlier = before.at(container.id);
    const std::vector<ContainerProgram>& later = now.at(container.id);
    if (!std::ranges::all_of(later, [&](const ContainerProgram& program) { return has_program(earlier, program); }))
      continue;
    for (const ContainerProgram& program : earlier) {
      if (!program.uses_tcp || program.age < kAgeOfLastingProgram || has_program(later, program)) continue;
      records.events.push_back({.instance = static_cast<std::uint32_t>(records.all.size()),
                                .trouble = InstanceTrouble::kExit,
                                .first_mono_ns = to_ns(at),
                                .last_mono_ns = to_ns(at),
                                .count = 1});
      const std::string name = fmt::format("{} in {}", plain_name(program.name, NameRule::kPlain), container.name());
      records.all.push_back(
          {.name = name, .workload_kind = kProgramKind, .workload = name, .node = container.node, .owner = name});
    }
  }
}

}  // namespace zq::compose
