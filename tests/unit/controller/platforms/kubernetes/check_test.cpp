// Tests `zonequake check` on Kubernetes, without agents.
#include "controller/check/check.h"

#include "controller/check/workload_losses.h"
#include "controller/systems/kubernetes/cluster_facts.h"
#include "controller/systems/kubernetes/scheduling.h"
#include "tests/unit/controller/platforms/kubernetes/recorded.h"

namespace zq::kubernetes {
namespace {

using enum CheckStatus;

class KubernetesCheck : public RecordedCluster {
 protected:
  // `forbidden` is a kind, or the whole path of a list.
  std::pair<Cluster, Facts> read(const std::string& forbidden = "") {
    const auto list = [&](const std::string& query) -> Result<json> {
      const std::string path(split(query, '?').front());
      const std::string kind(split(path, '/').back());
      if (kind == forbidden || path == forbidden) return fail(ErrorCode::kRefused, "forbidden");
      const bool is_recorded = kind == "nodes" || kind == "pods" || kind == "persistentvolumes" ||
                               kind == "endpointslices" || kind.ends_with("configurations");
      return is_recorded ? all(kind) : written_[kind];
    };
    Cluster cluster = discovered(listing());
    cluster.systems.front().namespaces = scope_;
    AppSpec& app = cluster.apps.emplace_back();
    app.name = "store";
    app.name_space = "default";
    app.owner = {.kind = "StatefulSet", .name = "db"};
    Facts facts;
    add_cluster_facts(cluster, cluster.systems.front(), list, facts);
    for (NodeId id = 0; id < cluster.nodes.size(); ++id) facts.unchecked[id] = "it has no agent";
    return {cluster, facts};
  }
  CheckStatus status(const std::string& id, const std::string& forbidden = "") {
    const auto [cluster, facts] = read(forbidden);
    return run_checks({cluster, facts, detect_topology(cluster).value(), false, false, replacements_}, {id})
        .value()
        .checks.at(0)
        .status;
  }
  // Returns the checks that run by default, as "P-01 passed; ".
  std::string statuses(const std::string& forbidden = "") {
    const auto [cluster, facts] = read(forbidden);
    const CheckReport report =
        run_checks({cluster, facts, detect_topology(cluster).value(), false, !scope_.empty()}).value();
    std::string text;
    for (const CheckResult& result : report.checks) text += result.id + " " + zq::to_string(result.status) + "; ";
    return text;
  }
  // Returns the hazards of a workload in each zone, as "ok none-left+spread unknown".
  std::string row(const std::string& name, const std::string& forbidden = "") {
    const auto [cluster, facts] = read(forbidden);
    std::string text;
    for (const json& workload : predict_survival(cluster, facts, {.replacements = replacements_}).json()) {
      if (!text_at(workload, {"id"}).ends_with("/" + name)) continue;
      for (const json& loss : workload.at("losses")) {
        std::string codes;
        for (const json& code : loss.at("hazards")) codes += "+" + text_at(code, {});
        text += " " + (codes.empty() ? text_at(loss, {"text"}) : codes.substr(1));
      }
    }
    return std::string(trim(text));
  }
  void set_pods(const std::string& pointer, const std::string& value) {
    set("pods", "", "/spec/" + pointer, parse_json(value));
  }
  // Makes this the only object of a kind that is not recorded.
  json& write(const std::string& kind, const std::string& spec) {
    json object = parse_json(R"({"metadata": {"namespace": "default", "name": "default"}})");
    object["spec"] = parse_json(spec);
    written_[kind] = json::array({object});
    return written_[kind][0];
  }
  json& write_service() { return write("services", R"({"selector": {"app": "set"}})")["spec"]; }
  // Replaces all pods by those of the workload "set". `zones` has a letter for each pod.
  void place(const std::string& kind, const std::string& zones) {
    all("pods") = json::array();
    for (const char zone : zones) {
      json pod = parse_json(R"({"metadata": {"namespace": "default", "labels": {"app": "set"}},
                                "status": {"conditions": [{"type": "Ready", "status": "True"}]}})");
      const std::string name = fmt::format("set-{}", all("pods").size());
      pod["metadata"]["name"] = name;
      pod["metadata"]["labels"]["pod"] = name;
      pod["metadata"]["ownerReferences"][0] = {{"kind", kind}, {"name", "set"}, {"controller", true}};
      pod["spec"]["nodeName"] = fmt::format("{}1", zone);
      all("pods").push_back(pod);
    }
  }
  void choose_namespace(const std::string& name) { scope_ = {name}; }

  bool replacements_ = true;

 private:
  std::vector<std::string> scope_;
  std::map<std::string, json> written_;
};

TEST_F(KubernetesCheck, APrimaryNeedsItsOperatorInAnotherZone) {
  place("Cluster", "abc");
  set("pods", "", "/metadata/ownerReferences/0/apiVersion", "postgresql.cnpg.io/v1");
  set("pods", "set-0", "/metadata/labels/role", "primary");
  json manager = all("pods")[0];
  manager["metadata"] =
      parse_json(R"({"name": "manager", "namespace": "cnpg-system", "labels": {"pod-template-hash": "5d"},
    "ownerReferences": [{"kind": "ReplicaSet", "name": "cnpg-controller-manager-5d", "controller": true}]})");
  all("pods").push_back(manager);
  EXPECT_EQ(row("set"), "no-operator ok ok");
  manager["spec"]["nodeName"] = "b1";
  all("pods").push_back(manager);
  EXPECT_EQ(row("set"), "ok ok ok");
}

TEST_F(KubernetesCheck, AnAnnotationAcceptsAFinding) {
  const auto predicted = [&] {
    const auto [cluster, facts] = read();
    return predict_survival(cluster, facts, {});
  };
  place("StatefulSet", "a");
  EXPECT_THAT(predicted().findings(), testing::ElementsAre(testing::HasSubstr("would split the data")));
  EXPECT_EQ(status("P-13"), kFailed);
  set("pods", "", "/metadata/annotations/zonequake~1accept", "only a cache");
  EXPECT_EQ(status("P-13"), kPassed);
  EXPECT_THAT(predicted().warnings(), testing::ElementsAre(testing::HasSubstr("accepted: only a cache")));

  place("Deployment", "ab");
  EXPECT_THAT(predicted().warnings(), testing::ElementsAre(testing::HasSubstr("only chance")));
  set_pods("topologySpreadConstraints", R"([{"topologyKey": "topology.kubernetes.io/zone"}])");
  EXPECT_THAT(predicted().warnings(), testing::IsEmpty());
}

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
  EXPECT_EQ(row("honor"), "ok ok ok");
  EXPECT_EQ(row("ignore"), "spread spread spread");
  EXPECT_EQ(row("pinned"), "ok ok none-left+constraints");
  EXPECT_EQ(row("zonal"), "ok none-left ok");
  EXPECT_EQ(row("db"), "none-left ok ok");
  EXPECT_EQ(row("zonequake-agent"), "ok ok ok");
  EXPECT_EQ(status("P-13"), kFailed);
  keep("pods", "honor");
  EXPECT_EQ(status("P-13"), kPassed);
  for (const char* const kind : {"nodes", "pods", "services", "deployments", "poddisruptionbudgets"})
    EXPECT_EQ(status("P-13", kind), kUnknown) << kind;
}

TEST_F(KubernetesCheck, ARegionalVolumeCanMove) {
  keep("pods", "zonal");
  const auto loss = [&](const std::string& forbidden) {
    const auto [cluster, facts] = read(forbidden);
    return predict_survival(cluster, facts, {.replacements = replacements_}).workloads.at(0).losses.at("b");
  };
  EXPECT_NE(loss("").stays_because, "");
  set("persistentvolumes", "", "/spec/nodeAffinity/required/nodeSelectorTerms/0/matchExpressions/0/values/-", "c");
  EXPECT_EQ(loss("").stays_because, "");
  EXPECT_FALSE(loss("persistentvolumes").unknown.empty());
  set("nodes", "c1", "/spec/taints/0", {{"key", "gpu"}, {"effect", "NoSchedule"}});
  EXPECT_EQ(loss("").waiting, 1U);
  set_pods("tolerations/-", R"({"key": "gpu", "operator": "Exists"})");
  EXPECT_EQ(loss("").waiting, 0U);
  set_pods("tolerations", R"([{"operator": "Exists"}])");
  EXPECT_NE(loss("").stays_because, "") << "it is never evicted";
}

TEST_F(KubernetesCheck, ABudgetThatAsksForAMajoritySuggestsAQuorum) {
  for (const auto& [kind, zones, budget, expected] :
       std::vector<std::array<const char*, 4>>{{"StatefulSet", "abc", R"("minAvailable": 2)", "ok ok ok"},
                                               {"StatefulSet", "aab", R"("minAvailable": 2)", "no-quorum ok ok"},
                                               {"StatefulSet", "aab", R"("minAvailable": 1)", "ok ok ok"},
                                               {"StatefulSet", "aab", R"("minAvailable": "51%")", "no-quorum ok ok"},
                                               {"StatefulSet", "aab", R"("maxUnavailable": "50%")", "ok ok ok"},
                                               {"StatefulSet", "ab", R"("maxUnavailable": 1)", "ok ok ok"},
                                               {"StatefulSet", "aabc", R"("maxUnavailable": 1)", "no-quorum ok ok"},
                                               {"StatefulSet", "aabbc", R"("maxUnavailable": 1)", "ok ok ok"},
                                               {"Cluster", "abc", R"("maxUnavailable": 1)", "ok ok ok"},
                                               {"Cluster", "abb", R"("maxUnavailable": 1)", "ok no-quorum ok"},
                                               {"ReplicaSet", "aab", R"("minAvailable": 2)", "ok ok ok"}}) {
    place(kind, zones);
    write("poddisruptionbudgets", std::string(R"({"selector": {}, )") + budget + "}");
    EXPECT_EQ(row("set"), expected) << kind << " " << zones << " " << budget;
  }
  place("Cluster", "aab");
  write("poddisruptionbudgets", R"({"selector": {"matchLabels": {"pod": "set-0"}}, "maxUnavailable": 0})");
  EXPECT_EQ(row("set"), "ok ok ok") << "the budget is only for the primary";
}

TEST_F(KubernetesCheck, ThreeMembersWithoutABudgetMayBeAQuorum) {
  place("StatefulSet", "bcc");
  EXPECT_EQ(row("set"), "ok ok no-quorum");
  place("ReplicaSet", "bcc");
  EXPECT_EQ(row("set"), "ok ok ok");
}

TEST_F(KubernetesCheck, WhatSurviveWouldPassIsOnlyAWarning) {
  replacements_ = false;
  keep("pods", "ignore");
  const auto [cluster, facts] = read();
  const CheckReport report = run_checks({cluster, facts, Topology::kT1, false, true}, {"P-13"}).value();
  EXPECT_EQ(report.checks.at(0).status, kPassed);
  ASSERT_EQ(report.warnings.size(), 1U);
  EXPECT_NE(report.warnings[0].find("spread constraint"), std::string::npos);
  place("ReplicaSet", "a");
  set_pods("tolerations", R"([{"operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 300}])");
  EXPECT_EQ(status("P-13"), kFailed);
  set_pods("tolerations/0/tolerationSeconds", "5");
  EXPECT_EQ(row("set"), "replaced-soon ok ok");
  EXPECT_EQ(status("P-13"), kPassed);
}

TEST_F(KubernetesCheck, OnlyReadyPodsOnReadyNodesAreLeft) {
  place("StatefulSet", "abc");
  write("poddisruptionbudgets", R"({"selector": {}, "minAvailable": 2})");
  set("pods", "set-2", "/status/conditions/0/status", "False");
  EXPECT_EQ(row("set"), "no-quorum no-quorum ok");
  place("ReplicaSet", "ab");
  set("nodes", "b1", "/status/conditions", json::array());
  EXPECT_EQ(row("set"), "replaced-soon ok ok");
  write("deployments", R"({"replicas": 2})");
  EXPECT_EQ(row("default"), "not-ready not-ready not-ready");
}

TEST_F(KubernetesCheck, ANodeWithoutAZoneProvesNoSpread) {
  place("StatefulSet", "ab");
  label("b1", fields::kZoneKey, nullptr);
  EXPECT_EQ(row("set"), "unknown unknown");
  label("", fields::kZoneKey, nullptr);
  EXPECT_EQ(status("P-13"), kUnknown);
}

TEST_F(KubernetesCheck, EndpointsStayOnlyInAServiceThatBalancesOverUnreadyPods) {
  place("StatefulSet", "ab");
  write_service();
  EXPECT_EQ(row("set"), "ok ok ok");
  write_service()["publishNotReadyAddresses"] = true;
  EXPECT_EQ(row("set"), "endpoints-stay endpoints-stay ok");
  for (const char* const change :
       {R"({"clusterIP": "None"})", R"({"internalTrafficPolicy": "Local"})", R"({"selector": {"pod": "set-0"}})"}) {
    json& service = write_service();
    service["publishNotReadyAddresses"] = true;
    service.update(parse_json(change));
    EXPECT_EQ(row("set"), "ok ok ok") << change;
  }
}

TEST_F(KubernetesCheck, AServiceThatIsPinnedToAPodIsMissedUnlessItIsItsAddress) {
  place("StatefulSet", "ab");
  all("pods")[0]["metadata"]["labels"]["statefulset.kubernetes.io/pod-name"] = "set-0";
  json& service = write("services", R"({"selector": {"statefulset.kubernetes.io/pod-name": "set-0"}})");
  service["metadata"]["name"] = "set-v10-master";
  EXPECT_EQ(row("set"), "endpoints-stay ok ok");
  service["metadata"]["name"] = "set-0-external";
  EXPECT_EQ(row("set"), "ok ok ok");
}

TEST_F(KubernetesCheck, ADaemonSetIsMissedOnlyThroughAService) {
  place("DaemonSet", "a");
  EXPECT_EQ(row("set"), "ok ok ok");
  write_service();
  EXPECT_EQ(row("set"), "none-left ok ok");
}

TEST_F(KubernetesCheck, TheSameProgramBehindTheSameServiceStandsIn) {
  place("ReplicaSet", "ab");
  set("pods", "set-0", "/spec/nodeSelector", {{fields::kZoneKey, "a"}});
  set("pods", "set-1", "/metadata/ownerReferences/0/name", "twin");
  EXPECT_EQ(row("set"), "none-left+constraints ok ok");
  write_service();
  EXPECT_EQ(row("set"), "ok ok ok");
  write_service()["clusterIP"] = "None";
  EXPECT_EQ(row("set"), "none-left+constraints ok ok");
  write("poddisruptionbudgets", R"({"selector": {}, "minAvailable": 1})");
  EXPECT_EQ(row("set"), "ok ok ok");
  set("pods", "set-1", "/spec/containers/0/image", "another");
  EXPECT_EQ(row("set"), "none-left+constraints ok ok");
}

TEST_F(KubernetesCheck, OtherNamespacesOnlyTakeRoom) {
  choose_namespace("kube-system");
  EXPECT_EQ(row("db"), "");
  EXPECT_EQ(statuses(), "P-13 passed; P-15 passed; ");
  EXPECT_EQ(row("kube-dns", "/api/v1/pods"), "unknown unknown ok");
  set("pods", "honor", "/spec/containers/0/resources/requests/cpu", "2");
  EXPECT_EQ(row("kube-dns"), "no-room no-room ok");
  choose_namespace("default");
  EXPECT_EQ(row("ignore", "/api/v1/pods"), "spread spread spread");
  choose_namespace("empty");
  EXPECT_EQ(status("P-13"), kUnknown);
  all("pods").clear();
  EXPECT_EQ(status("P-13"), kUnknown);
}

TEST_F(KubernetesCheck, RowsKnowTheirAppAndColumnsCanBeRegions) {
  keep("pods", "db");
  label("", "topology.kubernetes.io/region", "near");
  label("c1", "topology.kubernetes.io/region", "far");
  const auto [cluster, facts] = read();
  const PredictedWorkload db = predict_survival(cluster, facts, {.regions = true}).workloads.at(0);
  EXPECT_EQ(db.app, "store");
  EXPECT_TRUE(db.losses.at("near").fails_requests());
  EXPECT_FALSE(db.losses.at("far").fails_requests());
}

TEST_F(KubernetesCheck, ASoundManagedClusterOmitsWhatItCannotOffer) {
  hide_master();
  keep("pods", "honor");
  keep("endpointslices", "kubernetes");
  all("mutatingwebhookconfigurations").clear();
  all("validatingwebhookconfigurations").clear();
  EXPECT_EQ(statuses(), "P-01 passed; P-13 passed; ");
  EXPECT_EQ(statuses("endpointslices"), "P-01 passed; P-13 passed; P-15 unknown; ");
  set("nodes", "b1", "/spec/podCIDRs/0", "10.98.0.0/16");
  EXPECT_EQ(statuses(), "P-01 passed; P-09 failed; P-13 passed; ");
  const auto [cluster, facts] = read();
  EXPECT_EQ(run_checks({cluster, facts}, {"P-04"}).value().checks.at(0).id, "P-13");
}

TEST_F(KubernetesCheck, ANamespaceDependsOnlyOnTheWebhooksOfItsPods) {
  choose_namespace("default");
  write("namespaces", "{}");
  json& hook = all("validatingwebhookconfigurations")[0]["webhooks"][0];
  hook["rules"] = parse_json(R"([{"apiGroups": ["*"], "operations": ["CREATE"], "resources": ["ingresses"]}])");
  EXPECT_EQ(status("P-14"), kNotApplicable);
  hook["rules"][0]["resources"][0] = "pods";
  EXPECT_EQ(status("P-14"), kFailed);
  hook["namespaceSelector"]["matchLabels"]["mesh"] = "on";
  EXPECT_EQ(status("P-14"), kNotApplicable);
  EXPECT_EQ(status("P-14", "namespaces"), kFailed);
  hook["objectSelector"]["matchLabels"]["mesh"] = "on";
  EXPECT_EQ(status("P-14", "namespaces"), kNotApplicable);
}

TEST_F(KubernetesCheck, AWebhookInBothConfigurationsCountsOnce) {
  all("mutatingwebhookconfigurations") = all("validatingwebhookconfigurations");
  EXPECT_EQ(std::ranges::count(read().second.services, ServiceFacts::Kind::kWebhook, &ServiceFacts::kind), 1);
}

TEST_F(KubernetesCheck, CapacityCountsAllRequestsButNotTheTaintedMaster) {
  const json daemons = named("pods", "zonequake-agent");
  keep("pods", "honor");
  set_pods("containers/0/resources/requests/cpu", R"("1")");
  set_pods("initContainers/0/resources/requests/cpu", R"("500m")");
  EXPECT_EQ(status("P-13"), kPassed);
  set_pods("initContainers/0/restartPolicy", R"("Always")");
  EXPECT_EQ(status("P-13"), kFailed);
  set_pods("initContainers", "[]");
  for (const json& pod : daemons) all("pods").push_back(pod);
  EXPECT_EQ(status("P-13"), kFailed);
}

TEST_F(KubernetesCheck, CapacityCountsPods) {
  keep("pods", "honor");
  set("nodes", "", "/status/allocatable/pods", "1");
  EXPECT_EQ(status("P-13"), kFailed);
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
  EXPECT_EQ(status("P-13"), kUnknown);
  set_pods(std::string("affinity/podAntiAffinity/") + fields::kRequired, rule);
  EXPECT_EQ(status("P-13"), kFailed);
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
  set("endpointslices", "kube-dns", "/metadata/labels", {{"k8s-app", "coredns"}});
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
