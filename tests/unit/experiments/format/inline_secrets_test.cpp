// Tests that files with inline secrets are refused, and that other files and stored texts are not.
#include "experiments/format/inline_secrets.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <random>

#include "agent/toml/toml_document.h"
#include "controller/systems/files.h"
#include "experiments/format/file_secrets.h"
#include "experiments/format/gameday/gameday_parse.h"

namespace zq {
namespace {

using testing::HasSubstr;

// Returns why a file with that text is refused, or an empty string.
std::string refusal_of_text(const std::string& text) {
  const std::string path = fmt::format("{}zq-inline-secret-{}.toml", testing::TempDir(), ::getpid());
  std::ofstream(path) << text;
  EXPECT_TRUE(parse_toml(text, path)) << text;
  const auto read = read_file_without_secrets(path);
  std::filesystem::remove(path);
  return read ? "" : read.error().message;
}

TEST(InlineSecrets, AreFoundWhereverACredentialCanStand) {
  constexpr std::string_view kLetters = "abcdefghjkmnpqrstuvwxyzABCDEFGHJKLMNPQRSTUVWXYZ23456789";
  std::mt19937 random(20261222);
  for (const std::string_view place : {
           R"(password = "%")",
           R"(db_password='%')",
           R"("api_key" = "%")",
           "secret = \"\"\"\n%\n\"\"\"",
           R"(webhook = "%")",
           R"(options = { api_token = "%", debug = true })",
           R"(env = { PGPASSWORD = "%" })",
           R"(env={URL='http://h',PW='%'})",
           R"(env = { SSHPASS = "%" })",
           R"(headers = { Authorization = "Bearer %" })",
           R"(headers = { X-Api-Key = "%" })",
           R"(body = '{"password": "%"}')",
           R"(body = "{\"password\":\"%\"}")",
           R"(run = ["ipmitool", "-P", "%"])",
           R"(run = ["power", "-U", "a", "-P", "%"])",
           R"(run = ["/usr/bin/mysqladmin", "-p%", "shutdown"])",
           R"(run = ["snmpset", "-A", "env:A", "-X", "%"])",
           "run = [\n  \"power\",\n  \"--password\",\n  \"%\",\n]",
           R"(run = ["power", "--token=%"])",
           R"(run = ["curl", "-u", "admin:%"])",
           R"(run = ["curl", "--user=admin:%"])",
           R"(run = ["curl", "-H", "Authorization: Bearer %"])",
           R"(run = ["sh", "-c", "ipmi -U a -P '%' on"])",
           R"(run = ["sh", "-c", "power --password=\"%\" on"])",
           R"(run = ["sh", "-c", "TOKEN=% power on"])",
           R"(endpoint = "http://admin:%@10.66.1.1:80/x")",
           R"(endpoint = "https://%@h")",
           R"(http = 'https://h/health?x=1&access_token=%&y=2')",
           R"(# password: %)",
           R"(# credentials = "%")",
       }) {
    for (int round = 0; round < 50; ++round) {
      std::string secret;
      while (secret.size() < 12) secret += kLetters[random() % kLetters.size()];
      std::string text = "name = \"c\"\n" + std::string(place) + "\nlast = 1\n";
      text.replace(text.find('%'), 1, secret);
      const std::vector<InlineSecret> found = find_inline_secrets(text);
      ASSERT_EQ(found.size(), 1U) << text;
      ASSERT_EQ(found[0].value, secret) << text;
      ASSERT_THAT(refusal_of_text(text), HasSubstr("inline secret")) << text;
    }
  }
}

TEST(InlineSecrets, AreNotReferencesVariablesOrOtherSettings) {
  for (const char* text : {
           R"(credentials = "file:/etc/zonequake/dcos-token")",
           R"(env = { IPMI_PASSWORD = "file:/etc/x/{name}", TOKEN = 'env:TOKEN' })",
           R"(run = ["ipmi", "-P", "env:IPMI", "--token=file:/etc/x", "-u", "env:LOGIN"])",
           R"(run = ["sh", "-c", "curl -u admin:$PW -H \"Authorization: Bearer $TOKEN\""])",
           R"x(run = ["sh", "-c", "TOKEN=$(cat /x) power http://u:$PW@h"])x",
           R"(run = ["sshpass", "-p", "env:PW", "ssh", "-p", "22", "b1"])",
           R"(run = ["psql", "-U", "postgres", "-p", "5432", "--no-password", "-l"])",
           R"(run = ["docker", "exec", "-u", "1000:1000", "-w", "/srv", "web"])",
           R"(run = ["./orders", "--password-file", "/etc/x", "--ask-pass"])",
           "run = [\"mysql\"]\nundo = [\"mkdir\", \"-p\", \"x\"]",
           R"(tcp = "auth-token:8080")",
           R"(bounds = { token = "3s" })",
           R"(always = "token == 3")",
           R"(title = "the password is elsewhere")",
           R"(failed to call webhook: Post "https://policy.svc/?timeout=10s": EOF)",
           "# It needs credentials: see the wiki.\n# These must pass:\n# all",
           "password_file = \"/etc/x\"\ntokens = 3\npassword =",
       }) {
    for (const InlineSecret& found : find_inline_secrets(text)) ADD_FAILURE() << found.value << " in " << text;
  }
}

TEST(InlineSecrets, AreFoundInParsedValues) {
  for (const char* const text : {
           R"(password   =   "sunshine")",
           R"(password = 483920)",
           R"x(body = '{"query":"mutation($a: ID){login(password: \"$unshine\"){token}}"}')x",
           R"("pass\u0077ord" = "x")",
           R"(http = "http:\u002f/a:sunshine@h")",
           R"x(http = "http://h/o(Key='17')?access_token=sunshine")x",
           R"(form = { title = "token=sunshine" })",
           R"(json = '{password: "sunshine"}')",
           R"(title = "It logs in with password: Xq81LmZp")",
           "run = [\"power\", \"--password\", # the usual one\n  \"open sesame\"]",
           R"(# password = "sunshine")",
           R"(a = """x"""" # token=Xq81LmZp)",
       })
    EXPECT_THAT(refusal_of_text(text), HasSubstr("inline secret")) << text;
}

TEST(InlineSecrets, AreNotInOrdinaryFiles) {
  for (const char* const text : {
           "headers = { Authorization = 'Bearer {token}' }\n[keep]\ntoken   = '.body.token'\nproduct = '.body.a'",
           R"x(keep = { token = "(.body.token | tostring)", password = 'first(.body[])' })x",
           "contains = \"Password:\"\nhttp = \"http://h/\"",
           "contains = '\"token\":'\nhttp = \"http://h/\"",
           R"(contains = '"password":"required"')",
           R"(title = "Session cookie: Redis is slow")",
           R"(title = "Session cookie: redis1 is slow")",
           R"(hypothesis = "Login survives, with or without --password flags")",
           R"(headers = { Cookie = "session={sid}", Authorization = "Token {t}" })",
           R"(form = { password = "Passw0rd-{unique}" })",
           R"x(body = '{"query":"mutation($password: String!){login(password: $password){token}}"}')x",
           R"(headers = { X-CSRF-Token = "fetch" })",
           R"(body = '{"token": "{token}", "remember_password": true, "credentials": {"pw": null}}')",
           R"x(json = '{password: $key, token: .values.token, cookie: "\($a)"}')x",
           R"(expect = '.body.token != null and .body.secret == "none"')",
           R"(http = "http://h/?page_token=0&token={token}")",
           R"(run = ["sshpass", "-p", "env:PW", "ssh", "-p", "22", "--ask-pass"])",
           R"(run = ["sh", "-c", "curl -u admin:$PW -H \"Authorization: Bearer $TOKEN\""])",
           "use_token = true\nbounds = { token = '3s' }\npassword = ''",
           "# Token: see https://wiki/\n# token = \".body.token\"\n# as in postgres://USER:PASSWORD@HOST",
           "# token: https://wiki/tokens\n# Password: <yours>\n# Cookie: Redis",
       })
    EXPECT_EQ(refusal_of_text(text), "") << text;
}

TEST(InlineSecrets, MakeEachKindOfFileUnreadableWithoutBeingQuoted) {
  const std::string path = testing::TempDir() + "zq-inline-secret.toml";
  std::ofstream(path) << "title = \"x\"\nhttp = \"http://a:hunter2@h\"\n# token = hunter2\n";
  for (const Error& error : {load_cluster(path).error(), load_experiment(path).error(), read_game_day(path).error()}) {
    EXPECT_EQ(error.code, ErrorCode::kInput);
    EXPECT_THAT(error.message, HasSubstr(path + ":2:18: cannot use an inline secret"));
    EXPECT_THAT(error.message, HasSubstr(path + ":3:11: cannot use an inline secret"));
    EXPECT_THAT(error.message, testing::Not(HasSubstr("hunter2")));
  }
  std::filesystem::remove(path);
}

TEST(InlineSecrets, SignaturesOfUrlsAreMaskedButNotRefused) {
  for (const std::string name : {"sig", "key", "Signature", "X-Amz-Signature", "subscription-key", "_xsrf"}) {
    const std::string url = "http://h/?" + name, logged = "GET /?a=1&" + name;
    EXPECT_TRUE(find_inline_secrets(url + "=x").empty());
    EXPECT_EQ(redact_inline(url + "=x&a=1", /*only_urls=*/true), url + "=[redacted]&a=1");
    for (const std::string quote : {"", "'", "\""}) {
      const std::string odata = fmt::format("{}http://h/o(Key='17')?v=1&{}=", quote, name);
      EXPECT_EQ(redact_inline(odata + "x'y" + quote, /*only_urls=*/true), odata + "[redacted]" + quote);
    }
    EXPECT_EQ(redact_inline(logged + "=x 200", /*only_urls=*/false), logged + "=[redacted] 200");
  }
  for (const char* const plain : {"http://h/?monkey=1&key={name}", "sig=9 key=x"})
    EXPECT_EQ(redact_inline(plain, /*only_urls=*/false), plain);
}

TEST(InlineSecrets, AreInNoShippedFile) {
  std::size_t files = 0;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(ZQ_SOURCE_DIR "/experiments")) {
    // Recipes and system files are not stored with results.
    const auto folder = entry.path().parent_path().filename();
    if (entry.path().extension() != ".toml" || folder == "recipes" || folder == "systems") continue;
    const auto text = read_file_without_secrets(entry.path());
    EXPECT_TRUE(text) << text.error().message;
    ++files;
  }
  EXPECT_GT(files, 50U);
}

// Earlier versions stored such texts, and runs are judged again by them.
TEST(InlineSecrets, DoNotMakeStoredTextsUnreadable) {
  const auto shipped = read_file_without_secrets(ZQ_SOURCE_DIR "/experiments/clusters/bare-3x2.toml");
  const auto cluster = parse_cluster_offline(shipped.value() + R"(
[[hook]]
name = "power"
run = ["ipmitool", "-P", "[redacted]", "--token=[redacted]", "--proxy-user", "a:missed"]
env = { IPMI_PASSWORD = "[redacted]" }
[[signal]]
name = "shop"
http = "http://admin:[redacted]@10.0.0.1/health?token=[redacted]"
headers = { Authorization = "[redacted]" }
)",
                                             "cluster.toml");
  EXPECT_TRUE(cluster) << cluster.error().message;
}

}  // namespace
}  // namespace zq
