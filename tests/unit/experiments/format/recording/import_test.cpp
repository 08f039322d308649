#include "experiments/format/recording/import.h"

#include <gmock/gmock.h>

#include <fstream>

#include "agent/base/json.h"
#include "agent/base/list.h"
#include "experiments/format/cluster/service_parse.h"
#include "experiments/format/file_secrets.h"
#include "experiments/format/recording/har.h"
#include "tests/support/harness.h"

namespace zq {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using testing::Pair;

// A visit of http://shop:8080.
class RecordedVisit : public testing::Test {
 protected:
  static constexpr const char* kForm = "application/x-www-form-urlencoded";

  // A body that begins with '<' is a page, and any other is JSON.
  nlohmann::json& got(const std::string& path, const std::string& body, int status = 200) {
    const std::string url = path.starts_with('/') ? "http://shop:8080" + path : path;
    const nlohmann::json content{{"mimeType", body.starts_with('<') ? "text/html" : "application/json"},
                                 {"text", body}};
    return entries_.emplace_back(nlohmann::json{{"request", {{"method", "GET"}, {"url", url}}},
                                                {"response", {{"status", status}, {"content", content}}}});
  }

  nlohmann::json& posted(const std::string& path, const std::string& sent, const std::string& body) {
    nlohmann::json& entry = got(path, body);
    entry["request"]["method"] = "POST";
    entry["request"]["postData"] = {{"mimeType", sent.starts_with('{') ? "application/json" : kForm}, {"text", sent}};
    return entry;
  }

  static nlohmann::json& with_header(nlohmann::json& message, const std::string& name, const std::string& value) {
    message["headers"].push_back({{"name", name}, {"value", value}});
    return message;
  }

  static void redirects(nlohmann::json& entry, const std::string& path) {
    with_header(entry["response"], "Location", path)["status"] = 302;
  }

  void logs_in_with_token() {
    posted("/api/login", R"({"user": "ann", "password": "hunter2!"})", R"({"data": {"token": "eyJh.x8Kq93Lm2Zp"}})");
  }

  static void authorized(nlohmann::json& entry) {
    with_header(entry["request"], "Authorization", "Bearer eyJh.x8Kq93Lm2Zp");
  }

  // The text must be fit for a file, which is stored with the results.
  ServiceSpec service() {
    const std::string path = folder_.path() / "order.har", saved = folder_.path() / "order.toml";
    std::ofstream(path) << nlohmann::json{{"log", {{"entries", entries_}}}};
    imported_ = import_recording(path).value();
    std::ofstream(saved) << imported_.text;
    const auto services = read_file_without_secrets(saved).and_then(
        [](const std::string& text) { return parse_service_file(text, "order.toml", {}); });
    EXPECT_TRUE(services) << services.error().message << "\n" << imported_.text;
    return services.value().at(0);
  }

  query_test::TempDir folder_;
  nlohmann::json entries_ = nlohmann::json::array();
  ImportedSteps imported_;
};

TEST_F(RecordedVisit, OfFormsHasItsLoginItsTokensAndItsReadBack) {
  got("/login", R"(<input type="hidden" name="_csrf" value="Ab3dE9fGh1">)");
  got("/app.js", "Ab3dE9fGh1");
  posted("http://stats.example.com/hit", "page=login", "{}");
  redirects(posted("/login", "_csrf=Ab3dE9fGh1&user=ann&password=hunter2%21", ""), "/");
  got("/", "<p>welcome</p>");
  got("/orders/new",
      R"(<input type="hidden" name="step" value="2"><input type="hidden" name="_csrf" value="Zy8xW7vUt6">)");
  redirects(posted("/orders", "_csrf=Zy8xW7vUt6&title=Red+shoes&size=large", ""), "/orders/17");
  got("/orders/17", "<h1>Red shoes</h1>");
  const ServiceSpec order = service();
  ASSERT_THAT(names_of(order.steps), ElementsAre("login_page", "login", "new", "write")) << imported_.text;
  EXPECT_TRUE(order.steps[1].once);
  EXPECT_FALSE(order.steps[2].once);
  EXPECT_THAT(order.steps[1].form, Contains(Pair("password", "{password}")));
  EXPECT_THAT(order.steps[3].form,
              ElementsAre(Pair("_csrf", HasSubstr("{csrf")), Pair("size", "large"), Pair("title", "{unique}")));
  EXPECT_EQ(order.steps[3].read_back.at(0).http, "http://shop:8080/orders/{id}");
  EXPECT_THAT(imported_.secrets, ElementsAre(Pair("env:ZONEQUAKE_ORDER_PASSWORD", "hunter2!")));
  EXPECT_THAT(imported_.text, Not(testing::ContainsRegex("hunter2|Ab3dE9fGh1|Zy8xW7vUt6")));
  EXPECT_THAT(imported_.doubts, Contains(HasSubstr("example.com were left out")));
}

TEST_F(RecordedVisit, OfAnApiTellsTheNewIdFromAnEqualOldOne) {
  logs_in_with_token();
  authorized(posted("/api/lists/1/tasks", R"({"title": "Buy milk", "list": 1})", R"({"id": 1, "title": "Buy milk"})"));
  authorized(got("/api/lists/1/tasks/1", R"({"id": 1, "title": "Buy milk"})"));
  const StepSpec write = service().steps.at(1);
  EXPECT_EQ(write.body, R"({"list": 1, "title": "{unique}"})");
  EXPECT_EQ(write.read_back.at(0).http, "http://shop:8080/api/lists/1/tasks/{id}");
  EXPECT_THAT(write.read_back[0].headers, Contains(Pair("authorization", "Bearer {token}")));
}

TEST_F(RecordedVisit, WithASearchCountsTheCopies) {
  posted("/api/notes", R"({"text": "Buy milk"})", R"({"id": 7})");
  got("/api/notes/7", R"({"text": "Buy milk"})");
  got("/api/notes?q=Buy%20milk", R"({"query": "Buy milk", "items": [{"text": "Buy milk"}]})");
  const StepSpec write = service().steps.at(0);
  EXPECT_EQ(write.read_back.at(0).http, "http://shop:8080/api/notes?q={unique}");
  EXPECT_THAT(write.found, HasSubstr(".body.items[]"));
  EXPECT_THAT(imported_.doubts, IsEmpty());
}

TEST_F(RecordedVisit, WithAPageOfResultsCountsItsRows) {
  redirects(posted("/notes", "text=Buy+milk", ""), "/notes/1");
  got("/notes?all=1&q=Buy+milk", R"(<input value="Buy milk"><h1>Results for Buy milk</h1>
      <tr><td><a href="edit?id=7"><b>Buy</b> <b>milk</b></a></td></tr>)");
  const StepSpec write = service().steps.at(0);
  EXPECT_EQ(write.read_back.at(0).http, "http://shop:8080/notes?all=1&q={unique}");
  EXPECT_THAT(write.found, HasSubstr(R"(split("<tr"))"));
  EXPECT_THAT(imported_.doubts, IsEmpty());
}

TEST_F(RecordedVisit, TakesNoEchoOfItsQueryForAResult) {
  posted("/notes", "text=Buy+milk", "<p>saved</p>");
  got("/notes?q=Buy+milk", R"(<h1>Results for Buy milk</h1><tr><td><input value="Buy milk"></td></tr>)");
  EXPECT_FALSE(service().checks_writes()) << imported_.text;
}

TEST_F(RecordedVisit, TakesAWordForTypedIfItIsSearchedFor) {
  posted("/aliases", "state=active&local=walrus", "<p>saved</p>");
  got("/aliases?state=active&search%5B_%5D=walrus", "<tr><td>walrus</td><td>active</td></tr>");
  const StepSpec write = service().steps.at(0);
  EXPECT_THAT(write.form, ElementsAre(Pair("local", "{unique}"), Pair("state", "active")));
  EXPECT_EQ(write.read_back.at(0).http, "http://shop:8080/aliases?state=active&search%5B_%5D={unique}");
}

TEST_F(RecordedVisit, TakesAPageForASuccessOnlyWithItsConfirmation) {
  got("/groups", "<h1>Groups</h1>");
  posted("/groups", "name=Blue+team", "<h1>Groups</h1><b>Blue team</b><i>3 found</i><p> Group added </p>");
  got("/groups?q=Blue+team", "<tr><td>Blue team</td></tr>");
  EXPECT_EQ(service().steps.at(0).contains, "Group added");
  got("/help", "<p>Group added</p>");
  EXPECT_EQ(service().steps.at(0).contains, "");
  EXPECT_THAT(imported_.doubts, Contains(HasSubstr("whatever its page says")));
}

TEST_F(RecordedVisit, GivesEachJourneyAKeyOfItsOwn) {
  posted("/keys", R"({"key": "walrus", "text": "Buy milk", "type": "plain"})", R"({"key": "walrus", "type": "plain"})");
  got("/texts?key=walrus", R"({"text": "Buy milk"})");
  const StepSpec write = service().steps.at(0);
  EXPECT_EQ(write.body, R"({"key": "{unique}", "text": "{unique}", "type": "plain"})");
  EXPECT_EQ(write.read_back.at(0).http, "http://shop:8080/texts?key={unique}");
}

TEST_F(RecordedVisit, RenamesARecordInItsUrlOnlyIfThatIsNew) {
  nlohmann::json& response = posted("/groups/walrus?v=1", "", R"({"name": "walrus"})")["response"];
  EXPECT_EQ(service().steps.at(0).http, "http://shop:8080/groups/walrus?v=1");
  response["status"] = 201;
  const StepSpec write = service().steps.at(0);
  EXPECT_EQ(write.http, "http://shop:8080/groups/{unique}?v=1");
  EXPECT_EQ(write.read_back.at(0).http, write.http);
}

TEST_F(RecordedVisit, SendsARefererWhereTheBrowserDid) {
  with_header(got("/new", "<p>form</p>")["request"], "Referer", "http://shop:8080/home?user=7");
  EXPECT_THAT(service().steps.at(0).headers, Contains(Pair("referer", testing::EndsWith("/"))));
}

TEST_F(RecordedVisit, WithOnlyAListReadsNothingBackAndSaysSo) {
  redirects(posted("/notes", "text=Buy+milk", ""), "/notes");
  got("/notes", "<li>Buy milk</li>");
  EXPECT_FALSE(service().checks_writes()) << "its older writes would seem lost";
  EXPECT_THAT(imported_.text, HasSubstr("# CHECK: No request reads"));
}

TEST_F(RecordedVisit, ChoosesNoSecretAndNoFileOfThisMachine) {
  nlohmann::json& upload = posted("/files", "", "{}");
  upload["request"]["postData"] = {
      {"mimeType", "multipart/form-data; boundary=b"},
      {"text", "--b\r\nContent-Disposition: form-data; name=\"a\"\r\n\r\n@/etc/shadow\r\n--b--"}};
  with_header(upload["request"], "X-Mode", "file:/etc/shadow");
  const StepSpec step = service().steps.at(0);
  EXPECT_EQ(step.parts.at(0).path, "");
  EXPECT_EQ(step.parts[0].content, "@/etc/shadow");
  EXPECT_EQ(step.headers.at("x-mode"), "{x_mode}");
}

TEST_F(RecordedVisit, TakesNoWordOfARouteForAnId) {
  redirects(posted("/new", "title=Red+shoes", ""), "/ann/issues/7/edit");
  got("/ann/issues/7/edit", "<h1>Red shoes</h1>");
  EXPECT_EQ(service().steps.at(0).read_back.at(0).http, "http://shop:8080/ann/issues/{id}/edit");
}

TEST_F(RecordedVisit, SendsABasicLoginFromTheStart) {
  with_header(got("/login", "<p>welcome</p>")["response"], "Set-Cookie", "session=1");
  with_header(posted("/notes", "text=Buy+milk", "{}")["request"], "Authorization", "Basic YW5uOmh1bnRlcjI=");
  EXPECT_THAT(service().steps.at(0).headers, Contains(Pair("authorization", "Basic {authorization}")));
}

TEST_F(RecordedVisit, SaysThatItsLoginHasFailed) {
  posted("/login", "user=ann&password=hunter2%21", "")["response"]["status"] = -1;
  posted("/notes", R"({"b":1,"a":2})", "{}");
  EXPECT_EQ(service().steps.at(0).body, R"({"b":1,"a":2})");
  EXPECT_THAT(imported_.text, HasSubstr("do NOT log in"));
}

TEST_F(RecordedVisit, HidesAllOfAnAuthorizationWithSeveralParts) {
  with_header(posted("/notes", "text=Buy+milk", "{}")["request"], "Authorization", "OAuth id=first1, sig=second2");
  EXPECT_EQ(service().steps.at(0).headers.at("authorization"), "OAuth {authorization}");
}

TEST_F(RecordedVisit, HidesAPasswordThatAnotherFieldRepeats) {
  posted("/login", "user=ann&password=hunter2hunter2&again=hunter2hunter2", "{}");
  posted("/notes", "text=Buy+milk", "{}");
  EXPECT_EQ(service().steps.at(0).form.size(), 3U);
  EXPECT_THAT(imported_.text, Not(HasSubstr("hunter2")));
}

TEST_F(RecordedVisit, ReadsNoRecordBackThatEachJourneyOverwrites) {
  posted("/api/save", R"({"id": 7, "text": "Buy milk"})", R"({"id": 7})");
  got("/api/notes/7", R"({"text": "Buy milk"})");
  EXPECT_FALSE(service().checks_writes()) << imported_.text;
}

TEST_F(RecordedVisit, TakesNoPageThatExistedBeforeForTheNewRecord) {
  got("/topic7", "<p>no replies</p>");
  redirects(posted("/reply", "text=Buy+milk", ""), "/topic7");
  got("/topic7", "<li>Buy milk</li>");
  EXPECT_FALSE(service().checks_writes()) << imported_.text;
}

TEST_F(RecordedVisit, FindsAResultAtAnyPlaceOfItsGroup) {
  posted("/api/notes", R"({"text": "Buy milk"})", "{}");
  got("/api/notes?q=Buy%20milk", R"({"groups": [{"items": [{"text": "Buy milk"}]}]})");
  EXPECT_THAT(service().steps.at(0).found,
              testing::EndsWith("[.body.groups[]? | select(. | tostring | contains($unique))] | length"));
}

TEST_F(RecordedVisit, OpensTheEntryThatItsRedirectNames) {
  redirects(posted("/reply", "text=Buy+milk", ""), "/?p=1#reply-2");
  got("/?p=1", R"(<li id="reply-1"><a href="/admin?do=edit&#038;c=1">Edit</a> Hello</li>
      <li id="reply-2"><a href="/admin?do=delete&amp;c=2">Delete</a> <a href='/?p=1&amp;view=2'>Quote</a>
      <a href="http://shop:8080/admin?do=edit&#038;c=2">Edit</a> Buy milk</li>)");
  EXPECT_EQ(service().steps.at(0).read_back.at(0).http, "http://shop:8080/admin?do=edit&c={id}");
  EXPECT_THAT(imported_.text, HasSubstr(R"jq(keep.id = '.url | capture("#reply-(?<v>[0-9]+)").v')jq"));
}

TEST_F(RecordedVisit, FollowsNoLinkOfAnEntryThatActsOrOpensAList) {
  redirects(posted("/reply", "text=Buy+milk", ""), "/topic#reply-2");
  got("/topic", R"(<li id="reply-2"><a href="/topic#reply-2">Buy milk</a> <a href="/hide/2">Hide</a>
      <a href="/view/page/2">More</a> <a href="http://other/replies/2">Copy</a></li>
      <li id="reply-3"><a href="/replies/2">In reply to</a></li>)");
  EXPECT_FALSE(service().checks_writes()) << imported_.text;
}

TEST_F(RecordedVisit, OpensNoEntryThatEachJourneyOverwrites) {
  got("/topic", R"(<li id="reply-2"><a href="/replies/2">Open</a> Hello</li>)");
  redirects(posted("/change", "text=Buy+milk", ""), "/topic#reply-2");
  got("/topic", R"(<li id="reply-2"><a href="/replies/2">Open</a> Buy milk</li>)");
  EXPECT_FALSE(service().checks_writes()) << imported_.text;
}

TEST_F(RecordedVisit, ReadsTheRevisionOfAPageThatLaterWritesChange) {
  redirects(posted("/wiki/Home", "text=Buy+milk", ""), "/wiki/Home");
  got("/wiki/Home", R"(<p>Buy milk</p><a href="/wiki/Home?r=4" title="Permanent link to this revision">Link</a>)");
  EXPECT_EQ(service().steps.at(0).read_back.at(0).http, "http://shop:8080/{link}");
  EXPECT_THAT(imported_.text, HasSubstr("select(contains($unique))"));
}

TEST_F(RecordedVisit, TakesNoPermalinkOfAPostForThatOfItsComment) {
  redirects(posted("/posts/hello", "text=Buy+milk", ""), "/posts/hello");
  got("/posts/hello", R"(<a href="/?p=4">Permalink</a><li>Buy milk</li>)");
  EXPECT_FALSE(service().checks_writes()) << imported_.text;
}

TEST_F(RecordedVisit, TakesNoListThatItsRedirectOpensForTheNewRecord) {
  redirects(posted("/new", "text=Buy+milk", ""), "/notes");
  got("/notes", "<li>Buy milk</li>");
  EXPECT_FALSE(service().checks_writes()) << imported_.text;
}

TEST_F(RecordedVisit, KeepsBracesAsText) {
  posted("/graphql", R"({"query": "mutation{add{id}}"})", "{}");
  const std::string body = service().steps.at(0).body;
  EXPECT_EQ(parse_json(body).at("query"), "mutation{add{id}}");
}

TEST(HarFile, IsRefusedWithItsCause) {
  const auto error_of = [](const std::string& text) {
    return recording::parse_har(text, [](const std::string&) { return ""; }).error().message;
  };
  EXPECT_THAT(error_of(R"({"log": {"entries": [{"request": {"password": "hunter2)"), HasSubstr("ends too early"));
  EXPECT_THAT(error_of(R"({"item": []})"), HasSubstr("no HAR file"));
  EXPECT_THAT(error_of(std::string(100'000, '[')), HasSubstr("too deeply"));
}

StepSpec step_of_curl(const std::string& command) {
  return parse_service_file(import_recording(command).value().text, "curl", {}).value().at(0).steps.at(0);
}

TEST(CurlCommand, IsTheSameForBashAndWindows) {
  for (const char* const command : {
           "curl 'http://shop/orders?a=1&b=2' \\\n  -H 'Content-Type: application/json' \\\n"
           "  --data-raw $'{\"note\":\"it\\'s 50% \\u00e9\"}' --compressed",
           "curl ^\"http://shop/orders?a=1^&b=2^\" ^\r\n  -H ^\"Content-Type: application/json^\" ^\r\n"
           "  --data-raw ^\"^{^\\^\"note^\\^\":^\\^\"it's 50^% \xc3\xa9^\\^\"^}^\"",
           "curl -sXPOST shop/orders?a=1&b=2 --json \"{\\\"note\\\":\\\"it's 50% \xc3\xa9\\\"}\" | jq .",
       }) {
    const StepSpec step = step_of_curl(command);
    EXPECT_EQ(step.http, "http://shop/orders?a=1&b=2") << command;
    EXPECT_EQ(step.method, "POST");
    EXPECT_EQ(step.body, "{\"note\":\"it's 50% \xc3\xa9\"}") << command;
  }
}

TEST(CurlCommand, HasReferencesForItsSecrets) {
  const ImportedSteps imported = import_recording("curl http://shop/ -u ann:hunter2 -b 'sid=s3cr3t'").value();
  EXPECT_THAT(imported.text, Not(testing::ContainsRegex("YW5u|s3cr3t")));
  EXPECT_EQ(imported.secrets.size(), 2U);
}

TEST(CurlCommand, LogsInWithTheUserOfItsUrl) {
  const ImportedSteps in_url = import_recording("curl http://ann:hunter%32@shop/").value();
  EXPECT_THAT(in_url.text, Not(HasSubstr("hunter")));
  EXPECT_EQ(in_url.secrets, import_recording("curl http://shop/ -u ann:hunter2").value().secrets);
}

TEST(CurlCommand, IsRefusedIfItWouldDoSomethingElse) {
  const std::map<std::string, std::string> mistakes{{"curl http://shop/ -H \"Token: $TOKEN\"", "variable"},
                                                    {"curl http://shop/ -d @/etc/shadow", "from a file"},
                                                    {"curl http://shop/ --proxy x", "--proxy"},
                                                    {"curl 'http://shop/", "not closed"},
                                                    {"curl http://shop/; rm x", "another command"},
                                                    {"curl -s", "no HTTP URL"}};
  for (const auto& [command, cause] : mistakes)
    EXPECT_THAT(import_recording(command).error().message, HasSubstr(cause));
}

}  // namespace
}  // namespace zq
