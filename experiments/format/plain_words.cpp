#include "experiments/format/plain_words.h"

#include <algorithm>
#include <array>

#include "agent/base/list.h"
#include "agent/base/text.h"

namespace zq {
namespace {

constexpr std::size_t kLongestAcronym = 4, kLongestWord = 18, kLongestPlainWord = 11, kMostPlainWords = 3;

// The letters that commonly follow "a", "b" and so on in English and in the names of programs. About four in ten pairs
// of random letters are not among them.
constexpr std::array<std::string_view, 26> kUsualFollowers{"bcdfgiklmnprstuvwxyz",
                                                           "abcdeijlmnoprstuvy",
                                                           "acdehiklmopqrstuy",
                                                           "abdefgijlmnorsuvwy",
                                                           "abcdefghiklmnopqrstuvwxy",
                                                           "aefiklorstuy",
                                                           "abefghilmnoqrstuy",
                                                           "aeimortuy",
                                                           "abcdefgklmnopqrstvxz",
                                                           "aeou",
                                                           "aefgilnstuwy",
                                                           "abcdefhiklmnopqstuvwy",
                                                           "abeilmnopqstuy",
                                                           "abcdefghiklmnopqrstuvxy",
                                                           "abcdefgijklmnoprstuvwx",
                                                           "adeghilmoprstuy",
                                                           "lu",
                                                           "abcdefghiklmnopqrstuvwy",
                                                           "acdefghiklmnopqrstuwy",
                                                           "abcdefghilmnoprstuwy",
                                                           "abcdefgilmnoprst",
                                                           "aeio",
                                                           "adehilnors",
                                                           "acehipty",
                                                           "aceilmnoprstw",
                                                           "aeio"};

bool is_capital(char letter) { return letter >= 'A' && letter <= 'Z'; }

std::size_t count_unusual_pairs(std::string_view letters) {
  const std::string word = lower_case(letters);
  std::size_t count = 0;
  for (std::size_t i = 1; i < word.size(); ++i) {
    if (kUsualFollowers.at(static_cast<std::size_t>(word[i - 1] - 'a')).find(word[i]) == std::string_view::npos)
      ++count;
  }
  return count;
}

// Splits "HTTPConnectionPool" into "HTTP", "Connection" and "Pool".
std::vector<std::string_view> split_at_capitals(std::string_view letters) {
  std::vector<std::string_view> words;
  std::size_t begin = 0;
  for (std::size_t i = 1; i < letters.size(); ++i) {
    const bool precedes_small = i + 1 < letters.size() && is_letter(letters[i + 1]) && !is_capital(letters[i + 1]);
    if (!is_capital(letters[i]) || (is_capital(letters[i - 1]) && !precedes_small)) continue;
    words.push_back(letters.substr(begin, i - begin));
    begin = i;
  }
  words.push_back(letters.substr(begin));
  return words;
}

bool is_plain_word(std::string_view word) {
  if (word.size() > kLongestPlainWord || !std::ranges::all_of(word, is_letter) || split_at_capitals(word).size() > 1)
    return false;
  return word.size() < kLongestAcronym || count_unusual_pairs(word) <= (word.size() <= kLongestAcronym + 1 ? 1U : 0U);
}

}  // namespace

bool reads_like_word(std::string_view letters) {
  if (!std::ranges::all_of(letters, is_letter)) return false;
  if (letters.size() <= kLongestAcronym + 1) return true;
  const std::vector<std::string_view> words = split_at_capitals(letters);
  std::size_t oddities = 0;
  for (const std::string_view word : words) {
    if (word.size() > kLongestWord) return false;
    const bool is_acronym = word.size() <= kLongestAcronym && std::ranges::all_of(word, is_capital);
    oddities += word.size() == 1 ? 1 : is_acronym ? 0 : count_unusual_pairs(word);
  }
  // Random letters change their case about every third letter.
  return 3 * words.size() <= letters.size() + 1 && oddities <= 1;
}

bool is_plain_value(std::string_view text, WordForm form) {
  constexpr std::size_t kMostDigits = 2;
  std::size_t words = 0, numbers = 0;
  for (const std::string_view part : parts_between(text, " ,-./_")) {
    const std::string_view word = part.substr(0, part.find_last_not_of("0123456789") + 1);
    const std::size_t digits = part.size() - word.size();
    if (digits > kMostDigits || (digits > 0 && !word.empty() && form == WordForm::kLetters)) return false;
    if (!is_plain_word(word)) return false;
    ++(word.empty() ? numbers : words);
  }
  return words <= kMostPlainWords && numbers <= kMostPlainWords;
}

bool is_quantity(std::string_view text) {
  static constexpr auto kUnits =
      std::to_array<std::string_view>({"",   "ns", "us",  "ms", "s",  "sec", "m", "min", "h",  "d",   "b", "k",
                                       "kb", "ki", "kib", "mb", "mi", "mib", "g", "gb",  "gi", "gib", "%"});
  const std::size_t unit = std::min(text.find_first_not_of("0123456789."), text.size());
  return unit > 0 && is_digit(text.front()) && contains(kUnits, lower_case(text.substr(unit)));
}

std::vector<std::string> words_of_name(std::string_view name) {
  std::vector<std::string> words;
  for (const std::string_view part : parts_between(name, " -._[]")) {
    for (const std::string_view word : split_at_capitals(part)) words.push_back(lower_case(word));
  }
  return words;
}

bool suggests_secret(std::string_view name) {
  static constexpr auto kEnds = std::to_array<std::string_view>(
      {"apikey",     "auth",        "authorization", "bearer", "cookie",     "credential", "credentials", "csrf",
       "jwt",        "key",         "keys",          "pass",   "passphrase", "passwd",     "password",    "pepper",
       "masterauth", "requirepass", "pin",           "pw",     "pwd",        "salt",       "secret",      "secrets",
       "session",    "sid",         "signature",     "token",  "tokens",     "xsrf"});
  static constexpr auto kSettings = std::to_array<std::string_view>(
      {"algorithm", "backend", "db",       "dir",     "domain", "driver", "enabled", "file", "header",
       "host",      "length",  "lifetime", "method",  "mode",   "name",   "path",    "port", "prefix",
       "provider",  "service", "store",    "timeout", "ttl",    "type",   "url",     "user", "username"});
  const std::vector<std::string> words = words_of_name(name);
  if (words.empty() || contains(kSettings, words.back())) return false;
  return std::ranges::any_of(words, [](const std::string& word) {
    // "PGPASSWORD" is such a name, but "VALKEY" is not.
    return std::ranges::any_of(
        kEnds, [&](std::string_view end) { return end.size() > kLongestAcronym ? word.ends_with(end) : word == end; });
  });
}

std::vector<std::string_view> parts_between(std::string_view text, std::string_view separators) {
  std::vector<std::string_view> parts;
  for (std::size_t begin = text.find_first_not_of(separators); begin != std::string_view::npos;) {
    const std::size_t end = text.find_first_of(separators, begin);
    parts.push_back(text.substr(begin, end - begin));
    begin = text.find_first_not_of(separators, end);
  }
  return parts;
}

}  // namespace zq
