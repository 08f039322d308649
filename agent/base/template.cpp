#include "agent/base/template.h"

#include <cctype>

#include "agent/base/ip.h"

namespace zq {
namespace {

constexpr std::string_view kLiteralBraces = "{braces:";

std::optional<Placeholder> placeholder_at(std::string_view text, std::size_t offset) {
  const std::string_view rest = text.substr(offset);
  const bool opens = rest.size() > 1 && rest[0] == '{' && std::isalpha(static_cast<unsigned char>(rest[1])) != 0;
  const std::string_view before = text.substr(0, offset);
  if (!opens || before.ends_with('$') || before.ends_with('{')) return std::nullopt;
  int depth = 0;
  for (std::size_t at = 0; at < rest.size(); ++at) {
    if (rest[at] == '{') ++depth;
    if (rest[at] == '}' && --depth == 0) return Placeholder{rest.substr(0, at + 1), rest.substr(1, at - 1), offset};
  }
  return Placeholder{rest, {}, offset};
}

bool needs_brackets(std::string_view before, const std::string& value, std::string_view after) {
  if (!before.ends_with("//") && !after.starts_with(':')) return false;
  const auto address = IpAddress::parse(value);
  return address && !address->is_v4();
}

}  // namespace

std::string expand_template(std::string_view text, const PlaceholderLookup& value_of, TemplatePass pass) {
  std::string result;
  for (std::size_t at = 0; at < text.size();) {
    const auto placeholder = placeholder_at(text, at);
    if (placeholder && placeholder->text.starts_with(kLiteralBraces)) {
      result += pass == TemplatePass::kPartial ? kLiteralBraces : "{";
      at += kLiteralBraces.size();
    } else if (const auto value = placeholder ? value_of(*placeholder) : std::nullopt) {
      at += placeholder->text.size();
      result += needs_brackets(result, *value, text.substr(at)) ? "[" + *value + "]" : *value;
    } else {
      result += text[at++];
    }
  }
  return result;
}

std::string expand_template(std::string_view text, const PlaceholderValues& values, TemplatePass pass) {
  const auto value_of = [&values](const Placeholder& placeholder) {
    const auto found = values.find(placeholder.name);
    return found == values.end() ? std::nullopt : std::optional(found->second);
  };
  return expand_template(text, value_of, pass);
}

}  // namespace zq
