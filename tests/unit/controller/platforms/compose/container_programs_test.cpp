#include "controller/platforms/compose/container_programs.h"

#include <gmock/gmock.h>
#include <sys/socket.h>
#include <unistd.h>

#include <thread>

#include "agent/os/proc.h"
#include "agent/os/subprocess.h"
#include "agent/os/unique_fd.h"

namespace zq::compose {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::Pair;

// This process stands for the first one of a container.
std::vector<Container> own_container() {
  return {{.service = "app", .node = "app-1", .id = "first", .pid = ::getpid()}};
}

std::vector<std::string> ended_between(const std::vector<ContainerProgram>& before,
                                       const std::vector<ContainerProgram>& now) {
  RecordedInstances records;
  add_ended_programs(own_container(), {{"first", before}}, {{"first", now}}, MonoTime{}, records);
  std::vector<std::string> names;
  names.reserve(records.events.size());
  for (const InstanceEvent& event : records.events) names.push_back(records.all.at(event.instance).name);
  return names;
}

TEST(ProgramsOfAContainer, AreItsDescendantsWithTheirUseOfTcp) {
  const UniqueFd tcp(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const UniqueFd udp(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  const Subprocess worker = Subprocess::start({.argv = {"sleep", "600"}, .kept = {tcp.get()}}).value();
  const Subprocess other = Subprocess::start({.argv = {"sleep", "600"}, .kept = {udp.get()}}).value();
  const ContainerPrograms programs = read_container_programs(own_container());
  std::map<int, bool> uses_tcp;
  for (const ContainerProgram& program : programs.at("first")) {
    uses_tcp[program.pid] = program.uses_tcp;
    EXPECT_GE(program.age, Nanos{});
  }
  EXPECT_THAT(uses_tcp, testing::IsSupersetOf({Pair(worker.pid(), true), Pair(other.pid(), false)}));
  EXPECT_FALSE(uses_tcp.contains(::getppid()));
}

// The kernel marks a new thread like a fork.
TEST(ProgramsOfAContainer, AreToldFromMereForks) {
  EXPECT_FALSE(read_process_stat(::getpid()).value_or(ProcessStat{.is_mere_fork = true}).is_mere_fork);
  std::thread([] { EXPECT_TRUE(read_process_stat(::gettid()).value_or(ProcessStat()).is_mere_fork); }).join();
}

TEST(ProgramsOfAContainer, HaveEndedOnlyIfTheyLastedUsedTcpAndHaveNoSuccessor) {
  const Nanos old = std::chrono::minutes(1);
  const ContainerProgram server{"gunicorn", 1, 1, old, true};
  const ContainerProgram worker{"python3", 2, 1, old, true};
  EXPECT_THAT(ended_between({server, worker}, {server}), ElementsAre("python3 in app-1"));
  EXPECT_THAT(ended_between({server, worker}, {server, worker}), IsEmpty());
  EXPECT_THAT(ended_between({server, worker}, {server, {"python3", 3, 2}}), IsEmpty()) << "it was restarted";
  EXPECT_THAT(ended_between({server, {"sleep", 2, 1, old, false}}, {server}), IsEmpty());
  EXPECT_THAT(ended_between({server, {"curl", 2, 1, Nanos{}, true}}, {server}), IsEmpty());
}

}  // namespace
}  // namespace zq::compose
