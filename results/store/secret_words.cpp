#include "results/store/secret_words.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <string>

#include "experiments/format/cluster/secret_reference.h"

namespace zq {
namespace {

using Words = std::span<const std::string_view>;

// Commands are short; arrays of a cluster file may hold 100,000 addresses.
constexpr std::size_t kWordsLookedAt = 64;

// An option after which a program takes a secret, though its name does not say so.
struct KnownOption {
  std::string_view program;  // how its name begins
  std::string_view option;
};
constexpr std::array kKnownOptions{
    KnownOption{"ipmi", "-P"},           KnownOption{"fence_", "-p"},
    KnownOption{"racadm", "-p"},         KnownOption{"snmp", "-c"},
    KnownOption{"snmp", "-A"},           KnownOption{"snmp", "-X"},
    KnownOption{"sshpass", "-p"},        KnownOption{"curl", "-u"},
    KnownOption{"curl", "--user"},       KnownOption{"curl", "-U"},
    KnownOption{"curl", "--proxy-user"}, KnownOption{"mysql", "-p"},
    KnownOption{"mariadb", "-p"},        KnownOption{"redis-cli", "-a"},
    KnownOption{"ldap", "-w"},           KnownOption{"smbclient", "-U"},
    KnownOption{"sqlcmd", "-P"},         KnownOption{"mosquitto_", "-P"},
};

bool has_program(Words words, std::string_view program) {
  return std::ranges::any_of(words, [&](std::string_view word) {
    return word.substr(word.rfind('/') + 1).starts_with(program);
  });
}

// A password usually follows the user's name: -U admin -P x.
bool names_user(Words words) {
  return std::ranges::any_of(words, [](std::string_view word) {
    return word == "-U" || word == "-u" || word.starts_with("--user") ||
           word.starts_with("--login");
  });
}

bool is_known_option(Words before, std::string_view option) {
  return std::ranges::any_of(kKnownOptions, [&](const KnownOption& one) {
    return one.option == option && has_program(before, one.program);
  });
}

bool takes_secret(Words before, std::string_view option) {
  return is_secret_name(option) || is_known_option(before, option) ||
         ((option == "-P" || option == "-p" || option == "-w") && names_user(before));
}

bool is_sign(char letter) { return letter == '=' || letter == ':'; }

// The name that ends there, also in quotes.
std::string_view name_at_end(std::string_view text) {
  while (!text.empty() && std::string_view("\"'\\ ").find(text.back()) != std::string_view::npos)
    text.remove_suffix(1);
  std::size_t begin = text.size();
  while (begin > 0 && is_name_character(text[begin - 1])) --begin;
  return text.substr(begin);
}

}  // namespace

bool is_name_character(char letter) {
  return std::isalnum(static_cast<unsigned char>(letter)) != 0 || letter == '_' || letter == '-';
}

bool is_secret_name(std::string_view name) {
  static constexpr std::array<std::string_view, 17>
      kSecret{"passwd",        "passphrase", "pass",        "pwd",         "pw",
              "secret",        "token",      "cookie",      "apikey",      "api_key",
              "access_key",    "secret_key", "private_key", "credentials", "credential",
              "authorization", "webhook"};  // whoever knows the URL may write there
  std::string normal;                       // "--authToken" -> "__auth_token"
  unsigned char before = 0;
  for (const char each : name) {
    const auto letter = static_cast<unsigned char>(each);
    if (std::islower(before) != 0 && std::isupper(letter) != 0) normal += '_';
    normal += letter == '-' ? '_' : static_cast<char>(std::tolower(letter));
    before = letter;
  }
  // Programs' variables have it without a gap.
  if (normal.ends_with("password") || normal.ends_with("pass_word") || normal == "sshpass" ||
      normal == "rediscli_auth")
    return true;
  return std::any_of(kSecret.begin(), kSecret.end(), [&](std::string_view secret) {
    return normal.ends_with(secret) &&
           (normal.size() == secret.size() || normal[normal.size() - secret.size() - 1] == '_');
  });
}

std::optional<std::size_t> find_secret(Words before, std::string_view word) {
  if (before.size() > kWordsLookedAt) before = before.last(kWordsLookedAt);
  const auto unless_reference = [&](std::size_t begin) -> std::optional<std::size_t> {
    if (begin >= word.size() || is_secret_reference(word.substr(begin))) return std::nullopt;
    return begin;
  };
  if (!before.empty()) {
    const std::string_view last = before.back();
    const Words earlier = before.first(before.size() - 1);
    if (last.starts_with('-') && takes_secret(earlier, last)) return unless_reference(0);
    // "-u admin:x"
    if (const std::size_t colon = word.find(':');
        (last == "-u" || last == "--user") && colon != std::string_view::npos &&
        !is_secret_reference(word) && word.find("://") != colon) {
      return unless_reference(colon + 1);
    }
    // "password = x", "password: x"
    if (!last.empty() && is_sign(last.back())) {
      const bool is_apart = last.size() == 1 && !earlier.empty();
      const std::string_view name = is_apart ? earlier.back() : last.substr(0, last.size() - 1);
      const bool is_file = name.starts_with('/') || name.starts_with("file:/");  // of an error
      if (!is_file && is_secret_name(name_at_end(name))) return unless_reference(0);
    }
    // "Authorization: Bearer x"
    if ((last == "Bearer" || last == "Basic") && find_secret(earlier, last)) return 0;
  }
  // "--token=x", "TOKEN=x", "Authorization: Bearer x"; URLs are for redact_urls().
  const std::size_t url = word.find("://");
  for (std::size_t sign = 0; sign < std::min(url, word.size()); ++sign) {
    if (!is_sign(word[sign]) || !is_secret_name(name_at_end(word.substr(0, sign)))) continue;
    return unless_reference(std::min(word.find_first_not_of(' ', sign + 1), word.size()));
  }
  if (const std::size_t colon = word.find(':');
      word.starts_with("--user=") && colon != std::string_view::npos) {
    return unless_reference(colon + 1);
  }
  // "-pX" is "-p X".
  if (word.size() > 2 && word[0] == '-' && word[1] != '-' &&
      is_known_option(before, word.substr(0, 2))) {
    return unless_reference(2);
  }
  return std::nullopt;
}

}  // namespace zq
