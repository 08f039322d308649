// Tests the client of a service against real sockets and programs.
#include "agent/load/service/open_loop.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/health_check_service_interface.h>
#include <gtest/gtest.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>

#include <atomic>
#include <fstream>
#include <mutex>
#include <thread>

#include "agent.grpc.pb.h"
#include "agent/api/protocol.h"
#include "tests/support/driven_client.h"
#include "tests/support/netns_fixture.h"
#include "tests/support/tls.h"

namespace zq::query_test::open_loop {
namespace {

using testing::HasSubstr;
using zonequake::ServiceClient;

constexpr std::uint32_t kAmpleMs = 20'000, kBriefMs = 300;  // timeouts
constexpr unsigned kPool = 2;
constexpr const char* kLoad = ZQ_BIN_DIR "/zonequake-load";

zonequake::Query service_client(double fresh_rate, double kept_rate, std::uint32_t timeout_ms) {
  zonequake::Query query = make_query("shop", 100, timeout_ms);
  query.mutable_service()->set_fresh_rate(fresh_rate);
  query.mutable_service()->set_kept_rate(kept_rate);
  query.mutable_service()->set_sessions(kept_rate > 0 ? kPool : 0);
  return query;
}

zonequake::Query http_service(const std::string& url, double fresh_rate, double kept_rate,
                              std::uint32_t timeout_ms = kAmpleMs) {
  zonequake::Query query = service_client(fresh_rate, kept_rate, timeout_ms);
  query.set_as_client(true);
  query.mutable_http()->set_url(url);
  return query;
}

void add_program_step(zonequake::Query& query) {
  zonequake::Journey::Step& step = *query.mutable_service()->mutable_journey()->add_steps();
  step.set_kind(zonequake::Journey::Step::PROGRAM);
  step.set_operation("request");
  step.set_timeout_ms(query.timeout_ms());
}

zonequake::Query program_service(const std::string& on_request, std::uint32_t timeout_ms = kAmpleMs) {
  zonequake::Query query = service_client(0, 20, timeout_ms);
  query.mutable_service()->set_protocol(ServiceClient::PROGRAM);
  add_program_step(query);
  query.mutable_exec()->add_argv("sh");
  query.mutable_exec()->add_argv("-c");
  query.mutable_exec()->add_argv(R"(reply() { printf '{"id":%s,"outcome":"%s","error":"sold out"}\n' $id $1; }; )"
                                 "while IFS=:, read -r _ id _; do " +
                                 on_request + "; done");
  return query;
}

Server::Handler keep_answering(Nanos delay = {}) {
  return [delay](int connection) {
    while (!read_head(connection).empty()) {
      std::this_thread::sleep_for(delay);
      write_all(connection, "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nopen");
    }
  };
}

// A session that is still busy opens another connection, so the numbers are exact only without stalls.
TEST(TimedOpenLoop, KeepsOneConnectionForEachSession) {
  const Server server = Server::tcp(keep_answering());
  EXPECT_TRUE(DrivenClient(http_service(server.url(), 0, 4)).is_served());
  EXPECT_EQ(server.accepted(), kPool);
  EXPECT_TRUE(DrivenClient(http_service(server.url(), 40, 0)).is_served());
  EXPECT_GE(server.accepted(), kPool + 10);
}

TEST(OpenLoop, ReconnectsAfterTheServerHasClosed) {
  const Server server = Server::tcp(answer_http("open"));
  EXPECT_TRUE(DrivenClient(http_service(server.url(), 0, 40)).is_served());
}

TEST(OpenLoop, ChecksTheStatusAndTheBody) {
  const Server server = Server::tcp(answer_http("sold out", 503));
  zonequake::Query query = http_service(server.url(), 20, 20);
  const RequestFailure failure = DrivenClient(query).await(ServiceReport::RESPONSE);
  EXPECT_EQ(failure.status(), 503);
  EXPECT_EQ(failure.detail(), "sold out");
  EXPECT_EQ(failure.peer(), fmt::format("127.0.0.1:{}", server.port()));
  query.mutable_service()->set_status(503);
  query.mutable_http()->set_look_for("sold");
  EXPECT_TRUE(DrivenClient(query).is_served());
  query.mutable_http()->set_look_for("in stock");
  EXPECT_THAT(DrivenClient(query).await(ServiceReport::RESPONSE).detail(), HasSubstr("sold out"));
}

TEST(OpenLoop, ReturnsCookiesOnlyOnKeptConnections) {
  const Server server = Server::tcp([](int connection) {
    const bool is_known = read_head(connection).find("Cookie: route=a; login=me\r") != std::string::npos;
    write_all(connection, fmt::format("HTTP/1.0 {} X\r\nSet-Cookie: route=a\r\n\r\n", is_known ? 503 : 200));
  });
  zonequake::Query query = http_service(server.url(), 40, 40);
  (*query.mutable_http()->mutable_headers())["Cookie"] = "login=me";
  DrivenClient(query).await(ServiceReport::RESPONSE);
  query.mutable_service()->set_kept_rate(0);
  EXPECT_TRUE(DrivenClient(query).is_served());
}

TEST(OpenLoop, CallsALocalEntryPointFromTheUsualAddressAndFromOthers) {
  const auto count_networks = [](double fresh_rate, double kept_rate, bool varies) {
    std::mutex mutex;
    std::set<std::uint32_t> networks;
    const Server server = Server::tcp([&](int connection) {
      sockaddr_in peer{};
      socklen_t size = sizeof peer;
      if (::getpeername(connection, reinterpret_cast<sockaddr*>(&peer), &size) != 0) return;
      answer_http("open")(connection);
      const std::lock_guard lock(mutex);
      networks.insert(ntohl(peer.sin_addr.s_addr) >> 8);
    });
    zonequake::Query query = http_service(server.url(), fresh_rate, kept_rate);
    query.mutable_service()->set_varies_source(varies);
    EXPECT_TRUE(DrivenClient(query).is_served());
    const std::lock_guard lock(mutex);
    EXPECT_TRUE(networks.contains(INADDR_LOOPBACK >> 8));
    return networks.size();
  };
  EXPECT_EQ(count_networks(20, 20, false), 1U);
  EXPECT_EQ(count_networks(0, 40, true), kPool);
  EXPECT_GT(count_networks(40, 0, true), kPool);
}

TEST(OpenLoop, DoesNotTakeANewRedirectForASuccess) {
  std::atomic<const char*> page{"/home"};
  const Server server = Server::tcp([&](int connection) {
    const int status = read_head(connection).starts_with("GET / ") ? 302 : 200;
    write_all(connection, fmt::format("HTTP/1.0 {} X\r\nLocation: {}\r\n\r\n", status, page.load()));
  });
  zonequake::Query query = http_service(server.url(), 40, 0);
  query.mutable_http()->set_follow_redirects(true);
  DrivenClient client(query);
  EXPECT_TRUE(client.is_served());
  client.query.mutable_service()->add_stages()->set_fresh_rate(40);
  page = "/sorry";
  EXPECT_THAT(client.await(ServiceReport::PAGE).detail(), HasSubstr("/sorry"));
}

TEST(OpenLoop, DoesNotTakeTheFormForTheAnswerToItsPost) {
  std::atomic<int> status{200};
  const Server server = Server::tcp([&](int connection) {
    const bool is_post = read_head(connection).starts_with("POST");
    write_all(connection, fmt::format("HTTP/1.0 {} X\r\nLocation: /order\r\n\r\n", is_post ? status.load() : 200));
  });
  zonequake::Query query = http_service(server.url("/order"), 40, 0);
  query.mutable_http()->set_method("POST");
  query.mutable_http()->set_follow_redirects(true);
  DrivenClient client(query);
  EXPECT_TRUE(client.is_served());
  client.query.mutable_service()->add_stages()->set_fresh_rate(40);
  status = 303;
  client.await(ServiceReport::PAGE);
}

TEST(OpenLoop, FollowsRedirectsOnlyToDeclaredAddressesOfOtherMachines) {
  const test::TestNetns netns;
  netns.run([] {
    for (const std::string host : {"10.66.0.9", "10.67.0.9", "127.0.0.9", "0.0.0.0", "[::ffff:127.0.0.9]"}) {
      const Server server = Server::tcp([&](int connection) {
        (void)read_head(connection);
        write_all(connection, fmt::format("HTTP/1.0 307 X\r\nLocation: http://{}:1/\r\n\r\n", host));
      });
      zonequake::Query query = http_service(server.url(), 20, 20);
      query.mutable_http()->set_follow_redirects(true);
      for (const char* const prefix : {"10.66.0.0/16", "127.0.0.0/8", "0.0.0.0/8"})
        query.mutable_service()->add_declared(prefix);
      std::set<IpAddress> dialled;
      DrivenClient client(query, [&](const IpAddress& address) { return dialled.insert(address), ""; });
      client.await(ServiceReport::CONNECTION);
      EXPECT_EQ(dialled.size(), host == "10.66.0.9" ? 2U : 1U) << host;
      EXPECT_EQ(client.addresses.size(), dialled.size());
    }
  });
}

TEST(OpenLoop, RepeatsOnlyARequestThatCannotChangeData) {
  const Server server = Server::tcp([](int connection) {
    (void)read_head(connection);
    write_all(connection, "HTTP/1.1 204 X\r\n\r\n");
    (void)read_head(connection);
  });
  zonequake::Query query = http_service(server.url(), 0, 40);
  EXPECT_TRUE(DrivenClient(query).is_served());
  query.mutable_http()->set_method("POST");
  EXPECT_THAT(DrivenClient(query).await(ServiceReport::CONNECTION).detail(), HasSubstr("closed"));
}

TEST(OpenLoop, AcceptsARedirectThatItIsNotToFollow) {
  std::atomic<int> status{302};
  const Server server = Server::tcp([&](int connection) {
    (void)read_head(connection);
    write_all(connection, fmt::format("HTTP/1.0 {} X\r\nLocation: /login\r\n\r\n", status.load()));
  });
  DrivenClient client(http_service(server.url(), 40, 0));
  EXPECT_TRUE(client.is_served());
  status = 400;
  EXPECT_EQ(client.await(ServiceReport::RESPONSE).status(), 400);
}

TEST(OpenLoop, NamesTheCauseOfAnError) {
  const Certificate certificate;
  const Server untrusted = Server::tcp(over_tls(certificate, [](SSL*) {}));
  const auto at_port = [](std::uint16_t port) {
    return http_service(fmt::format("https://127.0.0.1:{}/", port), 0, 8);
  };
  DrivenClient(at_port(untrusted.port())).await(ServiceReport::TLS);
  DrivenClient(at_port(closed_port())).await(ServiceReport::CONNECTION);
  DrivenClient forbidden(at_port(untrusted.port()), [](const IpAddress&) { return "forbidden"; });
  EXPECT_EQ(forbidden.await(ServiceReport::NOT_SENT).detail(), "forbidden");
}

TEST(OpenLoop, KeepsSendingWhileNothingResponds) {
  const Server server = Server::tcp(hang);
  DrivenClient client(http_service(server.url(), 40, 0));
  EXPECT_TRUE(client.run_until([&] { return server.accepted() >= 10; }));
  EXPECT_EQ(client.ok + client.failed + client.unknown, 0U);
}

// The first connection gets a cookie, and then hangs. `returns` counts the requests with that cookie on the others.
Server server_that_loses_a_connection(std::atomic<int>& returns) {
  return Server::tcp([&returns, connections = std::make_shared<std::atomic<int>>(0)](int connection) {
    if ((*connections)++ == 0) {
      (void)read_head(connection);
      write_all(connection, "HTTP/1.1 204 X\r\nSet-Cookie: user=first\r\n\r\n");
      return hang(connection);
    }
    for (std::string head; !(head = read_head(connection)).empty();) {
      if (head.find("user=first") != std::string::npos) ++returns;
      write_all(connection, "HTTP/1.1 204 X\r\n\r\n");
    }
  });
}

TEST(TimedOpenLoop, GivesUpAConnectionAtTheDeadlineAndKeepsItsCookies) {
  std::atomic<int> returns{0};
  const Server server = server_that_loses_a_connection(returns);
  DrivenClient client(http_service(server.url(), 0, 3, kBriefMs));
  EXPECT_TRUE(client.run_until([&] { return returns >= 3 && client.hanging > 3s; }));
  EXPECT_EQ(client.failed, 1U);
}

TEST(TimedOpenLoop, FailsTheTurnsOfACallerThatWaitsForever) {
  std::atomic<int> returns{0};
  const Server server = server_that_loses_a_connection(returns);
  zonequake::Query query = http_service(server.url(), 0, 3, kBriefMs);
  query.mutable_service()->set_waits_forever(true);
  DrivenClient client(query);
  EXPECT_TRUE(client.run_until([&] { return client.ok >= 5 && client.failed >= 5; }));
  EXPECT_EQ(server.accepted(), kPool);
}

TEST(OpenLoop, ListensOnlyToOneOfTheConnectionsThatItGaveUp) {
  std::atomic<int> closed{0};
  const Server server = Server::tcp([&](int connection) {
    hang(connection);
    ++closed;
  });
  DrivenClient client(http_service(server.url(), 0, 40, kBriefMs));
  EXPECT_TRUE(client.run_until([&] { return closed >= 20 && client.hanging > 1s; }));
  client.query.mutable_service()->add_stages()->set_counts(true);  // it sends no more
  EXPECT_TRUE(client.run_until([&] { return std::cmp_equal(server.accepted(), closed + 1); }));
}

// Answers the first HTTP/2 request with status 200 (RFC 9113), and no other.
void answer_http2_once(int connection) {
  const auto receive = [&](std::size_t size) {
    std::vector<std::uint8_t> bytes(size);
    if (size != 0 && ::recv(connection, bytes.data(), size, MSG_WAITALL) != std::ssize(bytes)) bytes.clear();
    return bytes;
  };
  constexpr char kHeaders = 1, kSettings = 4, kEndOfHeadersAndStream = 5, kStatus200 = '\x88';
  receive(24);  // the preface
  for (auto frame = receive(9); !frame.empty() && frame[3] != kHeaders; frame = receive(9))
    receive(frame[1] * 256U + frame[2]);
  write_all(connection, std::string{0, 0, 0, kSettings, 0, 0, 0, 0, 0} +
                            std::string{0, 0, 1, kHeaders, kEndOfHeadersAndStream, 0, 0, 0, 1, kStatus200});
  hang(connection);
}

TEST(TimedOpenLoop, KeepsAnHttp2ConnectionThatHangs) {
  const Server server = Server::tcp(answer_http2_once);
  zonequake::Query query = http_service(server.url(), 0, 8, kBriefMs);
  query.mutable_service()->set_protocol(ServiceClient::HTTP2);
  DrivenClient client(query);
  EXPECT_TRUE(client.run_until([&] { return client.failed >= 20; }));
  EXPECT_EQ(server.accepted(), kPool);
}

TEST(OpenLoop, KeepsNoHangingConnectionOfACallerInTheLostZone) {
  for (const auto protocol : {ServiceClient::PLAIN, ServiceClient::HTTP2}) {
    const Server server = Server::tcp(protocol == ServiceClient::HTTP2 ? answer_http2_once : hang);
    zonequake::Query query = http_service(server.url(), 0, 4, kBriefMs);
    query.mutable_service()->set_protocol(protocol);
    query.mutable_service()->set_waits_forever(true);
    query.mutable_service()->add_stages()->set_kept_rate(4);
    DrivenClient client(query);
    EXPECT_TRUE(client.run_until([&] { return server.accepted() >= 3 * kPool; })) << protocol;
    EXPECT_EQ(client.hanging, Nanos{});
  }
}

TEST(OpenLoop, DoesNotCountALateResponse) {
  const Server server = Server::tcp(keep_answering(400ms));
  DrivenClient client(http_service(server.url(), 10, 10, kBriefMs));
  EXPECT_TRUE(client.run_until([&] { return client.failed >= 20; }));
  EXPECT_EQ(client.ok, 0U);
}

TEST(TimedOpenLoop, DoesNotBlameTheServiceForItsOwnStall) {
  const Server server = Server::tcp(keep_answering(100ms));
  DrivenClient client(http_service(server.url(), 20, 4, kBriefMs));
  ASSERT_TRUE(client.is_served());
  std::this_thread::sleep_for(2s);  // the stall
  EXPECT_TRUE(client.run_until([&] { return client.ok >= 50; }));
  EXPECT_EQ(client.failed, 0U);
  EXPECT_NEAR(client.unknown, 48, 6);
}

TEST(TimedOpenLoop, SendsItsRateWithFewSessions) {
  const Server server = Server::tcp(keep_answering(100ms));
  DrivenClient client(http_service(server.url(), 0, 40, kBriefMs));
  EXPECT_TRUE(client.run_until([&] { return client.ok >= 80; }));
  EXPECT_EQ(client.failed + client.unknown, 0U);
}

TEST(OpenLoop, ClosesAnHttp2ConnectionToADeadPeer) {
  const test::TestNetns netns;
  netns.run([] {
    const Server lost = Server::tcp(answer_http2_once);
    zonequake::Query query = http_service(lost.url(), 0, 4, 2000);
    query.mutable_service()->set_protocol(ServiceClient::HTTP2);
    DrivenClient client(query);
    ASSERT_TRUE(client.run_until([&] { return client.ok > 0; }));
    test::shell(
        fmt::format("nft 'add table inet t; add chain inet t c {{ type filter hook input priority 0; }}; "
                    "add rule inet t c tcp dport {} drop'",
                    lost.port()));
    EXPECT_TRUE(client.run_until([&] { return client.hanging == kDeadPeerTimeout; }));
  });
}

// Replaces /etc/hosts for the calling thread.
void use_hosts_file(const std::string& path) {
  ASSERT_EQ(::unshare(CLONE_NEWNS), 0);
  ASSERT_EQ(::mount("", "/", nullptr, MS_REC | MS_SLAVE, nullptr), 0);
  ASSERT_EQ(::mount(path.c_str(), "/etc/hosts", nullptr, MS_BIND, nullptr), 0);
}

TEST(OpenLoop, LeavesAnAddressThatRefusesButNotASilentOne) {
  const TempDir dir;
  const std::string hosts = dir.path() / "hosts";
  std::ofstream(hosts) << "127.0.0.2 shop.test\n127.0.0.3 shop.test\n";
  const test::TestNetns netns;
  netns.run([&] {
    ASSERT_NO_FATAL_FAILURE(use_hosts_file(hosts));
    const Server server = Server::tcp(keep_answering());
    test::shell(
        "nft 'add table ip t; add chain ip t out { type nat hook output priority 0; }; "
        "add rule ip t out ip daddr 127.0.0.3 dnat to 127.0.0.1; "
        "add chain ip t in { type filter hook input priority 0; }'");
    const zonequake::Query http = http_service(fmt::format("http://shop.test:{}/", server.port()), 20, 0, 1000);
    zonequake::Query tcp = http;
    tcp.mutable_tcp()->set_host("shop.test");
    tcp.mutable_tcp()->set_port(server.port());
    for (const zonequake::Query& query : {http, tcp}) {
      DrivenClient client(query);
      EXPECT_TRUE(client.run_until([&] { return client.ok > 0; }));
    }
    test::shell("nft add rule ip t in ip daddr 127.0.0.2 drop");
    for (const zonequake::Query& query : {http, tcp}) DrivenClient(query).await(ServiceReport::TIMEOUT);
  });
}

TEST(OpenLoop, ResolvesTheNameOnlyToConnect) {
  const TempDir dir;
  const std::string hosts = dir.path() / "hosts";
  std::ofstream(hosts) << "127.0.0.1 shop.test\n";
  const test::TestNetns netns;  // has no name server
  netns.run([&] {
    ASSERT_NO_FATAL_FAILURE(use_hosts_file(hosts));
    std::optional<Server> server = Server::tcp(keep_answering());
    const std::string url = fmt::format("http://shop.test:{}/", server->port());
    DrivenClient kept(http_service(url, 0, 20));
    EXPECT_TRUE(kept.is_served());
    std::ofstream(hosts) << "\n";
    // After a stall, a session that is still busy opens another connection, and that one fails.
    const unsigned wanted = kept.ok + 20;
    EXPECT_TRUE(kept.run_until([&] { return kept.ok >= wanted; }));
    kept.examples.clear();
    DrivenClient(http_service(url, 20, 0)).await(ServiceReport::NAME);
    server.reset();
    kept.await(ServiceReport::NAME);
  });
}

TEST(OpenLoop, ChecksTheHealthOfAGrpcServer) {
  grpc::EnableDefaultHealthCheckService(true);
  zonequake::Agent::Service any_service;
  int port = 0;
  grpc::ServerBuilder builder;
  builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port).RegisterService(&any_service);
  const std::unique_ptr<grpc::Server> server = builder.BuildAndStart();
  server->GetHealthCheckService()->SetServingStatus("shop.Prices", true);
  server->GetHealthCheckService()->SetServingStatus("shop.Stock", false);
  const auto health_of = [&](const char* path) {
    zonequake::Query query = http_service(fmt::format("http://127.0.0.1:{}{}", port, path), 20, 20);
    query.mutable_service()->set_protocol(ServiceClient::GRPC_HEALTH);
    return query;
  };
  EXPECT_TRUE(DrivenClient(health_of("")).is_served());
  EXPECT_TRUE(DrivenClient(health_of("/shop.Prices")).is_served());
  DrivenClient(health_of("/shop.Stock")).await(ServiceReport::RESPONSE);
  DrivenClient(health_of("/shop.Unknown")).await(ServiceReport::RESPONSE);
}

TEST(OpenLoop, ConnectsAndRunsCommands) {
  const Server server = Server::tcp(hang);
  zonequake::Query query = service_client(40, 0, kAmpleMs);
  query.mutable_tcp()->set_host("127.0.0.1");
  query.mutable_tcp()->set_port(server.port());
  EXPECT_TRUE(DrivenClient(query).is_served());
  query.mutable_tcp()->set_port(closed_port());
  DrivenClient(query).await(ServiceReport::CONNECTION);
  query.mutable_exec()->add_argv("true");
  add_program_step(query);
  EXPECT_TRUE(DrivenClient(query).is_served());
  query.mutable_exec()->set_argv(0, "false");
  EXPECT_EQ(DrivenClient(query).await(ServiceReport::RESPONSE).status(), 1);
  query.mutable_exec()->set_argv(0, "/no/such/program");
  DrivenClient(query).await(ServiceReport::NOT_SENT);
}

TEST(OpenLoop, ReadsTheRepliesOfAClientProgram) {
  EXPECT_TRUE(DrivenClient(program_service("reply ok")).is_served());
  for (const char* const failing : {"reply fail", "reply unknown"})
    EXPECT_EQ(DrivenClient(program_service(failing)).await(ServiceReport::RESPONSE).detail(), "sold out");
  for (const char* const broken : {"exit 0", "echo ok", "reply fine", "id=0; reply ok"}) {
    DrivenClient client(program_service(broken));
    EXPECT_TRUE(client.run_until([&] { return client.failed > 2 * kPool; })) << broken;
    EXPECT_EQ(client.ok, 0U) << broken;
  }
}

TEST(OpenLoop, DoesNotRestartAClientProgramThatHangs) {
  DrivenClient client(program_service("[ $replied ] || reply ok; replied=1", kBriefMs));
  EXPECT_TRUE(client.run_until([&] { return client.failed >= 20; }));
  EXPECT_LE(client.ok, kPool);
}

TEST(ServiceClient, ReportsEveryIntervalUntilTheNodeIsHalted) {
  const Server server = Server::tcp(keep_answering());
  Collector collector;
  std::stop_source halt;
  QueryEngine engine(collector.sink(), kLoad, {}, halt.get_token());
  engine.set_queries(make_set({http_service(server.url(), 20, 20)}));
  ASSERT_TRUE(collector.wait_count("shop", 3));
  Observation all;
  for (const Observation& seen : collector.all("shop")) all.MergeFrom(seen);
  EXPECT_THAT(all.addresses(), testing::Contains("127.0.0.1"));
  const auto& intervals = all.service().intervals();
  ASSERT_GE(intervals.size(), 6);
  for (int i = 0; i < intervals.size(); ++i) {
    EXPECT_EQ(intervals[i].from_mono_ns(), intervals[0].from_mono_ns() + i / 2 * kRequestInterval.count());
    EXPECT_EQ(intervals[i].kept(), i % 2 == 1);
    EXPECT_EQ(intervals[i].ok(), 5U);
  }
  halt.request_stop();
  EXPECT_TRUE(collector.wait("shop", [](const Observation& seen) { return seen.outcome() == Observation::FAILED; }));
}

TEST(ServiceClient, RunsWithoutPrivilegesAndTakesNewRatesWithoutARestart) {
  zonequake::Query query = service_client(4, 0, kAmpleMs);
  query.mutable_exec()->set_unprivileged(true);
  add_program_step(query);
  for (const char* const word : {"sh", "-c", "grep -E '^(Pid|Uid)' /proc/$PPID/status; exit 1"})
    query.mutable_exec()->add_argv(word);
  Collector collector;
  QueryEngine engine(collector.sink(), kLoad);
  const auto parent_at = [&](unsigned per_interval) {
    engine.set_queries(make_set({query}));
    const auto seen = collector.wait("shop", [&](const Observation& report) {
      return !report.service().failures().empty() && report.service().intervals(0).wrong() >= per_interval;
    });
    return seen ? seen->service().failures(0).detail() : "";
  };
  const std::string parent = parent_at(1);
  EXPECT_THAT(parent, HasSubstr("65523"));
  query.mutable_service()->add_stages()->set_fresh_rate(20);
  EXPECT_EQ(parent_at(4), parent);
}

TEST(ServiceClient, RefusesWhatExceedsItsLimits) {
  const std::string url = "http://127.0.0.1:1/";
  zonequake::Query no_pool = http_service(url, 0, 1);
  no_pool.mutable_service()->set_sessions(0);
  for (const zonequake::Query& query :
       {no_pool, service_client(1, 0, 1000), http_service(url, 201, 0, 1000), http_service(url, 100, 0, 60'000),
        http_service(url, 0, 1e9), http_service(url, -1, 0)}) {
    EXPECT_EQ(first_result(query, kLoad).outcome(), Observation::FAILED) << query.ShortDebugString();
  }
}

}  // namespace
}  // namespace zq::query_test::open_loop
