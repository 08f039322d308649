// Tests which processes a simulated power loss kills, with the cgroup layouts of real container runtimes.
#include "agent/processes/node_containers.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace zq {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

constexpr int kAgent = 500;
const std::string kId(64, '7');

// A machine as systemd runs it, with the agent, a login and services that no cluster file lists.
std::vector<NodeProcess> machine(const std::vector<NodeProcess>& more) {
  std::vector<NodeProcess> all{
      {1, 0, "systemd", "/init.scope"},
      {2, 0, "kthreadd", "/"},
      {30, 2, "kworker", "/"},
      {400, 1, "sshd", "/system.slice/ssh.service"},
      {401, 400, "sshd", "/user.slice/user-0.slice/session-3.scope"},
      {402, 401, "bash", "/user.slice/user-0.slice/session-3.scope"},
      {403, 1, "systemd", "/user.slice/user-0.slice/user@0.service/init.scope"},
      {404, 1, "getty", "/system.slice/system-getty.slice/getty@tty1.service"},
      {405, 1, "sshfs", "/system.slice/srv-data.mount"},
      {406, 1, "backup", "/system.slice/run-r12.scope"},
      {407, 1, "web", "/shop.slice/web.service"},
      {kAgent, 1, "agent", "/system.slice/zonequake-agent.service"},
  };
  all.insert(all.end(), more.begin(), more.end());
  return all;
}

std::vector<std::string> node_containers(const std::vector<NodeProcess>& more) {
  const auto found = find_node_containers(machine(more), kAgent);
  EXPECT_TRUE(found) << found.error().message;
  return found.value_or(std::vector<std::string>{"?"});
}

TEST(Household, IsEmptyWhereOnlyServicesAndLoginsRun) { EXPECT_THAT(node_containers({}), IsEmpty()); }

// It starts the others again if the agent does not.
TEST(Household, DoesNotHoldTheAgentsGuardian) {
  EXPECT_THAT(node_containers({{501, kAgent, "zq-guardian", "/zonequake-guardian"}}), IsEmpty());
}

// The daemon that people know is not the one that watches the containers.
TEST(Household, HoldsContainersAndTheServiceThatWatchesThem) {
  EXPECT_THAT(node_containers({{600, 1, "dockerd", "/system.slice/docker.service"},
                               {601, 1, "containerd", "/system.slice/containerd.service"},
                               {602, 1, "shim", "/system.slice/containerd.service"},
                               {603, 602, "systemd", "/system.slice/docker-" + kId + ".scope/init.scope"},
                               {604, 603, "sshd", "/system.slice/docker-" + kId + ".scope/a.service"}}),
              ElementsAre("system.slice/containerd.service", "system.slice/docker-" + kId + ".scope"));
}

TEST(Household, HoldsAContainerThatIsASshServer) {
  EXPECT_THAT(node_containers({{603, 1, "sshd", "/system.slice/docker-" + kId + ".scope"}}),
              ElementsAre("system.slice/docker-" + kId + ".scope"));
}

TEST(Household, HoldsPodsExecutorsAndVirtualMachines) {
  EXPECT_THAT(node_containers({{600, 1, "pause", "/kubepods.slice/kubepods-pod1.slice/crio-" + kId + ".scope"},
                               {601, 1, "task", "/executors/7b/tasks"},
                               {602, 1, "qemu", "/machine.slice/machine-qemu-1.scope/emulator"}}),
              ElementsAre("executors", "kubepods.slice/kubepods-pod1.slice/crio-" + kId + ".scope",
                          "machine.slice/machine-qemu-1.scope"));
}

// The runtime leaves containers in their watcher's group where cgroup 1 is used beside cgroup 2.
TEST(Household, HoldsAServiceWithAContainerInside) {
  EXPECT_THAT(node_containers({{600, 1, "shim", "/system.slice/containerd.service"},
                               {601, 600, "web", "/system.slice/containerd.service", true}}),
              ElementsAre("system.slice/containerd.service"));
}

TEST(Household, IsNothingThatALoginStartedNorATestbed) {
  const std::string testbed = "/zonequake/lab/nodes/a1/" + kId;
  EXPECT_THAT(node_containers({{600, 402, "sleep", "/by-hand"},
                               {601, 400, "sshd", "/system.slice/ssh.service"},  // without PAM
                               {602, 601, "sleep", "/by-hand-too"},
                               {603, 1, "podman", "/user.slice/user-0.slice/libpod-" + kId + ".scope"},
                               {604, 1, "sleep", testbed}}),
              IsEmpty());
}

// Numbers of processes are used again while /proc is read.
TEST(Household, IsFoundAlsoWhereParentsSeemToFormACircle) {
  const std::string group = "/system.slice/docker-" + kId + ".scope";
  EXPECT_THAT(node_containers({{600, 601, "web", group}, {601, 600, "shim", "/"}}), ElementsAre(group.substr(1)));
}

// A machine without systemd and with cgroup 1.
TEST(Household, IsRefusedWhereAContainerHasNoGroupToBeKilledBy) {
  const auto found = find_node_containers({{1, 0, "init", "/"}, {600, 1, "web", "/", true}}, kAgent);
  ASSERT_FALSE(found);
  EXPECT_EQ(found.error().code, ErrorCode::kRefused);
}

TEST(Household, IsRefusedWhereTheAgentBelongsToIt) {
  std::vector<NodeProcess> all = machine({});
  for (NodeProcess& process : all) {
    if (process.pid == kAgent) process.cgroup = "/system.slice/docker-" + kId + ".scope";
  }
  const auto found = find_node_containers(all, kAgent);
  ASSERT_FALSE(found);
  EXPECT_EQ(found.error().code, ErrorCode::kRefused);
}

}  // namespace
}  // namespace zq
