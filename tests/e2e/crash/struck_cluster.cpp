#include "tests/e2e/crash/struck_cluster.h"

#include <signal.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "agent/dataplane/gate/dump.h"
#include "agent/os/proc.h"
#include "agent/os/unix_socket.h"

namespace zq::e2e {
namespace {

using std::chrono::seconds;

std::string folder_of(const Workspace& work) { return std::filesystem::path(work.db()).parent_path().string(); }

// Makes the testbed, and returns the cluster file for its runs.
std::string bring_up(const Workspace& work) {
  const Finished up = run_to_end({zonequake(), "testbed", "up", "--cluster", work.cluster_file()}, seconds(60));
  if (up.exit_code != 0) throw std::runtime_error(up.out + up.err);
  std::string text = value_of(read_file(work.cluster_file()));
  const std::string none = "agent = \"none\"";
  text.replace(text.find(none), none.size(), fmt::format("agent = \"unix:{}/tap.sock\"", folder_of(work)));
  return work.file("struck.toml", "limits = { max_zones_cut = 2, quorum_loss = true, node_kills = true }\n" + text);
}

// Returns standard output only, since ip complains about namespaces that have just vanished.
std::string output_of(const std::string& command) { return run_to_end({"/bin/sh", "-c", command}, seconds(20)).out; }

}  // namespace

pid_t find_guardian(const std::string& folder) {
  pid_t found = 0;
  const std::string words = std::string("guard") + '\0' + "--state-dir" + '\0' + folder;
  for (const int process : list_processes()) {
    const auto command = read_file(fmt::format("/proc/{}/cmdline", process));
    if (command && command->find(words) != std::string::npos) found = process;
  }
  return found;
}

StruckCluster::StruckCluster()
    : work_("tests/e2e/crash/cluster.toml"),
      folder_(folder_of(work_)),
      cluster_file_(bring_up(work_)),
      agents_(test::unique_name("zq-agents")),
      controllers_(test::unique_name("zq-controllers")),
      state_(std::in_place, folder_ + "/state"),
      results_(std::in_place, folder_ + "/results"),
      a_{"a1", "10.66.1.1", test::TestNetns(work_.netns("a1"))},
      b_{"b1", "10.66.2.1", test::TestNetns(work_.netns("b1"))} {
  start_agent();
  tap_ = std::make_unique<Tap>(folder_ + "/tap.sock", folder_ + "/agent.sock");
}

StruckCluster::~StruckCluster() {
  // A process that waits for a hung disk cannot be killed.
  if (state_) state_->recover();
  if (results_) results_->recover();
}

Running& StruckCluster::run(const std::string& experiment, const std::vector<std::string>& more) {
  std::vector<std::string> command{"/usr/bin/env", "XDG_STATE_HOME=" + results_->path(), zonequake(), "run",
                                   experiment};
  command.insert(command.end(), {"--cluster", cluster_file_, "--db", db()});
  command.insert(command.end(), more.begin(), more.end());
  controller_ = std::make_unique<Running>(controllers_.with(command));
  return *controller_;
}

void StruckCluster::start_agent() {
  agent_.reset();
  // The agent has a boot id of its own, as after a reboot, and does not see the controller's disk.
  // A session of its own gives it its share of a busy machine, as agents of testbeds have it.
  const std::string boot_id = work_.file("boot_id", value_of(read_file("/proc/sys/kernel/random/uuid")));
  const std::string socket = folder_ + "/agent.sock";
  agent_ = std::make_unique<test::Child>(
      agents_.with(
          {"/usr/bin/setsid", "/usr/bin/unshare", "--mount", "--propagation", "slave", "/bin/sh", "-c",
           "umount " + results_->path() + " && mount --bind \"$0\" /proc/sys/kernel/random/boot_id && exec \"$@\"",
           boot_id, test::kAgent, "serve", "--node", "b1", "--listen", "unix:" + socket, "--state-dir",
           state_->path() + "/agent", "--netns", work_.netns("b1")}),
      folder_ + "/agent.log");
  if (!eventually(seconds(30), [&] { return value_of(who_listens(socket)).has_value(); })) {
    throw std::runtime_error("the agent does not listen: " + agent_log());
  }
}

pid_t StruckCluster::process_of(Victim victim) const {
  pid_t found = 0;
  if (victim == Victim::kAgent) found = agent_->pid();
  if (victim == Victim::kController) found = controller_->pid();
  if (victim == Victim::kGuardian) found = find_guardian(state_->path());
  return found > 0 && lives(found) ? found : 0;
}

void StruckCluster::strike(Blow blow, Victim victim) {
  const pid_t process = process_of(victim);
  if (process == 0) throw std::runtime_error("the process to crash has already exited");
  const bool at_controller = victim == Victim::kController;
  test::Disk& disk = at_controller ? *results_ : *state_;
  switch (blow) {
    case Blow::kKill:
      ::kill(process, SIGKILL);
      break;
    case Blow::kStop:
      ::kill(process, SIGSTOP);
      stopped_.push_back(process);
      break;
    case Blow::kHungDisk:
      disk.hang();
      break;
    case Blow::kFullDisk:
      disk.fill();
      break;
    case Blow::kNoMemory:
      (at_controller ? controllers_ : agents_).run_out(process);
      break;
    case Blow::kReboot:
      if (at_controller) {
        lose_power({process}, disk);
      } else {
        std::vector<pid_t> all = cgroup_of_node("b1").processes();
        all.insert(all.begin(), {process_of(Victim::kGuardian), process});
        lose_power(std::move(all), disk);
        renew_devices();
      }
      break;
  }
  if (victim == Victim::kGuardian && (blow == Blow::kHungDisk || blow == Blow::kFullDisk)) {
    ::kill(process_of(Victim::kAgent), SIGKILL);
  }
}

void StruckCluster::lose_power(std::vector<pid_t> processes, test::Disk& disk) const {
  std::erase(processes, 0);
  for (const pid_t process : processes) ::kill(process, SIGKILL);
  for (const pid_t process : processes) {
    if (!test::wait_until([&] { return !lives(process); }, seconds(20))) {
      throw std::runtime_error("a process does not die");
    }
  }
  disk.lose_power();
}

// Replaces the node's devices by the same ones without any configuration, as a reboot does.
void StruckCluster::renew_devices() const {
  if (const ProcessCgroup node = cgroup_of_node("b1"); node.freeze_requested()) {
    test::check(node.freeze(false));
  }
  test::shell(fmt::format(
      R"(node={} zone={}
index() {{ ip -netns $1 -oneline link show $2 | cut -d: -f1; }}
own=$(index $node eth0) port=$(index $zone n1)
mac=$(ip -netns $node -brief link show eth0 | awk '{{ print $3 }}')
ip -netns $node link delete eth0 &&
ip -netns $zone link add n1 index $port type veth peer name eth0 index $own address $mac netns $node &&
ip -netns $zone link set n1 master br0 up &&
ip -netns $node link set eth0 up &&
ip -netns $node address add {}/24 dev eth0 &&
ip -netns $node route add default via 10.66.2.254 dev eth0 proto static)",
      b_.netns.name(), work_.netns("zone-b"), b_.address));
}

void StruckCluster::recover() {
  state_->recover();
  results_->recover();
  for (const pid_t process : std::exchange(stopped_, {})) ::kill(process, SIGCONT);
  if (process_of(Victim::kAgent) == 0) start_agent();
}

bool StruckCluster::agent_has_done(const std::string& command) const {
  const auto log = read_file(state_->path() + "/agent/audit.log");
  return log && log->find("\"what\":\"" + command + "\"") != std::string::npos;
}

ProcessCgroup StruckCluster::cgroup_of_node(const std::string& node) const {
  return value_of(ProcessCgroup::find("zonequake/" + work_.name() + "/nodes/" + node));
}

std::string StruckCluster::network() const {
  std::string text;
  for (const Node* node : {&a_, &b_}) {
    text += node->name + ":\n" + value_of(node->netns.run([] { return dump_everything(); }));
    text +=
        output_of(fmt::format("for what in address 'route show table all' '-6 route show table all' rule; "
                              "do ip -netns {} $what; done",
                              node->netns.name()));
  }
  return text;
}

std::string StruckCluster::processes() const {
  std::string text;
  for (const Node* node : {&a_, &b_}) {
    const ProcessCgroup cgroup = cgroup_of_node(node->name);
    text += fmt::format("{}:{}\n", node->name, cgroup.freeze_requested() ? " frozen" : "");
    for (const int process : cgroup.processes()) {
      const std::string stat = read_file(fmt::format("/proc/{}/stat", process)).value_or("");
      const bool is_stopped = stat.find(") T ") != std::string::npos;
      const std::string name = read_file(fmt::format("/proc/{}/comm", process)).value_or("");
      text += fmt::format("  {} {}", is_stopped ? "stopped" : "runs", name);
    }
  }
  return text;
}

std::unique_ptr<Witness> StruckCluster::call_witness() const {
  return std::make_unique<Witness>(Witness::Node{a_.netns, a_.address}, Witness::Node{b_.netns, b_.address},
                                   cgroup_of_node("b1"));
}

std::vector<std::string> StruckCluster::take_down() {
  controller_.reset();
  tap_.reset();
  agent_->signal(SIGTERM);
  (void)agent_->wait();
  state_.reset();
  results_.reset();
  const Finished down = run_to_end({zonequake(), "testbed", "down", "--name", work_.name()}, seconds(60));
  if (down.exit_code != 0) return {down.out + down.err};
  return work_.leftovers();
}

}  // namespace zq::e2e
