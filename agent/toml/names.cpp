#include "agent/toml/names.h"

#include <algorithm>
#include <cctype>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"

namespace zq {
namespace {

bool is_lower_case(char c) { return c >= 'a' && c <= 'z'; }
constexpr std::size_t kLongestHost = 63, kLongestOther = 40;

}  // namespace

bool is_name(std::string_view text, NameRule rule) {
  if (text.empty() || text.size() > (rule == NameRule::kHost ? kLongestHost : kLongestOther)) return false;
  const bool starts_with_letter = rule == NameRule::kWord || rule == NameRule::kSignal;
  const auto inside = [&](char c) {
    return is_lower_case(c) || is_digit(c) || (c == '-' && rule != NameRule::kSignal) ||
           (c == '.' && rule == NameRule::kHost) || (c == '_' && starts_with_letter);
  };
  if (!std::all_of(text.begin(), text.end(), inside)) return false;
  const auto at_end = [](char c) { return is_lower_case(c) || is_digit(c); };
  return starts_with_letter ? is_lower_case(text.front()) : at_end(text.front()) && at_end(text.back());
}

std::string_view describe(NameRule rule) {
  switch (rule) {
    case NameRule::kPlain:
      return "1 to 40 lower-case letters, digits and '-', with no '-' at either end";
    case NameRule::kHost:
      return "1 to 63 lower-case letters, digits, '-' and '.', with a letter or digit at both ends";
    case NameRule::kSignal:
      return "1 to 40 lower-case letters, digits and '_', starting with a letter";
    case NameRule::kWord:
      break;
  }
  return "1 to 40 lower-case letters, digits, '-' and '_', starting with a letter";
}

std::string plain_name(std::string_view text, NameRule rule) {
  std::string name;
  for (const char c : text) {
    const auto letter = static_cast<unsigned char>(c);
    const bool good = std::isalnum(letter) != 0 || (c == '.' && rule == NameRule::kHost);
    name += good ? static_cast<char>(std::tolower(letter)) : '-';
  }
  const auto is_end = [](char c) { return c == '-' || c == '.'; };
  while (!name.empty() && is_end(name.front())) name.erase(0, 1);
  if (rule == NameRule::kPlain) name.resize(std::min(name.size(), kLongestOther));
  while (!name.empty() && is_end(name.back())) name.pop_back();
  return is_name(name, rule) ? name : "";
}

std::string unused_name(const std::string& stem, NameRule rule, const std::vector<std::string>& taken) {
  std::string name = stem.substr(0, kLongestOther);
  for (int number = 2; contains(taken, name); ++number) {
    const std::string suffix = fmt::format("{}{}", rule == NameRule::kSignal ? '_' : '-', number);
    name = stem.substr(0, kLongestOther - suffix.size()) + suffix;
  }
  return name;
}

void check_name(const TomlString& name, NameRule rule, std::string_view what, TomlReport& report) {
  if (is_name(name.value, rule)) return;
  if (name.value == kToFillIn) {
    return report.add(name.position, "the name of this {} is still to be filled in", what);
  }
  report.add(name.position, "'{}' is not a valid {} name; expected {}", name.value, what, describe(rule));
}

void UniqueNames::add(const TomlString& name, TomlReport& report) {
  const auto [first, added] = first_.emplace(name.value, name.position);
  if (!added) {
    report.add(name.position, "duplicate {} '{}'; the first is on line {}", what_, name.value, first->second.line);
  }
}

std::string read_name(TomlTable& table, std::string_view key, NameRule rule, std::string_view what,
                      UniqueNames& unique) {
  const auto name = table.required_string(key, fmt::format("the name of the {}", what));
  if (!name) return "";
  check_name(*name, rule, what, table.report());
  if (name->value != kToFillIn) unique.add(*name, table.report());
  return name->value;
}

bool check_placeholders(const TomlString& text, const std::vector<std::string>& known, TomlReport& report) {
  bool all_known = true;
  expand_template(text.value, [&](const Placeholder& placeholder) {
    if (!contains(known, placeholder.name)) {
      all_known = false;
      report.add_in(text, placeholder.offset, "{}", describe_unknown(placeholder, known));
    }
    return "";
  });
  return all_known;
}

std::string describe_unknown(const Placeholder& placeholder, const std::vector<std::string>& known) {
  if (placeholder.name.empty()) return "a '{' without its '}'";
  // The message does not quote what is more than a name, as that may be a program's input with a password in it.
  if (placeholder.name.find_first_of("\"' =") != std::string_view::npos) {
    return "a '{' before a letter starts a placeholder; for a literal {TEXT}, write {braces:TEXT}";
  }
  return fmt::format("unknown placeholder '{}'{}", placeholder.text,
                     nearest_hint(placeholder.name, known, "known placeholders"));
}

}  // namespace zq
