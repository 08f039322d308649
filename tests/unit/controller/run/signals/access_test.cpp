#include "controller/run/signals/access.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <stdlib.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "controller/platforms/kubernetes/platform.h"
#include "controller/run/signals/signal_hub.h"
#include "controller/systems/files.h"
#include "results/store/redact.h"

namespace zq {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;

constexpr const char* kSecret = "hunter2-of-the-test";

class AccessTest : public ::testing::Test {
 protected:
  AccessTest() {
    std::string pattern = (std::filesystem::temp_directory_path() / "zq-access-XXXXXX").string();
    dir_ = ::mkdtemp(pattern.data());
    system_.name = "mesos";
    system_.position = {.file = "cluster.toml", .line = 7, .column = 1};
  }
  ~AccessTest() override { std::filesystem::remove_all(dir_); }

  std::string file(const std::string& text) const {
    std::ofstream(dir_ + "/secret", std::ios::binary) << text;
    return "file:" + dir_ + "/secret";
  }

  // Returns the requests' Authorization header, or the text of the error.
  std::string authorization() {
    const auto access = resolve_access(system_, login_);
    if (!access) return access.error().message;
    zonequake::Query query;
    query.mutable_http()->set_url("http://x");
    access->attach(query);
    const auto found = query.http().headers().find("Authorization");
    return found == query.http().headers().end() ? "" : found->second;
  }

  SystemSpec system_;
  Login login_ = [](const auto&) -> Result<QueryResult> { return fail(ErrorCode::kInternal, "unexpected login"); };
  std::string dir_;
};

TEST_F(AccessTest, NothingIsAddedWithoutCredentials) { EXPECT_EQ(authorization(), ""); }

TEST_F(AccessTest, UserAndPasswordAreBasic) {
  system_.access.credentials = file("Aladdin:open sesame\n");
  EXPECT_EQ(authorization(), "Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==");  // the example of RFC 7617
}

TEST_F(AccessTest, AnythingElseIsATokenOfDcos) {
  system_.access.credentials = file("eyJ0.eyJ1.c2ln\n");
  EXPECT_EQ(authorization(), "token=eyJ0.eyJ1.c2ln");
}

TEST_F(AccessTest, TheFormCanBeSaid) {
  system_.access.credentials = file("a:b");
  system_.access.auth = "bearer";
  EXPECT_EQ(authorization(), "Bearer a:b");
  system_.access.auth = "dcos";
  EXPECT_EQ(authorization(), "token=a:b");
  system_.access.auth = "basic";
  system_.access.credentials = file(kSecret);
  EXPECT_THAT(authorization(), AllOf(HasSubstr("is not in the form USER:PASSWORD"), Not(HasSubstr(kSecret))));
}

TEST_F(AccessTest, AProgramGetsTheLoginInItsEnvironment) {
  system_.kind = "redis-sentinel";
  for (const auto& [secret, user, password] :
       {std::tuple{"bob:x9:{user}", "bob", "x9:{user}"}, {kSecret, "default", kSecret}, {":x9", "default", "x9"}}) {
    system_.access.credentials = file(secret);
    zonequake::Query query;
    zonequake::ExecQuery& command = *query.mutable_exec();
    command.set_unprivileged(true);
    command.add_argv("{user}");
    (*command.mutable_login()->mutable_variables())["CLI_AUTH"] = "{password}";
    resolve_access(system_, login_).value().attach(query);
    EXPECT_EQ(command.argv(0), user);
    EXPECT_EQ(command.login().variables().at("CLI_AUTH"), password);
    EXPECT_EQ(command.login().variables().at("ZONEQUAKE_PASSWORD"), password);
    EXPECT_FALSE(command.login().variables().contains("ZONEQUAKE_TLS"));
  }
}

TEST_F(AccessTest, AVariableOfTheEnvironment) {
  system_.access.credentials = "env:ZQ_ACCESS_TEST";
  ::unsetenv("ZQ_ACCESS_TEST");
  EXPECT_THAT(authorization(), HasSubstr("cluster.toml:7:1: credentials of system 'mesos': the environment variable "
                                         "ZQ_ACCESS_TEST"));
  ::setenv("ZQ_ACCESS_TEST", "token", 1);
  EXPECT_EQ(authorization(), "token=token");
  ::unsetenv("ZQ_ACCESS_TEST");
}

TEST_F(AccessTest, ACommandGetsItsSecretsAndItsErrorsAreRedacted) {
  SignalSpec signal;
  signal.position = {.file = "cluster.toml", .line = 9, .column = 1};
  signal.name = "orders";
  signal.command = {"./orders", "--token=" + file(std::string(kSecret) + "\n")};
  const auto access = resolve_access(signal);
  ASSERT_TRUE(access) << access.error().message;
  zonequake::Query query;
  for (const std::string& word : signal.command) query.mutable_exec()->add_argv(word);
  access->attach(query);
  EXPECT_EQ(query.exec().argv(1), std::string("--token=") + kSecret);
  EXPECT_EQ(redact_line(std::string("not ") + kSecret), "not [redacted]");
  signal.command.emplace_back("env:ZQ_NO_SUCH_VARIABLE");
  EXPECT_THAT(resolve_access(signal).error().message,
              HasSubstr("cluster.toml:9:1: command of signal 'orders': the environment variable ZQ"));
}

TEST_F(AccessTest, SaysWhatIsWrongWithAFileButNotWhatIsInIt) {
  system_.access.credentials = "file:" + dir_ + "/none";
  EXPECT_THAT(authorization(),
              AllOf(HasSubstr("cluster.toml:7:1"), HasSubstr("/none: cannot be read: No such file or directory")));
  for (const std::string text : {"", "\n", "two\nlines-hunter2-of-the-test",
                                 "{\"uid\": \"x\", \"password\": \"hunter2-of-the-test\"}", "{hunter2-of-the-test"}) {
    system_.access.credentials = file(text);
    EXPECT_THAT(authorization(), AllOf(HasSubstr("credentials of system 'mesos'"), Not(HasSubstr(kSecret))));
  }
}

TEST_F(AccessTest, LogsInAtDcos) {
  system_.access.credentials =
      file(R"({"uid": "bot", "password": "hunter2-of-the-test", "login_url": "https://x/login"})");
  system_.access.tls_verify = false;
  int status = 200;
  std::string answer = R"({"token": "jwt-of-the-login"})";
  login_ = [&](const zonequake::HttpQuery& request) -> Result<QueryResult> {
    EXPECT_EQ(request.url(), "https://x/login");
    EXPECT_EQ(request.method(), "POST");
    EXPECT_EQ(request.body(), R"({"password":"hunter2-of-the-test","uid":"bot"})");
    EXPECT_TRUE(request.insecure());
    EXPECT_TRUE(request.headers().empty());
    return QueryResult{.outcome = zonequake::Observation::ANSWER, .status = status, .body = answer};
  };
  EXPECT_EQ(authorization(), "token=jwt-of-the-login");
  EXPECT_EQ(redact_line("jwt-of-the-login has expired"), "[redacted] has expired");
  status = 401;
  answer = std::string("no: ") + kSecret;
  EXPECT_THAT(authorization(), AllOf(HasSubstr("status 401"), Not(HasSubstr(kSecret))));
  status = 200;
  EXPECT_THAT(authorization(), AllOf(HasSubstr("no token"), Not(HasSubstr(kSecret))));
}

TEST_F(AccessTest, CertificatesAreReadAndChecked) {
  const std::string pem = "-----BEGIN CERTIFICATE-----\nxyz\n-----END CERTIFICATE-----\n";
  system_.access.ca = file(pem).substr(5);
  const auto access = resolve_access(system_, login_);
  ASSERT_TRUE(access) << access.error().message;
  zonequake::Query query;
  query.mutable_stream()->mutable_request()->set_url("https://x");
  access->attach(query);
  EXPECT_EQ(query.stream().request().ca_pem(), pem);
  EXPECT_FALSE(query.stream().request().insecure());
  file("not a certificate");
  EXPECT_THAT(authorization(), HasSubstr("ca of system 'mesos'"));
}

TEST_F(AccessTest, AHeaderOfTheQueryStaysAndOtherQueriesAreLeftAlone) {
  system_.access.credentials = file("token");
  const auto access = resolve_access(system_, login_);
  ASSERT_TRUE(access);
  zonequake::Query query;
  (*query.mutable_http()->mutable_headers())["authorization"] = "own";
  access->attach(query);
  EXPECT_EQ(query.http().headers().size(), 1U);
  zonequake::Query tcp;
  tcp.mutable_tcp()->set_host("127.0.0.1");
  const std::string before = tcp.SerializeAsString();
  access->attach(tcp);
  EXPECT_EQ(tcp.SerializeAsString(), before);
}

// Only the system's own queries may carry its credentials.
TEST_F(AccessTest, TheHubAttachesThemToTheSystemsQueries) {
  const std::string text = R"(name = "two"
[[region]]
name = "r"
[[region.zone]]
name = "a"
node = [{ name = "a1", addresses = ["10.66.1.1"], agent = "10.66.1.1:4270" }]
[[region.zone]]
name = "b"
node = [{ name = "b1", addresses = ["10.66.2.1"], agent = "10.66.2.1:4270" }]
[[system]]
name = "guarded"
kind = "etcd"
nodes = "zone:a"
endpoint = "https://{ip}:2379"
credentials = ")" + file("user:" + std::string(kSecret)) +
                           R"("
[[system]]
name = "open"
kind = "etcd"
nodes = "zone:b"
endpoint = "http://{ip}:2379"
)";
  const auto cluster = parse_cluster(text, "two.toml");
  ASSERT_TRUE(cluster) << cluster.error().message;
  const Experiment experiment;
  const auto hub = SignalHub::make(*cluster, experiment, "run", {});
  ASSERT_TRUE(hub) << hub.error().message;
  const auto sets = (*hub)->query_sets({});
  ASSERT_GT(sets[0].queries_size(), 0);
  ASSERT_GT(sets[1].queries_size(), 0);
  for (const auto& query : sets[0].queries())
    EXPECT_THAT(query.http().headers().at("Authorization"), testing::StartsWith("Basic "));
  for (const auto& query : sets[1].queries()) EXPECT_FALSE(query.http().headers().contains("Authorization"));
}

TEST_F(AccessTest, AClientCertificateIsReadAndAWrongKeyIsNotQuoted) {
  const std::string both = "-----BEGIN CERTIFICATE-----\nA\n-----BEGIN EC PRIVATE KEY-----\nB\n";
  system_.access.cert = system_.access.key = file(both);
  zonequake::HttpQuery request;
  resolve_access(system_).value().attach(request);
  EXPECT_EQ(request.cert_pem(), both);
  EXPECT_EQ(request.key_pem(), both);
  (void)file(std::string("-----BEGIN CERTIFICATE-----\n") + kSecret);
  EXPECT_THAT(authorization(), AllOf(HasSubstr("key of system 'mesos'"), Not(HasSubstr(kSecret))));
}

TEST_F(AccessTest, HeadersGetTheirSecretsAndMessagesDoNot) {
  SignalSpec signal;
  signal.headers = {{"X-Key", file(kSecret)}, {"Host", "shop.example"}};
  const Access access = resolve_access(signal).value();
  zonequake::HttpQuery request;
  request.mutable_headers()->insert(signal.headers.begin(), signal.headers.end());
  access.attach(request);
  EXPECT_EQ(request.headers().at("X-Key"), kSecret);
  EXPECT_EQ(request.headers().at("Host"), "shop.example");
  EXPECT_EQ(redact_line(std::string("bad key ") + kSecret), "bad key [redacted]");
}

TEST_F(AccessTest, TheKubeconfigsCredentialsGoOnlyToItsServer) {
  system_.access.kubeconfig = dir_ + "/kubeconfig";
  std::ofstream(system_.access.kubeconfig) << R"(current-context: c
contexts: [{name: c, context: {cluster: c, user: u}}]
clusters: [{name: c, cluster: {server: "https://10.66.0.1:6443"}}]
users: [{name: u, user: {token: token-of-the-operator}}]
)";
  const Access access = resolve_access(Cluster(), system_, {{&kubernetes::platform()}}).value();
  for (const std::string url : {"/version", "https://10.66.0.1:6443/version", "https://127.0.0.1:10257/metrics"}) {
    zonequake::HttpQuery request;
    request.set_url(url);
    access.attach(request);
    EXPECT_EQ(request.headers().contains("Authorization"), url == "/version") << url;
  }
}

TEST_F(AccessTest, ASecretGivesThePasswordAndPerhapsTheUser) {
  std::map<std::string, std::string> entries{{"password", "with:colon-of-the-test"}};
  const FindSecret find = [&](const std::string&) { return entries; };
  const auto variable = [&](const char* name) {
    zonequake::Query query;
    query.mutable_load();
    resolve_access(system_, login_, find).value().attach(query);
    return query.load().login().variables().at(name);
  };
  system_.kind = "redis-sentinel";
  system_.access.credentials = "secret:login/password";
  EXPECT_EQ(variable("ZONEQUAKE_PASSWORD"), entries["password"]);
  EXPECT_EQ(variable("ZONEQUAKE_USER"), "default");
  EXPECT_THAT(redact_line(entries["password"]), Not(HasSubstr("colon")));
  entries["username"] = "user-of-the-secret";
  EXPECT_EQ(variable("ZONEQUAKE_USER"), "user-of-the-secret");
  EXPECT_FALSE(resolve_access(system_, login_)) << "a system on hosts has no namespace";
  entries.erase("password");
  EXPECT_FALSE(resolve_access(system_, login_, find));
}

}  // namespace
}  // namespace zq
