// Tests reading kubeconfig files, and getting and renewing their credentials.
#include "controller/platforms/kubernetes/api/kubeconfig.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>

#include "agent/base/json.h"
#include "agent/os/file.h"
#include "controller/platforms/kubernetes/api/credentials.h"
#include "controller/site/files.h"
#include "experiments/format/cluster/cluster.h"
#include "tests/support/netns_fixture.h"

namespace zq::kubernetes {
namespace {

using testing::HasSubstr;

class Kubeconfig : public testing::Test {
 protected:
  ~Kubeconfig() override {
    ::unsetenv("KUBECONFIG");
    ::unsetenv("KUBERNETES_SERVICE_HOST");
  }

  static std::string config(const std::string& user, const std::string& cluster = "server: 'https://api.example/'") {
    return "current-context: one\ncontexts: [{name: one, context: {cluster: c, user: u}}]\n"
           "clusters: [{name: c, cluster: {" +
           cluster + "}}]\nusers: [{name: u, user: {" + user + "}}]\n";
  }
  std::string path(const std::string& name) const { return dir_.path() + "/" + name; }
  void write(const std::string& name, const std::string& text) const {
    ASSERT_TRUE(testbed::write_file(path(name), text));
    std::filesystem::permissions(path(name), std::filesystem::perms::owner_all);
  }
  Result<Context> parse(const std::string& text) const { return parse_context({{path("config"), text}}, ""); }
  auto with_plugin(const std::string& script, const std::string& keys = "") const {
    write("plugin", "#!/bin/sh\ncd \"${0%/*}\"\n" + script);
    return parse(config("exec: {command: ./plugin, apiVersion: client.authentication.k8s.io/v1beta1, " + keys + "}"))
        .and_then(Credentials::make);
  }
  static zonequake::HttpQuery request(const Credentials& credentials) {
    zonequake::HttpQuery query;
    credentials.attach(query);
    return query;
  }
  static std::string bearer(const Credentials& credentials) {
    return request(credentials).headers().at("Authorization");
  }
  static bool becomes_true(const std::function<bool()>& holds) {
    return test::wait_until(holds, std::chrono::seconds(60));
  }

 private:
  test::TempDir dir_;
};

TEST_F(Kubeconfig, MergesFilesAndTheFirstDefinitionWins) {
  write("empty", "");
  write("a/config", "users: [{name: u, user: {client-key: key}}]\nclusters: null\ncurrent-context: ''");
  write("a/key", "first");
  write("b/config", config("token: second"));
  ::setenv("KUBECONFIG", fmt::format("{0}missing::{0}empty:{0}a/config:{0}b/config", path("")).c_str(), 1);
  const Context context = load_context(kDefaultKubeconfig, "").value();
  EXPECT_EQ(context.server, "https://api.example");
  EXPECT_EQ(context.identity, (ClientIdentity{"", "", "first"}));
  EXPECT_EQ(kubeconfig_paths(kDefaultKubeconfig).size(), 3U);
  EXPECT_FALSE(load_context(kDefaultKubeconfig, "two"));
  EXPECT_FALSE(load_context(path("missing"), ""));
  EXPECT_FALSE(load_context("/dev/zero", ""));
}

TEST_F(Kubeconfig, ANamedContextNeverFallsBackToTheServiceAccount) {
  ::setenv("KUBECONFIG", path("missing").c_str(), 1);
  ::setenv("KUBERNETES_SERVICE_HOST", "10.99.0.1", 1);
  EXPECT_THAT(load_context(kDefaultKubeconfig, "staging").error().message, HasSubstr("staging"));
}

TEST_F(Kubeconfig, ReadsBase64OfSeveralLines) {
  EXPECT_EQ(parse(config(R"(client-key-data: "YWJj\nZGVm\n")")).value().identity.key_pem, "abcdef");
}

TEST_F(Kubeconfig, SendsNoCredentialsWithoutTls) {
  EXPECT_EQ(parse(config("token: t", "server: 'http://api.example'")).value().identity.token, "");
}

TEST_F(Kubeconfig, NeedsNoUser) {
  EXPECT_TRUE(parse_context({{"a", "contexts: [{name: one, context: {cluster: c}}]"}, {"b", config("")}}, ""));
}

TEST_F(Kubeconfig, FollowsMergedMappingsEvenInACircle) {
  const std::string base = "extensions: &base {server: 'https://merged', <<: *base}\n";
  EXPECT_EQ(parse(base + config("", "<<: [*base], proxy-url: ''")).value().server, "https://merged");
}

TEST_F(Kubeconfig, ImpersonatesButNotForTheAgents) {
  const Context context = parse(config("username: ann, password: secret, as: bob, as-groups: [a, b]")).value();
  const zonequake::HttpQuery sent = request(*Credentials::make(context).value());
  std::vector<std::string> headers;
  for (const auto& header : sent.repeated_headers()) headers.push_back(header.name() + ": " + header.value());
  EXPECT_THAT(headers, testing::ElementsAre("Authorization: Basic YW5uOnNlY3JldA==", "Impersonate-User: bob",
                                            "Impersonate-Group: a", "Impersonate-Group: b"));
  const auto issue = [] { return parse_json(R"({"status": {"token": "of-an-agent"}})"); };
  EXPECT_TRUE(request(*Credentials::from_issuer(context, issue).value()).repeated_headers().empty());
}

TEST_F(Kubeconfig, RejectsBadInput) {
  for (const std::string& text : std::vector<std::string>{
           "", "text", "[1]", "{a: [", std::string(100'000, '['), "current-context: [a]",
           "current-context: a\ncontexts: {a: b}", "current-context: a\ncontexts: [{name: a}]",
           config("as-groups: [[a]]"), config("auth-provider: {name: gcp}"), config("client-key: missing"),
           config("client-key-data: DATA+OMITTED!"), config("client-key-data: " + std::string(43, 'A')),
           config("exec: {args: [a]}"), config("exec: {command: a, env: [b]}"), config("", "server: 'ftp://a'"),
           config("", "server: 'https://a', proxy-url: 'ftp://b'")}) {
    const auto context = parse(text);
    EXPECT_TRUE(!context && context.error().code == ErrorCode::kInput) << text.substr(0, 300);
  }
}

TEST_F(Kubeconfig, FindsTheServerOfAnyText) {
  EXPECT_EQ(first_server(config("")), "https://api.example/");
  for (const char* const text : {"", "a.b.c", "clusters: []", "{"}) EXPECT_EQ(first_server(text), "");
}

TEST_F(Kubeconfig, APluginGetsItsArgumentsAndEnvironmentAsForEks) {
  const auto made =
      with_plugin(R"(echo "{\"status\": {\"token\": \"k8s-aws-v1.$2.$AWS_PROFILE.$HOME\"}}")",
                  "args: [eks, get-token], env: [{name: AWS_PROFILE, value: prod}, {name: HOME, value: own}]");
  EXPECT_EQ(bearer(*made.value()), "Bearer k8s-aws-v1.get-token.prod.own");
}

TEST_F(Kubeconfig, APluginGetsTheClusterAsForGke) {
  ASSERT_TRUE(with_plugin(R"(printenv KUBERNETES_EXEC_INFO >info; echo '{"status": {"token": "ya29.example"}}')",
                          "args: null, provideClusterInfo: true"));
  nlohmann::json info = parse_json(read_file(path("info")).value());
  EXPECT_EQ(info["apiVersion"], "client.authentication.k8s.io/v1beta1");
  EXPECT_EQ(info["spec"]["cluster"]["server"], "https://api.example");
}

TEST_F(Kubeconfig, APluginMayPrintALoginPromptAsForAks) {
  EXPECT_TRUE(
      with_plugin(R"(echo 'sign in' >&2; )"
                  R"(echo '{"status": {"token": "aks.example", "expirationTimestamp": "9999-01-01T00:00:00Z"}}')",
                  "env: null, interactiveMode: IfAvailable"));
}

TEST_F(Kubeconfig, APluginMayReturnACertificate) {
  const auto query =
      request(*with_plugin(R"(echo '{"status": {"clientCertificateData": "c", "clientKeyData": "k"}}')").value());
  EXPECT_EQ(query.cert_pem() + query.key_pem(), "ck");
  EXPECT_TRUE(query.headers().empty());
}

TEST_F(Kubeconfig, RejectsAPluginWithoutCredentials) {
  for (const char* const script :
       {"echo text", R"(echo '{"status": {"token": ""}}')", R"(echo '{"status": {"token": "t"}}'; exit 1)"})
    EXPECT_FALSE(with_plugin(script)) << script;
  const auto missing = parse(config("exec: {command: ./none, installHint: run gcloud}")).and_then(Credentials::make);
  EXPECT_THAT(missing.error().message, HasSubstr("run gcloud"));
}

TEST_F(Kubeconfig, SaysThatAPluginPrintsTooMuch) {
  EXPECT_THAT(with_plugin("exec head -c 1100000 /dev/zero").error().message, testing::HasSubstr("more than 1 MiB"));
}

// This test hangs if a call waits for the plugin or for its child.
TEST_F(Kubeconfig, EndsAPluginThatHangs) {
  write("plugin", "#!/bin/sh\ntrap '' TERM\nsleep 1000\n");
  Context context = parse(config("exec: {command: ./plugin}")).value();
  context.plugin->timeout = std::chrono::milliseconds(100);
  EXPECT_FALSE(Credentials::make(context));
  context.plugin->timeout = std::chrono::hours(1);
  std::stop_source stop;
  stop.request_stop();
  EXPECT_FALSE(Credentials::log_in(context, stop.get_token()));
}

TEST_F(Kubeconfig, KeepsAnExpiringTokenUntilThePluginWorksAgain) {
  write("reply", R"({"status": {"token": "old.example", "expirationTimestamp": "2020-01-01T00:00:00Z"}})");
  const auto credentials = with_plugin("cat reply && rm reply || touch failed").value();
  ASSERT_TRUE(becomes_true([&] { return testbed::path_exists(path("failed")); }));
  EXPECT_EQ(bearer(*credentials), "Bearer old.example");
  write("reply", R"({"status": {"token": "new.example"}})");
  EXPECT_TRUE(becomes_true([&] { return bearer(*credentials) == "Bearer new.example"; }));
}

TEST_F(Kubeconfig, RereadsARotatedTokenFile) {
  write("token", "old.example\n");
  const auto credentials = parse(config("tokenFile: token")).and_then(Credentials::make).value();
  const auto first = credentials->revision();
  EXPECT_EQ(bearer(*credentials), "Bearer old.example");
  write("token", "new.example\n");
  EXPECT_TRUE(becomes_true([&] { return credentials->revision() > first; }));
  EXPECT_EQ(bearer(*credentials), "Bearer new.example");
}

}  // namespace
}  // namespace zq::kubernetes
