#include "controller/platforms/kubernetes/api/release.h"

#include <gtest/gtest.h>

#include "agent/base/json.h"
#include "agent/os/file.h"

namespace zq {
namespace {

// Two agent pods and an ordinary pod, recorded from Kubernetes 1.34.
nlohmann::json recorded_pods() {
  return parse_json(
      read_file(ZQ_SOURCE_DIR "/tests/unit/controller/platforms/kubernetes/data/agent_pods.json").value());
}

TEST(HelmRelease, TrustsAnotherCertificateForEachNode) {
  const auto agents = agent_pods(recorded_pods());
  ASSERT_EQ(agents.size(), 2U);
  EXPECT_TRUE(agents.begin()->second.trusted_pem.starts_with("-----BEGIN CERTIFICATE"));
  EXPECT_NE(agents.begin()->second.trusted_pem, agents.rbegin()->second.trusted_pem);
}

TEST(HelmRelease, PrefersANewPodToTheOneThatItReplaces) {
  for (const std::size_t old : {0U, 1U}) {
    nlohmann::json pods = recorded_pods();
    pods[0]["spec"]["nodeName"] = pods[1]["spec"]["nodeName"] = "n";
    pods[old]["metadata"]["deletionTimestamp"] = "2026-12-27T04:40:00Z";
    pods[1 - old]["metadata"]["name"] = "new";
    EXPECT_EQ(agent_pods(pods).at("n").path, "/api/v1/namespaces/zonequake/pods/new");
  }
}

TEST(HelmRelease, ARelayShowsItsServerInItsArguments) {
  const auto server = [](const std::string& arguments) {
    return server_of_relay(parse_json(R"({"spec": {"containers": [{"args": [)" + arguments + "]}]}}"));
  };
  EXPECT_EQ(server(R"("--proxy-server-host=10.0.0.2", "--proxy-server-port", "8132")"), (HostPort{"10.0.0.2", 8132}));
  EXPECT_EQ(server(""), (HostPort{"127.0.0.1", 8091}));
  EXPECT_EQ(server(R"x("--proxy-server-host=$(HOST)")x").port, 0);
  EXPECT_EQ(server(R"("exec agent --proxy-server-host 10.0.0.2")").port, 0);
}

TEST(HelmRelease, TheDefaultTolerationsDoNotProtectAController) {
  EXPECT_TRUE(controller_pod(recorded_pods()[0]).tolerates_node_loss);
  EXPECT_FALSE(controller_pod(recorded_pods()[2]).tolerates_node_loss);
}

}  // namespace
}  // namespace zq
