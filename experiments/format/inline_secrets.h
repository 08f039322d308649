// Finds the secrets in a text by what stands before them, such as "password=" or the start of a URL.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace zq {

inline constexpr std::string_view kRedacted = "[redacted]";
// Ends each argument of a command that is searched as one text.
inline constexpr char kArgumentSeparator = '\x1f';

// A secret that was found in a text. Its string_views point into that text.
struct InlineSecret {
  std::string_view value;
  std::string_view name;  // the key, option or URL scheme before the secret
  bool is_in_url = false;
};

// Returns whether a key, variable, header or option is meant for secrets. Only the last word of the name counts:
// "db_password" and "--authToken" are, "password_file" is not.
[[nodiscard]] bool is_secret_name(std::string_view name);

// Returns whether the text is one name in braces, such as "{token}".
[[nodiscard]] bool is_placeholder(std::string_view text);

// Returns the secrets of a value or of a program's output, in order and without overlaps. A secret is the user info of
// a URL, or the value of a key, variable, header, query parameter or option that is meant for secrets. References,
// shell variables, placeholders and kRedacted are not secrets.
[[nodiscard]] std::vector<InlineSecret> find_inline_secrets(std::string_view text);

// Applies the same rule to a name and its whole value.
[[nodiscard]] std::optional<InlineSecret> secret_of_setting(std::string_view name, std::string_view value);

// Replaces those secrets with kRedacted, and also the query parameters `key`, `sig` and `signature`. These are too
// often harmless to refuse a file for them.
[[nodiscard]] std::string redact_inline(std::string_view text, bool only_urls);

}  // namespace zq
