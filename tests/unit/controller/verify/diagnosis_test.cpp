#include "controller/verify/diagnosis.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "agent/api/protocol.h"

namespace zq {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

zonequake::DescribeReply reply(const std::string& node, bool netem) {
  zonequake::DescribeReply result;
  result.set_protocol(kProtocol);
  result.set_node(node);
  result.set_version("0.1.0");
  result.set_kernel("Linux 6.18");
  result.set_dump(
      "link veth0\nqdisc veth0 fq_codel handle 8001:0 parent ffff:ffff options 00\n"
      "qdisc veth0 clsact handle ffff:0 parent ffff:fff1 options 00\n");
  auto* gate = result.add_capabilities();
  gate->set_name("gate");
  gate->set_present(true);
  auto* other = result.add_capabilities();
  other->set_name("netem");
  other->set_present(netem);
  other->set_text(netem ? "in this kernel" : "sch_netem: not in this kernel; delay line will be used");
  return result;
}

Cluster three_nodes() {
  Cluster cluster;
  for (const char* name : {"a1", "a2", "b1"}) cluster.nodes.emplace_back().name = name;
  return cluster;
}

TEST(Diagnosis, NodesThatAreAlikeAreShownTogetherAndNothingIsMissing) {
  std::vector<Result<zonequake::DescribeReply>> replies{reply("a1", true), reply("a2", true),
                                                        fail(ErrorCode::kNotFound, "no agent")};
  const auto nodes = diagnose(three_nodes(), {"unix:/a1", "unix:/a2", ""}, std::move(replies));
  for (const NodeDiagnosis& node : nodes) EXPECT_THAT(node.problems(), IsEmpty());
  const std::string text = render_diagnosis(nodes);
  EXPECT_THAT(text, HasSubstr("a1 a2\n  agent 0.1.0 on Linux 6.18\n"));
  EXPECT_THAT(text, HasSubstr("b1\n  no agent"));
  EXPECT_THAT(text, HasSubstr("root qdisc   veth0: fq_codel"));
  EXPECT_THAT(text, HasSubstr("every experiment can run"));
  EXPECT_THAT(text, HasSubstr("64 KiB"));
}

TEST(Diagnosis, OneHaltAndOneSilenceOfAllNodesAreReportedOnce) {
  std::vector<Result<zonequake::DescribeReply>> halted, silent;
  for (const std::string name : {"a1", "a2", "b1"}) {
    zonequake::DescribeReply described = reply(name, true);
    described.set_halted(fmt::format("halted by bob at 12:00:00.00{}Z: fire", halted.size()));
    described.mutable_last_halt()->set_by("bob");
    described.mutable_last_halt()->set_why(name == "b1" ? "flood" : "fire");
    halted.emplace_back(described);
    silent.emplace_back(fail(ErrorCode::kTimeout, "the agent of {0} at unix:/{0} did not answer", name));
  }
  const std::vector<std::string> addresses{"unix:/a1", "unix:/a2", "unix:/b1"};
  EXPECT_THAT(common_obstacles(diagnose(three_nodes(), addresses, halted)),
              ElementsAre(HasSubstr("(also on 1 other node)"), HasSubstr("b1 is halted")));
  EXPECT_THAT(common_obstacles(diagnose(three_nodes(), addresses, silent)),
              ElementsAre(HasSubstr("did not answer (also on 2 other nodes)")));
}

TEST(Diagnosis, ALargeClusterIsShownByZoneWithItsOutliers) {
  std::vector<NodeDiagnosis> nodes;
  for (int i = 0; i < 1000; ++i) {
    const std::string name = fmt::format("n{}", i);
    nodes.push_back({.node = name,
                     .address = "unix:/" + name,
                     .error = i < 600 ? "" : name + ": refused",
                     .reply = reply(name, i != 77),
                     .zone = i < 600 ? "a" : "b"});
  }
  nodes[88].reply.set_kernel("Linux 5.10");
  const std::string text = render_diagnosis(nodes);
  EXPECT_LT(text.size(), 1200U) << text;
  EXPECT_THAT(text, HasSubstr("all 400 nodes of zone b\n  UNREACHABLE"));
  EXPECT_THAT(text, HasSubstr("\nn77\n  MISSING      netem"));
  EXPECT_THAT(text, HasSubstr("\nn88\n  agent 0.1.0 on Linux 5.10"));
  EXPECT_THAT(common_obstacles(nodes), ElementsAre(HasSubstr("all 400 nodes of zone b")));
}

TEST(Diagnosis, WhatManyNodesHaveInCommonIsSaidOnce) {
  std::vector<Result<zonequake::DescribeReply>> replies;
  for (const char* const name : {"a1", "a2", "b1"}) {
    zonequake::DescribeReply held = reply(name, true);
    held.set_holder("prod-1 of bob");
    replies.emplace_back(held);
  }
  replies[1]->add_missing("no bpf");
  const auto nodes = diagnose(three_nodes(), {"unix:/a1", "unix:/a2", "unix:/b1"}, replies);
  EXPECT_THAT(common_obstacles(nodes),
              ElementsAre("a1 is held by run prod-1 of bob; wait until that run ends, or times out "
                          "if its controller has exited (also on 2 other nodes)",
                          "a2: no bpf"));
}

TEST(Diagnosis, TheMissingPieceIsNamedAndASilentAgentToo) {
  zonequake::DescribeReply blind = reply("a2", false);
  blind.add_ahead("veth0 ingress: filter pref 1 bpf");
  blind.set_holder("other-run");
  std::vector<Result<zonequake::DescribeReply>> replies{reply("wrong", true), blind,
                                                        fail(ErrorCode::kTimeout, "b1: no answer")};
  const auto nodes = diagnose(three_nodes(), {"unix:/a1", "unix:/a2", "10.66.2.1:4270"}, std::move(replies));
  EXPECT_THAT(nodes[0].problems(), ElementsAre(HasSubstr("belongs to node wrong")));
  EXPECT_THAT(nodes[1].problems(), ElementsAre(HasSubstr("held by run other-run"), HasSubstr("could bypass it"),
                                               "netem: sch_netem: not in this kernel; delay line will be used"));
  EXPECT_THAT(nodes[2].problems(), ElementsAre("b1: no answer"));
  const std::string text = render_diagnosis(nodes);
  EXPECT_THAT(text, HasSubstr("MISSING      netem: sch_netem: not in this kernel"));
  EXPECT_THAT(text, HasSubstr("UNREACHABLE  b1: no answer"));
  EXPECT_THAT(text, HasSubstr("3 of 3 nodes have problems"));
  EXPECT_THAT(text, Not(HasSubstr("every experiment can run")));
  const auto document = nlohmann::json::parse(diagnosis_json(nodes));
  EXPECT_FALSE(document["complete"].get<bool>());
  EXPECT_EQ(document["nodes"][1]["capabilities"][1]["present"], false);
  EXPECT_EQ(document["nodes"][1]["root_qdiscs"][0], "veth0: fq_codel");
  EXPECT_EQ(document["nodes"][2]["error"], "b1: no answer");
}

TEST(Diagnosis, AcceptsOnlyAgentsOfItsOwnProtocol) {
  Cluster cluster;
  cluster.nodes.emplace_back().name = "a1";
  const auto obstacles_with = [&](std::uint32_t protocol) {
    zonequake::DescribeReply described = reply("a1", true);
    described.set_protocol(protocol);
    return diagnose(cluster, {"unix:/a1"}, {described})[0].obstacles();
  };
  EXPECT_THAT(obstacles_with(kProtocol - 1), ElementsAre(HasSubstr("upgrade the agent")));
  EXPECT_THAT(obstacles_with(kProtocol), IsEmpty());
  EXPECT_THAT(obstacles_with(kProtocol + 1), ElementsAre(HasSubstr("upgrade the controller")));
}

}  // namespace
}  // namespace zq
