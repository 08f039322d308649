// Masks secrets in texts that come from other programs. The user's own files contain none (see inline_secrets.h).
#pragma once

#include <string>
#include <string_view>

namespace zq {

// Makes redact_line() mask this value for the rest of the process. Thread-safe.
void remember_secret(const std::string& value);

// Masks only whole remembered secrets, also as they appear in a JSON string. The rest of a document stays intact.
[[nodiscard]] std::string redact_remembered(std::string_view text);

// Masks the remembered secrets in a program's output or a server's error, also where truncation left only a part of
// one, and then what find_inline_secrets() finds. Call it before the text is shown or stored.
[[nodiscard]] std::string redact_line(std::string_view text);

// Masks only the passwords and tokens of URLs, which is safe for any data. The store applies it to every text.
[[nodiscard]] std::string redact_urls(std::string_view text);

}  // namespace zq
