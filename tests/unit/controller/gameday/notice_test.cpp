#include "controller/gameday/notice.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <stdlib.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <mutex>

#include "agent/base/json.h"
#include "agent/os/file.h"
#include "agent/os/proc.h"
#include "controller/run/notices/fault_receiver.h"
#include "tests/support/harness.h"
#include "tests/support/zonequake.h"

namespace zq {
namespace {

using namespace std::chrono_literals;
using query_test::Server;
using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

// A request's head and its body, whose length is in the head.
struct Request {
  std::string head, body;
};
Request read_request(int connection) {
  Request request{.head = query_test::read_head(connection), .body = {}};
  const std::size_t end = request.head.find("\r\n\r\n") + 4;
  request.body = request.head.substr(end);
  request.head.resize(end);
  const std::string key = "Content-Length: ";
  const std::size_t length = std::stoul(request.head.substr(request.head.find(key) + key.size()));
  while (request.body.size() < length) {
    std::string part(length - request.body.size(), '\0');
    const ssize_t got = ::read(connection, part.data(), part.size());
    if (got <= 0) break;
    request.body.append(part, 0, static_cast<std::size_t>(got));
  }
  return request;
}
std::string header(const Request& request, const std::string& name) {
  const std::size_t begin = request.head.find(name + ": ");
  if (begin == std::string::npos) return "";
  const std::size_t value = begin + name.size() + 2;
  return request.head.substr(value, request.head.find("\r\n", value) - value);
}

class Notices : public testing::Test {
 protected:
  // Answers with these statuses, one after the other and the last for ever.
  Server receiver(std::vector<int> statuses, const std::string& body = "") {
    return Server::tcp([this, body, statuses = std::move(statuses)](int connection) {
      const Request request = read_request(connection);
      std::size_t number = 0;
      {
        const std::lock_guard lock(mutex_);
        number = requests_.size();
        requests_.push_back(request);
      }
      const int status = statuses.at(std::min(number, statuses.size() - 1));
      query_test::write_all(
          connection,
          fmt::format("HTTP/1.1 {} X\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{}", status, body.size(), body));
    });
  }
  std::string file(const std::string& name, const std::string& text) const {
    const std::string path = folder_.path() / name;
    std::ofstream(path) << text;
    std::filesystem::permissions(path, std::filesystem::perms(0700));
    return path;
  }
  std::string text_of(const std::string& name) const { return read_file(folder_.path() / name).value_or(""); }
  NoticeSpec& add() {
    day_.notices.emplace_back().position.file = day_.path;
    return day_.notices.back();
  }
  std::vector<Request> requests() {
    const std::lock_guard lock(mutex_);
    return requests_;
  }

  const query_test::TempDir folder_;
  GameDay day_ = [this] {
    GameDay day;
    day.title = "Quarterly";
    day.path = folder_.path() / "quarterly.toml";
    day.owners = {"sre@example.com"};
    return day;
  }();
  const Outcome outcome_{.headline = "Quarterly: 4 passed, 1 failed",
                         .lines = {"completed on prod", "Refuted: a new leader: 52 s", "zonequake show 7"},
                         .details = {{"end", "completed"}}};

 private:
  std::mutex mutex_;
  std::vector<Request> requests_;
};

TEST_F(Notices, WebhooksGetJsonThatTheySeeIsOurs) {
  const Server server = receiver({204});
  NoticeSpec& notice = add();
  notice.webhook = server.url("/hook");
  notice.secret = "file:" + file("key", "the key\n");
  EXPECT_THAT(send_notices(day_, outcome_), IsEmpty());
  ASSERT_EQ(requests().size(), 1U);
  const Request request = requests().front();
  EXPECT_THAT(request.head, testing::StartsWith("POST /hook "));
  EXPECT_EQ(header(request, "Content-Type"), "application/json");
  const nlohmann::json message = parse_json(request.body);
  ASSERT_TRUE(message.is_object());
  EXPECT_EQ(message.at("gameday"), "Quarterly");
  EXPECT_EQ(message.at("headline"), outcome_.headline);
  EXPECT_EQ(message.at("lines"), outcome_.lines);
  EXPECT_EQ(message.at("details"), outcome_.details);
  EXPECT_EQ(message.at("text"),
            "Quarterly: 4 passed, 1 failed\ncompleted on prod\nRefuted: a new leader: 52 s\nzonequake show 7\n");

  // docs/game-days.md gives this script to receivers of webhooks.
  const std::string check =
      file("check.py",
           "import hashlib, hmac, sys\n"
           "key, signature, body = sys.argv[1].encode(), sys.argv[2], open(sys.argv[3], 'rb').read()\n"
           "parts = dict(part.split('=') for part in signature.split(','))\n"
           "wanted = hmac.new(key, parts['t'].encode() + b'.' + body, hashlib.sha256).hexdigest()\n"
           "sys.exit(0 if hmac.compare_digest(wanted, parts['v1']) else 1)\n");
  const std::string signature = header(request, "Zonequake-Signature"), body = file("body", request.body);
  EXPECT_EQ(e2e::run_to_end({"/usr/bin/python3", check, "the key", signature, body}, 60s).exit_code, 0);
  EXPECT_EQ(e2e::run_to_end({"/usr/bin/python3", check, "another", signature, body}, 60s).exit_code, 1);
}

// The expected value is that of: printf 1798794000.body | openssl dgst -sha256 -hmac key
TEST(NoticeSignature, IsAnHmacOfTimeAndBody) {
  EXPECT_EQ(notice_signature("key", std::chrono::sys_seconds(1798794000s), "body"),
            "t=1798794000,v1=af042c41955cadef41f498ce86335cff33ecd5af68b1ccac1a42f8e65a0c2e53");
}

TEST_F(Notices, SlackGetsOnlyTextWithoutMarkup) {
  const Server server = receiver({200}, "ok");
  add().slack = "file:" + file("url", server.url("/services/T0"));
  add().grafana = server.url("");  // gets no results
  EXPECT_THAT(send_notices(day_, {"<!channel> & all", {"line"}, {}}), IsEmpty());
  ASSERT_EQ(requests().size(), 1U);
  EXPECT_EQ(requests()[0].body, R"({"text":"&lt;!channel&gt; &amp; all\nline\n"})");
}

// Debian has no Grafana. These are the requests of its "Annotations HTTP API".
TEST_F(Notices, GrafanaGetsItsDocumentedRequests) {
  const Server server = receiver({200}, R"({"message": "Annotation added", "id": 17})");
  NoticeSpec& notice = add();
  notice.grafana = server.url("");
  notice.access.auth = "bearer";
  notice.access.credentials = "file:" + file("token", "glsa_1234\n");
  FaultReceiver grafana(notice);
  FaultUpdate update{.from = 1798794000s, .until = 1798794060s, .title = "kill", .tags = {"zonequake"}};
  using enum FaultUpdate::State;
  for (const auto state : {kStarted, kInForce, kAborted}) {
    update.state = state;
    EXPECT_TRUE(grafana.deliver(update, mono_now() + 60s));
    update.until = 1798794012s;
  }
  const std::vector<Request> got = requests();
  ASSERT_EQ(got.size(), 2U);
  EXPECT_THAT(got[0].head, testing::StartsWith("POST /api/annotations "));
  EXPECT_EQ(got[0].body, R"({"tags":["zonequake"],"text":"kill","time":1798794000000,"timeEnd":1798794060000})");
  EXPECT_THAT(got[1].head, testing::StartsWith("PATCH /api/annotations/17 "));
  EXPECT_EQ(parse_json(got[1].body).at("timeEnd"), 1798794012000);
  for (const Request& request : got) {
    EXPECT_EQ(header(request, "Authorization"), "Bearer glsa_1234");
    EXPECT_EQ(header(request, "Content-Type"), "application/json");
  }
}

TEST_F(Notices, ALoginPageIsNoAnnotationAndNoSilence) {
  const Server server = receiver({200}, "<html>");
  add().grafana = server.url("");
  add().alertmanager = server.url("");
  for (const NoticeSpec& notice : day_.notices) {
    EXPECT_FALSE(FaultReceiver(notice).deliver({.until = Nanos{wall_now_ns()} + 1h}, mono_now() + 60s));
  }
}

TEST_F(Notices, WebhooksAreTriedAgainWhereThatHelps) {
  const Server busy = receiver({503, 200});
  add().webhook = busy.url("/hook");
  EXPECT_THAT(send_notices(day_, outcome_), IsEmpty());
  ASSERT_EQ(requests().size(), 2U);
  EXPECT_EQ(requests()[0].body,
            requests()[1].body);  // with the same id, by which a receiver knows it
}

TEST_F(Notices, WebhooksThatSayNoAreNotRequestedAgain) {
  const Server server = receiver({403});
  NoticeSpec& notice = add();
  notice.webhook = "file:" + file("url", server.url("/T0/secret-path"));
  const auto problems = send_notices(day_, outcome_);
  ASSERT_EQ(problems.size(), 1U);
  EXPECT_THAT(problems[0], AllOf(HasSubstr(notice.webhook), HasSubstr("status 403"), Not(HasSubstr("secret-path"))));
  EXPECT_EQ(requests().size(), 1U);
}

TEST_F(Notices, AreNotSentWithoutTheirKey) {
  const Server server = receiver({200});
  NoticeSpec& notice = add();
  notice.webhook = server.url("/hook");
  notice.secret = "file:" + (folder_.path() / "missing").string();
  EXPECT_THAT(send_notices(day_, outcome_), ElementsAre(HasSubstr("missing")));
  EXPECT_THAT(requests(), IsEmpty());
}

// Missing programs and keys must be found before the game day, not when it is over.
TEST_F(Notices, AreCheckedBeforehand) {
  add().command = {"./notify"};
  add().command = {"no-such-program", "--loud"};
  add().command = {"./letter"};
  add().webhook = "https://chat.example/hook";
  day_.notices[3].secret = "file:" + (folder_.path() / "key").string();
  for (std::uint32_t i = 0; i < day_.notices.size(); ++i)
    day_.notices[i].position = {.file = day_.path, .line = 10 + i, .column = 1};
  std::ofstream(folder_.path() / "letter") << "no program";
  for (const bool now : {false, true}) {
    const Status missing = check_notices(day_, now);
    ASSERT_FALSE(missing);
    EXPECT_EQ(missing.error().code, ErrorCode::kInput);
    EXPECT_THAT(missing.error().message, AllOf(HasSubstr("quarterly.toml:10:1: "), HasSubstr("quarterly.toml:11:1: "),
                                               HasSubstr("quarterly.toml:12:1: "), HasSubstr("quarterly.toml:13:1: ")));
  }
  file("notify", "#!/bin/sh\n");
  file("letter", "#!/bin/sh\n");
  file("key", "the key\n");
  day_.notices[1].command = {"true"};
  for (const bool now : {false, true}) {
    const Status there = check_notices(day_, now);
    EXPECT_TRUE(there) << there.error().message;
  }
}

// The variables of a start by systemd are missing where the game day is planned.
TEST_F(Notices, NeedTheirVariablesOnlyWhenTheyAreSent) {
  add().webhook = "https://chat.example/hook";
  day_.notices[0].secret = "env:ZQ_NO_SUCH_VARIABLE";
  EXPECT_TRUE(check_notices(day_, false));
  EXPECT_FALSE(check_notices(day_, true));
}

TEST_F(Notices, WebhooksMustReferToAUrl) {
  add().webhook = "file:" + file("url", "chat.example/T0/path");
  const Status checked = check_notices(day_, true);
  ASSERT_FALSE(checked);
  EXPECT_THAT(checked.error().message, Not(HasSubstr("T0/path")));
}

TEST_F(Notices, CommandsGetSecretsByReferenceAndCannotPrintThem) {
  file("notify", "#!/bin/sh\necho \"refused $1.\" >&2\nexit 3\n");
  add().command = {"./notify", "file:" + file("key", "swordfish\n")};
  EXPECT_THAT(send_notices(day_, outcome_), ElementsAre(HasSubstr("refused [redacted].")));
}

TEST_F(Notices, CommandsGetTheSameJson) {
  file("notify",
       "#!/bin/sh\necho \"$@\" >" + folder_.path().string() + "/words\ncat >" + folder_.path().string() + "/input\n");
  add().command = {"./notify", "--to", "on call"};
  EXPECT_THAT(send_notices(day_, outcome_), IsEmpty());
  EXPECT_EQ(text_of("words"), "--to on call\n");
  const nlohmann::json message = parse_json(text_of("input"));
  ASSERT_TRUE(message.is_object());
  EXPECT_EQ(message.at("details"), outcome_.details);
}

// Messages must not have the shell's own unhelpful text.
TEST_F(Notices, CommandsThatCannotRunAreNamed) {
  file("notify", "#!/no/such/shell\n");
  add().command = {"./notify"};
  add().command = {"./none"};
  EXPECT_THAT(send_notices(day_, outcome_),
              testing::Each(AllOf(HasSubstr("./no"), Not(HasSubstr("/proc/")), Not(HasSubstr("setsid")))));
}

TEST_F(Notices, CommandsThatFailSayWhy) {
  file("notify", "#!/bin/sh\necho first >&2\necho 'refused: token=hunter2' >&2\nexit 3\n");
  add().command = {"./notify"};
  EXPECT_THAT(send_notices(day_, outcome_),
              ElementsAre(AllOf(HasSubstr("./notify"), HasSubstr("refused"), Not(HasSubstr("hunter2")))));
}

// The first receiver answers when the second has been notified.
TEST_F(Notices, TheSlowDoNotKeepTheOthersWaiting) {
  const std::filesystem::path reported = folder_.path() / "notified";
  const Server slow = Server::tcp([&](int connection) {
    read_request(connection);
    if (!e2e::eventually(50s, [&] { return std::filesystem::exists(reported); })) return;
    query_test::write_all(connection, "HTTP/1.1 204 X\r\nConnection: close\r\n\r\n");
  });
  file("notify", "#!/bin/sh\ntouch " + reported.string() + "\n");
  add().webhook = slow.url("/hook");
  add().command = {"./notify"};
  EXPECT_THAT(send_notices(day_, outcome_), IsEmpty());
}

TEST_F(Notices, CommandsThatHangAreKilled) {
  const std::string program = file("hang", "#!/bin/sh\nsleep 1000\n");
  add().command = {program};
  EXPECT_THAT(send_notices(day_, outcome_, 3s), ElementsAre(HasSubstr("did not end in time")));
  const auto hangs = [&](int process) {
    return read_file(fmt::format("/proc/{}/cmdline", process)).value_or("").find(program) != std::string::npos;
  };
  EXPECT_TRUE(e2e::eventually(20s, [&] { return std::ranges::none_of(list_processes(), hangs); }));
}

TEST_F(Notices, MailGoesThroughSendmail) {
  file("sendmail",
       "#!/bin/sh\necho \"$@\" >" + folder_.path().string() + "/words\ncat >" + folder_.path().string() + "/mail\n");
  const std::string before = std::getenv("PATH");
  add().mail = "sre@example.com";
  const bool is_there = std::filesystem::exists("/usr/sbin/sendmail") || std::filesystem::exists("/usr/lib/sendmail");
  EXPECT_EQ(check_notices(day_, true).has_value(), is_there);
  ::setenv("PATH", (folder_.path().string() + ":" + before).c_str(), 1);
  EXPECT_TRUE(check_notices(day_, true));
  Outcome outcome = outcome_;
  outcome.headline = "Zürich: 4 passed\nBcc: mallory@example.com";
  const auto problems = send_notices(day_, outcome);
  ::setenv("PATH", before.c_str(), 1);
  EXPECT_THAT(problems, IsEmpty());
  EXPECT_EQ(text_of("words"), "-i -t\n");
  const std::string mail = text_of("mail");
  EXPECT_THAT(mail, testing::StartsWith("To: sre@example.com\nSubject: =?UTF-8?B?"));
  EXPECT_THAT(mail, Not(HasSubstr("\nBcc")));
  EXPECT_THAT(mail, testing::EndsWith("\n\ncompleted on prod\nRefuted: a new leader: 52 s\nzonequake show 7\n"));
}

}  // namespace
}  // namespace zq
