#include "experiments/format/inline_secrets.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <utility>

#include "agent/base/text.h"
#include "agent/base/time.h"
#include "agent/base/url.h"
#include "experiments/format/cluster/secret_reference.h"

namespace zq {
namespace {

constexpr std::string_view kEndOfArgument = " \t\r\n\"'\\\x1f";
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

// A token against forged requests vouches for a URL too.
bool may_sign_url(std::string_view parameter) {
  const std::string name = lower_case(parameter);
  return name == "key" || name.ends_with("-key") || name == "sig" || name.ends_with("signature") ||
         name.ends_with("csrf") || name.ends_with("xsrf");
}

std::string_view without_scheme(std::string_view value) {
  for (const std::string_view scheme : {"Bearer ", "Basic ", "token="}) {
    if (value.starts_with(scheme)) value.remove_prefix(scheme.size());
  }
  return value;
}

// Returns the first argument of `text`, without its quotes and without an HTTP authentication scheme.
std::string_view first_argument(std::string_view text) {
  if (text.starts_with(kArgumentSeparator)) return without_scheme(text_before(text.substr(1), "\x1f"));
  const std::string_view start = text_after(text, " \t\r\n\"'\\,="), value = without_scheme(start);
  const std::string_view gap = text.substr(0, text.size() - start.size());
  if (text_before(value, kEndOfArgument) == "]") return {};  // the end of a TOML array
  if (gap.ends_with("\\\"")) return text_before(value, "\\\n\x1f");
  // In jq, a string may begin with "\(".
  if (gap.ends_with("\"\\")) return text_before(text.substr(gap.size() - 1), "\"\n\x1f");
  if (gap.ends_with('"')) return text_before(value, "\"\n\x1f");
  return text_before(value, gap.ends_with('\'') ? "'\n\x1f" : kEndOfArgument);
}

// An apostrophe is a character of the value, unless it may close a quotation of the URL.
std::string_view value_of_parameter(std::string_view text) {
  const std::string_view value = text_before(text, "& \t\r\n\"\\\x1f");
  for (std::size_t at = value.find('\''); at != value.npos; at = value.find('\'', at + 1)) {
    if (at + 1 == value.size() || std::string_view(",;:)]}").find(value[at + 1]) != value.npos)
      return value.substr(0, at);
  }
  return value;
}

// Returns whether the value of a name for secrets is something else, such as a reference or the start of an object.
bool stands_for_no_secret(std::string_view value) {
  const bool is_variable =
      value.starts_with("$(") ||
      (value.starts_with('$') && text_before(value, " /&").find_first_of(kLowerCase) == value.npos);
  const std::string_view literal = value.substr(0, value.find_last_not_of("{}[], ") + 1);
  return literal.empty() || literal == "null" || literal == "true" || literal == "false" || is_variable ||
         is_placeholder(value) || is_secret_reference(value) || value.starts_with(kRedacted);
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
    if (rest.starts_with("://")) return check_url(text_before(rest.substr(3), " \t\r\n\"<>\\\x1f"));
    // An access log has the query without the start of its URL, and an apostrophe may have seemed to end the URL.
    const bool is_parameter = (previous == '?' || previous == '&') && rest.starts_with('=');
    const bool is_signature = finds_signatures_ && is_parameter && may_sign_url(name_) && !rest.starts_with("={");
    if (at_ < url_end_ || is_signature || (is_parameter && is_secret_name(name_))) {
      if (rest.starts_with('=') && (is_signature || is_secret_name(name_)))
        add(value_of_parameter(rest.substr(1)), /*is_in_url=*/true);
      return;
    }
    const std::string_view sign = text_after(rest, " \t\"'\\");
    if (previous == '\n' && sign.starts_with('=')) command_ = {};  // a new TOML key
    for (const auto& [program, letters] : kPasswordLetters) {
      if (name_.starts_with(program)) command_.password_letters = letters;
    }
    if (name_.starts_with('-')) return check_option(rest);
    if (sign.empty() || sign.starts_with("==") || (sign[0] != '=' && sign[0] != ':') || !is_secret_name(name_)) return;
    if (sign.substr(1).starts_with(kArgumentSeparator)) return;
    // The quote closes a text such as "Password:", which is a label.
    if (sign.starts_with(":\"") && text_before(sign.substr(2), ",}] \n").empty()) return;
    const std::string_view value = first_argument(sign.substr(1));
    if (secret_key_in(text_before(text_.substr(at_ - name_.size()), kEndOfArgument))) return;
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
      add(authority.substr(0, at).substr(port < at ? port + 1 : 0), /*is_in_url=*/true);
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

  void add(std::string_view value, bool is_in_url = false) {
    if (stands_for_no_secret(value)) return;
    found_.push_back({.value = value, .name = name_, .is_in_url = is_in_url});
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

}  // namespace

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

bool is_placeholder(std::string_view text) {
  return text.size() > 2 && text.starts_with('{') && text.ends_with('}') &&
         std::ranges::all_of(text.substr(1, text.size() - 2), is_in_name);
}

std::optional<InlineSecret> secret_of_setting(std::string_view name, std::string_view value) {
  value = without_scheme(trim(value));
  // A duration is a timeout, such as that of Corosync's token.
  if (!is_secret_name(name) || stands_for_no_secret(value) || parse_duration(value)) return std::nullopt;
  return InlineSecret{.value = value, .name = name};
}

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

}  // namespace zq
