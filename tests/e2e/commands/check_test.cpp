// Tests `zonequake check` on running clusters, and that a scheduler then behaves as the check forecast.
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "tests/support/zonequake.h"

namespace zq::e2e {
namespace {

using nlohmann::json;
using std::chrono::seconds;

// Keeps a testbed up for one test.
class Up {
 public:
  explicit Up(const Workspace& work) : work_(work) {
    const auto up = run_to_end({zonequake(), "testbed", "up", "--cluster", work.cluster_file()}, seconds(240));
    if (up.exit_code != 0) throw std::runtime_error(up.out + up.err);
  }
  Up(const Up&) = delete;
  Up& operator=(const Up&) = delete;
  ~Up() { run_to_end({zonequake(), "testbed", "down", "--cluster", work_.cluster_file()}, seconds(60)); }

 private:
  const Workspace& work_;
};

struct Checked {
  int exit_code = -1;
  json document;
  std::string text;

  [[nodiscard]] std::string status(const std::string& id) const {
    for (const json& check : document["checks"]) {
      if (check["id"] == id) return check["status"];
    }
    return "";
  }
};

Checked check(const Workspace& work, const std::vector<std::string>& more = {}) {
  std::vector<std::string> command{zonequake(), "check", "--json", "--cluster", work.cluster_file()};
  command.insert(command.end(), more.begin(), more.end());
  const auto done = run_to_end(command, seconds(120));
  return {.exit_code = done.exit_code, .document = json::parse(done.out, nullptr, false), .text = done.out + done.err};
}

void replace(std::string& text, const std::string& what, const std::string& by) {
  const auto at = text.find(what);
  if (at == std::string::npos) throw std::runtime_error("no '" + what + "' in the cluster file");
  text.replace(at, what.size(), by);
}

TEST(Check, PredictsWhatASwarmThenDoes) {
  const Workspace work("swarm-full.toml");
  const Up up(work);
  const Checked all = check(work, {"--throughput"});
  ASSERT_TRUE(all.document.is_object()) << all.text;
  for (const char* id : {"P-01", "P-02", "P-03", "P-08", "P-09", "P-11"}) {
    EXPECT_EQ(all.status(id), "passed") << id << all.text;
  }
  EXPECT_EQ(all.status("P-04"), "failed") << all.text;
  EXPECT_EQ(all.status("P-05"), "not applicable");
  EXPECT_EQ(all.exit_code, 1);
  // Two cores of other zones are free for two instances of b at most: the rest waits.
  unsigned predicted = 0;
  for (const json& loss : all.document["losses"]) {
    if (loss["zone"] == "b") predicted = loss["predicted_waiting"];
  }
  EXPECT_GE(predicted, 1U) << all.text;

  const auto run = run_to_end(
      {zonequake(), "run", "t1-c1-capacity-short", "--cluster", work.cluster_file(), "--db", work.db()}, seconds(300));
  EXPECT_EQ(run.exit_code, 0) << run.out << run.err;
  const Store store = work.store();
  const RunRecord record = value_of(store.run(1));
  EXPECT_EQ(record.verdict, RunVerdict::kPassed) << record.reason;
  ASSERT_TRUE(record.variables.contains("predicted_waiting"));
  EXPECT_EQ(record.variables.at("predicted_waiting"), predicted);
}

TEST(Check, FindsAQuorumInOneZone) {
  const Workspace work("zookeeper-3.toml", [](std::string& text) {
    replace(text, "\"fd66:1::1\"] }]\n\n[[region.zone]]\nname = \"b\"\nnode = [{ name = \"z2\"",
            "\"fd66:1::1\"] },\n  { name = \"z2\"");
    replace(text, "\"10.66.2.1\", \"fd66:2::1\"", "\"10.66.1.2\", \"fd66:1::2\"");
  });
  const Up up(work);
  const Checked checked = check(work, {"--only", "P-05"});
  EXPECT_EQ(checked.exit_code, 1) << checked.text;
  ASSERT_TRUE(checked.document.is_object()) << checked.text;
  ASSERT_EQ(checked.document["checks"].size(), 1U);
  EXPECT_NE(checked.text.find("zone a holds a full quorum (z1 z2)"), std::string::npos) << checked.text;
}

// Runs a script that may use $name, what the names of the testbed's namespaces begin with.
void in_testbed(const Workspace& work, const std::string& script) {
  const auto done = run_to_end({"/bin/sh", "-ec", "name=zq-" + work.name() + "\n" + script}, seconds(20));
  if (done.exit_code != 0) throw std::runtime_error(done.out + done.err);
}

TEST(Check, FindsAddressesThatAreSharedOrTranslated) {
  const Workspace work("zookeeper-3.toml");
  const Up up(work);
  EXPECT_EQ(check(work, {"--only", "P-09"}).exit_code, 0);

  in_testbed(work, "ip -n $name-z2 address add 10.66.1.1/32 dev eth0");
  const Checked shared = check(work, {"--only", "P-09"});
  EXPECT_EQ(shared.exit_code, 1) << shared.text;
  EXPECT_NE(shared.text.find("10.66.1.1 is the address of z1 and of z2"), std::string::npos) << shared.text;
  in_testbed(work, "ip -n $name-z2 address del 10.66.1.1/32 dev eth0");

  // Zone c's outgoing traffic has its router's address, and no incoming connection gets through.
  in_testbed(work, R"(
    rule() { nsenter --net=/run/netns/$name-core iptables "$@"; }
    rule -t nat -A POSTROUTING -s 10.66.3.0/24 -j MASQUERADE
    rule -A FORWARD -d 10.66.3.0/24 -m conntrack --ctstate NEW -j DROP
  )");
  const Checked translated = check(work, {"--only", "P-09"});
  EXPECT_EQ(translated.exit_code, 1) << translated.text;
  EXPECT_NE(translated.text.find("z1 -> z3: port 2181 cannot be reached"), std::string::npos) << translated.text;
  EXPECT_NE(translated.text.find("suggests NAT or a firewall in between"), std::string::npos) << translated.text;
}

// Instances on c1 have an address of their own, as in a container network.
TEST(Check, FindsAnInstanceThatCannotBeRouted) {
  const Workspace work("tests/calibration/clusters/t1.toml", [](std::string& text) {
    replace(text, R"(addresses = ["10.72.3.1"], labels = {)",
            R"(addresses = ["10.72.3.1"], labels = { task_address = "10.72.3.99",)");
  });
  const Up up(work);
  const Checked shared = check(work, {"--only", "P-09"});
  EXPECT_EQ(shared.exit_code, 0) << "apps that use their nodes' addresses share none\n" << shared.text;
  in_testbed(work, R"(
    marathon=http://10.72.1.1:8080/v2/apps/apart
    ip netns exec $name-m1 curl -sS --fail -X PUT -H 'Content-Type: application/json' $marathon -d '{
      "cmd": "exec sleep 300", "cpus": 0.1, "mem": 32, "instances": 1,
      "constraints": [["hostname", "IS", "10.72.3.1"]], "networks": [{"mode": "container", "name": "own"}],
      "container": {"type": "MESOS", "portMappings": [{"containerPort": 80}]}}'
    until ip netns exec $name-m1 curl -sS $marathon | grep -q '"tasksRunning":1'; do sleep 0.1; done
  )");
  const Checked nowhere = check(work, {"--only", "P-09"});
  EXPECT_EQ(nowhere.exit_code, 1) << nowhere.text;
  EXPECT_NE(nowhere.text.find("an instance of /apart at 10.72.3.99: port 80 cannot be reached"), std::string::npos)
      << nowhere.text;

  // The address is routed: the connection is refused, because no process listens there.
  in_testbed(work, "ip -n $name-c1 address add 10.72.3.99/32 dev eth0");
  const Checked routed = check(work, {"--only", "P-09"});
  EXPECT_EQ(routed.exit_code, 0) << routed.text;
  EXPECT_NE(routed.text.find("1 instances with addresses of their own"), std::string::npos) << routed.text;
}

TEST(Check, RefusesWhatItCannotDo) {
  const Workspace work("zookeeper-3.toml");
  EXPECT_EQ(check(work, {"--only", "P-13"}).exit_code, 64);
  EXPECT_EQ(check(work, {"--topology", "T9"}).exit_code, 64);
  const Checked down = check(work);
  EXPECT_EQ(down.exit_code, 64);
  EXPECT_NE(down.text.find("is not up"), std::string::npos) << down.text;
}

TEST(Check, PassesTheLinksOfAShippedCluster) {
  const Workspace work("zookeeper-t4");
  const Up up(work);
  const Checked all = check(work, {"--only", "P-12"});
  EXPECT_EQ(all.exit_code, 0) << all.text;
}

}  // namespace
}  // namespace zq::e2e
