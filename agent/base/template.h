// The one syntax of placeholders, which cluster files, system files, recipes and definitions share:
//
//   - A single '{' that is directly followed by a letter starts a placeholder, which ends at the matching '}'.
//   - All other braces are plain text, such as those of JSON, of Go's {{json .}} and of a shell's ${name}.
//   - "{braces:print}" gives "{print}".
//   - An IPv6 address gets brackets where a URL needs them: after "//" or before ':'.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace zq {

// Its views point into the template.
struct Placeholder {
  std::string_view text;   // with the braces; up to the template's end if the '}' is missing
  std::string_view name;   // all between the braces; empty if the '}' is missing
  std::size_t offset = 0;  // of the '{', in bytes
};

// Returns a placeholder's value, or nothing to leave the placeholder in the text.
using PlaceholderLookup = std::function<std::optional<std::string>(const Placeholder&)>;
using PlaceholderValues = std::map<std::string, std::string, std::less<>>;

// Some texts get their values in several passes. All passes but one are kPartial, which keeps "{braces:".
enum class TemplatePass { kMain, kPartial };

// Both replace the placeholders that have a value, also inside those that have none. Values are not expanded again.
std::string expand_template(std::string_view text, const PlaceholderLookup& value_of,
                            TemplatePass pass = TemplatePass::kMain);
[[nodiscard]] std::string expand_template(std::string_view text, const PlaceholderValues& values,
                                          TemplatePass pass = TemplatePass::kMain);

}  // namespace zq
