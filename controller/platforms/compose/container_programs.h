// Finds the programs that have ended inside a container that goes on. Docker reports only its first process, and the
// samples of connections cannot tell a worker from a server with the same interpreter.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "agent/base/time.h"
#include "controller/platforms/compose/containers.h"
#include "results/records/instances.h"

namespace zq::compose {

// A process that has executed a file. A mere fork is part of its parent, which may resize its pool at any time.
struct ContainerProgram {
  std::string name;
  int pid = 0;
  std::uint64_t start_ticks = 0;
  Nanos age{};
  bool uses_tcp = false;
};
using ContainerPrograms = std::map<std::string, std::vector<ContainerProgram>>;  // by the ID of their container

enum class Forks { kLeftOut, kIncluded };
// Returns the first process of each running container and its descendants. Health checks are none of those.
[[nodiscard]] ContainerPrograms read_container_programs(const std::vector<Container>& containers,
                                                        Forks forks = Forks::kLeftOut);

// Adds an instance of kProgramKind and its exit for each program that used TCP and has ended, unless its container has
// started another one since. `at` is the time of `now`.
void add_ended_programs(const std::vector<Container>& containers, const ContainerPrograms& before,
                        const ContainerPrograms& now, MonoTime at, RecordedInstances& records);

}  // namespace zq::compose
