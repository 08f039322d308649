// Tests the way to the Kubernetes API, and what is asked of it, against servers on loopback.
#include <fcntl.h>
#include <gmock/gmock.h>

#include <atomic>
#include <cstdlib>

#include "agent/base/text.h"
#include "controller/platforms/kubernetes/api/client.h"
#include "controller/platforms/kubernetes/api/proxy.h"
#include "controller/platforms/kubernetes/node_listing.h"
#include "controller/platforms/kubernetes/route_listing.h"
#include "controller/systems/common/json.h"
#include "tests/support/harness.h"

namespace zq::kubernetes {
namespace {

class KubernetesApi : public testing::Test {
 protected:
  using Server = query_test::Server;

  ~KubernetesApi() override {
    for (const char* const name : {"HTTPS_PROXY", "NO_PROXY"}) ::unsetenv(name);
  }

  static void respond(int connection, int status, const std::string& body, const std::string& headers = "") {
    query_test::write_all(
        connection, fmt::format("HTTP/1.1 {} -\r\n{}Content-Length: {}\r\n\r\n{}", status, headers, body.size(), body));
  }

  static Client client_of(const std::string& server, const std::string& proxy = "") {
    Context context;
    context.server = server;
    context.proxy = proxy;
    return Client::connect(context, {}, nullptr).value();
  }
};

TEST_F(KubernetesApi, IsAskedAgainWhenItSaysSo) {
  std::atomic<int> busy_for = 2;
  const Server api = Server::tcp([&](int connection) {
    (void)query_test::read_head(connection);
    respond(connection, busy_for-- > 0 ? 429 : 200, "{}", "Retry-After: 0\r\n");
  });
  EXPECT_TRUE(client_of(api.url("")).get("/version"));
  busy_for = 100;
  EXPECT_THAT(client_of(api.url("")).get("/version").error().message, testing::HasSubstr("too busy"));
  EXPECT_EQ(api.accepted(), 3U + 11U);
}

TEST_F(KubernetesApi, HasTheProxyThatKubectlWouldUse) {
  ::setenv("HTTPS_PROXY", "bastion:3128", 1);
  ::setenv("NO_PROXY", "10.0.0.0/8, *.internal,api.example:6443", 1);
  for (const char* const near : {"https://10.1.2.3", "https://a.internal", "https://api.example:6443", "https://[::1]"})
    EXPECT_EQ(proxy_to(near, "").value(), "") << near;
  for (const char* const far : {"https://11.1.2.3", "https://internal", "https://api.example"})
    EXPECT_EQ(proxy_to(far, "").value(), "http://bastion:3128") << far;
  EXPECT_EQ(proxy_to("https://10.1.2.3", "socks5://own:1080").value(), "socks5h://own:1080");
}

TEST_F(KubernetesApi, IsReachedThroughAProxyThatAloneKnowsItsName) {
  const Server proxy = Server::tcp([](int connection) {
    const std::string head = query_test::read_head(connection);
    if (!head.starts_with("CONNECT api.invalid:443"))
      return respond(connection, head.contains("//api.invalid/") ? 200 : 502, "{}");
    query_test::write_all(connection, "HTTP/1.1 200 OK\r\n\r\n");
    query_test::write_all(connection, query_test::read_head(connection));
  });
  EXPECT_TRUE(client_of("http://api.invalid", proxy.url("")).get("/version"));
  const UniqueFd tunnel =
      connect_through(proxy.url(""), parse_url("https://api.invalid"), std::chrono::minutes(1)).value();
  ASSERT_EQ(::fcntl(tunnel.get(), F_SETFL, 0), 0);
  query_test::write_all(tunnel.get(), "echo\r\n\r\n");
  EXPECT_THAT(query_test::read_head(tunnel.get()), testing::StartsWith("echo"));
  EXPECT_FALSE(connect_through(proxy.url(""), parse_url("https://other.invalid"), std::chrono::minutes(1)));
}

TEST_F(KubernetesApi, HasRoutesThatGetARequestAndOthersThatAreNamed) {
  const std::string group = "/apis/gateway.networking.k8s.io/v1", in_shop = group + "/namespaces/shop/";
  const std::map<std::string, std::string> objects{
      {"/apis",
       R"({"groups": [{"name": "gateway.networking.k8s.io",
          "versions": [{"groupVersion": "gateway.networking.k8s.io/v1"}]}]})"},
      {group,
       R"({"resources": [{"name": "httproutes", "kind": "HTTPRoute"}, {"name": "grpcroutes", "kind": "GRPCRoute"},
          {"name": "gateways", "kind": "Gateway"}, {"name": "listenersets", "kind": "ListenerSet"}]})"},
      {in_shop + "grpcroutes", R"({"items": [{"metadata": {"name": "rpc"}}]})"},
      {in_shop + "httproutes", R"({"items": [{"metadata": {"name": "www"}, "spec": {
          "parentRefs": [{"kind": "ListenerSet", "name": "team"}],
          "rules": [{"backendRefs": [{"name": "front"}]}]}}]})"},
      {in_shop + "listenersets/team", R"({"metadata": {"name": "team", "namespace": "shop"}, "spec": {
          "parentRef": {"name": "edge", "namespace": "infra"}, "listeners": [{"protocol": "HTTP", "port": 81}]}})"},
      {group + "/namespaces/infra/gateways/edge", R"({"metadata": {"name": "edge", "namespace": "infra"},
          "status": {"addresses": [{"value": "lb.example"}]}})"}};
  const Server api = Server::tcp([&](int connection) {
    const std::string head = query_test::read_head(connection);
    const auto found = objects.find(head.substr(4, head.find_first_of(" ?", 4) - 4));
    respond(connection, found == objects.end() ? 404 : 200, found == objects.end() ? "{}" : found->second);
  });
  std::map<std::string, std::string> not_judged;
  const EntryObjects listed = list_entry_objects(client_of(api.url("")), "shop", not_judged);
  EXPECT_THAT(not_judged, testing::ElementsAre(testing::Key("GRPCRoute rpc")));
  NamespaceListing shop;
  shop.name = "shop";
  EXPECT_EQ(find_entry_points({}, shop, listed).at(0).requests.at(0).http, "http://lb.example:81/");
}

TEST_F(KubernetesApi, HasRoutesThatAreNotJudgedIfItDoesNotTellItsKinds) {
  std::atomic<bool> has_groups = false;
  const Server api = Server::tcp([&](int connection) {
    const std::string head = query_test::read_head(connection);
    if (head.contains("/ingresses")) return respond(connection, 200, "{}");
    respond(connection, has_groups && head.starts_with("GET /apis ") ? 200 : 503,
            R"({"groups": [{"name": "traefik.io", "versions": [{"groupVersion": "traefik.io/v1"}]}]})");
  });
  const auto not_judged = [&] {
    std::map<std::string, std::string> found;
    (void)list_entry_objects(client_of(api.url("")), "shop", found);
    return found;
  };
  EXPECT_THAT(not_judged(), testing::ElementsAre(testing::Key("any route other than an Ingress")));
  has_groups = true;
  EXPECT_THAT(not_judged(), testing::ElementsAre(testing::Key("any route of traefik.io/v1")));
}

TEST_F(KubernetesApi, OfAutopilotIsRefusedWithoutAdviceToInstallTheChart) {
  const Listing listing{"zonequake", parse_json(R"([{"metadata": {"name": "gk3-shop-pool-1"}}])"),
                        nlohmann::json::array()};
  EXPECT_THAT(describe_missing_agents(listing), testing::StartsWith("cannot inject faults on GKE Autopilot"));
}

}  // namespace
}  // namespace zq::kubernetes
