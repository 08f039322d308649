// A zone loses power, together with the tasks that orchestrators run there. No node lives long enough to report a dead
// task, so the tasks are replaced only once the nodes are marked unreachable.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <nlohmann/json.hpp>
#include <set>
#include <sstream>
#include <thread>

#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

using nlohmann::json;
using std::chrono::seconds;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

constexpr const char* kExperiment = R"toml(title  = "A zone with tasks loses its power"
caveat = "T1-C1"
[steady]
holds = ["sum(app.answers) == replicas", "sum(app.answers{zone='b'}) >= 1", "min(known member.state) == 1"]
for     = "3s"
timeout = "120s"
[[phase]]
name  = "baseline"
lasts = "5s"
[[phase]]
name  = "dark"
lasts = "unreachable_max + reschedule_max + 5s"
[[phase.fault]]
kind  = "zone-down"
nodes = "zone:b"
[[phase]]
name  = "recovery"
lasts = "start_max + reregister_max + 10s"
until = "steady"
[[expect]]
id         = "dead"
during     = "dark"
eventually = "sum(app.answers{zone='b'}) == 0"
within     = "3s"
for        = "10s"
[[expect]]
id     = "no-copy-too-many"
during = "dark"
never  = "sum(app.answers) > replicas"
[[expect]]
id         = "replaced"
during     = "dark"
eventually = "sum(app.answers{zone!='b'}) == replicas"
within     = "unreachable_max + reschedule_max"
[[expect]]
id         = "all-is-back"
during     = "recovery"
eventually = "min(known member.state) == 1 and sum(app.answers) == replicas"
within     = "start_max + reregister_max"
for        = "5s"
)toml";

// Returns the deaths of tasks that the zone's nodes have reported to the others.
using Reports = std::function<std::string(const Workspace& work)>;

void lose_power(const Workspace& work, const Reports& reports) {
  Running run(work.run_command(work.file("e.toml", kExperiment), {"--keep"}));
  ASSERT_TRUE(run.wait_for_output("dark for", seconds(300))) << run.output();
  // The tasks died when the phase began; orchestrators look after them several times a second.
  for (int i = 0; i < 5; ++i) {
    std::this_thread::sleep_for(seconds(1));
    EXPECT_EQ(reports(work), "") << "second " << i + 1;
  }
  const Finished done = run.wait(seconds(420));
  EXPECT_EQ(done.exit_code, 0) << done.out << done.err;
  std::printf("%s\n", done.out.c_str());
  const auto status = run_to_end({zonequake(), "testbed", "status", "--cluster", work.cluster_file()}, seconds(20));
  EXPECT_EQ(status.exit_code, 0) << status.out << "all that the testbed started runs again";
  for (const EventRecord& event : value_of(work.store().events(1))) {
    EXPECT_THAT(event.text, Not(testing::ContainsRegex("not restarted|no longer running"))) << event.node;
  }
  const auto down = run_to_end({zonequake(), "testbed", "down", "--cluster", work.cluster_file()}, seconds(60));
  EXPECT_EQ(down.exit_code, 0) << down.err;
  EXPECT_THAT(work.leftovers(), IsEmpty());
}

json ask_swarm(const Workspace& work, const std::string& path) {
  const auto answer = run_to_end({"/usr/bin/curl", "--silent", "--max-time", "5", "--unix-socket",
                                  work.node_dir("m1") + "/docker.sock", "http://swarm" + path},
                                 seconds(10));
  return json::parse(answer.out);
}

TEST(Death, OfAZoneIsNotReportedByItsSwarmWorkers) {
  const Workspace work("swarm-one-zone.toml");
  lose_power(work, [](const Workspace& bed) {
    std::set<std::string> dead;
    for (const json& node : ask_swarm(bed, "/nodes")) {
      const std::string name = node.at("Description").at("Hostname");
      if (name.starts_with('b')) dead.insert(node.at("ID").get<std::string>());
    }
    EXPECT_EQ(dead.size(), 2U);
    std::string reported;
    for (const json& task : ask_swarm(bed, "/tasks")) {
      const json& status = task.at("Status");
      const bool died = status.at("State") == "failed";
      if (died && dead.contains(task.value("NodeID", ""))) reported += status.dump() + "\n";
    }
    return reported;
  });
}

TEST(Death, OfAZoneIsNotReportedByItsMesosAgents) {
  const Workspace work("tests/calibration/clusters/t1.toml");
  lose_power(work, [](const Workspace& bed) {
    std::string reported;
    for (const std::string node : {"b1", "b2"}) {
      std::ifstream log(bed.node_dir(node) + "/calibration-mesos-agent.log");
      EXPECT_TRUE(log) << node;
      constexpr const char* kKilled = "has ended: 9";  // by SIGKILL
      for (std::string line; std::getline(log, line);) {
        if (line.ends_with(kKilled)) reported += node + ": " + line + "\n";
      }
    }
    return reported;
  });
}

}  // namespace
}  // namespace zq::e2e
