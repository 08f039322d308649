// Tests queries that behave like a client: DNS lookups for each request, redirects and client certificates.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>

#include <fstream>
#include <thread>

#include "agent/api/query_times.h"
#include "tests/support/tls.h"

namespace zq::query_test {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

zonequake::Query client_query(const std::string& url) {
  zonequake::Query query = make_query("client", 100, 10'000);
  query.set_as_client(true);
  query.mutable_http()->set_url(url);
  query.mutable_http()->set_follow_redirects(true);
  return query;
}

// Redirects "/STATUS?LOCATION" and "/loop", answers "/sorry" with 503, and echoes the head of any
// other request.
Server redirecting_server() {
  return Server::tcp([](int connection) {
    const std::string head = read_head(connection);
    const std::size_t start = head.find(' ') + 1;
    const std::string path = head.substr(start, head.find(' ', start) - start);
    if (path.starts_with("/30") || path == "/loop") {
      write_all(connection,
                fmt::format("HTTP/1.1 {} Moved\r\nLocation: {}\r\nContent-Length: 0\r\n\r\n",
                            path == "/loop" ? "302" : path.substr(1, 3), path == "/loop" ? path : path.substr(5)));
    } else {
      write_all(connection, fmt::format("HTTP/1.1 {} X\r\nContent-Length: {}\r\n\r\n{}", path == "/sorry" ? 503 : 200,
                                        head.size(), head));
    }
    hang(connection);  // closing with an unread body would reset the connection
  });
}

TEST(ClientQuery, ReportsTheResponseAfterARedirect) {
  const Server server = redirecting_server();
  EXPECT_EQ(first_result(client_query(server.url("/302?/sorry"))).status(), 503);
  EXPECT_EQ(first_result(client_query(server.url("/301?/307?/shop"))).status(), 200);
  zonequake::Query literal = client_query(server.url("/302?/sorry"));
  literal.mutable_http()->set_follow_redirects(false);
  EXPECT_EQ(first_result(literal).status(), 302);
}

TEST(ClientQuery, KeepsTheMethodOnlyWhereAClientDoes) {
  const Server server = redirecting_server();
  for (const auto& [status, method] : {std::pair(302, "GET"), {303, "GET"}, {307, "POST"}}) {
    zonequake::Query query = client_query(server.url(fmt::format("/{}?/next", status)));
    query.mutable_http()->set_method("POST");
    query.mutable_http()->set_body("{}");
    EXPECT_THAT(first_result(query).body(), StartsWith(fmt::format("{} /next", method))) << status;
  }
}

TEST(ClientQuery, SendsNoCredentialsToAnotherOrigin) {
  const Server server = redirecting_server(), other = redirecting_server();
  const auto request_at = [&](const std::string& location) {
    zonequake::Query query = client_query(server.url("/302?" + location));
    (*query.mutable_http()->mutable_headers())["Authorization"] = "Bearer hunter2";
    (*query.mutable_http()->mutable_headers())["X-Key"] = "hunter3";
    return first_result(query).body();
  };
  EXPECT_THAT(request_at(server.url("/next")), AllOf(HasSubstr("hunter2"), HasSubstr("hunter3")));
  for (const std::string& location : {other.url("/next"), other.url("/302?" + server.url("/next")),
                                      fmt::format("http://localhost:{}/next", server.port())}) {
    EXPECT_THAT(request_at(location), AllOf(StartsWith("GET /next"), Not(HasSubstr("hunter"))));
  }
}

TEST(ClientQuery, ObeysTheConnectRuleAfterLookUps) {
  const Server server = redirecting_server();
  zonequake::Query tcp = make_query("tcp", 100, 10'000);
  tcp.set_as_client(true);
  tcp.mutable_tcp()->set_host("127.66.0.9");
  tcp.mutable_tcp()->set_port(server.port());
  Collector collector;
  QueryEngine engine(collector.sink(), "",
                     [](const IpAddress& address) { return address.to_string() == "127.66.0.9" ? "forbidden" : ""; });
  engine.set_queries(make_set({client_query("http://127.66.0.9/"), tcp}));
  for (const char* const id : {"client", "tcp"}) {
    const Observation result = collector.wait(id).value_or(Observation());
    EXPECT_EQ(result.outcome(), Observation::FAILED) << id;
    EXPECT_EQ(result.error(), "forbidden") << id;
  }
}

TEST(ClientQuery, StaysWithAServerThatRedirectsToTheNameInItsHostHeader) {
  const Server server = redirecting_server();
  zonequake::Query query = client_query(server.url("/302?http://localhost:1/sorry"));
  (*query.mutable_http()->mutable_headers())["Host"] = "localhost:1";
  EXPECT_EQ(first_result(query).status(), 503);
}

TEST(ClientQuery, FollowsNoRedirectToAnotherHost) {
  const Server server = redirecting_server();
  const Observation seen = first_result(client_query(server.url("/302?http://127.66.0.9:1/")));
  EXPECT_EQ(seen.outcome(), Observation::CLIENT_ERROR);
  EXPECT_THAT(seen.addresses(), testing::ElementsAre("127.0.0.1"));
}

TEST(ClientQuery, DistinguishesClientErrorsFromQueryFailures) {
  ::signal(SIGPIPE, SIG_IGN);  // OpenSSL writes without MSG_NOSIGNAL
  const Server server = redirecting_server();
  const Certificate certificate;
  const Server untrusted = Server::tcp(over_tls(certificate, [](SSL*) {}));
  const Server babbler = Server::tcp([](int connection) {
    (void)read_head(connection);
    write_all(connection, "this is not HTTP\r\n\r\n");
  });
  const std::string https = fmt::format("https://127.0.0.1:{}/", untrusted.port());
  for (const std::string& url : {server.url("/loop"), server.url("/302?file:///etc/passwd"), https, babbler.url()}) {
    const Observation result = first_result(client_query(url));
    EXPECT_EQ(result.outcome(), Observation::CLIENT_ERROR) << url << ": " << result.error();
  }
  zonequake::Query broken = client_query(https);
  broken.mutable_http()->set_ca_pem("no certificate");
  EXPECT_EQ(first_result(broken).outcome(), Observation::FAILED);
}

TEST(ClientQuery, ResolvesItsNameForEachRequest) {
  const Server server = redirecting_server();
  const TempDir dir;
  const std::string hosts = dir.path() / "hosts", resolver = dir.path() / "resolv.conf";
  const auto move_to = [&](const char* address) { std::ofstream(hosts) << address << " shop.test\n"; };
  move_to("127.0.0.1");
  std::ofstream(resolver) << "nameserver 127.66.0.53\n";
  // The mounts go with this thread and those that it starts.
  std::thread([&] {
    ASSERT_EQ(::unshare(CLONE_NEWNS), 0);
    ASSERT_EQ(::mount("", "/", nullptr, MS_REC | MS_SLAVE, nullptr), 0);
    ASSERT_EQ(::mount(hosts.c_str(), "/etc/hosts", nullptr, MS_BIND, nullptr), 0);
    (void)::mount(resolver.c_str(), "/etc/resolv.conf", nullptr, MS_BIND, nullptr);
    zonequake::Query tcp = make_query("tcp", 100, 10'000);
    tcp.set_as_client(true);
    tcp.mutable_tcp()->set_host("shop.test");
    tcp.mutable_tcp()->set_port(server.port());
    zonequake::QuerySet set = make_set({client_query(fmt::format("http://shop.test:{}/", server.port())), tcp});
    set.add_names()->set_name("shop.test");
    set.mutable_names(0)->add_addresses("127.0.0.1");
    Collector collector;
    QueryEngine engine(collector.sink());
    engine.set_queries(set);
    const auto both_see = [&](Observation::Outcome outcome) {
      const auto matches = [&](const Observation& seen) { return seen.outcome() == outcome; };
      return collector.wait("client", matches) && collector.wait("tcp", matches);
    };
    EXPECT_TRUE(both_see(Observation::ANSWER));
    move_to("127.66.0.9");
    EXPECT_TRUE(both_see(Observation::REFUSED));
    move_to("#");
    EXPECT_TRUE(both_see(Observation::CLIENT_ERROR));
  }).join();
}

TEST(ClientCertificate, IsShownToItsOwnOriginOnly) {
  ::signal(SIGPIPE, SIG_IGN);
  const Certificate servers, client;
  servers.require_client(client);
  const auto answering = [&](const std::string& head) {
    return Server::tcp(over_tls(servers, [head](SSL* ssl) {
      std::string text(4096, '\0');
      if (SSL_read(ssl, text.data(), static_cast<int>(text.size())) <= 0) return;
      text = "HTTP/1.1 " + head + "\r\nContent-Length: 0\r\n\r\n";
      SSL_write(ssl, text.data(), static_cast<int>(text.size()));
    }));
  };
  const auto url_of = [](const Server& server) { return fmt::format("https://127.0.0.1:{}/", server.port()); };
  const Server shop = answering("200 OK");
  const Server mover = answering("302 Found\r\nLocation: " + url_of(shop));
  const auto status_at = [&](const Server& server, bool with_certificate) {
    zonequake::Query query = client_query(url_of(server));
    query.set_interval_ms(60'000);  // one attempt, as connections are counted
    query.mutable_http()->set_ca_pem(servers.pem());
    if (with_certificate) query.mutable_http()->set_cert_pem(client.pem());
    if (with_certificate) query.mutable_http()->set_key_pem(client.key_pem());
    return first_result(query).status();
  };
  EXPECT_EQ(status_at(shop, true), 200);
  EXPECT_EQ(status_at(shop, false), 0);
  EXPECT_EQ(status_at(mover, true), 0);
  EXPECT_EQ(shop.accepted(), 3U) << "the redirect was followed";
}

TEST(SlowQuery, PausesAfterEachSlowAttempt) {
  const Server server = Server::tcp(hang);
  zonequake::Query query = make_query("slow", 250, 1000);
  query.mutable_http()->set_url(server.url());
  EXPECT_EQ(back_off(query, 5s), 0s);
  query.set_backs_off(true);
  EXPECT_EQ(back_off(query, 900ms), 0s);
  EXPECT_LT(back_off(query, 1h) + 1s, stale_after(query));
  Collector collector;
  QueryEngine engine(collector.sink());
  engine.set_queries(make_set({query}));
  ASSERT_TRUE(collector.wait_count("slow", 2));
  const std::vector<Observation> seen = collector.all("slow");
  const auto began = [](const Observation& observation) {
    return Nanos{observation.at_mono_ns() - observation.took_ns()};
  };
  EXPECT_GE(began(seen[1]) - began(seen[0]), 1500ms);
}

}  // namespace
}  // namespace zq::query_test
