#include "controller/run/notices/receiver.h"

#include <fmt/ranges.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <filesystem>

#include "agent/base/base64.h"
#include "agent/base/json.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/query/dispatch.h"
#include "controller/run/clock.h"
#include "controller/run/signals/access.h"
#include "controller/run/tool.h"
#include "controller/site/spawn.h"
#include "experiments/format/cluster/secret_reference.h"
#include "results/store/redact.h"

namespace zq {
namespace {

constexpr Nanos kFirstPause = std::chrono::seconds(1);
constexpr Nanos kOneAttempt = std::chrono::seconds(15);

// Returns whether an HTTP status is transient, so that a retry may succeed (RFC 9110, RFC 6585).
bool is_transient(int status) { return status >= 500 || status == 408 || status == 425 || status == 429; }

// Names a receiver for messages.
std::string receiver_name(const NoticeSpec& notice) {
  if (!notice.webhook.empty()) return "the webhook " + notice.webhook;
  if (!notice.slack.empty()) return "the Slack webhook " + notice.slack;
  if (!notice.grafana.empty()) return "Grafana at " + notice.grafana;
  if (!notice.alertmanager.empty()) return "Alertmanager at " + notice.alertmanager;
  return notice.mail.empty() ? "the command " + notice.command.front() : notice.mail;
}

// Slack reads "<!channel>" and "<URL|text>" as markup, and decodes only these three entities.
std::string slack_text(std::string text) {
  replace_all(text, "&", "&amp;");
  replace_all(text, "<", "&lt;");
  replace_all(text, ">", "&gt;");
  return text;
}

// Encodes text for a mail header according to RFC 2047, which limits each encoded part to 75 characters.
std::string mail_text(std::string text) {
  constexpr std::size_t kPart = 45;  // bytes; 60 characters in Base64
  std::ranges::replace_if(text, [](unsigned char letter) { return letter < ' '; }, ' ');
  if (std::ranges::all_of(text, [](unsigned char letter) { return letter < 0x7f; })) return text;
  std::string encoded;
  while (!text.empty()) {
    std::size_t size = std::min(text.size(), kPart);
    // Do not split a UTF-8 sequence, which has at most four bytes.
    for (int back = 0; back < 3 && size < text.size() && continues_code_point(text[size]); ++back) --size;
    encoded += (encoded.empty() ? "=?UTF-8?B?" : "\n =?UTF-8?B?") + to_base64(text.substr(0, size)) + "?=";
    text.erase(0, size);
  }
  return encoded;
}

bool is_program(const std::filesystem::path& file) {
  using std::filesystem::perms;
  std::error_code error;
  const auto status = std::filesystem::status(file, error);
  return std::filesystem::is_regular_file(status) &&
         (status.permissions() & (perms::owner_exec | perms::group_exec | perms::others_exec)) != perms::none;
}

// Returns the argv of a command or mail notification. The program reads the message from standard input.
Result<std::vector<std::string>> argv_of(const NoticeSpec& notice) {
  if (!notice.mail.empty()) {
    // sendmail is often not on an unprivileged user's PATH.
    for (const char* const folder : {"", "/usr/sbin", "/usr/lib"}) {
      const auto sendmail = testbed::find_program("sendmail", folder);
      // Run sendmail in its own process session (setsid), because it may deliver the mail in the background.
      if (sendmail) return std::vector<std::string>{"setsid", "-w", *sendmail, "-i", "-t"};
    }
    return fail(ErrorCode::kInput, "this machine has no sendmail");
  }
  std::vector<std::string> argv = notice.command;
  std::string& program = argv.front();
  const bool on_path = program.find('/') == std::string::npos;
  if (!on_path) program = (std::filesystem::absolute(notice.position.file).parent_path() / program).lexically_normal();
  if (on_path ? testbed::find_program(program, "").has_value() : is_program(program)) return argv;
  return fail(ErrorCode::kInput, "there is no program {}", program);
}

Result<Secrets> read_secrets(const NoticeSpec& notice) {
  Secrets secrets;
  ZQ_RETURN_IF_ERROR(secrets.read(secret_settings(notice)));
  const std::string url = secrets.put_into(notice.slack.empty() ? notice.webhook : notice.slack);
  if (url.empty() || !parse_http_url(url).host.empty()) return secrets;
  return fail(ErrorCode::kInput, "the webhook secret is not a URL like https://chat.example/hook");
}

std::string mail_to(const std::string& address, const nlohmann::json& message) {
  return fmt::format(
      "To: {}\nSubject: {}\nAuto-Submitted: auto-generated\nMIME-Version: 1.0\n"
      "Content-Type: text/plain; charset=UTF-8\nContent-Transfer-Encoding: 8bit\n\n{}\n",
      mail_text(address), mail_text(message.at("headline")),
      fmt::join(message.at("lines").get<std::vector<std::string>>(), "\n"));
}

}  // namespace

Status check_notice(const NoticeSpec& notice, bool now) {
  if (!notice.command.empty() || !notice.mail.empty()) ZQ_RETURN_IF_ERROR(argv_of(notice));
  if (now) {
    ZQ_RETURN_IF_ERROR(read_secrets(notice));
    ZQ_RETURN_IF_ERROR(resolve_access(notice));
    return {};
  }
  // Check only that the files exist, because the caller may lack the sender's permissions and environment.
  constexpr std::string_view kFile = "file:";
  for (const std::string& setting : secret_settings(notice)) {
    const std::string_view reference = secret_reference_in(setting);
    if (!reference.starts_with(kFile)) continue;
    const std::string_view file = reference.substr(kFile.size());
    std::error_code error;
    if (std::filesystem::status(file, error).type() == std::filesystem::file_type::not_found)
      return fail(ErrorCode::kInput, "there is no file {}", file);
  }
  return {};
}

std::string notice_signature(std::string_view key, std::chrono::sys_seconds at, std::string_view body) {
  const auto time = at.time_since_epoch().count();
  const std::string text = fmt::format("{}.{}", time, body);
  std::array<std::uint8_t, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), reinterpret_cast<const unsigned char*>(text.data()),
       text.size(), digest.data(), &size);
  return fmt::format("t={},v1={:02x}", time, fmt::join(digest.begin(), digest.begin() + size, ""));
}

std::string cannot_notify(const NoticeSpec& notice, std::string_view cause) {
  return fmt::format("cannot notify {}: {}", receiver_name(notice), cause);
}

nlohmann::json notice_message(nlohmann::json fields, const Outcome& outcome) {
  fields["at"] = format_wall(real_clock.wall_ns());
  fields["headline"] = outcome.headline;
  fields["lines"] = outcome.lines;
  fields["details"] = outcome.details;
  fields["text"] = fmt::format("{}\n{}\n", outcome.headline, fmt::join(outcome.lines, "\n"));
  fields["id"] = fmt::format("{:016x}", short_hash(json_line(fields)));
  return fields;
}

Status send_message(const NoticeSpec& notice, const nlohmann::json& message, MonoTime deadline) {
  if (!notice.webhook.empty()) {
    ZQ_RETURN_IF_ERROR(call_receiver(notice, "POST", notice.webhook, message, deadline));
  } else if (!notice.slack.empty()) {
    const nlohmann::json body{{"text", slack_text(message.at("text"))}};
    ZQ_RETURN_IF_ERROR(call_receiver(notice, "POST", notice.slack, body, deadline));
  } else {
    ZQ_TRY(const Secrets secrets, read_secrets(notice));
    ZQ_TRY(std::vector<std::string> argv, argv_of(notice));
    for (std::string& argument : argv) argument = secrets.put_into(argument);
    ZQ_RETURN_IF_ERROR(run_tool(argv, deadline - real_clock.now(),
                                notice.mail.empty() ? json_line(message) : mail_to(notice.mail, message)));
  }
  return {};
}

Result<nlohmann::json> call_receiver(const NoticeSpec& notice, const std::string& method, const std::string& url,
                                     const nlohmann::json& body, MonoTime deadline) {
  ZQ_TRY(const Secrets secrets, read_secrets(notice));
  ZQ_TRY(const Access access, resolve_access(notice));
  zonequake::Query query;
  zonequake::HttpQuery& request = *query.mutable_http();
  request.set_url(secrets.put_into(url));
  request.set_method(method);
  if (!body.is_null()) request.set_body(json_line(body));
  (*request.mutable_headers())["User-Agent"] = "zonequake/" ZQ_VERSION;
  access.attach(request);
  for (Nanos pause = kFirstPause;; pause *= 2) {
    if (!notice.secret.empty()) {
      const std::chrono::sys_seconds now(std::chrono::floor<std::chrono::seconds>(Nanos{real_clock.wall_ns()}));
      (*request.mutable_headers())["Zonequake-Signature"] =
          notice_signature(secrets.put_into(notice.secret), now, request.body());
    }
    const QueryResult answer = attempt_until(query, std::min<MonoTime>(deadline, real_clock.now() + kOneAttempt));
    const bool answered = answer.outcome == zonequake::Observation::ANSWER;
    if (answered && answer.status >= 200 && answer.status < 300) return parse_json(answer.body);
    const bool again = (!answered || is_transient(answer.status)) && real_clock.now() + pause < deadline;
    if (!again) {
      return fail(
          ErrorCode::kUnavailable, "{}",
          answered ? fmt::format("the server responded with status {}", answer.status) : redact_line(answer.error));
    }
    real_clock.sleep_for(pause);
  }
}

}  // namespace zq
