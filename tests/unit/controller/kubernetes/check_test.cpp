// Tests `zonequake check` on Kubernetes, without agents.
#include "controller/check/check.h"

#include "controller/systems/kubernetes/cluster_facts.h"
#include "controller/systems/kubernetes/scheduling.h"
#include "tests/unit/controller/kubernetes/recorded.h"

namespace zq::kubernetes {
namespace {

using enum CheckStatus;

class KubernetesCheck : public RecordedCluster {
 protected:
  CheckStatus status(const std::string& id, const std::string& forbidden = "") {
    const auto list = [&](const std::string& path) -> Result<json> {
      const std::string kind(split(split(path, '?').front(), '/').back());
      if (kind == forbidden) return fail(ErrorCode::kRefused, "forbidden");
      return all(kind);
    };
    const Cluster cluster = discovered(listing());
    Facts facts;
    add_cluster_facts(cluster, cluster.systems.front(), list, facts);
    return run_checks({cluster, facts, detect_topology(cluster).value()}, {id}).value().checks.at(0).status;
  }
  void set_pods(const std::string& pointer, const std::string& value) {
    set("pods", "", "/spec/" + pointer, parse_json(value));
  }
};

TEST_F(KubernetesCheck, ZoneLabels) {
  label("a1", "kubernetes.io/os", "windows");
  EXPECT_EQ(status("P-01"), kPassed);
  EXPECT_EQ(status("P-01", "nodes"), kUnknown);
  label("m1", fields::kZoneKey, nullptr);
  EXPECT_EQ(status("P-01"), kFailed);
}

TEST_F(KubernetesCheck, ADeprecatedZoneLabelMustAgree) {
  label("b1", "failure-domain.beta.kubernetes.io/zone", "b");
  EXPECT_EQ(status("P-01"), kPassed);
  label("b1", "failure-domain.beta.kubernetes.io/zone", "c");
  EXPECT_EQ(status("P-01"), kFailed);
}

TEST_F(KubernetesCheck, EachRecordedWorkload) {
  const json pods = all("pods");
  using Row = std::array<CheckStatus, 3>;
  for (const auto& [name, expected] : std::map<std::string, Row>{{"honor", {kPassed, kPassed, kPassed}},
                                                                 {"ignore", {kPassed, kFailed, kFailed}},
                                                                 {"pinned", {kFailed, kFailed, kFailed}},
                                                                 {"zonal", {kFailed, kPassed, kPassed}},
                                                                 {"db", {kFailed, kPassed, kPassed}},
                                                                 {"zonequake-agent", {kPassed, kPassed, kPassed}}}) {
    all("pods") = pods;
    keep("pods", name);
    EXPECT_EQ((Row{status("P-03"), status("P-04"), status("P-13")}), expected) << name;
  }
  for (const char* const id : {"P-03", "P-04", "P-05", "P-13"}) EXPECT_EQ(status(id, "pods"), kUnknown) << id;
}

TEST_F(KubernetesCheck, ARegionalVolumeCanMove) {
  keep("pods", "zonal");
  set("persistentvolumes", "", "/spec/nodeAffinity/required/nodeSelectorTerms/0/matchExpressions/0/values/-", "c");
  EXPECT_EQ(status("P-03"), kPassed);
  EXPECT_EQ(status("P-03", "persistentvolumes"), kUnknown);
  set("nodes", "c1", "/spec/taints/0", {{"key", "gpu"}, {"effect", "NoSchedule"}});
  EXPECT_EQ(status("P-03"), kFailed);
  set_pods("tolerations/-", R"({"key": "gpu", "operator": "Exists"})");
  EXPECT_EQ(status("P-03"), kPassed);
  set_pods("tolerations", R"([{"operator": "Exists"}])");
  EXPECT_EQ(status("P-03"), kFailed) << "it is never evicted";
}

TEST_F(KubernetesCheck, CapacityCountsAllRequestsButNotTheTaintedMaster) {
  const json daemons = named("pods", "zonequake-agent");
  keep("pods", "honor");
  set_pods("containers/0/resources/requests/cpu", R"("1")");
  set_pods("initContainers/0/resources/requests/cpu", R"("500m")");
  EXPECT_EQ(status("P-04"), kPassed);
  set_pods("initContainers/0/restartPolicy", R"("Always")");
  EXPECT_EQ(status("P-04"), kFailed);
  set_pods("initContainers", "[]");
  for (const json& pod : daemons) all("pods").push_back(pod);
  EXPECT_EQ(status("P-04"), kFailed);
}

TEST_F(KubernetesCheck, CapacityCountsPods) {
  keep("pods", "honor");
  set("nodes", "", "/status/allocatable/pods", "1");
  EXPECT_EQ(status("P-04"), kFailed);
}

TEST_F(KubernetesCheck, SpreadConstraints) {
  keep("pods", "honor");
  set_pods("topologySpreadConstraints/0/minDomains", "3");
  EXPECT_EQ(status("P-13"), kFailed);
  set_pods("topologySpreadConstraints/0/maxSkew", "2");
  EXPECT_EQ(status("P-13"), kPassed);
  set_pods("topologySpreadConstraints/0/labelSelector/matchLabels", R"({"app": "other"})");
  EXPECT_EQ(status("P-13"), kUnknown);
}

TEST_F(KubernetesCheck, PodAffinities) {
  keep("pods", "honor");
  const char* const rule = R"([{"topologyKey": "kubernetes.io/hostname", "labelSelector": {}}])";
  set_pods(std::string("affinity/podAffinity/") + fields::kRequired, rule);
  EXPECT_EQ(status("P-04"), kUnknown);
  set_pods(std::string("affinity/podAntiAffinity/") + fields::kRequired, rule);
  EXPECT_EQ(status("P-04"), kFailed);
}

TEST_F(KubernetesCheck, QuorumPlacement) {
  EXPECT_EQ(status("P-05"), kPassed);
  label("b1", fields::kZoneKey, "a");
  EXPECT_EQ(status("P-05"), kFailed);
  keep("pods", "honor");
  EXPECT_EQ(status("P-05"), kUnknown);
}

TEST_F(KubernetesCheck, SchedulerPlacement) {
  set("pods", "etcd", "/metadata/labels/component", "kube-scheduler");
  EXPECT_EQ(status("P-02"), kFailed);
  label("b1", "node-role.kubernetes.io/control-plane", "");
  EXPECT_EQ(status("P-06"), kPassed);
  keep("pods", "etcd-m1");
  EXPECT_EQ(status("P-06"), kFailed);
  label("b1", "node-role.kubernetes.io/control-plane", nullptr);
  EXPECT_EQ(status("P-02"), kPassed);
}

TEST_F(KubernetesCheck, AManagedControlPlaneIsUnknown) {
  hide_master();
  for (const char* const id : {"P-05", "P-06", "P-08", "P-11"}) EXPECT_EQ(status(id), kUnknown) << id;
  label("c1", "topology.kubernetes.io/region", "far");
  for (const char* const id : {"P-02", "P-07"}) EXPECT_EQ(status(id), kUnknown) << id;
}

TEST_F(KubernetesCheck, OverlappingPodSubnets) {
  EXPECT_EQ(status("P-09"), kUnknown) << "no agent has tried a connection";
  set("nodes", "b1", "/spec/podCIDRs/0", "10.98.0.0/16");
  EXPECT_EQ(status("P-09"), kFailed);
}

TEST_F(KubernetesCheck, Webhooks) {
  EXPECT_EQ(status("P-14"), kFailed);
  set("validatingwebhookconfigurations", "", "/webhooks/0/failurePolicy", "Ignore");
  EXPECT_EQ(status("P-14"), kPassed);
  for (const char* const kind : {"nodes", "endpointslices", "validatingwebhookconfigurations"})
    EXPECT_EQ(status("P-14", kind), kUnknown) << kind;
  set("mutatingwebhookconfigurations", "", "/webhooks/0/clientConfig", {{"url", "https://policy.example"}});
  EXPECT_EQ(status("P-14"), kUnknown);
}

TEST_F(KubernetesCheck, Dns) {
  EXPECT_EQ(status("P-15"), kPassed);
  set("endpointslices", "kube-dns", "/endpoints/0/conditions/ready", false);
  EXPECT_EQ(status("P-15"), kFailed);
  keep("endpointslices", "kubernetes");
  EXPECT_EQ(status("P-15"), kUnknown);
}

TEST(KubernetesQuantity, HasDecimalAndBinarySuffixes) {
  for (const auto& [text, value] : std::map<std::string, double>{
           {"", 0}, {"250m", 0.25}, {"2k", 2e3}, {"1.5Ki", 1536}, {"1Gi", 1 << 30}, {"12e6", 12e6}, {"1E", 1e18}})
    EXPECT_DOUBLE_EQ(quantity_value(text), value) << text;
}

}  // namespace
}  // namespace zq::kubernetes
