// Tests generating cluster files from live systems, and systems that contradict a cluster file.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "tests/e2e/bare_experiments.h"
#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

using nlohmann::json;
using std::chrono::seconds;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

Finished call(std::vector<std::string> arguments, seconds within = seconds(60)) {
  arguments.insert(arguments.begin(), zonequake());
  return run_to_end(arguments, within);
}

void start_testbed(const Workspace& work) {
  const auto up = call({"testbed", "up", "--cluster", work.cluster_file()}, seconds(240));
  if (up.exit_code != 0) throw std::runtime_error(up.out + up.err);
}

// `zonequake discover` through the agents of these nodes.
std::vector<std::string> discover(const Workspace& work, const std::string& system,
                                  const std::vector<std::string>& nodes, const std::vector<std::string>& more = {}) {
  std::vector<std::string> arguments{"discover", system};
  arguments.insert(arguments.end(), more.begin(), more.end());
  arguments.emplace_back("--agents");
  for (const std::string& node : nodes) arguments.push_back(work.node_dir(node) + "/agent.sock");
  return arguments;
}

TEST(Discover, WritesAClusterFileAndSeesWhatChangesAfterwards) {
  const Workspace work("etcd-3.toml");
  start_testbed(work);
  const std::vector<std::string> nodes{"e1", "e2", "e3"};
  const std::string experiment = work.file("cut.toml", partition_experiment("7s"));

  // etcd knows no zones: the file marks where they are missing, and is refused as it stands.
  const auto open = call(discover(work, "etcd=http://{ip}:2379", nodes));
  EXPECT_EQ(open.exit_code, 0) << open.err;
  EXPECT_THAT(open.err, HasSubstr("the name of this zone is still to be filled in"));
  const auto refused = call({"plan", experiment, "--cluster", work.file("open.toml", open.out)});
  EXPECT_EQ(refused.exit_code, 64) << refused.out;
  EXPECT_THAT(refused.err, HasSubstr("open.toml:7:9: the name of this region is still"));

  // The system's URL may have one server's address in place of {ip}.
  const std::string written = work.file("written.toml", "");
  const std::vector<std::string> hints{"--output",       written,  "--region",       "local",  "--zone",
                                       "a=10.66.1.0/24", "--zone", "b=10.66.2.0/24", "--zone", "c=10.66.3.0/24"};
  const auto kept = call(discover(work, "etcd=http://10.66.2.1:2379", nodes, hints));
  EXPECT_EQ(kept.exit_code, 64) << kept.out;
  EXPECT_THAT(kept.err, HasSubstr("--force"));
  auto forced = hints;
  forced.emplace_back("--force");
  const auto whole = call(discover(work, "etcd=http://10.66.2.1:2379", nodes, forced));
  ASSERT_EQ(whole.exit_code, 0) << whole.err;
  EXPECT_THAT(whole.err, Not(HasSubstr("filled in")));
  EXPECT_EQ(call({"plan", experiment, "--cluster", written}).exit_code, 0);

  const auto same = call({"discover", "--cluster", written, "--json"});
  EXPECT_EQ(same.exit_code, 0) << same.out << same.err;
  EXPECT_TRUE(json::parse(same.out).at("drift").empty());
  // The edited file has another address for e3, as if it had been another machine.
  std::string old = run_to_end({"/bin/cat", written}, seconds(5)).out;
  const std::string address = "10.66.3.1";
  old.replace(old.find(address), address.size(), "10.66.3.9");
  const auto changed = call({"discover", "--cluster", work.file("old.toml", old), "--json"});
  EXPECT_EQ(changed.exit_code, 1) << changed.out << changed.err;
  const json drift = json::parse(changed.out).at("drift");
  ASSERT_EQ(drift.size(), 1U) << drift;
  EXPECT_EQ(drift[0].at("kind"), "address");
  EXPECT_EQ(drift[0].at("node"), "e3");

  // `discover` without agents queries the system from its own machine.
  const auto direct = call({"testbed", "exec", "--cluster", work.cluster_file(), "e1", "--", zonequake(), "discover",
                            "etcd=http://10.66.2.1:2379"});
  EXPECT_EQ(direct.exit_code, 0) << direct.err;
  EXPECT_THAT(direct.out, AllOf(HasSubstr("name = \"e1\""), HasSubstr("name = \"e3\""),
                                HasSubstr("endpoint = \"http://{ip}:2379\""), HasSubstr("agent = \"?\"")));
}

TEST(Discover, ANodeThatTheSystemHasInAnotherZoneIsRefusedBeforeAnythingIsCut) {
  const Workspace work("swarm-one-zone.toml");
  start_testbed(work);
  const std::vector<std::string> nodes{"m1", "m2", "m3", "a1", "b1", "b2", "c1"};
  const auto found =
      call(discover(work, "swarm=unix:/run/zonequake/testbed/" + work.name() + "/{name}/docker.sock", nodes));
  ASSERT_EQ(found.exit_code, 0) << found.err;
  const std::string written = work.file("written.toml", found.out);
  const auto same = call({"discover", "--cluster", written});
  EXPECT_EQ(same.exit_code, 0) << same.out << same.err;

  const auto labelled = run_to_end({"/usr/bin/docker", "-H", "unix://" + work.node_dir("m1") + "/docker.sock", "node",
                                    "update", "--label-add", "zone=c", "b1"},
                                   seconds(30));
  ASSERT_EQ(labelled.exit_code, 0) << labelled.err;
  const std::string differs = "swarm says b1 is in zone c, " + work.cluster_file() + ":";
  const auto run = call(
      {"run", work.file("cut.toml", partition_experiment("5s")), "--cluster", work.cluster_file(), "--db", work.db()},
      seconds(120));
  EXPECT_EQ(run.exit_code, 2) << run.out << run.err;
  const Store store = work.store();
  const RunRecord record = value_of(store.run(1));
  EXPECT_EQ(record.verdict, RunVerdict::kInvalid);
  EXPECT_THAT(record.reason, AllOf(HasSubstr(differs), HasSubstr(" says b")));
  for (const EventRecord& event : value_of(store.events(1))) {
    EXPECT_THAT(event.text, Not(HasSubstr("armed"))) << "refused before any node was touched";
  }

  const auto doctor = call({"agents", "doctor", "--cluster", work.cluster_file()});
  EXPECT_EQ(doctor.exit_code, 64) << doctor.out;
  EXPECT_THAT(doctor.err, HasSubstr(differs));
  const auto check = call({"check", "--cluster", work.cluster_file(), "--no-paths", "--json"});
  EXPECT_EQ(check.exit_code, 1) << check.out << check.err;
  EXPECT_THAT(check.out, HasSubstr(differs));
  const auto moved = call({"discover", "--cluster", written});
  EXPECT_EQ(moved.exit_code, 1) << moved.out << moved.err;
  EXPECT_THAT(moved.out, HasSubstr("swarm says b1 is in zone c"));
}

}  // namespace
}  // namespace zq::e2e
