#include "experiments/format/cluster/notice_parse.h"

#include "agent/base/url.h"
#include "experiments/format/cluster/cluster_parts.h"
#include "experiments/format/cluster/secret_reference.h"

namespace zq {
namespace {

std::string read_secret_url(TomlTable& table, std::string_view key) {
  const auto url = table.string(key);
  if (!url) return "";
  if (!is_secret_reference(url->value)) {
    table.report().add(url->position, "'{}' must refer to the URL, like \"file:/etc/zonequake/hook.url\"", key);
  }
  return url->value;
}

std::string read_base_url(TomlTable& table, std::string_view key) {
  const auto url = table.string(key);
  if (!url) return "";
  if (parse_http_url(url->value).host.empty()) {
    table.report().add(url->position, "'{0}' is not a URL; expected one like https://{0}.example", key);
  }
  return url->value.substr(0, url->value.find_last_not_of('/') + 1);
}

void read_signing_key(TomlTable& table, NoticeSpec& notice) {
  const auto secret = table.string("secret");
  if (!secret) return;
  notice.secret = secret->value;
  if (!is_secret_reference(secret->value)) {
    table.report().add(secret->position,
                       "'secret' must refer to the signing key, like \"file:/etc/zonequake/hook.key\" "
                       "or \"env:HOOK_KEY\"; inline secrets are not allowed");
  } else if (!table.has("webhook")) {
    table.report().add(secret->position, "'secret' requires a 'webhook', whose requests it signs");
  }
}

void read_silence(TomlTable& table, NoticeSpec& notice) {
  if (auto labels = table.table("silence")) {
    for (const auto& [name, value] : labels->named_strings()) notice.silence[name.value] = value.value;
  }
  if (notice.silence.empty()) {
    table.add_missing("silence", "the labels of the alerts to silence, like { cluster = \"prod\" }");
  }
  if (const auto grace = table.duration("grace")) notice.grace = *grace;
}

void require_one_receiver(TomlTable& table) {
  std::vector<const char*> ways;
  for (const char* const way : {"webhook", "slack", "command", "mail", "grafana", "alertmanager"}) {
    if (table.has(way)) ways.push_back(way);
  }
  if (ways.empty()) {
    table.report().add(table.position(),
                       "{} has no recipient; expected webhook, slack, command, mail, grafana or alertmanager",
                       table.title());
  } else if (ways.size() > 1) {
    table.report().add(table.key_position(ways[1]), "'{}' and '{}' in one {}; expected one of them", ways[0], ways[1],
                       table.title());
  }
}

}  // namespace

std::vector<NoticeSpec> read_notices(TomlTable& root, const std::filesystem::path& folder, bool of_game_day) {
  std::vector<NoticeSpec> notices;
  for (TomlTable& table : root.tables("notice")) {
    NoticeSpec& notice = notices.emplace_back();
    notice.position = table.position();
    notice.webhook = read_secret_url(table, "webhook");
    notice.slack = read_secret_url(table, "slack");
    read_signing_key(table, notice);
    notice.command = read_command(table, "command", folder, {});
    if (const auto mail = table.string("mail")) {
      notice.mail = mail->value;
      // The address becomes an argument of sendmail and a mail header, so it must not inject others.
      if (mail->value.empty() || mail->value.front() == '-' ||
          mail->value.find_first_of(" \t\r\n,;<>") != std::string::npos) {
        table.report().add(mail->position, "'{}' is not a single mail address", mail->value);
      }
    }
    notice.grafana = read_base_url(table, "grafana");
    notice.alertmanager = read_base_url(table, "alertmanager");
    if (table.has("grafana")) notice.access.auth = "bearer";
    if (table.has("alertmanager")) read_silence(table, notice);
    if (!notice.takes_messages()) {
      read_access(table, notice.access);
    } else if (of_game_day) {
      notice.faults = table.boolean("faults").value_or(notice.mail.empty());
    }
    require_one_receiver(table);
    table.finish();
  }
  return notices;
}

}  // namespace zq
