// Masks secrets in texts that come from other programs. The user's own files contain none (see file_secrets.h).
#pragma once

#include <set>
#include <string>
#include <string_view>

namespace zq {

// Makes redact_line() mask this value for the rest of the process. Thread-safe.
void remember_secret(const std::string& value);

// Replaces the secret in the text, also where any of its characters are escaped as in a URL, a form or a JSON string,
// and where the text is cut off inside it.
[[nodiscard]] std::string replace_secret(std::string_view text, const std::string& secret, std::string_view by);
[[nodiscard]] std::string replace_secrets(std::string_view text, const std::set<std::string>& secrets,
                                          std::string_view by);

// Returns the text with the escapes of a URL decoded, such as "%40".
[[nodiscard]] std::string without_url_escapes(std::string_view text);

// Masks only whole remembered secrets, also where they are escaped in those ways. The rest of a document stays intact.
[[nodiscard]] std::string redact_remembered(std::string_view text);

// Masks the remembered secrets in a program's output or a server's error, also where truncation left only a part of
// one, and then what find_inline_secrets() finds. Call it before the text is shown or stored.
[[nodiscard]] std::string redact_line(std::string_view text);

// Masks only the passwords and tokens of URLs, which is safe for any data. The store applies it to every text.
[[nodiscard]] std::string redact_urls(std::string_view text);

}  // namespace zq
