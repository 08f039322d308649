// The answers are recorded from Kubernetes 1.34. In the files "*-cut", c1 has been partitioned for 37 s.
#include <gmock/gmock.h>

#include "controller/systems/kubernetes/canary.h"
#include "controller/systems/kubernetes/fields.h"
#include "controller/systems/kubernetes/objects.h"
#include "tests/unit/controller/systems/support.h"

namespace zq::test {
namespace {

using nlohmann::json;

json recorded(const std::string& name) { return parse_json(fixture("kubernetes-" + name + ".json")); }

// Returns the first object of a recorded list whose name ends in `end`.
json recorded_item(const std::string& list, const std::string& end) {
  const json all = recorded(list);
  for (const json& item : all["items"]) {
    if (item["metadata"]["name"].get<std::string>().ends_with(end)) return item;
  }
  throw std::out_of_range(end);
}

class Kubernetes : public testing::Test {
 protected:
  static constexpr NodeId kM1 = 0, kM3 = 1, kA1 = 2, kC1 = 4;
  static constexpr const char* kPodOnC1 = "zonequake-web-76d9664db9-w5794";

  Kubernetes() {
    cluster_.nodes[kM3] = make_node("m3", "c", {"master", "scheduler"}, "10.80.3.1");
    cluster_.systems[0].name = cluster_.systems[0].kind = cluster_.apps[0].system = "kubernetes";
    cluster_.systems[0].endpoint = "";
    cluster_.apps[0].name_space = "zonequake";
    adapter_ = adapter_of(cluster_);
  }
  void make_managed() {
    cluster_.nodes[kM1].agent = cluster_.nodes[kM3].agent = kNoAgent;
    adapter_ = adapter_of(cluster_);
    server_ = kController;
  }

  std::vector<Sample> reply_on(NodeId node, const std::string& query, const json& body, int status = 200) {
    auto samples = adapter_->interpret(answer(node, "kubernetes/" + query, body.is_null() ? "" : body.dump(), status));
    expect_known_names(samples);
    return samples;
  }
  std::vector<Sample> reply(const std::string& query, const json& body, int status = 200) {
    return reply_on(server_, query, body, status);
  }
  std::vector<Sample> no_reply(NodeId node, const std::string& query, zonequake::Observation::Outcome outcome) {
    return adapter_->interpret(silence(node, "kubernetes/" + query, outcome));
  }
  void event(const std::string& query, const char* type, const json& object) {
    reply(query, {{"type", type}, {"object", object}});
  }
  std::vector<Sample> state() { return reply("state", recorded_item("leases", "kube-controller-manager")); }
  std::vector<Sample> list_all() {
    reply("version", recorded("version"));
    reply("nodes", recorded("nodes"));
    reply("node-leases", {{"items", json::array({recorded_item("leases", "c1")})}});
    for (const std::string resource : {"pods", "replicasets", "endpointslices", "services"})
      reply(resource + "/zonequake", recorded(resource));
    return state();
  }
  zonequake::Query query_on(NodeId node, const std::string& name) const {
    for (const NodeQuery& node_query : adapter_->queries()) {
      if (node_query.node == node && node_query.query.id() == "kubernetes/" + name) return node_query.query;
    }
    throw std::out_of_range(name);
  }
  std::map<std::string, std::string> queried_on_c1() const {
    std::map<std::string, std::string> urls;
    const zonequake::Query query = query_on(kC1, "answers/web");
    for (const auto& instance : query.instances().instances()) urls[instance.name()] = instance.url();
    return urls;
  }
  std::optional<double> unqueried_pods() {
    return value_of(reply_on(kC1, "answers/web", json::object()), "app.answers", {{"instance", ""}});
  }
  std::optional<double> c1_is_ready() { return value_of(state(), "member.state", {{"node", "c1"}}); }
  double bound(const std::string& name) const { return adapter_->bounds().at(name).seconds; }

  Cluster cluster_ = swarm_cluster();
  std::unique_ptr<Adapter> adapter_;
  NodeId server_ = kM1;
};

TEST_F(Kubernetes, AQueryThatCannotRunSaysNothing) {
  for (const NodeQuery& query : adapter_->queries())
    EXPECT_TRUE(all_unknown(adapter_->interpret(silence(query.node, query.query.id(), kFailed)))) << query.query.id();
  EXPECT_FALSE(adapter_->ready());
}

TEST_F(Kubernetes, WorkersQueryNoApiServerAndNoNodeItsMetrics) {
  for (const NodeQuery& query : adapter_->queries()) {
    const std::string& url = query.query.http().url();
    EXPECT_FALSE(url.ends_with(":6443/metrics"));
    EXPECT_TRUE(query.node <= kM3 || (!url.starts_with("https") && !query.query.has_stream())) << url;
  }
}

TEST_F(Kubernetes, ReportsAHealthyCluster) {
  const auto samples = list_all();
  EXPECT_EQ(value_of(samples, "member.state", {{"node", "c1"}, {"seen_by", "m1"}}), 1);
  EXPECT_EQ(value_of(samples, "member.tainted", {{"node", "c1"}, {"effect", "NoExecute"}}), 0);
  EXPECT_EQ(value_of(samples, "app.instances", {{"zone", "c"}, {"state", "running"}}), 1);
  EXPECT_EQ(value_of(samples, "app.endpoints", {{"zone", "b"}}), 1);
  EXPECT_EQ(value_of(samples, "app.blocked", {}), 0);
  EXPECT_EQ(value_of(samples, "master.lease", {{"node", "m3"}}), 1);
  EXPECT_EQ(value_of(samples, "master.lease", {{"node", "m1"}}), 0);
  EXPECT_EQ(adapter_->version(), "1.34.3");
  EXPECT_EQ(adapter_->members().back().where.at(0).zone, "c");
  EXPECT_EQ(query_on(kA1, "service/web").instances().instances(0).url(), "tcp://10.99.0.152:80");
}

TEST_F(Kubernetes, ThePodsOfALostNodeAreNotRunningAlthoughTheirPhaseIs) {
  list_all();
  event("nodes", "MODIFIED", recorded_item("nodes-cut", "c1"));
  json pods = recorded("pods-cut");
  for (json& pod : pods["items"]) pod["metadata"]["labels"][kubernetes::kAppLabel] = "web";
  reply("pods/zonequake", pods);
  reply("endpointslices/zonequake", recorded("endpointslices-cut"));
  const auto samples = state();
  EXPECT_EQ(value_of(samples, "member.unreachable", {{"node", "c1"}}), 1);
  EXPECT_EQ(value_of(samples, "member.unreachable", {{"node", "b1"}}), 0);
  EXPECT_EQ(value_of(samples, "member.tainted", {{"node", "c1"}, {"effect", "NoExecute"}}), 1);
  EXPECT_EQ(value_of(samples, "app.instances", {{"zone", "c"}, {"state", "running"}}), 0);
  EXPECT_EQ(value_of(samples, "app.instances", {{"zone", "c"}, {"state", "terminating"}}), 2);
  EXPECT_EQ(value_of(samples, "app.endpoints", {{"zone", "c"}}), 0);
  EXPECT_EQ(value_of(samples, "app.endpoints", {{"zone", "b"}}), 2);
}

TEST_F(Kubernetes, TheCountsFollowEventsOfPodsAndSlicesInAnyOrder) {
  list_all();
  const auto running_and_endpoints = [&] {
    const auto samples = state();
    return std::pair(value_of(samples, "app.instances", {{"zone", "c"}, {"state", "running"}}).value(),
                     value_of(samples, "app.endpoints", {{"zone", "c"}}).value());
  };
  json pod = recorded_item("pods", kPodOnC1), slice;
  slice["metadata"]["name"] = "of-another-service";
  slice["endpoints"][0]["targetRef"]["uid"] = pod["metadata"]["uid"];
  event("endpointslices/zonequake", "ADDED", slice);
  EXPECT_EQ(running_and_endpoints(), std::pair(1.0, 1.0));
  event("pods/zonequake", "DELETED", pod);
  EXPECT_EQ(running_and_endpoints(), std::pair(0.0, 0.0));
  reply("endpointslices/zonequake", {{"items", json::array({slice})}});
  event("pods/zonequake", "ADDED", pod);
  EXPECT_EQ(running_and_endpoints(), std::pair(1.0, 1.0));
  event("endpointslices/zonequake", "DELETED", slice);
  EXPECT_EQ(running_and_endpoints(), std::pair(1.0, 0.0));
  pod["status"]["phase"] = "Failed";
  event("pods/zonequake", "MODIFIED", pod);
  EXPECT_EQ(running_and_endpoints(), std::pair(0.0, 0.0));
}

TEST_F(Kubernetes, APodOnAnUnknownNodeMayBeInAnyZone) {
  list_all();
  const Labels running{{"zone", "c"}, {"state", "running"}};
  json pod = recorded_item("pods", "cjlls");  // a ready endpoint in zone b
  pod["spec"]["nodeName"] = "elsewhere";
  event("pods/zonequake", "MODIFIED", pod);
  EXPECT_EQ(value_of(state(), "app.instances", running), std::nullopt);
  EXPECT_EQ(value_of(state(), "app.endpoints", {{"zone", "c"}}), std::nullopt);
  EXPECT_EQ(value_of(state(), "app.instances", {{"zone", "c"}, {"state", "terminating"}}), 0);
  event("pods/zonequake", "DELETED", pod);
  EXPECT_EQ(value_of(state(), "app.instances", running), 1);
}

TEST_F(Kubernetes, AChangedPodChangesOnlyItsNodesQuery) {
  list_all();
  EXPECT_GT(adapter_->take_changed_queries().size(), 1U);
  json pod = recorded_item("pods", kPodOnC1);
  pod["status"]["podIP"] = "10.98.6.99";
  event("pods/zonequake", "MODIFIED", pod);
  EXPECT_THAT(adapter_->take_changed_queries(), testing::ElementsAre(testing::Field(&NodeQuery::node, kC1)));
}

TEST_F(Kubernetes, ALargeClusterRepeatsValuesRarelyButReportsAChangeAtOnce) {
  for (int i = 1; i <= 250; ++i)
    cluster_.nodes.push_back(make_node(fmt::format("x{}", i), "c", {"agent"}, fmt::format("10.80.9.{}", i)));
  adapter_ = adapter_of(cluster_);
  const MonoTime start = list_all().front().at;
  using Seen = std::vector<std::pair<double, std::optional<double>>>;
  Seen seen;
  const auto read_at = [&](double seconds, int status = 200) {
    Answer read = answer(kM1, "kubernetes/state", R"({"spec": {}})", status);
    read.at = start + from_seconds(seconds);
    for (const Sample& sample : adapter_->interpret(read)) {
      if (sample.signal == "member.state" && sample.labels.at("node") == "c1")
        seen.emplace_back(to_seconds(sample.at - start), sample.value);
    }
  };
  for (const double seconds : {0.5, 1.0, 1.5, 2.0, 2.5, 3.0}) read_at(seconds);
  event("nodes", "MODIFIED", recorded_item("nodes-cut", "c1"));
  for (const double seconds : {3.5, 4.0, 7.0, 7.5}) read_at(seconds);
  read_at(8, 504);
  EXPECT_EQ(seen, (Seen{{2, 1}, {3, 1}, {3.5, 0}, {4, 0}, {7, 0}, {7.5, 0}, {8, std::nullopt}}));
}

TEST_F(Kubernetes, AnIsolatedServerIsUnknownUntilItHasListedAgain) {
  for (const int status : {504, 429}) {
    list_all();
    const std::string watch = query_on(kM1, "nodes").DebugString();
    EXPECT_TRUE(all_unknown(reply("state", recorded(std::to_string(status)), status)));
    EXPECT_EQ(adapter_->leader(), std::nullopt);
    event("nodes", "MODIFIED", recorded_item("nodes", "c1"));
    EXPECT_EQ(c1_is_ready(), std::nullopt);
    EXPECT_NE(query_on(kM1, "nodes").DebugString(), watch);
    reply("nodes", recorded("nodes-cut"));
    EXPECT_EQ(c1_is_ready(), 0);
  }
}

TEST_F(Kubernetes, AServerThatWaitsForEtcdIsUpButDoesNotServe) {
  const auto samples = no_reply(kM1, "readyz", kTimedOut);
  EXPECT_EQ(samples.size(), 1U);
  EXPECT_EQ(value_of(samples, "master.serves", {}), 0);
  EXPECT_EQ(value_of(reply("version", recorded("version")), "master.up", {}), 1);
  EXPECT_EQ(value_of(no_reply(kM1, "version", kRefused), "master.up", {}), 0);
}

TEST_F(Kubernetes, AHealthyServerIsListedOnlyOnce) {
  const std::string watch = query_on(kM1, "nodes").DebugString();
  no_reply(kM1, "state", kFailed);
  list_all();
  EXPECT_FALSE(adapter_->take_changed_queries().empty());
  event("nodes", "BOOKMARK", json::object());
  EXPECT_EQ(c1_is_ready(), 1);
  EXPECT_TRUE(adapter_->take_changed_queries().empty());
  EXPECT_EQ(query_on(kM1, "nodes").DebugString(), watch);
}

TEST_F(Kubernetes, AnEndedWatchAndAPartOfAListAreUnknown) {
  list_all();
  event("nodes", "ERROR", recorded("429"));
  EXPECT_EQ(c1_is_ready(), std::nullopt);
  json page = recorded("nodes"), last = page;
  page["metadata"]["continue"] = "more";
  reply("nodes", page);
  EXPECT_EQ(c1_is_ready(), std::nullopt);
  last["items"].clear();
  reply("nodes", last);
  EXPECT_EQ(c1_is_ready(), 1);
  no_reply(kM1, "nodes", kRefused);
  EXPECT_EQ(c1_is_ready(), std::nullopt);
}

TEST_F(Kubernetes, ADeletedPodIsQueriedUntilItStopsAnswering) {
  list_all();
  EXPECT_EQ(queried_on_c1().at(kPodOnC1), "http://10.98.6.4:8080/healthz");
  event("pods/zonequake", "DELETED", recorded_item("pods", kPodOnC1));
  const auto answers_with = [&](const json& statuses) {
    state();
    const auto samples = reply_on(kC1, "answers/web", statuses);
    return std::pair(value_of(samples, "app.answers", {{"instance", kPodOnC1}}).value(),
                     value_of(samples, "app.instances", {{"source", "node"}}).value());
  };
  EXPECT_EQ(answers_with({{kPodOnC1, 200}}), std::pair(1.0, 1.0));
  EXPECT_EQ(answers_with({{kPodOnC1, 503}}), std::pair(0.0, 1.0));
  EXPECT_EQ(queried_on_c1().size(), 1U);
  EXPECT_EQ(answers_with(json::object()), std::pair(0.0, 0.0));
  EXPECT_TRUE(queried_on_c1().empty());
}

TEST_F(Kubernetes, AHealthySidecarDoesNotAnswerForItsPod) {
  reply("nodes", recorded("nodes"));
  json pod = recorded_item("pods", kPodOnC1);
  pod["spec"]["containers"].push_back(json(pod["spec"]["containers"][0]));
  reply("pods/zonequake", {{"items", json::array({pod})}});
  state();
  json statuses;
  for (const auto& [name, url] : queried_on_c1()) statuses[name] = 200;
  const auto pod_answers = [&] {
    return value_of(reply_on(kC1, "answers/web", statuses), "app.answers", {{"instance", kPodOnC1}});
  };
  EXPECT_EQ(pod_answers(), 1);
  statuses.back() = 503;
  EXPECT_EQ(pod_answers(), 0);
  statuses = {{kPodOnC1, 200}};
  EXPECT_EQ(pod_answers(), 0);
}

TEST_F(Kubernetes, AReusedAddressAnswersOnlyForItsNewPod) {
  list_all();
  json heir = recorded_item("pods", kPodOnC1);
  heir["metadata"]["name"] = heir["metadata"]["uid"] = "heir";
  event("pods/zonequake", "ADDED", heir);
  state();
  state();
  EXPECT_THAT(queried_on_c1(), testing::ElementsAre(testing::Key("heir")));
}

TEST_F(Kubernetes, TheNumberOfPodsIsUnknownWhileSomeMayBeUnseen) {
  list_all();
  EXPECT_EQ(unqueried_pods(), 0);
  reply("state", nullptr, 401);
  no_reply(kM3, "state", kRefused);
  EXPECT_EQ(unqueried_pods(), std::nullopt);
  no_reply(kM1, "state", kTimedOut);
  EXPECT_EQ(unqueried_pods(), 0);  // no API server can create one

  list_all();
  json pod = recorded_item("pods", kPodOnC1);
  pod["spec"]["nodeName"] = "added-by-the-autoscaler";
  event("pods/zonequake", "MODIFIED", pod);
  state();
  EXPECT_EQ(unqueried_pods(), std::nullopt);
}

TEST_F(Kubernetes, ALeaderThatCannotBeQueriedHasNotSteppedDown) {
  const auto leads = [](const std::vector<Sample>& samples) { return value_of(samples, "master.leads", {}); };
  const std::string query = "controller-manager-leads";
  state();  // the lease names m3
  EXPECT_EQ(leads(reply(query, "the text that the query looks for")), 1);
  EXPECT_EQ(leads(reply(query, nullptr, 500)), std::nullopt);
  EXPECT_EQ(leads(no_reply(kM1, query, kTimedOut)), std::nullopt);
  EXPECT_EQ(leads(no_reply(kM1, query, kRefused)), 0);
  EXPECT_EQ(leads(reply(query, nullptr, 500)), 0);
  EXPECT_EQ(leads(reply_on(kM3, query, nullptr)), 0);
  EXPECT_EQ(leads(reply_on(kM3, query, nullptr, 500)), std::nullopt);
}

TEST_F(Kubernetes, TheSchedulersHaveALeaderOfTheirOwn) {
  state();
  json lease = recorded_item("leases", "kube-scheduler");
  lease["spec"]["holderIdentity"] = "m1_48715b1f";
  reply("scheduler-lease", lease);
  EXPECT_EQ(adapter_->leader(), kM3);
  EXPECT_EQ(adapter_->scheduler_leader(), kM1);
}

TEST_F(Kubernetes, ARejectedWriteSaysNothingAboutTheQuorum) {
  const auto accepts = [&](int status) { return value_of(reply("update", nullptr, status), "scheduler.accepts", {}); };
  EXPECT_EQ(accepts(200), 1);
  EXPECT_EQ(accepts(500), 0);
  for (const int status : {401, 403, 404, 429}) EXPECT_EQ(accepts(status), std::nullopt);
  const json before = kubernetes::run_config_map();
  EXPECT_NE(before.patch(parse_json(kubernetes::kSwapPatch)), before);
}

TEST_F(Kubernetes, BoundsComeFromConfigzAndThePods) {
  list_all();
  EXPECT_FALSE(adapter_->ready());
  reply("controller-manager-config", recorded("configz-1.31"));
  EXPECT_EQ(bound("unreachable_max"), 40 + 2 * 5 + 3);
  EXPECT_EQ(bound("toleration"), 10);
  reply_on(kM3, "controller-manager-config", recorded("configz-1.32"));
  EXPECT_EQ(bound("unreachable_max"), 50 + 2 * 5 + 3);
  EXPECT_DOUBLE_EQ(bound("unreachable_min"), 40 - 1.04);
  for (const NodeId master : {kM1, kM3}) reply_on(master, "scheduler-config", recorded("configz-scheduler"));
  EXPECT_TRUE(adapter_->ready());
  for (const BoundInfo& common : kCommonBounds) EXPECT_GT(bound(std::string(common.name)), 0);
}

TEST_F(Kubernetes, AManagedControlPlaneHasTheDefaultsOfItsVersion) {
  make_managed();
  reply("version", {{"gitVersion", "v1.31.4-eks-2d5f260"}});
  EXPECT_EQ(bound("grace_period"), 40);
  EXPECT_EQ(
      adapter_->bounds().at("unreachable_max").origins,
      (SettingOrigins{{"grace_period_ms", SettingOrigin::kAssumed}, {"monitor_period_ms", SettingOrigin::kAssumed}}));
  EXPECT_EQ(adapter_->bounds().at("election_max").origins.at("retry_period_ms"), SettingOrigin::kAssumed);
  EXPECT_EQ(adapter_->bounds().at("endpoints_max").origins.at("api_qps"), SettingOrigin::kAssumed);
  EXPECT_TRUE(adapter_->bounds().at("reregister_max").origins.empty());
  EXPECT_DOUBLE_EQ(adapter_->bounds().at("unreachable_max").maximum(), 400 + 2 * 50 + 3);
  EXPECT_GT(adapter_->bounds().at("endpoints_max").leeway, adapter_->bounds().at("unreachable_max").leeway);
  for (const auto& [name, derived] : adapter_->bounds())
    EXPECT_EQ(derived.leeway > 0, !derived.origins.empty()) << name;
  EXPECT_EQ(value_of(list_all(), "member.state", {{"node", "c1"}, {"seen_by", "api"}}), 1);
  EXPECT_TRUE(adapter_->ready());
  EXPECT_EQ(bound("grace_period"), 50);
  no_reply(kController, "state", kTimedOut);
  EXPECT_EQ(unqueried_pods(), std::nullopt);  // the nodes may still reach it
}

TEST_F(Kubernetes, OnlyARenewedLeaseIsAContact) {
  for (const NodeId peer : {kM1, kA1}) {
    list_all();
    EXPECT_TRUE(adapter_->contacts().empty());
    for (const char* const node : {"a1", "c1"}) event("node-leases", "MODIFIED", recorded_item("leases", node));
    ASSERT_FALSE(adapter_->contacts().empty());
    EXPECT_EQ(adapter_->contacts().back().from, kC1);
    EXPECT_EQ(adapter_->contacts().back().to, peer);
    make_managed();
  }
}

TEST_F(Kubernetes, RejectsWrongOptionsOfACanary) {
  for (const char* const key : {"kind", "knd"}) {
    cluster_.apps[0].options = {{key, "DaemonSet"}};
    EXPECT_EQ(make_adapter(cluster_, cluster_.systems[0]).error().code, ErrorCode::kInput);
  }
}

// The recorded canary stands for a Deployment of the user, next to another workload.
class KubernetesOwnApp : public Kubernetes {
 protected:
  KubernetesOwnApp() {
    cluster_.apps.push_back(cluster_.apps[0]);
    cluster_.apps[0].owner = {"Deployment", "zonequake-web"};
    cluster_.apps[1].name = "other";
    cluster_.apps[1].owner = {"Deployment", "other"};
    adapter_ = adapter_of(cluster_);
  }
  void scale_to(int replicas) {
    const json deployment{{"metadata", {{"name", "zonequake-web"}}}, {"spec", {{"replicas", replicas}}}};
    reply("deployments/zonequake", {{"items", json::array({deployment})}});
  }
  // Publishes the address of the pod there first, which the recording has not done yet.
  std::optional<double> endpoints_on_c1() {
    json slice = recorded_item("endpointslices", "");
    for (json& endpoint : slice["endpoints"]) endpoint["conditions"]["ready"] = true;
    event("endpointslices/zonequake", "MODIFIED", slice);
    return value_of(state(), "app.ready", {{"node", "c1"}, {"service", "zonequake-web"}});
  }
};

TEST_F(KubernetesOwnApp, SharesTheWatchesOfItsNamespaceAndFollowsItsScale) {
  EXPECT_EQ(value_of(list_all(), "app.desired", {{"app", "web"}}), std::nullopt);
  for (const int replicas : {3, 4}) {
    scale_to(replicas);
    EXPECT_EQ(value_of(state(), "app.desired", {{"app", "web"}}), replicas);
  }
  EXPECT_EQ(endpoints_on_c1(), 1);
  EXPECT_EQ(value_of(state(), "app.ready", {{"app", "other"}}), 0);
  EXPECT_TRUE(all_unknown(reply("state", recorded("504"), 504)));
}

TEST_F(KubernetesOwnApp, APodIsStartingUntilItsStartupProbeEnds) {
  scale_to(3);
  list_all();
  json pod = recorded_item("pods", kPodOnC1);
  pod["status"].erase("conditions");
  pod["status"]["containerStatuses"][0]["started"] = false;
  for (const int restarts : {0, 1}) {
    pod["status"]["containerStatuses"][0]["restartCount"] = restarts;
    event("pods/zonequake", "MODIFIED", pod);
    EXPECT_EQ(value_of(state(), "app.starting", {{"node", "c1"}}), 1 - restarts);
  }
}

TEST_F(KubernetesOwnApp, LeadsWhileItsPodHoldsTheLease) {
  cluster_.apps[0].leases = {"manager"};
  adapter_ = adapter_of(cluster_);
  scale_to(3);
  json lease{{"metadata", {{"name", "manager"}}}};
  lease["spec"]["holderIdentity"] = recorded_item("pods", kPodOnC1)["metadata"]["name"].get<std::string>() + "_1f";
  reply("leases/zonequake", {{"items", json::array({lease})}});
  EXPECT_EQ(value_of(list_all(), "app.lease", {{"node", "c1"}}), 1);
  lease["spec"]["holderIdentity"] = "";
  event("leases/zonequake", "MODIFIED", lease);
  EXPECT_EQ(value_of(state(), "app.lease", {{"node", "c1"}}), 0);
}

TEST_F(KubernetesOwnApp, APublishedAddressOfAnUnreadyPodIsNotReady) {
  scale_to(3);
  list_all();
  json pod = recorded_item("pods", kPodOnC1);
  pod["status"].erase("conditions");
  pod["status"]["containerStatuses"][0]["restartCount"] = 2;
  event("pods/zonequake", "MODIFIED", pod);
  EXPECT_EQ(endpoints_on_c1(), 0);
  EXPECT_EQ(value_of(state(), "app.restarts", {{"node", "c1"}}), 2);
}

TEST_F(KubernetesOwnApp, AServiceForASinglePodCountsUnlessItIsNamedAfterIt) {
  scale_to(3);
  list_all();
  json service = recorded_item("services", "zonequake-web");
  service["spec"]["selector"]["statefulset.kubernetes.io/pod-name"] = "db-0";
  event("services/zonequake", "MODIFIED", service);
  EXPECT_EQ(endpoints_on_c1(), 1);
  service["spec"]["selector"]["statefulset.kubernetes.io/pod-name"] = "db-web";
  event("services/zonequake", "MODIFIED", service);
  EXPECT_EQ(endpoints_on_c1(), 0);
}

TEST_F(KubernetesOwnApp, APodWithoutAPortRunsByItsStatusWhileItsNodeReports) {
  list_all();
  json pod = recorded_item("pods", kPodOnC1);
  pod["spec"]["containers"][0].erase("readinessProbe");
  event("pods/zonequake", "MODIFIED", pod);
  const auto runs = [&] {
    return value_of(reply_on(kC1, "answers/web", json::object()), "app.answers", {{"source", "scheduler"}});
  };
  EXPECT_EQ(runs(), 1);
  pod["status"]["containerStatuses"][0].erase("state");
  event("pods/zonequake", "MODIFIED", pod);
  EXPECT_EQ(runs(), 0);
  event("nodes", "MODIFIED", recorded_item("nodes-cut", "c1"));
  EXPECT_EQ(runs(), std::nullopt);
}

TEST_F(KubernetesOwnApp, ASparedAppGetsNoConnections) {
  adapter_->spare_own_apps();
  scale_to(3);
  list_all();
  event("pods/zonequake", "MODIFIED", recorded_item("pods", kPodOnC1));
  for (const NodeQuery& query : adapter_->queries()) EXPECT_FALSE(query.query.has_instances());
  EXPECT_EQ(endpoints_on_c1(), 1);
}

TEST(KubernetesApp, AForgottenSelectorDoesNotMakeItACanary) {
  const std::string canary = R"(name = "c"
region = [{name = "r", zone = [{name = "a", node = [
  {name = "a1", roles = ["agent"], addresses = ["10.66.1.1"], agent = "none"}]}]}]
system = [{name = "k", kind = "kubernetes", nodes = "all", options = {namespace = "chaos"}}]
[[app]]
name = "shop"
system = "k"
replicas = 2
)";
  EXPECT_EQ(parse_cluster_offline(canary, "c.toml").value().apps[0].name_space, "chaos");
  EXPECT_FALSE(parse_cluster_offline(canary + "namespace = 'shop'", "c.toml"));
  EXPECT_TRUE(parse_cluster_offline(canary + "namespace = 'shop'\nselector = 'a=b'", "c.toml"));
}

TEST(KubernetesPod, IsQueriedWhereItsProbesPoint) {
  const auto url_with = [](const char* container) {
    json pod = recorded("pods")["items"][0];
    pod["status"]["podIP"] = "fd66::5";
    pod["metadata"].erase("labels");
    pod["spec"]["containers"][0] = parse_json(container);
    const auto queries = kubernetes::PodState::parse(pod).queries;
    return queries.empty() ? "" : queries.front().url();
  };
  EXPECT_EQ(url_with(R"({"ports": [{"name": "web", "containerPort": 8443}], "readinessProbe":
                {"httpGet": {"port": "web", "scheme": "HTTPS", "path": "@x/up", "host": "169.254.169.254"}}})"),
            "tcp://[fd66::5]:8443");
  EXPECT_EQ(url_with(R"({"readinessProbe": {"exec": {}}, "livenessProbe": {"grpc": {"port": 9}}})"),
            "tcp://[fd66::5]:9");
  EXPECT_EQ(url_with(R"({"ports": [{"protocol": "TCP", "containerPort": 5432}]})"), "");
}

TEST(KubernetesPod, RestartsWithItsSidecarsButNotWithOtherInitContainers) {
  const json pod = parse_json(R"({
    "spec": {"initContainers": [{"name": "setup"}, {"name": "proxy", "restartPolicy": "Always"}]},
    "status": {"initContainerStatuses": [{"name": "setup", "restartCount": 5},
                                         {"name": "proxy", "restartCount": 2}]}})");
  EXPECT_EQ(kubernetes::PodState::parse(pod).restarts, 2);
}

TEST(KubernetesTolerations, TheFirstThatMatchesDecidesTheEviction) {
  const auto seconds = [](const std::vector<json>& tolerations) {
    return kubernetes::fields::seconds_until_eviction({{"spec", {{"tolerations", tolerations}}}}, "lost");
  };
  const json all{{"operator", "Exists"}};
  const json limited{{"key", "lost"}, {"tolerationSeconds", 30}};
  const json other_value{{"key", "lost"}, {"value", "other"}};
  const json other_effect{{"key", "lost"}, {"effect", "NoSchedule"}};
  EXPECT_EQ(seconds({all, limited}), std::nullopt);
  EXPECT_EQ(seconds({limited, all}), 30);
  EXPECT_EQ(seconds({other_value, other_effect}), 0);
}

}  // namespace
}  // namespace zq::test
