// Finds secrets that are written into a file instead of being referenced (see cluster/secret_reference.h). Cluster,
// experiment and game day files are stored with their results, so a file with such a secret is refused.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "agent/base/error.h"

namespace zq {

inline constexpr std::string_view kRedacted = "[redacted]";

// A secret that was found in a text. Its string_views point into that text.
struct InlineSecret {
  std::string_view value;
  std::string_view name;  // the key, option or URL scheme before the secret
  bool is_in_url = false;
};

// Returns the secrets of a file or of a program's output, in order and without overlaps. A secret is the user info of a
// URL, or the value of a key, variable, header, query parameter or option that is meant for secrets. References, shell
// variables and kRedacted are not secrets.
[[nodiscard]] std::vector<InlineSecret> find_inline_secrets(std::string_view text);

// Replaces those secrets with kRedacted, and also the query parameters `key`, `sig` and `signature`. These are too
// often harmless to refuse a file for them.
[[nodiscard]] std::string redact_inline(std::string_view text, bool only_urls);

// Reads a file like read_text_file(). Fails with kInput and the position of each inline secret, without quoting it.
// Texts that are already stored are parsed without this check, so that old runs can still be judged.
Result<std::string> read_file_without_secrets(const std::string& path);

}  // namespace zq
