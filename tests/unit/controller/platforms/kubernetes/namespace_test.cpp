// Tests how the objects of a namespace become workloads, apps and services.
#include "agent/base/list.h"
#include "controller/platforms/declarations.h"
#include "controller/platforms/kubernetes/entry_points.h"
#include "controller/platforms/kubernetes/namespace_apps.h"
#include "controller/platforms/kubernetes/service_requests.h"
#include "controller/run/services/service_clients.h"
#include "controller/survive/url_services.h"
#include "tests/unit/controller/platforms/kubernetes/recorded.h"

namespace zq::kubernetes {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

// Begins with the Deployment front, whose pods on a1 and b1 are behind the Service front.
class NamespaceApps : public RecordedCluster {
 protected:
  NamespaceApps() {
    given_.apps.clear();
    given_.systems.at(0).namespaces = {"shop"};
    for (const char* const node : {"a1", "b1"}) add_pod("ReplicaSet", "front-5d", "front")["spec"]["nodeName"] = node;
    add_service("front");
  }

  json& add_pod(const std::string& kind, const std::string& owner, const std::string& app) {
    json pod = parse_json(R"({
      "metadata": {"name": "pod", "namespace": "shop", "labels": {"pod-template-hash": "5d"}},
      "spec": {"containers": [{"ports": [{"name": "web", "containerPort": 8080}],
                               "readinessProbe": {"httpGet": {"path": "/ready", "port": 8080}, "timeoutSeconds": 3}}]},
      "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}})");
    pod["metadata"]["labels"]["app"] = app;
    pod["metadata"]["ownerReferences"][0] = {{"kind", kind}, {"name", owner}, {"controller", !kind.empty()}};
    return shop_.objects.pods.emplace_back(std::move(pod));
  }
  json& add_service(const std::string& name) {
    json service = parse_json(R"({"spec": {"selector": {"app": "front"}, "clusterIP": "10.99.0.5",
      "ports": [{"port": 9090, "targetPort": 9090}, {"port": 80, "targetPort": "web"}]}})");
    service["metadata"] = {{"name", name}, {"namespace", "shop"}};
    return shop_.objects.services.emplace_back(std::move(service));
  }
  json& front_spec() { return shop_.objects.services[0]["spec"]; }
  void set_probe(const std::string& text) {
    for (json& pod : shop_.objects.pods) pod["spec"]["containers"][0]["readinessProbe"] = parse_json(text);
  }
  void set_ingress(const std::string& rules) {
    shop_.policies[0]["spec"] = {{"podSelector", json::object()}, {"ingress", parse_json(rules)}};
  }

  Result<Cluster> found(const std::vector<std::string>& urls = {}) {
    Cluster cluster = given_;
    ZQ_TRY(cluster.services, services_for_urls(cluster, urls));
    ZQ_RETURN_IF_ERROR(add_namespace(cluster, shop_));
    return cluster;
  }
  std::optional<NoRequests> why() {
    const Cluster cluster = found().value();
    EXPECT_EQ(cluster.services.empty(), cluster.apps.at(0).no_requests.has_value());
    return cluster.apps.at(0).no_requests;
  }
  static std::vector<NodeQuery> sent(const Cluster& cluster) {
    return ServiceClients(cluster, cluster.services.at(0), nullptr).queries();
  }

  Cluster given_ = discovered(listing());
  NamespaceListing shop_{.name = "shop"};
};

TEST_F(NamespaceApps, AreTheOwnersOfPodsThatKeepRunning) {
  add_pod("StatefulSet", "front", "x");
  add_pod("Cluster", "pg.main", "x");
  add_pod("", "", "x");
  add_pod("Workflow", "step", "x")["spec"]["restartPolicy"] = "Never";
  add_pod("Job", "backup", "x");
  add_pod("Workflow", "done", "x")["status"]["phase"] = "Succeeded";
  shop_.objects.deployments = parse_json(R"([
    {"metadata": {"name": "off", "namespace": "shop"}, "spec": {"replicas": 0}},
    {"metadata": {"name": "stuck", "namespace": "shop"}, "spec": {"replicas": 2}}])");
  const Cluster cluster = found().value();
  ASSERT_THAT(names_of(cluster.apps), ElementsAre("front", "front-2", "pg-main", "pod", "stuck"));
  EXPECT_EQ(cluster.apps[0].owner, (AppOwner{"Deployment", "front"}));
  EXPECT_EQ(cluster.apps[1].no_requests, NoRequests::kNoService);
  EXPECT_EQ(cluster.apps[4].no_requests, NoRequests::kNotReady);
  EXPECT_EQ(parse_cluster(cluster.text, "stored").value().apps.back().owner, cluster.apps[4].owner);
}

TEST_F(NamespaceApps, GetValidNamesHoweverLongTheirOwnersAre) {
  for (const char* const end : {"a", "b"}) add_pod("DaemonSet", std::string(60, 'x') + end, "x");
  EXPECT_TRUE(parse_cluster(found().value().text, "stored"));
}

TEST_F(NamespaceApps, AreRequiredAndNeedZones) {
  shop_.objects.pods.clear();
  EXPECT_FALSE(found());
  label("m1", fields::kZoneKey, nullptr);
  EXPECT_TRUE(require_zones(discovered(listing())));
  label("c1", fields::kZoneKey, nullptr);
  EXPECT_FALSE(require_zones(discovered(listing())));
}

TEST_F(NamespaceApps, GetTheirProbeFromTheWorkersThroughTheClusterIp) {
  const std::vector<NodeQuery> probes = sent(found().value());
  ASSERT_EQ(probes.size(), 3U);
  EXPECT_EQ(probes[0].query.http().url(), "http://10.99.0.5:80/ready");
  EXPECT_EQ(probes[0].query.timeout_ms(), 3000U);
  EXPECT_FALSE(probes[0].query.http().follow_redirects());

  set_probe(R"({"httpGet": {"scheme": "HTTPS", "path": "{ip}", "port": "web",
                            "httpHeaders": [{"name": "host", "value": "shop.example"}]}})");
  front_spec()["clusterIP"] = "fd66::5";
  EXPECT_EQ(sent(found().value())[0].query.http().url(), "https://[fd66::5]:80/%7Bip%7D");
  EXPECT_EQ(sent(found().value())[0].query.http().headers().size(), 1U);
  EXPECT_FALSE(found()->services.at(0).access.tls_verify);
  set_probe(R"({"tcpSocket": {"port": 8080}})");
  EXPECT_EQ(sent(found().value())[0].query.tcp().host(), "fd66::5");
  set_probe(R"({"grpc": {"port": 9090, "service": "cart"}})");
  EXPECT_EQ(found()->services.at(0).http, "http://front.shop.svc:9090/cart");
  EXPECT_EQ(found()->services.at(0).protocol, ServiceSpec::Protocol::kGrpcHealth);
}

TEST_F(NamespaceApps, GetNoRequestThatTheirProbeDoesNotSend) {
  set_probe(R"({"exec": {}})");
  EXPECT_EQ(why(), NoRequests::kExecProbe);
  set_probe(R"({"httpGet": {"port": 15020}})");
  EXPECT_EQ(why(), NoRequests::kPortNotExposed);
  set_probe(R"({"httpGet": {"port": 8080, "path": "/other"}})");
  add_pod("StatefulSet", "next", "front");
  EXPECT_EQ(why(), NoRequests::kMixedProbes);
  for (json& pod : shop_.objects.pods) pod["spec"]["containers"][0] = json::object();
  EXPECT_EQ(why(), NoRequests::kNoProbe);
  shop_.objects.services.clear();
  EXPECT_EQ(why(), NoRequests::kNoPort);
}

TEST_F(NamespaceApps, CannotReadOrStoreSecretsWithAProbe) {
  for (const std::string part :
       {R"("path": "/?token=abc")", R"("httpHeaders": [{"name": "X", "value": "file:/etc/shadow"}])",
        R"("httpHeaders": [{"name": "Authorization", "value": "Bearer abc"}])"}) {
    set_probe(R"({"httpGet": {"port": 8080, )" + part + "}}");
    EXPECT_EQ(why(), NoRequests::kProbeSecret) << part;
  }
}

TEST_F(NamespaceApps, NeedAServiceThatEveryClientCanUse) {
  front_spec()["internalTrafficPolicy"] = "Local";
  EXPECT_EQ(why(), NoRequests::kNodeLocal);
  add_pod("ReplicaSet", "front-5d", "front")["spec"]["nodeName"] = "c1";
  EXPECT_EQ(why(), std::nullopt);
  front_spec()["clusterIP"] = "None";
  EXPECT_EQ(why(), NoRequests::kHeadless);
  add_service("open");
  EXPECT_EQ(why(), std::nullopt);
  for (json& pod : shop_.objects.pods) pod["status"].erase("conditions");
  EXPECT_EQ(why(), NoRequests::kNotReady);
}

TEST_F(NamespaceApps, AreNotMeasuredBehindANetworkPolicy) {
  for (const char* const open :
       {"[{}]", R"([{"ports": [{"port": "web"}]}])", R"([{"ports": [{"port": 8000, "endPort": 9000}]}])",
        R"([{"from": [{"ipBlock": {"cidr": "10.66.0.0/16"}}]}])"}) {
    set_ingress(open);
    EXPECT_EQ(why(), std::nullopt) << open;
  }
  for (const char* const closed : {"[]", R"([{"ports": [{"port": 80}]}])", R"([{"ports": [{"protocol": "UDP"}]}])",
                                   R"([{"from": [{"namespaceSelector": {"matchLabels": {"team": "edge"}}}]}])",
                                   R"([{"from": [{"ipBlock": {"cidr": "0.0.0.0/0", "except": ["10.66.3.0/24"]}}]}])"}) {
    set_ingress(closed);
    EXPECT_EQ(why(), NoRequests::kNetworkPolicy) << closed;
    EXPECT_FALSE(found({"http://front/"})) << closed;
  }
  shop_.policies[0]["spec"]["policyTypes"] = json::array({"Egress"});
  EXPECT_EQ(why(), std::nullopt);
}

TEST_F(NamespaceApps, GetRequestsFromPodsThatThePoliciesAdmit) {
  set_ingress(R"([{"from": [{"podSelector": {"matchLabels": {"role": "caller"}}}]}])");
  EXPECT_EQ(why(), NoRequests::kNeedsClientPods);
  EXPECT_THAT(found({"http://front/"}).error().message, HasSubstr("--client-labels"));
  shop_.client_pods = {"shop", "name", {{"role", "other"}}};
  EXPECT_EQ(why(), NoRequests::kNeedsClientPods) << "wrong labels must not let readiness earn a pass";
  shop_.client_pods->labels["role"] = "caller";
  EXPECT_TRUE(found()->services.at(0).client_pods);
  EXPECT_TRUE(found({"http://front/"})->services.at(0).client_pods);

  shop_.policies[0]["spec"]["policyTypes"] = json::array({"Ingress", "Egress"});
  EXPECT_EQ(why(), NoRequests::kNeedsClientPods);
  shop_.policies[0]["spec"]["egress"] = parse_json(R"([{"to": [{"podSelector": {"matchLabels": {"app": "front"}}}]}])");
  EXPECT_EQ(why(), std::nullopt);
}

TEST_F(NamespaceApps, RefuseClientPodsThatSomethingWouldCount) {
  shop_.client_pods = {"shop", "name", {{"app", "front"}}};
  EXPECT_THAT(found().error().message, HasSubstr("Service front would count"));
  shop_.client_pods->labels = {{"team", "shop"}};
  EXPECT_TRUE(found());
  for (json& pod : shop_.objects.pods) {
    pod["spec"]["affinity"]["podAntiAffinity"][fields::kRequired][0]["labelSelector"]["matchLabels"]["team"] = "shop";
  }
  EXPECT_THAT(found().error().message, HasSubstr("the placement rules of front would count"));
  shop_.objects.budgets = parse_json(R"([{"metadata": {"name": "all"}, "spec": {"selector": {}}}])");
  EXPECT_THAT(found().error().message, HasSubstr("PodDisruptionBudget all and"));
}

TEST_F(NamespaceApps, InAMeshGetTheProbeThatIstioHasRewritten) {
  set_probe(R"({"httpGet": {"path": "/app-health/main/readyz", "port": 15020}})");
  EXPECT_EQ(why(), NoRequests::kNeedsClientPods);
  const auto inject = [&](const std::string& original) {
    const json variable{{"name", "ISTIO_KUBE_APP_PROBERS"},
                        {"value", R"({"/app-health/main/readyz":)" + original + "}"}};
    for (json& pod : shop_.objects.pods)
      pod["spec"]["containers"][1] = {{"name", "istio-proxy"}, {"env", json::array({variable})}};
  };
  inject(R"({"httpGet": {"path": "/ready", "port": 8080, "scheme": "HTTP"}, "timeoutSeconds": 1})");
  EXPECT_EQ(why(), NoRequests::kNeedsClientPods);
  shop_.client_pods = {"shop", "name"};
  EXPECT_EQ(found()->services.at(0).http, "http://front.shop.svc:80/ready");
  inject(R"({"tcpSocket": {"port": 8080}})");
  EXPECT_EQ(why(), NoRequests::kMeshedTcp);
  EXPECT_FALSE(found({"tcp://front:80"}));
}

TEST_F(NamespaceApps, HaveTheLeasesThatAnotherPodCouldTakeOver) {
  shop_.objects.pods[0]["metadata"]["name"] = "front-5d-x";
  shop_.leases = parse_json(R"([{"metadata": {"name": "manager"}, "spec": {"holderIdentity": "front-5d-x_7f"}},
    {"metadata": {"name": "other"}, "spec": {"holderIdentity": "a1_7f"}}])");
  EXPECT_THAT(found()->apps.at(0).leases, ElementsAre("manager"));
  EXPECT_THAT(names_of(found()->not_judged), ElementsAre("Lease other"));
  shop_.objects.pods[1]["metadata"]["name"] = "a1";
  EXPECT_TRUE(found()->apps.at(0).leases.empty());
  EXPECT_THAT(names_of(found()->not_judged), ElementsAre("the Leases of front"));
}

TEST_F(NamespaceApps, GetNoProbeThroughAServiceThatAPromotionMayEmpty) {
  shop_.objects.pods[0]["metadata"]["labels"]["role"] = "replica";
  add_service("read")["spec"]["selector"]["role"] = "replica";
  EXPECT_THAT(names_of(found()->services), ElementsAre("front"));
  shop_.objects.pods[1]["metadata"]["labels"]["role"] = "replica";
  EXPECT_THAT(names_of(found()->services), ElementsAre("front", "read"));
}

TEST_F(NamespaceApps, ShareAServiceButIgnoreThatOfOneMember) {
  const json member = {{"statefulset.kubernetes.io/pod-name", "next-0"}};
  add_pod("StatefulSet", "next", "front")["metadata"]["labels"].update(member);
  add_pod("StatefulSet", "next", "front");
  add_service("next-0")["spec"]["selector"] = member;
  Cluster cluster = found().value();
  ASSERT_THAT(names_of(cluster.services), ElementsAre("front"));
  EXPECT_THAT(cluster.services[0].apps, ElementsAre("front", "next"));
  remove_unanswered(cluster, "front");
  EXPECT_TRUE(cluster.services.empty());
  EXPECT_EQ(cluster.apps.at(1).no_requests, NoRequests::kUnanswered);
}

TEST_F(NamespaceApps, GetTheProbeOfANativeSidecar) {
  for (json& pod : shop_.objects.pods) {
    pod["spec"]["initContainers"] = pod["spec"]["containers"];
    pod["spec"]["containers"][0] = json::object();
  }
  EXPECT_EQ(why(), NoRequests::kNoProbe);
  for (json& pod : shop_.objects.pods) pod["spec"]["initContainers"][0]["restartPolicy"] = "Always";
  EXPECT_EQ(why(), std::nullopt);
}

TEST_F(NamespaceApps, MayBeAQuorumUnlessABudgetOrTheirKindDeniesIt) {
  const auto needs_majority = [&](std::size_t app) { return found().value().apps.at(app).needs_majority; };
  add_pod("ReplicaSet", "front-5d", "front");
  EXPECT_FALSE(needs_majority(0));
  for (const int pods : {1, 2, 3}) {
    add_pod("StatefulSet", "store", "store");
    EXPECT_EQ(needs_majority(1), pods == 3);
  }
  shop_.objects.budgets = parse_json(R"([{"metadata": {"namespace": "shop"},
    "spec": {"minAvailable": 1, "selector": {"matchLabels": {"app": "store"}}}}])");
  EXPECT_FALSE(needs_majority(1));
}

TEST_F(NamespaceApps, NameTheServicesWhoseLostEndpointsNoRequestWouldShow) {
  const auto stale = [&] { return found().value().apps.at(0).stale_balancers; };
  front_spec()["publishNotReadyAddresses"] = true;
  EXPECT_TRUE(stale().empty());
  front_spec()["sessionAffinity"] = "ClientIP";
  EXPECT_THAT(stale(), ElementsAre("front"));
  front_spec().erase("sessionAffinity");
  set_probe(R"({"exec": {}})");
  EXPECT_THAT(stale(), ElementsAre("front"));
  front_spec()["clusterIP"] = "None";
  EXPECT_TRUE(stale().empty());
}

TEST_F(NamespaceApps, AnswerAUrlInsteadOfTheirProbe) {
  for (const std::string host : {"front", "front.shop:80", "front.shop.svc.cluster.local", "10.99.0.5"}) {
    const Cluster cluster = found({"http://" + host + "/pay?x=1"}).value();
    ASSERT_EQ(cluster.services.size(), 1U) << host;
    EXPECT_THAT(cluster.services[0].apps, ElementsAre("front"));
    EXPECT_EQ(sent(cluster)[0].query.http().url(), "http://10.99.0.5:80/pay?x=1");
    EXPECT_EQ(sent(cluster)[0].query.http().headers().at("Host"), host);
  }
  const Cluster elsewhere = found({"http://front.example/"}).value();
  ASSERT_THAT(names_of(elsewhere.services), ElementsAre("front", "front_2"));
  EXPECT_FALSE(elsewhere.services[0].cluster_ip);
  EXPECT_THAT(found({"http://front:81/"}).error().message, HasSubstr("port 81"));
  add_service("admin");
  EXPECT_THAT(names_of(found({"http://front/"})->services), ElementsAre("front", "admin"));
}

TEST_F(NamespaceApps, OfTheFileGetAnOwnerOnlyIfTheyAreOneWholeWorkload) {
  AppSpec& own = given_.apps.emplace_back();
  own.name = "mine";
  own.name_space = "shop";
  own.selector = "app=front";
  EXPECT_THAT(names_of(found()->apps), ElementsAre("mine"));
  EXPECT_EQ(found()->apps.at(0).owner.name, "front");
  EXPECT_EQ(why(), std::nullopt);
  add_pod("StatefulSet", "next", "front");
  EXPECT_EQ(found()->apps.at(0).owner.name, "");
  own.selector = "app=none";
  EXPECT_FALSE(found());
}

TEST_F(NamespaceApps, ThatAreNotJudgedAreListed) {
  add_pod("Job", "backup-29", "x");
  add_pod("Job", "migrate", "x");
  add_pod("StatefulSet", "load", "x")["metadata"]["annotations"]["zonequake/accept"] = "only a test";
  shop_.cron_jobs = parse_json(R"([{"metadata": {"name": "backup"}}])");
  const Cluster cluster = found().value();
  EXPECT_THAT(names_of(cluster.apps), ElementsAre("front"));
  EXPECT_THAT(names_of(cluster.not_judged), ElementsAre("CronJob backup", "Job migrate", "StatefulSet load"));
}

TEST_F(NamespaceApps, NeedNoDeclarationOfAClusterIpThatLeadsToPods) {
  const auto is_known = [&] { return found()->cluster_ips.contains(*IpAddress::parse("10.99.0.5")); };
  EXPECT_TRUE(is_known());
  front_spec().erase("selector");
  shop_.slices = parse_json(R"([{"metadata": {"namespace": "shop", "labels": {"kubernetes.io/service-name": "front"}},
                                 "endpoints": [{"addresses": ["10.77.0.200"]}]}])");
  EXPECT_FALSE(is_known());
  shop_.slices[0]["endpoints"][0]["targetRef"]["kind"] = "Pod";
  EXPECT_TRUE(is_known());
}

TEST_F(NamespaceApps, AnswerAUrlThroughAServiceWithoutASelector) {
  front_spec().erase("selector");
  EXPECT_FALSE(found({"http://front/"})->services.at(0).cluster_ip);
  shop_.objects.pods[0]["metadata"]["uid"] = "1";
  shop_.slices = parse_json(R"([{"metadata": {"labels": {"kubernetes.io/service-name": "front"}},
                                 "endpoints": [{"targetRef": {"uid": "1"}}]}])");
  EXPECT_THAT(found({"http://front/"})->services.at(0).apps, ElementsAre("front"));
}

TEST_F(NamespaceApps, OfOthersAnswerOnlyUrlsThatNameTheirNamespace) {
  given_.systems.at(0).namespaces = {"mine"};
  shop_.is_foreign = true;
  EXPECT_TRUE(found({"http://front.shop/"})->services.at(0).cluster_ip);
  EXPECT_FALSE(found({"http://front/"})->services.at(0).cluster_ip);
  EXPECT_TRUE(found()->apps.empty());
}

class EntryPoints : public NamespaceApps {
 protected:
  static json published(const json& entry) { return {{"loadBalancer", {{"ingress", json::array({entry})}}}}; }
  std::vector<EntryPoint> entries() const { return find_entry_points(given_, shop_, objects_); }
  std::vector<std::string> urls() const {
    std::vector<std::string> all;
    for (const EntryPoint& entry : entries()) {
      for (const ServiceSpec& request : entry.requests) all.push_back(request.http);
    }
    return all;
  }
  json& add_ingress(const std::string& path) {
    objects_.ingresses = parse_json(R"([{"metadata": {"name": "www"}, "spec": {"rules": [{"host": "*.shop.example",
      "http": {"paths": [{"path": ")" +
                                    path + R"(", "backend": {"service": {"name": "front"}}}]}}]}}])");
    objects_.ingresses[0]["status"] = published({{"hostname", "lb.example"}});
    return objects_.ingresses[0];
  }

  EntryObjects objects_;
};

TEST_F(EntryPoints, AnIngressLeadsToTheProbeIfItsPathAllows) {
  add_ingress("/");
  EXPECT_THAT(urls(), ElementsAre("https://lb.example:443/ready", "http://lb.example:80/ready",
                                  "https://lb.example:443/", "http://lb.example:80/"));
  EXPECT_EQ(entries().at(0).requests.at(0).headers.at("Host"), "zonequake.shop.example");
  add_ingress("/api(/|$)(.*)");
  EXPECT_THAT(urls(), ElementsAre("https://lb.example:443/api", "http://lb.example:80/api"));
  add_ingress("/api/v[0-9]+");
  EXPECT_TRUE(urls().empty()) << "its start may lead to another Service";
}

TEST_F(EntryPoints, AreOneForEachAddressAndService) {
  json& ingress = add_ingress("/api");
  json& paths = ingress["spec"]["rules"][0]["http"]["paths"];
  paths.push_back(paths[0]);
  paths[1]["path"] = "/pay";
  EXPECT_EQ(entries().size(), 1U);
  paths[1]["backend"]["service"]["name"] = "payments";
  ASSERT_EQ(entries().size(), 2U);
  EXPECT_EQ(entries()[1].path, "/pay");
  ingress["status"]["loadBalancer"]["ingress"].push_back({{"ip", "10.97.0.93"}});
  EXPECT_EQ(entries().size(), 4U);
}

TEST_F(EntryPoints, AreAcceptedWithAllTheirWorkloads) {
  add_ingress("/");
  for (json& pod : shop_.objects.pods) pod["metadata"]["annotations"]["zonequake/accept"] = "only for admins";
  EXPECT_EQ(entries().at(0).accepted, "only for admins");
  add_pod("StatefulSet", "next", "front");
  EXPECT_EQ(entries().at(0).accepted, "");
}

TEST_F(EntryPoints, NeitherANodeNorThisMachineIsABalancer) {
  for (const char* const address : {"10.66.2.1", "127.0.0.1", "169.254.169.254"}) {
    add_ingress("/")["status"] = published({{"ip", address}});
    EXPECT_EQ(entries().at(0).address, "") << address;
  }
}

TEST_F(EntryPoints, ARouteUsesTheListenersOfItsGateway) {
  objects_.routes = parse_json(R"([{"metadata": {"name": "www"}, "spec": {
    "parentRefs": [{"name": "edge", "namespace": "infra"}, {"kind": "Service", "name": "front"}],
    "rules": [{"matches": [{"path": {"value": "/cart"}}], "backendRefs": [{"name": "front"}]}]}}])");
  objects_.gateways = parse_json(R"([{"metadata": {"name": "edge", "namespace": "infra"},
    "spec": {"listeners": [{"protocol": "TCP", "port": 22},
                           {"protocol": "HTTPS", "port": 8443, "hostname": "shop.example"}]},
    "status": {"addresses": [{"value": "fd66::80"}]}}])");
  EXPECT_THAT(urls(), ElementsAre("https://[fd66::80]:8443/cart"));
  EXPECT_EQ(entries().at(0).host, "shop.example");
  for (const char* const key : {"headers", "queryParams", "method"}) {
    objects_.routes[0]["spec"]["rules"][0]["matches"][0] = json::object({{key, "POST"}});
    EXPECT_TRUE(entries().at(0).requests.empty()) << key;
  }
}

TEST_F(EntryPoints, ALoadBalancerGetsOnlyItsProbe) {
  front_spec()["type"] = "LoadBalancer";
  shop_.objects.services[0]["status"] = published({{"ip", "10.97.0.82"}});
  EXPECT_THAT(urls(), ElementsAre("http://10.97.0.82:80/ready"));
  EXPECT_EQ(translated_addresses(shop_.objects.services).size(), 1U);
  shop_.objects.services[0]["status"] = published({{"ip", "10.97.0.82"}, {"ipMode", "Proxy"}});
  EXPECT_TRUE(translated_addresses(shop_.objects.services).empty());
  set_probe(R"({"exec": {}})");
  EXPECT_TRUE(urls().empty());
}

TEST_F(EntryPoints, TheControllerHasTheirAddressOrElseTheirClass) {
  add_service("traefik")["spec"]["type"] = "LoadBalancer";
  add_service("ingress-nginx")["spec"]["type"] = "NodePort";
  const auto controllers = [&] { return controllers_of(entries().at(0), shop_.objects.services).size(); };
  json& ingress = add_ingress("/");
  EXPECT_EQ(controllers(), 0U) << "the cloud's own balancer";
  shop_.objects.services[1]["status"] = ingress["status"];
  EXPECT_EQ(controllers(), 1U);
  ingress.erase("status");
  EXPECT_EQ(controllers(), 2U);
  ingress["spec"]["ingressClassName"] = "nginx";
  EXPECT_EQ(controllers(), 1U);
}

TEST_F(EntryPoints, AreDeclaredOnceAndSurviveANewListingOfTheNodes) {
  const std::size_t before = given_.externals.size();
  for (int i = 0; i < 2; ++i) ASSERT_TRUE(declare_balancer("10.97.0.82", {*IpAddress::parse("10.97.0.82")}, given_));
  ASSERT_EQ(given_.externals.size(), before + 1);
  EXPECT_EQ(parse_cluster(given_.text, "stored").value().externals.back().backends, given_.externals.back().backends);
}

TEST(LabelSelectorText, MatchesAsKubectlDoes) {
  const auto matches = [](const char* text) {
    const nlohmann::json selector = parse_label_selector(text).value();
    return selects(&selector, {{"app", "web"}, {"a.io/tier", "b"}});
  };
  for (const char* const text : {"app", "app==web, !test", "a.io/tier in (a, b),app!=db", "x notin (y)"})
    EXPECT_TRUE(matches(text)) << text;
  for (const char* const text : {"!app", "app=web,test", "app=", "app=we", "a.io/tier notin (a,b)"})
    EXPECT_FALSE(matches(text)) << text;
  EXPECT_FALSE(parse_label_selector("app: web"));
  EXPECT_FALSE(selects(nullptr, {}));
}

}  // namespace
}  // namespace zq::kubernetes
