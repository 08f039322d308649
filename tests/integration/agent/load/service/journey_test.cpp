// Tests the steps of services, from their text, against real sockets, programs and stores.
#include <gmock/gmock.h>
#include <sys/socket.h>

#include <atomic>
#include <fstream>
#include <mutex>
#include <random>

#include "agent/base/base64.h"
#include "agent/base/json.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/load/service/journey/journey_driver.h"
#include "controller/run/services/journey_query.h"
#include "controller/run/services/service_clients.h"
#include "controller/run/signals/access.h"
#include "controller/systems/common/request_query.h"
#include "experiments/format/cluster/service_parse.h"
#include "tests/support/driven_client.h"
#include "tests/support/sanitizers.h"
#include "tests/support/stores.h"

namespace zq::query_test::journeys {
namespace {

using testing::HasSubstr;
using testing::Not;

// Returns the controller's client of the service with these keys, in which URL stands for `url`.
zonequake::Query client_for(std::string keys, const std::string& url = "", const char* timeout = "10s") {
  replace_all(keys, "URL", url);
  const Cluster cluster;
  const auto services = parse_service_file(
      fmt::format("[[service]]\nname = 'shop'\nrate = 40\ntimeout = '{}'\n{}", timeout, keys), "shop.toml", cluster);
  if (!services) throw std::runtime_error(services.error().message);
  ClientLog log;
  zonequake::Query query = ServiceClients(cluster, services->front(), &log).queries().front().query;
  resolve_access(services->front()).value().attach(query);
  query.mutable_service()->set_sessions(std::min(query.service().sessions(), 2U));
  return query;
}

struct Request {
  std::string head, path, body;
  [[nodiscard]] std::string last_segment() const { return path.substr(path.rfind('/') + 1); }
};
struct Response {
  int status = 200;
  std::string body = {}, headers = {};
};

// Answers one request at a time. A status of 0 closes the connection instead.
Server http_server(std::function<Response(const Request&)> answer) {
  return Server::tcp([answer, mutex = std::make_shared<std::mutex>()](int connection) {
    for (Request request; !(request.head = read_head(connection)).empty();) {
      request.path = split(request.head, ' ').at(1);
      request.body = request.head.substr(request.head.find("\r\n\r\n") + 4);  // libcurl sends a short one with its head
      const std::lock_guard lock(*mutex);
      const Response response = answer(request);
      if (response.status == 0) return;
      write_all(connection, fmt::format("HTTP/1.1 {} X\r\n{}Content-Length: {}\r\n\r\n{}", response.status,
                                        response.headers, response.body.size(), response.body));
    }
  });
}

constexpr const char* kAccount = R"(
secrets = { password = "env:ZQ_TEST_PASSWORD" }
[[service.step]]
name = "login"
once = true
http = "URL/login"
form = { password = "{password}" }
keep = { token = ".body.token", id = ".body.id", place = ".headers.place" }
[[service.step]]
name = "account"
http = "URL/account?id={id}&place={place}"
headers = { Authorization = "Bearer {token}" }
)";

// Its tokens are valid until `first_valid` passes them.
class Logins : public testing::Test {
 protected:
  Logins() { ::setenv("ZQ_TEST_PASSWORD", "open sesame", 1); }

  std::atomic<int> issued_{0}, first_valid_{0};
  const Server server_ = http_server([this](const Request& request) -> Response {
    if (request.path == "/login" && request.body == "password=open%20sesame") {
      const int number = issued_++;
      return {200, fmt::format(R"({{"token": "tkn{}", "id": 9007199254740993}})", number),
              fmt::format("Set-Cookie: user={}\r\nPlace: a&b\r\n", number)};
    }
    if (request.path != "/account?id=9007199254740993&place=a%26b") return {404};
    const int number = std::stoi(request.head.substr(request.head.find("Bearer tkn") + 10));
    const bool is_valid =
        number >= first_valid_ && request.head.find(fmt::format("user={}\r", number)) != std::string::npos;
    return {is_valid ? 200 : 401, fmt::format("token tkn{}", number)};
  });
};

TEST_F(Logins, RunOnceForEachSessionAndPassTheirValuesOn) {
  zonequake::Query query = client_for(kAccount, server_.url(""));
  query.mutable_service()->set_fresh_rate(0);
  EXPECT_TRUE(DrivenClient(query).is_served());
  EXPECT_EQ(issued_, 2);
  query.mutable_service()->set_fresh_rate(40);
  query.mutable_service()->set_kept_rate(0);
  EXPECT_TRUE(DrivenClient(query).is_served());
  EXPECT_GE(issued_, 12);
}

TEST_F(Logins, ThatAreForgottenKeepFailingUnlessANewOneIsAllowed) {
  for (const bool new_login : {false, true}) {
    zonequake::Query query = client_for(fmt::format("new_login = {}{}", new_login, kAccount), server_.url(""));
    query.mutable_service()->set_fresh_rate(0);
    DrivenClient client(query);
    ASSERT_TRUE(client.is_served());
    first_valid_ = issued_.load();
    const unsigned served = client.ok;
    ASSERT_TRUE(client.run_until([&] { return client.ok >= served + 40 || client.failed >= 20; }));
    EXPECT_EQ(client.failed == 0, new_login);
    if (new_login) first_valid_ = 1'000'000;  // no login helps
    const RequestFailure failure = client.await(ServiceReport::RESPONSE);
    EXPECT_EQ(failure.step(), "account");
    EXPECT_EQ(failure.detail(), "token {token}");
  }
}

TEST_F(Logins, ThatHaveNeverWorkedAreRepeated) {
  zonequake::Query query = client_for(kAccount, server_.url(""));
  query.mutable_service()->set_fresh_rate(0);
  first_valid_ = 1;
  DrivenClient client(query);
  ASSERT_TRUE(client.run_until([&] { return client.ok >= 40; }));
  EXPECT_EQ(client.failed, 1U);
  EXPECT_EQ(issued_, 3);
}

TEST_F(Logins, ShowInATrialWithoutTheirSecrets) {
  zonequake::Query query = client_for(kAccount, server_.url(""));
  query.mutable_service()->set_is_trial(true);
  HttpClient http;
  const ServiceReport report = try_journey(query, http).service();
  ASSERT_EQ(report.exchanges_size(), 2) << report.DebugString();
  EXPECT_TRUE(report.failures().empty());
  EXPECT_FALSE(report.has_read_back());
  EXPECT_THAT(report.exchanges(0).request(), HasSubstr("password={password}"));
  EXPECT_EQ(report.exchanges(0).kept().at("token"), "tkn0");
  query.mutable_service()->mutable_journey()->mutable_steps(1)->set_status(204);
  EXPECT_EQ(try_journey(query, http).service().failures(0).step(), "account");
}

ServiceReport trial_of(zonequake::Query query) {
  query.mutable_service()->set_is_trial(true);
  HttpClient http;
  return try_journey(query, http).service();
}

TEST(BrowserlikeClient, KeepsCookiesAcrossRedirectsAndDecodesResponses) {
  const Server server = http_server([](const Request& request) -> Response {
    if (!request.head.contains("User-Agent: Mozilla")) return {403};
    if (!request.head.contains("seen=1")) return {302, "", "Location: /\r\nSet-Cookie: seen=1\r\n"};
    return {200, from_base64("H4sIAAAAAAAA/ytPzUnOz00FALNhyzcHAAAA"), "Content-Encoding: gzip\r\n"};
  });
  zonequake::Query query = client_for("http = 'URL/'\ncontains = 'welcome'", server.url(""));
  query.mutable_service()->set_kept_rate(0);
  EXPECT_TRUE(DrivenClient(query).is_served());
}

TEST(JourneyRequests, UploadFilesAndAreSigned) {
  const TempDir folder;
  std::ofstream(folder.path() / "photo.png") << "{unique} stays";
  ::setenv("ZQ_TEST_KEYS", "AKID:s3cr3tk3y", 1);
  Request seen;
  const Server server = http_server([&](const Request& request) {
    if (request.head.contains(" HTTP/1.1\r\n")) seen = request;  // the server takes a late body for a request too
    return Response();
  });
  const std::string upload =
      fmt::format("[[service.step]]\nhttp = '/'\nmultipart = {{ title = '{{unique}}', photo = '@{}/photo.png' }}",
                  folder.path().string());
  EXPECT_THAT(trial_of(client_for("base = 'URL'\n" + upload, server.url(""))).exchanges(0).request(),
              testing::ContainsRegex("title: zonequake.*photo: the file photo.png, 14 bytes"));
  EXPECT_THAT(seen.head, HasSubstr("multipart/form-data; boundary="));
  (void)trial_of(
      client_for("credentials = 'env:ZQ_TEST_KEYS'\nauth = 'aws-sigv4'\nregion = 'eu-west-1'\n[[service.step]]\nhttp = "
                 "'URL/bucket/key'",
                 server.url("")));
  EXPECT_THAT(seen.head, testing::ContainsRegex("Credential=AKID/[0-9]+/eu-west-1/s3/aws4_request"));
  EXPECT_THAT(seen.head, HasSubstr("x-amz-content-sha256: e3b0c442"));
  EXPECT_THAT(seen.head, Not(HasSubstr("s3cr3tk3y")));
}

TEST(JourneyAccounts, ReadTheirOwnWritesBackAndRenewTheirTokens) {
  ::setenv("ZQ_TEST_ACCOUNTS", "ann:first\r\n\r\nbob:sec:ond\r\n", 1);
  std::map<std::string, std::string> owners;
  std::set<std::string> logins, tokens;
  const Server server = http_server([&, issued = 0](const Request& request) mutable -> Response {
    const std::string token = fmt::format("token{}", ++issued);
    if (request.path == "/login") {
      logins.insert(request.body);
      return {200, *tokens.insert(token).first, fmt::format("Set-Cookie: user={}\r\n", request.body.substr(0, 3))};
    }
    const std::string user = request.head.substr(request.head.find("user=") + 5, 3);
    if (request.head.starts_with("GET")) return {owners[request.last_segment()] == user ? 200 : 404};
    if (tokens.erase(request.body) == 0) return {403};
    owners[request.last_segment()] = user;
    return {200, *tokens.insert(token).first};
  });
  DrivenClient client(client_for(R"(
accounts = "env:ZQ_TEST_ACCOUNTS"
new_sessions = "90%"
settle = "1s"
[[service.step]]
once = true
http = "URL/login"
body = "{user} {password}"
keep = { token = ".body" }
[[service.step]]
http = "URL/notes/{unique}"
body = "{token}"
keep = { token = ".body" }
read_back = { http = "URL/notes/{unique}" })",
                                 server.url("")));
  ASSERT_TRUE(client.write_and_read_back(60));
  EXPECT_EQ(client.failed, 0U);
  for (const auto& [unique, write] : client.writes) EXPECT_EQ(write.copies(), 1U);
  EXPECT_THAT(logins, testing::ElementsAre("ann first", "bob sec:ond"));
}

std::string random_text(std::mt19937& random) {
  static const std::vector<std::string> kPieces{
      "\"",   "\\", "'", "/", "..", ".", "?", "#", "&",    "=",    "%",      "%2F",      "+",  " ",  "\t",
      "\r\n", ";",  ":", ",", "<",  "{", "}", "ä", "\xff", "\x01", "\u2028", "{unique}", "😀", "ab", "7"};
  std::string text;
  for (auto left = 1 + random() % 5; left > 0; --left)
    text += random() % 20 == 0 ? std::string(1, static_cast<char>(random())) : kPieces[random() % kPieces.size()];
  return text;
}

// The keys of a step that sends {v}, and how a server reads that value.
struct PlaceOfValue {
  std::string keys;
  std::function<std::string(const Request&)> read;
  bool takes_all = false;
};

std::vector<PlaceOfValue> places_of_values() {
  const auto in_json = [](const Request& request) { return nlohmann::json::parse(request.body).value("v", "?"); };
  const auto field = [](std::string_view query) {
    std::string text(split(split(query, '&').at(0), '=').at(1));
    replace_all(text, "+", " ");
    return percent_decoded(text);
  };
  const auto in_form = [field](const Request& request) { return field(request.body); };
  const auto in_path = [](const Request& request) {
    return percent_decoded(split(split(request.path, '?').at(0), '/').at(2));
  };
  const auto in_header = [](const Request& request) {
    const std::size_t at = request.head.find("\r\nValue:") + 8;
    return std::string(trim(request.head.substr(at, request.head.find("\r\n", at) - at)));
  };
  return {{"http = 'URL/in/{v}/end'", in_path},
          {"http = 'URL/in?v={v}&w=1'", [field](const Request& request) { return field(request.path); }, true},
          {"http = 'URL/in'\nform = { v = '{v}', w = '1' }", in_form, true},
          {"http = 'URL/in'\nbody = 'v={v}&w=1'\nheaders.Content-Type = 'application/x-www-form-urlencoded'", in_form,
           true},
          {"http = 'URL/in'\nbody = '{\"a\": \"\\\"\", \"v\": \"{v}\"}'", in_json},
          {"http = 'URL/in'\njson = '{v: $v}'", in_json},
          {"http = 'URL/in'\nheaders = { Value = '{v}' }", in_header}};
}

// A value is a secret, or comes from a response.
TEST(JourneyValues, ArriveUnchangedOrAreRefusedWithTheirCause) {
  std::mutex mutex;
  std::string value;
  std::optional<Request> arrived;
  const Server server = http_server([&](const Request& request) -> Response {
    const std::lock_guard lock(mutex);
    if (request.path != "/offer") arrived = request;
    return {200, "=" + value};
  });
  ::setenv("ZQ_TEST_VALUE", "replaced below", 1);
  std::mt19937 random(1);
  for (const PlaceOfValue& place : places_of_values()) {
    for (const bool is_kept : {false, true}) {
      const std::string source = is_kept ? "[[service.step]]\nhttp = 'URL/offer'\nkeep = { v = '.body[1:]' }"
                                         : "secrets = { v = 'env:ZQ_TEST_VALUE' }";
      zonequake::Query query = client_for(source + "\n[[service.step]]\n" + place.keys, server.url(""));
      const bool uses_jq = !query.service().journey().expressions().empty();
      unsigned sent = 0;
      const unsigned cases = test::case_count(uses_jq ? 60 : 800);  // jq is slow to start
      for (unsigned i = 0; i < cases; ++i) {
        std::unique_lock lock(mutex);
        value = i == 0 ? R"(k7\Q "x" 27%)" : random_text(random);
        arrived.reset();
        if (!is_kept) (*query.mutable_service()->mutable_journey()->mutable_secrets())["v"] = value;
        lock.unlock();
        const ServiceReport report = trial_of(query);
        lock.lock();
        SCOPED_TRACE(place.keys + "\nwith " + percent_encoded(value));
        if (arrived) {
          ++sent;
          EXPECT_EQ(place.read(*arrived), value);
          continue;
        }
        EXPECT_FALSE(i == 0 || (place.takes_all && !is_kept));
        EXPECT_THAT(report.exchanges().rbegin()->failure(),
                    testing::AnyOf(HasSubstr("cannot send {v}: "), HasSubstr("control characters")));
      }
      EXPECT_GT(sent, cases / 3) << place.keys;
    }
  }
}

TEST(JourneyValues, ThatAreSecretStayMaskedOnceEscaped) {
  ::setenv("ZQ_TEST_VALUE", R"(k7\Qx"<2w)", 1);
  const Server server = http_server([](const Request& request) { return Response{200, request.head}; });
  for (const char* const keys : {R"(body = '{"p": "{v}"}')", "body = '<p>{v}</p>'", R"(headers.Key = 'p="{v}"')"}) {
    const ServiceReport report = trial_of(
        client_for(fmt::format("secrets = {{ v = 'env:ZQ_TEST_VALUE' }}\n[[service.step]]\nhttp = 'URL/'\n{}", keys),
                   server.url("")));
    EXPECT_THAT(report.exchanges(0).response(), HasSubstr("{v}"));
    EXPECT_THAT(report.DebugString(), Not(HasSubstr("Qx")));
  }
}

TEST(Journeys, RepeatAStepUntilItsWorkIsDone) {
  constexpr const char* kJob = R"(
[[service.step]]
http = "URL/jobs"
json = '{name: $unique}'
keep = { job = ".body.name" }
[[service.step]]
name = "done"
http = "URL/jobs/{job}"
expect = '.body == "done"'
within = "TIME")";
  std::map<std::string, int> polls;
  std::atomic<bool> works{true};
  const Server server = http_server([&](const Request& request) -> Response {
    if (request.path == "/jobs") return {202, request.body};
    return {200, works && ++polls[request.last_segment()] > 1 ? "done" : "waiting"};
  });
  const auto client_within = [&](const char* time) {
    std::string keys = kJob;
    replace_all(keys, "TIME", time);
    return client_for(keys, server.url(""));
  };
  EXPECT_TRUE(DrivenClient(client_within("10s")).is_served());
  works = false;
  DrivenClient stuck(client_within("500ms"));
  EXPECT_THAT(stuck.await(ServiceReport::RESPONSE).detail(), HasSubstr("waiting"));
  EXPECT_EQ(stuck.examples[ServiceReport::RESPONSE].step(), "done");
  EXPECT_EQ(stuck.ok, 0U);
}

TEST(Journeys, GiveEachStepItsOwnTimeout) {
  const Server silent = Server::tcp(hang);
  const auto query = client_for(
      "[[service.step]]\nname = 'brief'\nhttp = 'URL'\ntimeout = '200ms'\n[[service.step]]\nhttp = 'URL'\ntimeout = "
      "'45s'",
      silent.url());
  EXPECT_EQ(DrivenClient(query).await(ServiceReport::TIMEOUT).step(), "brief");
}

TEST(Journeys, DoNotTakeTheirSessionsLoginPageForASuccessEvenInTheBaseline) {
  const Server server = http_server([&](const Request& request) -> Response {
    if (request.path == "/login" || request.path == "/user") return {200, "<input type=password>"};
    return {302, "", request.path == "/users" ? "Location: /user\r\n" : "Location: /login\r\n"};
  });
  const std::string steps = "step = [{{ once = true, http = 'URL/login' }}, {{ http = 'URL/{}', method = 'POST' }}]";
  DrivenClient client(client_for(fmt::format(fmt::runtime(steps), "orders"), server.url("")));
  EXPECT_THAT(client.await(ServiceReport::PAGE).detail(), testing::HasSubstr("the login page"));
  EXPECT_EQ(client.ok, 0U);
  EXPECT_TRUE(DrivenClient(client_for(fmt::format(fmt::runtime(steps), "users"), server.url(""))).is_served());
}

TEST(Journeys, DoNotTakeALoginPageForTheirOwn) {
  std::atomic<bool> is_logged_in{true};
  const Server server = http_server([&](const Request& request) -> Response {
    return is_logged_in || request.path == "/login" ? Response{} : Response{302, "", "Location: /login\r\n"};
  });
  DrivenClient client(client_for("[[service.step]]\nhttp = 'URL/account/{unique}'", server.url("")));
  ASSERT_TRUE(client.is_served());
  zonequake::ServiceClient::Stage& fault = *client.query.mutable_service()->add_stages();
  fault.set_fresh_rate(20);
  ASSERT_TRUE(client.is_served());
  is_logged_in = false;
  client.await(ServiceReport::PAGE);
}

constexpr const char* kOrders = R"(
settle = "1s"
[[service.step]]
http = "URL/orders"
body = "{unique}"
refused = ".status == 409"
[service.step.read_back]
http = "URL/orders/{unique}"
found = ".body | tonumber"
[service.step.remove]
http = "URL/remove/{unique}"
method = "DELETE")";

TEST(JourneyWrites, AreReadBackAsTheServerHasThem) {
  struct Fate {
    int status;
    unsigned copies;
  };
  // The first ones prove the check. The others are lost, doubled, refused with and without an effect, and unanswered.
  const std::map<std::size_t, Fate> fates{{30, {200, 0}}, {31, {200, 2}}, {32, {409, 1}},
                                          {33, {409, 0}}, {34, {0, 1}},   {35, {503, 0}}};
  std::map<std::string, Fate> made;
  std::set<std::string> removed;
  std::optional<Server> server = http_server([&](const Request& request) -> Response {
    const std::string id = request.last_segment();
    if (request.path == "/orders") {
      const Fate fate = fates.contains(made.size()) ? fates.at(made.size()) : Fate{200, 1};
      EXPECT_TRUE(made.emplace(request.body, fate).second) << "a write was sent again";
      return {fate.status};
    }
    if (request.path.starts_with("/remove")) removed.insert(id);
    return made.contains(id) && made[id].copies > 0 ? Response{200, std::to_string(made[id].copies)} : Response{404};
  });
  DrivenClient client(client_for(kOrders, server->url("")));
  ASSERT_TRUE(client.write_and_read_back(50));
  server.reset();
  ASSERT_EQ(client.writes.size(), made.size());
  for (const auto& [id, fate] : made) {
    using Write = ServiceReport::Write;
    const Write& write = client.writes.at(id);
    EXPECT_THAT(id, testing::StartsWith("zonequake"));
    EXPECT_EQ(write.outcome(), fate.status == 200   ? Write::ACKNOWLEDGED
                               : fate.status == 409 ? Write::REFUSED
                                                    : Write::UNANSWERED);
    EXPECT_TRUE(write.has_copies());
    EXPECT_EQ(write.copies(), fate.copies);
    EXPECT_EQ(removed.contains(id), fate.copies == 1 && fate.status != 409);
  }
}

TEST(JourneyWrites, AreWrongIfOnlyOneOfTheirPartsFollowsAnError) {
  std::set<std::string> orders;
  std::string without_job;
  std::optional<Server> server = http_server([&](const Request& request) -> Response {
    const std::string id = request.last_segment();
    if (request.path.starts_with("/read"))
      return {200, fmt::format("[{}, {}]", orders.count(id), id == without_job ? 0 : orders.count(id))};
    orders.insert(id);
    if (orders.size() == 30) without_job = id;
    return {orders.size() == 30 || orders.size() == 31 ? 500 : 200};
  });
  DrivenClient client(client_for(R"(
settle = "1s"
[[service.step]]
http = "URL/order/{unique}"
read_back = { http = "URL/read/{unique}", found = ".body[0]", wrong = ".body[0] != .body[1]" })",
                                 server->url("")));
  ASSERT_TRUE(client.write_and_read_back(50));
  server.reset();
  ASSERT_TRUE(client.writes.contains(without_job));
  for (const auto& [id, write] : client.writes)
    EXPECT_EQ(write.outcome() == ServiceReport::Write::WRONG_DATA, id == without_job);
}

TEST(JourneyWrites, AreNeitherSentAgainNorRefusedByALaterPage) {
  for (const std::string method : {"GET", "POST"}) {
    std::multiset<std::string> made;
    std::optional<Server> server = http_server([&](const Request& request) -> Response {
      if (request.path == "/thanks") return {503};
      if (request.path.starts_with("/read")) return {made.contains(request.last_segment()) ? 200 : 404};
      made.insert(request.last_segment());
      if (made.size() < 20 || made.size() % 2 == 0) return {};
      return method == "GET" ? Response{0} : Response{303, "", "Location: /thanks\r\n"};
    });
    DrivenClient client(client_for(fmt::format("settle = '1s'\n[[service.step]]\nhttp = 'URL/order/{{unique}}'\nmethod "
                                               "= '{}'\nrefused = '.status == 503'\n"
                                               "read_back = {{ http = 'URL/read/{{unique}}' }}",
                                               method),
                                   server->url("")));
    ASSERT_TRUE(client.write_and_read_back(60));
    server.reset();
    EXPECT_GT(client.failed, 0U);
    for (const auto& [id, write] : client.writes) {
      EXPECT_EQ(made.count(id), 1U) << method;
      EXPECT_NE(write.outcome(), ServiceReport::Write::REFUSED);
    }
  }
}

TEST(JourneyWrites, AreRemovedOnlyByAWholeName) {
  const std::map<std::size_t, Response> odd{{30, {200, ""}}, {31, {503}}};
  std::set<std::string> made, removed;
  std::optional<Server> server = http_server([&](const Request& request) -> Response {
    if (request.path.starts_with("/remove")) return removed.insert(request.last_segment()), Response{};
    if (removed.contains(request.last_segment())) return {404};
    if (made.contains(request.last_segment())) return {200, nlohmann::json{{"number", request.last_segment()}}.dump()};
    if (request.path != "/orders") return {404};
    made.insert(request.body);
    return odd.contains(made.size()) ? odd.at(made.size()) : Response{200, request.body};
  });
  DrivenClient client(client_for(R"(settle = "1s"
[[service.step]]
http = "URL/orders"
body = "{unique}"
keep = { number = ".body" }
read_back = { http = "URL/orders/{unique}" }
remove = { http = "URL/remove/{number}" })",
                                 server->url("")));
  ASSERT_TRUE(client.write_and_read_back(40));
  server.reset();
  EXPECT_THAT(removed, testing::IsSubsetOf(made));
  EXPECT_EQ(removed.size(), made.size() - odd.size());
  EXPECT_EQ(client.read_back.not_removed(), odd.size());
}

// A shop that numbers its orders. Its responses show an order as `show_` says.
class NumberedOrders : public testing::Test {
 protected:
  static constexpr const char* kRemove = "remove = { http = 'URL/orders/{number}', method = 'DELETE' }";

  [[nodiscard]] zonequake::Query client_with(const std::string& keys) const {
    return client_for(
        "settle = '1s'\n[[service.step]]\nhttp = 'URL/orders'\nbody = '{unique}'\nkeep = { number = '.body' }\n" + keys,
        server_.url(""));
  }
  // After a failover, a customer's order has the number of one of the client's. Returns the mark of that one.
  std::string reuse_a_number(DrivenClient& client) {
    EXPECT_TRUE(client.run_until([&] { return client.read_back.is_proven() && client.writes.size() >= 20; }));
    const std::lock_guard lock(mutex_);
    return std::exchange(orders_.rbegin()->second, "customer");
  }
  std::map<std::string, std::string> orders() {
    const std::lock_guard lock(mutex_);
    return orders_;
  }
  Response answer(const Request& request) {
    const std::lock_guard lock(mutex_);
    const std::string number(split(request.last_segment(), '?').at(0));
    if (request.head.starts_with("POST"))
      return orders_[std::to_string(++last_)] = request.body, Response{200, std::to_string(last_)};
    if (request.head.starts_with("DELETE")) return {orders_.erase(number) == 1 ? 200 : 404};
    if (number == "list") {
      nlohmann::json list = nlohmann::json::array();
      for (const auto& [each, mark] : orders_) list.push_back({{"number", each}, {"reference", mark}});
      return {200, list.dump()};
    }
    return orders_.contains(number) ? Response{200, show_(request, orders_[number])} : Response{404};
  }

  std::mutex mutex_;
  std::map<std::string, std::string> orders_;
  int last_ = 1000;
  std::function<std::string(const Request&, const std::string&)> show_ = [](auto&, auto& mark) { return mark; };
  const Server server_ = http_server(std::bind_front(&NumberedOrders::answer, this));
};

TEST_F(NumberedOrders, AreOursOnlyWithTheMarkThatTheBaselineShowed) {
  DrivenClient client(client_with(fmt::format("read_back.http = 'URL/orders/{{number}}'\n{}", kRemove)));
  const std::string lost = reuse_a_number(client);
  ASSERT_TRUE(client.write_and_read_back(30));
  EXPECT_THAT(orders(), testing::ElementsAre(testing::Pair(testing::_, "customer")));
  EXPECT_TRUE(client.writes.at(lost).has_copies());
  for (const auto& [mark, write] : client.writes) EXPECT_EQ(write.copies(), mark == lost ? 0U : 1U);
  EXPECT_EQ(client.read_back.not_removed(), 0U);
}

TEST_F(NumberedOrders, InAListAreNotRemovedByTheNumberOfAnother) {
  DrivenClient client(
      client_with(fmt::format("read_back = {{ http = 'URL/list', contains = '{{unique}}' }}\n{}", kRemove)));
  const std::string moved = reuse_a_number(client);
  std::unique_lock lock(mutex_);
  orders_["77"] = moved;
  lock.unlock();
  ASSERT_TRUE(client.write_and_read_back(30));
  EXPECT_THAT(orders(), testing::ElementsAre(testing::Pair(testing::_, "customer"), testing::Pair("77", moved)));
  EXPECT_EQ(client.read_back.not_removed(), 1U);
}

TEST_F(NumberedOrders, WithoutAMarkAreNeitherRemovedNorConfirmed) {
  show_ = [](const Request& request, const std::string&) { return request.path; };  // an echo is no mark
  for (const std::string read : {"URL/orders/{number}", "URL/orders/{number}?fresh={unique}"}) {
    const std::size_t before = orders().size();
    const ServiceReport refused = trial_of(client_with(fmt::format("read_back.http = '{}'\n{}", read, kRemove)));
    EXPECT_FALSE(refused.read_back().is_proven());
    EXPECT_THAT(refused.read_back().problem(), HasSubstr("`remove` is refused"));
    EXPECT_EQ(orders().size(), before + 1);
  }
  const zonequake::Query query = client_with("read_back.http = 'URL/orders/{number}'");
  EXPECT_FALSE(trial_of(query).read_back().is_proven());
  DrivenClient client(query);
  ASSERT_TRUE(client.run_until([&] { return client.read_back.is_proven() && client.writes.size() >= 20; }));
  EXPECT_THAT(client.read_back.problem(), HasSubstr("{unique}"));
  std::unique_lock lock(mutex_);
  const std::string lost = orders_.extract(std::prev(orders_.end())).mapped();
  lock.unlock();
  ASSERT_TRUE(client.write_and_read_back(30));
  for (const auto& [mark, write] : client.writes) EXPECT_EQ(write.has_copies(), mark == lost) << "a loss still shows";
}

TEST_F(NumberedOrders, AreRemovedAfterAnEarlyEndAndAfterAFailedTrial) {
  const std::string keys = fmt::format("read_back.http = 'URL/orders/{{number}}'\n{}", kRemove);
  const ServiceReport trial = trial_of(client_with(keys + "\n[[service.step]]\nhttp = 'URL/missing'"));
  EXPECT_EQ(trial.failures_size(), 1);
  EXPECT_THAT(orders(), testing::IsEmpty());
  DrivenClient client(client_with(keys));
  reuse_a_number(client);
  client.query.mutable_service()->mutable_journey()->set_settle_ms(0);
  ASSERT_TRUE(client.write_and_read_back(0));
  EXPECT_THAT(orders(), testing::ElementsAre(testing::Pair(testing::_, "customer")));
  for (const auto& [mark, write] : client.writes) EXPECT_FALSE(write.has_copies()) << "the cluster may not be steady";
}

TEST(JourneyWrites, AreReadInManySessions) {
  std::set<std::string> made, readers;
  int logins = 0;
  std::optional<Server> server = http_server([&](const Request& request) -> Response {
    if (request.path == "/login") return {200, fmt::format("session{}", ++logins)};
    if (request.path == "/orders") return made.insert(request.body), Response{};
    readers.emplace(split(request.path, '/').at(1));
    return {made.contains(request.last_segment()) ? 200 : 404};
  });
  DrivenClient client(client_for(R"(settle = "1s"
[[service.step]]
once = true
http = "URL/login"
keep = { session = ".body" }
[[service.step]]
http = "URL/orders"
body = "{unique}"
read_back = { http = "URL/{session}/{unique}" })",
                                 server->url("")));
  ASSERT_TRUE(client.write_and_read_back(100));
  server.reset();
  EXPECT_GE(readers.size(), 10U) << "a balancer keeps each session on one replica";
  EXPECT_THAT(readers, testing::Each(testing::StartsWith("session")));
}

TEST(JourneyWrites, CannotBeCheckedByAReadThatFindsAnything) {
  const Server server = http_server([](const Request&) { return Response{200, "1"}; });
  DrivenClient client(client_for(kOrders, server.url("")));
  ASSERT_TRUE(client.run_until([&] { return !client.read_back.problem().empty(); }));
  EXPECT_THAT(client.read_back.problem(), HasSubstr("never made"));
  EXPECT_FALSE(client.read_back.is_proven());
}

TEST(JourneyWrites, OfProgramsAreReadBackByThem) {
  for (const std::string key : {"command", "client"}) {
    const TempDir dir;
    const std::string script = dir.path() / "queue";
    // It loses one write, once it has ten.
    std::ofstream(script) << R"sh(cd "${0%/*}"
perform() {
  [ $1 = read_back ] && { ls | grep -c $2; return 0; }
  [ $(ls | wc -l) -gt 10 ] && mkdir lost 2>/dev/null || : >$2
}
[ $1 = command ] && { perform $ZONEQUAKE_OP $ZONEQUAKE_UNIQUE; exit; }
while IFS='":,}' read -r _ _ _ id _ _ _ _ op _ _ _ _ _ _ _ _ _ unique _; do
  found=$(perform $op $unique); echo "{\"id\":$id,\"outcome\":\"ok\",\"found\":${found:-0}}"
done)sh";
    DrivenClient client(
        client_for(fmt::format("{0} = ['sh', '{1}', '{0}']\noperations = ['read_back']\nsettle = '1s'", key, script)));
    ASSERT_TRUE(client.write_and_read_back(20)) << key << client.read_back.problem();
    std::size_t lost = 0;
    for (const auto& [id, write] : client.writes) {
      if (!write.must_be_read()) continue;
      EXPECT_EQ(write.copies(), std::filesystem::exists(dir.path() / id) ? 1U : 0U) << key;
      if (write.copies() == 0) ++lost;
    }
    EXPECT_EQ(lost, 1U) << key;
  }
}

TEST(JourneyWrites, IncludeTheWrongDataThatAProgramReports) {
  const char* const program = R"(client = ['sh', '-c', '''while IFS=:, read -r _ id _; do
    echo "{\"id\":$id,\"outcome\":\"wrong\",\"error\":\"overdrawn\"}"; done'''])";
  for (const char* const keys : {"command = ['sh', '-c', 'echo overdrawn >&2; exit 65']", program}) {
    DrivenClient client(client_for(keys));
    ASSERT_TRUE(client.run_until([&] { return !client.writes.empty() && client.failed > 0; }));
    EXPECT_EQ(client.writes.begin()->second.outcome(), ServiceReport::Write::WRONG_DATA);
    EXPECT_THAT(client.writes.begin()->second.detail(), HasSubstr("overdrawn"));
  }
}

TEST(JourneyWrites, IncludeTheWrongDataThatAStepDeclares) {
  std::atomic<int> version{2};
  const Server server = http_server([&](const Request&) { return Response{200, fmt::format("[{}]", version.load())}; });
  DrivenClient client(client_for("[[service.step]]\nhttp = 'URL/'\nwrong = '.body[0] < 2'", server.url("")));
  ASSERT_TRUE(client.is_served());
  EXPECT_TRUE(client.writes.empty());
  version = 1;
  ASSERT_TRUE(client.run_until([&] { return !client.writes.empty(); }));
  EXPECT_EQ(client.writes.begin()->second.outcome(), ServiceReport::Write::WRONG_DATA);
}

TEST(JourneyPrograms, MustFailWhileTheyCannotReachAnything) {
  const Server server = http_server([](const Request&) { return Response{}; });
  const auto problem_of = [&](const std::string& keys) {
    zonequake::Query query = client_for(keys, server.url("/"));
    query.mutable_service()->set_proves_failure(true);
    const ServiceReport report = trial_of(query);
    return report.failures().empty() ? "" : "failed: " + report.failures(0).detail();
  };
  EXPECT_EQ(problem_of("command = ['curl', '-s', '--noproxy', '*', 'URL']"), "");
  EXPECT_THAT(problem_of("command = ['sh', '-c', 'curl -s --noproxy \\* URL; true']"), HasSubstr("succeeds even when"));
  const char* const program = R"(client = ['sh', '-c', '''while IFS=:, read -r _ id _; do
    curl -s --noproxy \* URL && outcome=ok || outcome={}; echo "{{\"id\":$id,\"outcome\":\"$outcome\"}}"; done'''])";
  EXPECT_EQ(problem_of(fmt::format(fmt::runtime(program), "fail")), "");
  EXPECT_THAT(problem_of(fmt::format(fmt::runtime(program), "ok")), HasSubstr("succeeds even when"));
}

TEST(JourneyWrites, GoToAStoreByItsUrl) {
  for (const auto make : {make_redis, make_postgres, make_mysql}) {
    const std::unique_ptr<Store> store = make();
    store->start();
    DrivenClient client(client_for("store = 'URL'\nsettle = '1s'", store->url()));
    ASSERT_TRUE(client.run_until([&] { return client.read_back.is_proven(); })) << client.read_back.problem();
    const auto is_acknowledged = [](const auto& entry) {
      return entry.second.outcome() == ServiceReport::Write::ACKNOWLEDGED;
    };
    const std::string lost = std::ranges::find_if(client.writes, is_acknowledged)->first;
    ASSERT_TRUE(store->remove("/zonequake/service/writes/", lost));
    ASSERT_TRUE(client.write_and_read_back(20));
    for (const auto& entry : client.writes) {
      if (!is_acknowledged(entry)) continue;
      EXPECT_EQ(entry.second.copies(), entry.first == lost ? 0U : 1U) << store->kind();
    }
    EXPECT_THAT(store->names("/zonequake/service/writes/"), testing::IsEmpty());
  }
}

std::string output_of(const std::vector<std::string>& command) {
  zonequake::Query query = make_query("run", 60'000, 10'000);
  *query.mutable_exec()->mutable_argv() = {command.begin(), command.end()};
  const Observation result = first_result(query);
  EXPECT_EQ(result.status(), 0) << result.error();
  return std::string(trim(result.body()));
}

// Returns why the store must not be used, or nothing if a trial works.
std::string refusal_of_store(const std::string& url) {
  zonequake::Query query = client_for("store = 'URL'\nsettle = '1s'", url);
  HttpClient http;
  const Observation seen = try_journey(query, http);
  EXPECT_EQ(seen.service().read_back().is_proven(), seen.error().empty());
  return seen.error();
}

TEST(JourneyStores, CreateNoTableThatPostgresWouldPassOn) {
  const std::unique_ptr<Store> store = make_postgres();
  store->start();
  const auto sql = [&](const std::string& text) { return output_of({"psql", "-qAt", store->url(), "-c", text}); };
  sql("ALTER SYSTEM SET wal_level = logical");
  store->kill();
  store->start();
  sql("CREATE TABLE orders (id int PRIMARY KEY); CREATE SCHEMA own; CREATE PUBLICATION harmless FOR TABLE orders");
  const std::vector<std::pair<std::string, std::string>> readers{
      {"CREATE PUBLICATION reader FOR ALL TABLES", "DROP PUBLICATION reader"},
      {"CREATE PUBLICATION reader FOR TABLES IN SCHEMA public", "DROP PUBLICATION reader"},
      {"SELECT pg_create_logical_replication_slot('reader', 'test_decoding')",
       "SELECT pg_drop_replication_slot('reader')"},
      {"CREATE PUBLICATION reader; CREATE FUNCTION publish() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN "
       "EXECUTE 'ALTER PUBLICATION reader ADD TABLE ' || (SELECT object_identity FROM pg_event_trigger_ddl_commands() "
       "WHERE object_type = 'table' LIMIT 1); END $$; "
       "CREATE EVENT TRIGGER publish ON ddl_command_end WHEN TAG IN ('CREATE TABLE') EXECUTE FUNCTION publish()",
       "DROP EVENT TRIGGER publish"}};
  for (const auto& [create, drop] : readers) {
    sql(create);
    EXPECT_THAT(refusal_of_store(store->url()), HasSubstr("'reader'")) << create;
    EXPECT_EQ(sql("SELECT count(*) FROM pg_class WHERE relname LIKE 'zonequake%'"), "0") << create;
    sql(drop);
  }
  sql("CREATE PUBLICATION other FOR TABLES IN SCHEMA own");
  EXPECT_EQ(refusal_of_store(store->url()), "");
}

TEST(JourneyStores, WriteNoKeysForWhichRedisWouldEvictOthers) {
  const std::unique_ptr<Store> store = make_redis();
  store->start();
  const auto redis = [&](const std::string& words) {
    return output_of({"sh", "-c", fmt::format("redis-cli -u {} {}", store->url(), words)});
  };
  redis("config set maxmemory 2mb maxmemory-policy allkeys-lru");
  EXPECT_THAT(refusal_of_store(store->url()), HasSubstr("maxmemory"));
  EXPECT_THAT(redis("info commandstats"), Not(HasSubstr("cmdstat_set:")));
  redis("config set maxmemory 64mb");
  EXPECT_EQ(refusal_of_store(store->url()), "");
  redis("acl setuser default -info");
  EXPECT_EQ(refusal_of_store(store->url()), "") << "an application's user often lacks INFO";
}

// Returns the next message of a WebSocket's client, which must be short, or nothing once it has closed.
std::optional<std::string> read_masked_frame(int connection) {
  std::array<char, 6> head{};
  if (::recv(connection, head.data(), head.size(), MSG_WAITALL) != std::ssize(head)) return std::nullopt;
  std::string text(head[1] & 0x7f, ' ');
  if (!text.empty() && ::recv(connection, text.data(), text.size(), MSG_WAITALL) <= 0) return std::nullopt;
  for (std::size_t i = 0; i < text.size(); ++i) text[i] = static_cast<char>(text[i] ^ head[2 + i % 4]);
  return text;
}

TEST(JourneyStreams, AWebSocketReconnectsOnceClosedButNotWhileSilent) {
  enum Mood { kEchoes, kCloses, kIsSilent, kRefuses };
  std::atomic<Mood> mood{kEchoes};
  const Server server = Server::tcp([&](int connection) {
    if (read_head(connection).find("Upgrade: websocket") == std::string::npos || mood == kRefuses)
      return write_all(connection, "HTTP/1.1 403 X\r\nContent-Length: 0\r\n\r\n"), hang(connection);
    write_all(connection, "HTTP/1.1 101 X\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n\r\n");
    if (read_masked_frame(connection) != "hello") return;
    for (std::optional<std::string> text; (text = read_masked_frame(connection));) {
      if (Mood closes = kCloses; mood.compare_exchange_strong(closes, kEchoes)) return;
      if (mood != kIsSilent) write_all(connection, std::string{'\x81', static_cast<char>(text->size())} + *text);
    }
  });
  const std::string keys =
      "[[service.step]]\nstream = 'URL'\nsend = 'hello'\ntimeout = '10s'\n[[service.step]]\nname = 'echo'\nsend = "
      "'{unique}'\ncontains = '{unique}'";
  zonequake::Query query = client_for(keys, "ws" + server.url().substr(4), "2s");
  query.mutable_service()->set_fresh_rate(0);
  DrivenClient client(query);
  ASSERT_TRUE(client.is_served());
  EXPECT_EQ(server.accepted(), 2U);
  mood = kCloses;
  EXPECT_THAT(client.await(ServiceReport::CONNECTION).detail(), HasSubstr("closed"));
  const unsigned served = client.ok;
  ASSERT_TRUE(client.run_until([&] { return client.ok >= served + 10; }));
  mood = kIsSilent;
  EXPECT_EQ(client.await(ServiceReport::TIMEOUT).step(), "echo");
  EXPECT_EQ(server.accepted(), 3U);
  mood = kRefuses;
  EXPECT_EQ(DrivenClient(query).await(ServiceReport::RESPONSE).status(), 403);
}

TEST(JourneyStreams, OnlyNewEventsCount) {
  std::mutex mutex;
  std::set<int> listeners;
  std::atomic<bool> publishes{true};
  const Server server = Server::tcp([&](int connection) {
    for (std::string head; !(head = read_head(connection)).empty();) {
      const bool listens = head.starts_with("GET /events");
      std::unique_lock lock(mutex);
      write_all(connection, listens ? "HTTP/1.1 200 X\r\n\r\n" : "HTTP/1.1 204 X\r\n\r\n");
      for (const int listener : listeners)
        write_all(listener, publishes ? "data: {\"price\": 5}\n\n" : "data: idle\n\n");
      if (!listens) continue;
      listeners.insert(connection);
      lock.unlock();
      hang(connection);
      lock.lock();
      listeners.erase(connection);
    }
  });
  zonequake::Query query = client_for(
      "[[service.step]]\nstream = 'URL/events'\n[[service.step]]\nhttp = 'URL/publish'\n[[service.step]]\nexpect = "
      "'.body.price == 5'",
      server.url(""), "2s");
  // Each waiting journey evaluates the events of all others, so the work grows with the square of the rate.
  query.mutable_service()->set_fresh_rate(2);
  query.mutable_service()->set_kept_rate(2);
  DrivenClient client(query);
  ASSERT_TRUE(client.is_served());
  publishes = false;
  EXPECT_EQ(client.await(ServiceReport::TIMEOUT).step(), "3");
}

TEST(JourneyExpressions, HaveTheirMistakesAtTheirLines) {
  const auto services = parse_service_file(
      "[[service]]\nname = 'shop'\n[[service.step]]\nhttp = 'http://shop/'\nexpect = '$order == 1'", "shop.toml", {});
  EXPECT_THAT(check_expressions(services.value().front()).error().message,
              testing::AllOf(HasSubstr("shop.toml:5:"), HasSubstr("$order"), Not(HasSubstr("values"))));
}

}  // namespace
}  // namespace zq::query_test::journeys
