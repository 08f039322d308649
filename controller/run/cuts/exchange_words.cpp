#include "controller/run/cuts/exchange_words.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "experiments/format/plain_words.h"

namespace zq {
namespace {

using namespace std::string_view_literals;

std::string leading_word(std::string_view text) {
  const auto is_of_word = [](char letter) { return is_letter(letter) || is_digit(letter) || letter == '_'; };
  return {text.begin(), std::ranges::find_if_not(text, is_of_word)};
}

// The statement follows a header, and in PostgreSQL's Parse a name, which both end in a byte that is no text.
std::string words_of_statement(std::string_view head) {
  static constexpr auto kVerbs =
      std::to_array<std::string_view>({"BEGIN", "CALL", "COMMIT", "DELETE", "INSERT", "RELEASE", "ROLLBACK",
                                       "SAVEPOINT", "SELECT", "SET", "START", "UPDATE", "WITH"});
  for (std::size_t at = 1; at < head.size(); ++at) {
    // In PostgreSQL's Query, that byte is the last of the length.
    const bool follows_header = head[at - 1] == '\0' || head[at - 1] == '\1' || at == 5;
    const std::vector<std::string_view> words = parts_between(head.substr(at), " \t\r\n\"`(\0"sv);
    if (!follows_header || head[at] == '\0' || words.empty()) continue;
    const std::string verb = absl::AsciiStrToUpper(leading_word(words[0]));
    if (!contains(kVerbs, verb)) continue;
    const std::size_t table = verb == "UPDATE" ? 1 : verb == "INSERT" || verb == "DELETE" ? 2 : 0;
    if (table == 0 || words.size() <= table + 1) return verb == "START" ? "START TRANSACTION" : verb;
    const bool has_schema = words[table + 1] == "." && words.size() > table + 3;
    const std::string_view name = words[has_schema ? table + 2 : table];
    return fmt::format("{}{} {}", verb,
                       verb == "INSERT"   ? " INTO"
                       : verb == "DELETE" ? " FROM"
                                          : "",
                       leading_word(name.substr(name.rfind('.') + 1)));
  }
  return "";
}

}  // namespace

std::string words_of_request(const MessageHead& head) {
  constexpr std::size_t kCommandOfMongo = 26;
  const std::string text(head.begin(), head.end());
  if (const std::vector<std::string_view> lines = parts_between(text, "\r\n");
      text.starts_with('*') && lines.size() > 2)
    return absl::AsciiStrToUpper(leading_word(lines[2]));  // Redis
  if (text.substr(12).starts_with("\xdd\x07\0\0"sv)) return leading_word(text.substr(kCommandOfMongo));
  if (text.starts_with('\1') && text.substr(7).starts_with("\0\x3c\0\x28"sv)) return "basic.publish";  // AMQP
  if (text.starts_with('\1') && text.substr(7).starts_with("\0\x3c\0\x50"sv)) return "basic.ack";
  if (text.starts_with("B\0"sv) || text.substr(3).starts_with("\0\x17"sv)) return "a prepared statement";
  static constexpr auto kCommands = std::to_array<std::string_view>(  // of HTTP, memcached and NATS
      {"GET", "POST", "PUT", "PATCH", "DELETE", "get", "gets", "set", "add", "cas", "incr", "delete", "PUB", "HPUB"});
  if (std::string word = leading_word(text); contains(kCommands, word)) return word;
  return text.starts_with("\x17\3\3") ? "" : words_of_statement(text);
}

}  // namespace zq
