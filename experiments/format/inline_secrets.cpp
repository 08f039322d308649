#include "experiments/format/inline_secrets.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <utility>

#include "agent/base/text.h"
#include "agent/base/time.h"
#include "agent/base/url.h"
#include "agent/toml/toml_reader.h"
#include "experiments/format/cluster/secret_reference.h"

namespace zq {
namespace {

constexpr std::string_view kEndOfArgument = " \t\r\n\"'\\";
constexpr std::string_view kLowerCase = "abcdefghijklmnopqrstuvwxyz";

// The start of a program's name, and its one-letter options that take a password.
constexpr auto kPasswordLetters = std::to_array<std::pair<std::string_view, std::string_view>>({{"ipmi", "P"},
                                                                                                {"fence_", "p"},
                                                                                                {"racadm", "p"},
                                                                                                {"snmp", "cAX"},
                                                                                                {"sshpass", "p"},
                                                                                                {"mysql", "p"},
                                                                                                {"mariadb", "p"},
                                                                                                {"redis-cli", "a"},
                                                                                                {"ldap", "w"},
                                                                                                {"sqlcmd", "P"},
                                                                                                {"mosquitto_", "P"}});

bool is_in_name(unsigned char letter) { return std::isalnum(letter) != 0 || letter == '_' || letter == '-'; }

std::string_view text_before(std::string_view text, std::string_view ends) {
  return text.substr(0, text.find_first_of(ends));
}

std::string_view text_after(std::string_view text, std::string_view skipped) {
  return text.substr(std::min(text.find_first_not_of(skipped), text.size()));
}

// Only the last word of the name counts: "db_password" and "--authToken" are meant for secrets, "password_file" is not.
bool is_secret_name(std::string_view name) {
  static constexpr auto kEnds = std::to_array<std::string_view>(
      {"password",     "_passwd",      "_passphrase", "_pass",          "_pass_word", "_pwd",        "_pw",
       "_secret",      "_token",       "_cookie",     "_apikey",        "_api_key",   "_access_key", "_secret_key",
       "_private_key", "_credentials", "_credential", "_authorization", "_webhook",   "_sshpass",    "_rediscli_auth"});
  std::string words = "_";
  unsigned char previous = 0;
  for (const char each : name) {
    const auto letter = static_cast<unsigned char>(each);
    if (std::islower(previous) != 0 && std::isupper(letter) != 0) words += '_';
    words += letter == '-' ? '_' : static_cast<char>(std::tolower(letter));
    previous = letter;
  }
  return std::ranges::any_of(kEnds, [&](std::string_view end) { return words.ends_with(end); });
}

bool may_sign_url(std::string_view parameter) {
  const std::string name = lower_case(parameter);
  return name == "key" || name.ends_with("-key") || name == "sig" || name.ends_with("signature");
}

// Returns the first argument of `text`, without its quotes and without an HTTP authentication scheme.
std::string_view first_argument(std::string_view text) {
  std::string_view value = text_after(text, " \t\r\n\"'\\,=");
  const std::string_view gap = text.substr(0, text.size() - value.size());
  for (const std::string_view scheme : {"Bearer ", "Basic ", "token="}) {
    if (value.starts_with(scheme)) value.remove_prefix(scheme.size());
  }
  if (text_before(value, kEndOfArgument) == "]") return {};  // the end of a TOML array
  if (gap.ends_with('"')) return text_before(value, gap.ends_with("\\\"") ? "\\\n" : "\"\n");
  return text_before(value, gap.ends_with('\'') ? "'\n" : kEndOfArgument);
}

class SecretFinder {
 public:
  SecretFinder(std::string_view text, bool finds_signatures) : text_(text), finds_signatures_(finds_signatures) {}

  std::vector<InlineSecret> find() && {
    while (at_ < text_.size()) {
      const char previous = at_ == 0 ? '\n' : text_[at_ - 1];
      const std::string_view rest = text_.substr(at_);
      name_ = {rest.begin(), std::ranges::find_if_not(rest, is_in_name)};
      at_ += std::max<std::size_t>(name_.size(), 1);
      if (!name_.empty()) check_name(previous, text_.substr(at_));
    }
    return std::move(found_);
  }

 private:
  void check_name(char previous, std::string_view rest) {
    if (rest.starts_with("://")) return check_url(text_before(rest.substr(3), " \t\r\n\"<>\\"));
    // An access log has the query without the start of its URL.
    const bool is_signature =
        finds_signatures_ && (previous == '?' || previous == '&') && may_sign_url(name_) && !rest.starts_with("={");
    if (at_ < url_end_ || is_signature) {
      if (rest.starts_with('=') && (is_signature || is_secret_name(name_)))
        add(text_before(rest.substr(1), "& \t\r\n\"'\\"));
      return;
    }
    const std::string_view sign = text_after(rest, " \t\"'\\");
    if (previous == '\n' && sign.starts_with('=')) command_ = {};  // a new TOML key
    for (const auto& [program, letters] : kPasswordLetters) {
      if (name_.starts_with(program)) command_.password_letters = letters;
    }
    if (name_.starts_with('-')) return check_option(rest);
    if (sign.empty() || sign.starts_with("==") || (sign[0] != '=' && sign[0] != ':') || !is_secret_name(name_)) return;
    const std::string_view value = first_argument(sign.substr(1));
    if (secret_key_in(text_before(text_.substr(at_ - name_.size()), " \t\r\n\"'"))) return;
    if (parse_duration(value)) return;  // a timeout, such as that of Corosync's token
    if (!rest.starts_with(':') || (previous != '/' && !parse_port(value) && !is_sentence(rest))) add(value);
  }

  // Returns whether a colon is followed by the rest of a sentence, as in "needs credentials: see the wiki", or by
  // a failed request in Go's words: `failed to call webhook: Post "https://hook/"`.
  static bool is_sentence(std::string_view colon) {
    for (const std::string_view request : {": Get ", ": Post "}) {
      if (colon.starts_with(request)) return true;
    }
    const std::string_view next = text_after(colon.substr(std::min<std::size_t>(2, colon.size())), kLowerCase);
    return colon.starts_with(":\n") || (colon.starts_with(": ") && next.starts_with(' ') && colon[2] != ' ');
  }

  // `url` follows "://".
  void check_url(std::string_view url) {
    url_end_ = at_ + 3 + text_before(url, "'").size();
    // A password may contain an unescaped slash. Then what follows the colon is not a port.
    std::string_view authority = text_before(url, "/?#");
    const std::size_t port = authority.find(':');
    if (port != url.npos && !url.starts_with('[') && !parse_port(authority.substr(port + 1)) &&
        authority.find('@') == url.npos)
      authority = text_before(url, "?");
    const std::size_t at = authority.rfind('@');
    // In an HTTP URL, a user name without a password is usually an access token, so it counts as a secret.
    if (at != url.npos && (port < at || name_.starts_with("http")))
      add(authority.substr(0, at).substr(port < at ? port + 1 : 0));
  }

  void check_option(std::string_view rest) {
    const std::string_view value = first_argument(rest);
    const std::size_t known = name_.size() < 2 ? name_.npos : command_.password_letters.find(name_[1]);
    if (known != name_.npos) {
      command_.password_letters.erase(known, 1);  // once only: "sshpass -p env:X ssh -p 22"
      const std::string_view joined = text_before(text_.substr(at_ - name_.size() + 2), kEndOfArgument);
      name_ = name_.substr(0, 2);
      add(joined.empty() ? value : joined);
    } else if (name_ == "-u" || name_ == "-U" || name_.starts_with("--user") || name_.ends_with("-user") ||
               name_.starts_with("--login")) {
      command_.has_user = true;
      const std::size_t colon = value.find_first_of(":%");  // USER:PASSWORD, but not UID:GID
      if (colon != value.npos && !is_secret_reference(value) && value.find("://") != colon &&
          !parse_port(value.substr(colon + 1)))
        add(value.substr(colon + 1));
    } else if (command_.has_user && (name_ == "-p" || name_ == "-P" || name_ == "-w")) {
      if (!parse_port(value) && !value.starts_with('/')) add(value);
    } else if (is_secret_name(name_) && !name_.starts_with("--no-")) {
      add(value);
    }
  }

  void add(std::string_view value) {
    const bool is_variable =
        value.starts_with("$(") ||
        (value.starts_with('$') && text_before(value, " /&").find_first_of(kLowerCase) == value.npos);
    if (value.empty() || is_variable || is_secret_reference(value) || value.starts_with(kRedacted)) return;
    found_.push_back({.value = value, .name = name_, .is_in_url = at_ < url_end_});
    at_ = static_cast<std::size_t>(value.data() - text_.data()) + value.size();
  }

  // The state while scanning a command line: earlier arguments determine which later options take a password.
  struct Command {
    std::string password_letters = {};
    bool has_user = false;
  };

  const std::string_view text_;
  const bool finds_signatures_;
  std::string_view name_;  // ends at `at_`
  std::size_t at_ = 0, url_end_ = 0;
  Command command_;
  std::vector<InlineSecret> found_;
};

// Returns whether a step of a service gets the value from a response, or by a name that the file defines.
bool is_value_of_step(std::string_view value, std::string_view file) {
  if (file.find("service.step") == file.npos) return false;
  if (value.starts_with(".body") || value.starts_with(".headers") || value.starts_with(".url")) return true;
  if (!value.starts_with('{') && !value.starts_with('$')) return false;
  const std::string name(value.begin() + 1, std::find_if_not(value.begin() + 1, value.end(), is_in_name));
  return name == "unique" ||
         (!name.empty() && (file.find(name + " =") != file.npos || file.find(name + "=") != file.npos));
}

}  // namespace

std::vector<InlineSecret> find_inline_secrets(std::string_view text) {
  return SecretFinder(text, /*finds_signatures=*/false).find();
}

std::string redact_inline(std::string_view text, bool only_urls) {
  std::string masked;
  const char* copied = text.data();
  for (const InlineSecret& secret : SecretFinder(text, /*finds_signatures=*/true).find()) {
    if (only_urls && !secret.is_in_url && secret.value.find("://") == text.npos) continue;
    masked.append(copied, secret.value.data()).append(kRedacted);
    copied = secret.value.data() + secret.value.size();
  }
  return masked.append(copied, text.data() + text.size());
}

Result<std::string> read_file_without_secrets(const std::string& path) {
  ZQ_TRY(std::string text, read_text_file(path));
  TomlReport report(text);
  Position position{.file = path, .line = 1};
  const char* counted = text.data();
  for (const InlineSecret& secret : find_inline_secrets(text)) {
    if (is_value_of_step(secret.value, text)) continue;
    position.line += static_cast<std::uint32_t>(std::count(counted, secret.value.data(), '\n'));
    counted = secret.value.data();
    const std::string_view start(std::as_const(text).data(), counted);
    position.column = static_cast<std::uint32_t>(start.size() - start.rfind('\n'));
    report.add(
        position, "cannot use an inline secret: this file is stored with the results; {}",
        secret.is_in_url
            ? "remove it from the URL and use 'credentials' or 'headers', or pass the whole URL to a command as "
              "\"env:NAME\""
            : fmt::format(
                  "after '{}' write \"env:NAME\" or \"file:/PATH\" as the whole value, or $NAME in a shell script",
                  secret.name));
  }
  ZQ_RETURN_IF_ERROR(report.status());
  return text;
}

}  // namespace zq
