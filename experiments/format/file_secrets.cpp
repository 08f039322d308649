#include "experiments/format/file_secrets.h"

#include <algorithm>
#include <array>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/toml_reader.h"
#include "experiments/format/inline_secrets.h"
#include "experiments/format/plain_words.h"

namespace zq {
namespace {

// What a text of a file is for. That decides whether "password: x" in it gives a password away.
enum class TextUse {
  kData,        // it is sent or run as it stands
  kExpression,  // jq, in which only a string is a literal
  kProse,       // it is for people, or is searched for in a response
};

TextUse use_of_key(std::string_view key, TextUse of_table) {
  static constexpr auto kExpressions =
      std::to_array<std::string_view>({"expect", "found", "json", "keep", "refused", "value"});
  static constexpr auto kProse = std::to_array<std::string_view>(
      {"contains", "description", "hypothesis", "labels", "meaning", "notes", "quote", "reason", "title"});
  if (contains(kExpressions, key)) return TextUse::kExpression;
  return contains(kProse, key) ? TextUse::kProse : of_table;
}

// Returns whether a value of a step or a node is filled in, as in "Bearer {token}".
bool is_filled_in(std::string_view value) {
  for (std::size_t open = value.find('{'); open != std::string_view::npos; open = value.find('{', open + 1)) {
    if (is_placeholder(value.substr(open, value.find('}', open) - open + 1))) return true;
  }
  return false;
}

// GraphQL declares a variable as in "($password: String!)", and uses it as in "login(password: $password)".
bool is_query_variable(const InlineSecret& secret, std::string_view before, std::string_view text) {
  if (trim(before).ends_with(fmt::format("${}:", secret.name))) return true;
  const std::string_view variable = secret.value.substr(0, secret.value.find_first_of(",)}"));
  return variable.starts_with('$') && text.find(fmt::format("{}:", variable)) != std::string_view::npos;
}

// `secret` points into `text`.
bool is_real_secret(const InlineSecret& secret, std::string_view text, TextUse use) {
  constexpr std::size_t kLongestSetting = 3;       // as in "next_token=0"
  constexpr std::size_t kLongestWordForToken = 5;  // as in "X-CSRF-Token: fetch"
  const std::string_view value = secret.value;
  const std::string_view before(text.data(), value.data()), after = text.substr(before.size() + value.size());
  if (is_filled_in(value) || (value.size() <= kLongestSetting && is_quantity(value))) return false;
  if (is_query_variable(secret, before, text)) return false;
  // A server issues a token, so a short word in its place is a request for one, or something else, like a currency.
  if (lower_case(secret.name).ends_with("token") && value.size() <= kLongestWordForToken && reads_like_word(value))
    return false;
  if (use == TextUse::kData) return true;
  if (use == TextUse::kExpression) return secret.is_in_url || (before.ends_with('"') && !value.starts_with("\\("));
  // A comment may show the form of a value, or be a line of `keep`.
  if (std::string_view("<*.(").find(value.front()) != std::string_view::npos) return false;
  if (secret.is_in_url) return !is_secret_name(value);
  const std::string_view sign = before.substr(0, before.find_last_not_of(" \"'") + 1);
  const bool is_quoted = before.ends_with('"') || before.ends_with('\'');
  if (sign.ends_with('=') && is_quoted) return true;
  const std::vector<std::string_view> next = parts_between(after.substr(0, after.find('\n')), " .,");
  const bool is_in_sentence = sign.ends_with(':') && !is_quoted && !next.empty() && reads_like_word(next.front());
  return !is_in_sentence && !is_plain_value(value) && !is_quantity(value) &&
         value.find("://") == std::string_view::npos;
}

// Returns the comments of a valid TOML text, which its parser drops.
std::vector<std::string_view> comments_of_toml(std::string_view text) {
  std::vector<std::string_view> comments;
  for (std::size_t at = 0; (at = text.find_first_of("#\"'", at)) != std::string_view::npos;) {
    const char mark = text[at];
    if (mark == '#') {
      at += comments.emplace_back(text.substr(at, text.find('\n', at) - at)).size();
      continue;
    }
    const std::string quotes(text.substr(at).starts_with(std::string(3, mark)) ? 3 : 1, mark);
    for (at += quotes.size(); at < text.size() && !text.substr(at).starts_with(quotes);)
      at += mark == '"' && text[at] == '\\' ? 2U : 1U;
    // A long string may end in quotes of its own.
    at = quotes.size() == 1 ? at + 1 : text.find_first_not_of(mark, at);
  }
  return comments;
}

class FileSecretCheck {
 public:
  explicit FileSecretCheck(TomlReport& report) : report_(report) {}

  void check_table(const TomlEntries& entries, TextUse of_table) {
    for (const TomlEntry& entry : entries) {
      // The user chooses the names in these tables, so a field "title" of a form is no prose.
      const bool has_own_names =
          entry.key == "form" || entry.key == "multipart" || entry.key == "headers" || entry.key == "env";
      const auto* const table = std::get_if<TomlEntries>(&entry.value.data);
      if (has_own_names && table != nullptr) {
        for (const TomlEntry& field : *table) check_value(field.key, field.value, TextUse::kData);
      } else {
        check_value(entry.key, entry.value, use_of_key(entry.key, of_table));
      }
    }
  }

  void check_comments(std::string_view text, const std::string& path) {
    for (const std::string_view comment : comments_of_toml(text)) {
      for (const InlineSecret& secret : find_inline_secrets(comment)) {
        if (!is_real_secret(secret, comment, TextUse::kProse)) continue;
        const std::string_view before(text.data(), secret.value.data());
        report_.add({.file = path,
                     .line = static_cast<std::uint32_t>(std::ranges::count(before, '\n') + 1),
                     .column = static_cast<std::uint32_t>(before.size() - before.rfind('\n'))},
                    "{}; remove it from the comment", kRefusal);
      }
    }
  }

 private:
  static constexpr std::string_view kRefusal = "cannot use an inline secret: this file is stored with the results";

  void check_value(const std::string& key, const TomlValue& value, TextUse use) {
    if (const auto* const table = std::get_if<TomlEntries>(&value.data)) {
      check_table(*table, use);
    } else if (const auto* const list = std::get_if<TomlList>(&value.data)) {
      check_list(key, *list, use);
    } else if (const auto* const number = std::get_if<std::int64_t>(&value.data)) {
      check_text(key, {std::to_string(*number), value.position}, use);
    } else if (const auto* const text = std::get_if<std::string>(&value.data)) {
      check_text(key, {*text, value.position}, use);
    }
  }

  void check_text(const std::string& key, const TomlString& text, TextUse use) {
    const std::optional<InlineSecret> whole = use == TextUse::kData ? secret_of_setting(key, text.value) : std::nullopt;
    for (const InlineSecret& secret : whole ? std::vector{*whole} : find_inline_secrets(text.value)) {
      if (is_real_secret(secret, text.value, use))
        refuse(secret, text, static_cast<std::size_t>(secret.value.data() - text.value.data()));
    }
  }

  // The texts of a list may be a command, in which an option and its value are two of them.
  void check_list(const std::string& key, const TomlList& list, TextUse use) {
    std::string command;
    std::map<std::size_t, TomlString> arguments;  // by their offsets in it
    for (const TomlValue& item : list) {
      if (const auto* const text = std::get_if<std::string>(&item.data); text != nullptr && !is_secret_name(key)) {
        arguments[command.size()] = {*text, item.position};
        command += *text + kArgumentSeparator;
      } else {
        check_value(key, item, use);
      }
    }
    for (const InlineSecret& secret : find_inline_secrets(command)) {
      if (!is_real_secret(secret, command, use)) continue;
      const auto offset = static_cast<std::size_t>(secret.value.data() - command.data());
      const auto& [start, argument] = *std::prev(arguments.upper_bound(offset));
      refuse(secret, argument, offset - start);
    }
  }

  void refuse(const InlineSecret& secret, const TomlString& text, std::size_t offset) {
    report_.add_in(
        text, offset, "{}; {}", kRefusal,
        secret.is_in_url
            ? "remove it from the URL and use 'credentials' or 'headers', or pass the whole URL to a command as "
              "\"env:NAME\""
            : fmt::format(
                  "after '{}' write \"env:NAME\" or \"file:/PATH\" as the whole value, $NAME in a shell script, "
                  "or in a step the {{NAME}} of one of the service's `secrets`",
                  secret.name));
  }

  TomlReport& report_;
};

}  // namespace

Result<std::string> read_file_without_secrets(const std::string& path) {
  ZQ_TRY(std::string text, read_text_file(path));
  const Result<TomlValue> document = parse_toml(text, path);
  if (!document) return text;
  TomlReport report(text);
  FileSecretCheck check(report);
  check.check_table(std::get<TomlEntries>(document->data), TextUse::kData);
  check.check_comments(text, path);
  ZQ_RETURN_IF_ERROR(report.status());
  return text;
}

}  // namespace zq
