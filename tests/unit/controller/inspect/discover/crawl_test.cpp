// Tests discovery from one URL, with the real adapters and a simulated network.
#include "controller/inspect/discover/crawl.h"

#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "agent/base/text.h"
#include "controller/inspect/discover/cluster_text.h"
#include "controller/systems/files.h"

namespace zq {
namespace {

using testing::AllOf;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;

// Three machines run Marathon, a Mesos master and ZooKeeper. Marathon's leader is m2, and that of Mesos is m3.
class Crawl : public testing::Test {
 protected:
  Crawl() {
    for (const std::string number : {"1", "2", "3"}) {
      const std::string ip = "10.66.0." + number, name = "m" + number + ".example";
      for (const std::string& alias : {name, "zk-" + number}) dns_.emplace(alias, IpAddress::parse(ip).value());
      serve(ip + ":8080/v2/leader", R"({"leader": "m2.example:8080"})");
      serve(ip + ":8080/v2/info", R"({"name": "marathon", "version": "1.8.244", "leader": "m2.example:8080",
        "marathon_config": {"mesos_leader_ui_url": "http://m3.example:5050/"},
        "zookeeper_config": {"zk": "zk://user:pass/word@zk-1:2181,zk-2:2181/marathon"}})");
      serve(ip + ":5050/flags", fmt::format(R"({{"flags": {{"hostname": "{}", "quorum": "2"}}}})", name));
      (*serve(ip + ":5050/slaves", "", 307).mutable_headers())["Location"] = "//m3.example:5050/slaves";
      serve(ip + ":2181", "clientPort=2181\ntickTime=2000\nserverId=" + number +
                              "\ninitLimit=10\nsyncLimit=5\nmembership: \nserver.1=10.66.0.1:2888:3888:participant\n"
                              "server.2=10.66.0.2:2888:3888:participant\nserver.3=10.66.0.3:2888:3888:participant\n");
    }
    serve("10.66.0.3:5050/slaves", R"({"slaves": [
      {"id": "S1", "active": true, "hostname": "w1.example", "pid": "slave(1)@10.66.1.1:5051"},
      {"id": "S2", "active": true, "hostname": "w2.example", "pid": "slave(1)@10.66.1.2:5051", "used_resources": {},
       "resources": {"cpus": 1}, "reserved_resources": {"slave_public": {"cpus": 1}}}]})");
  }

  zonequake::Observation& serve(const std::string& place, const std::string& body, int status = 200) {
    zonequake::Observation& seen = answers_[place];
    seen.Clear();
    seen.set_outcome(zonequake::Observation::ANSWER);
    seen.set_status(status);
    seen.set_body(body);
    return seen;
  }

  Result<zonequake::Observation> respond(const zonequake::Query& query) const {
    std::string place = query.has_http() ? query.http().url() : query.four_letter().host() + ":2181";
    for (const char* const scheme : {"http://", "https://"}) replace_all(place, scheme, "");
    for (const auto& [name, address] : dns_) replace_all(place, name, address.to_string());
    if (!answers_.contains(place)) return fail(ErrorCode::kUnavailable, "connection refused");
    return answers_.at(place);
  }

  Result<RollCall> query(const SystemSource& server, const std::optional<IpAddress>& address) {
    if (!address) return fail(ErrorCode::kUnavailable, "cannot resolve the name");
    queried_.push_back(server);
    Draft machine;
    machine.nodes.push_back({"there", "unix:/unused", {*address}, {"master", "scheduler", "coordinator"}, "z", "r"});
    machine.systems.push_back({{server.name, server.kind, server.endpoint, {}}, {0}, {}});
    ZQ_TRY(const Cluster cluster, parse_cluster(cluster_text(machine, "c", "a test"), "c.toml"));
    ZQ_TRY(RollCall roll, call_roll(cluster, {}, [this](const std::vector<NodeQuery>& queries) {
             std::vector<Result<zonequake::Observation>> seen;
             for (const NodeQuery& query : queries) seen.push_back(respond(query.query));
             return seen;
           }));
    for (auto& [system, members] : roll.members) {
      for (Member& member : members) {
        member.node.reset();
        if (member.name == "there") member.name.clear();
      }
    }
    return roll;
  }

  // Returns each node's name, address and roles.
  std::vector<std::string> discover(const std::string& argument = "marathon=http://10.66.0.1:8080") {
    const CrawlWorld world{.query = [this](const SystemSource& server,
                                           const std::optional<IpAddress>& address) { return query(server, address); },
                           .look_up = [this](const std::vector<std::string>&) { return dns_; }};
    draft_ = crawl({parse_source(argument).value()}, {}, {}, world).value();
    std::vector<std::string> lines;
    for (const DraftNode& node : draft_.nodes) {
      lines.push_back(fmt::format("{} {} {}", node.name, node.addresses.at(0).to_string(), fmt::join(node.roles, ",")));
    }
    return lines;
  }

  std::map<std::string, IpAddress> dns_;
  std::map<std::string, zonequake::Observation> answers_;  // by "ADDRESS:PORT/PATH"
  std::vector<SystemSource> queried_;
  Draft draft_;
};

TEST_F(Crawl, FindsEachMachineOnceFromAStandby) {
  EXPECT_THAT(discover(),
              ElementsAre("m1.example 10.66.0.1 coordinator,master,scheduler",
                          "m2.example 10.66.0.2 coordinator,master,scheduler",
                          "m3.example 10.66.0.3 coordinator,master,scheduler",
                          "w1.example 10.66.1.1 agent,private-agent", "w2.example 10.66.1.2 agent,public-agent"));
  EXPECT_THAT(cluster_text(draft_, "c", "a test"),
              AllOf(HasSubstr("http://{ip}:8080"), HasSubstr("http://{name}:5050"), HasSubstr("\"{ip}:2181")));
  EXPECT_THAT(draft_.notes, ElementsAre(HasSubstr("marathon: found 3 schedulers")));
}

TEST_F(Crawl, FollowsAMasterToItsLeaderAndSaysWhatIsMissing) {
  serve("10.66.0.3:5050/registrar(1)/registry",
        R"({"master": {}, "unreachable": {"slaves": [{"id": {"value": "S3"}}]}})");
  EXPECT_THAT(discover("mesos=http://10.66.0.1:5050"), Contains(HasSubstr("w1.example")));
  EXPECT_THAT(draft_.notes, ElementsAre(HasSubstr("lack 1 agent"), HasSubstr("2 masters, but the quorum suggests 3")));
}

TEST_F(Crawl, FindsALeaderWhoseNameDoesNotResolve) {
  dns_.erase("m3.example");
  EXPECT_THAT(discover(), AllOf(testing::SizeIs(5), Contains("m3.example 10.66.0.3 coordinator,master,scheduler")));
  EXPECT_THAT(draft_.notes, ElementsAre(HasSubstr("marathon: found 3 schedulers")));
}

TEST_F(Crawl, SaysWhyAgentsAreMissing) {
  serve("10.66.0.3:5050/slaves", "", 401);
  discover();
  EXPECT_THAT(draft_.notes, Contains(HasSubstr("no leading master has listed the agents")));
  serve("10.66.0.3:5050/flags", "", 401);
  discover();
  EXPECT_THAT(draft_.notes, Contains(AllOf(HasSubstr("401"), HasSubstr("Mesos' agents"))));
  serve("10.66.0.1:8080/v2/info", "", 503);
  discover();
  EXPECT_THAT(draft_.notes, Contains(HasSubstr("agents that run no task")));
}

TEST_F(Crawl, FindsTheHostsOfTasksWithoutMesos) {
  serve("10.66.0.3:5050/slaves", "", 401);
  serve("10.66.0.2:8080/v2/apps?embed=apps.tasks",
        R"({"apps": [{"id": "/web", "instances": 1, "tasks": [{"id": "has no state", "host": "10.66.1.1"}]}]})");
  EXPECT_THAT(discover(), Contains(HasSubstr("10.66.1.1 agent")));
}

TEST_F(Crawl, LeavesOutAServerWithAnotherLeader) {
  replace_all(*answers_.at("10.66.0.3:8080/v2/info").mutable_body(), "m2.example", "m3.example");
  EXPECT_THAT(discover(), Contains("m3.example 10.66.0.3 coordinator,master"));
}

TEST_F(Crawl, SendsCredentialsOnlyToTheirKindAndWithTls) {
  discover("marathon=https://10.66.0.1:8080,credentials=env:TOKEN");
  ASSERT_GT(queried_.size(), 3U);
  for (const SystemSource& server : queried_) {
    EXPECT_EQ(server.settings.contains("credentials"), server.kind == "marathon");
    EXPECT_EQ(server.endpoint.starts_with("https:"), server.kind == "marathon");
  }
}

}  // namespace
}  // namespace zq
