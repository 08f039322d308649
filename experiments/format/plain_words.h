// Tells words from passwords, tokens and IDs by their form, without a dictionary.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace zq {

// Returns whether the letters are a word or an identifier of a program, such as "refused", "ETIMEDOUT" or
// "SocketTimeoutException". It errs towards words, so a few short random texts pass too.
[[nodiscard]] bool reads_like_word(std::string_view letters);

// With kNumbered, a word may end in one or two digits, as "worker1" does. So do many passwords.
enum class WordForm { kLetters, kNumbered };

// Returns whether the text is up to three short words, with small numbers between them: "production", "eu-west-1" or
// "en_US.UTF-8". It errs towards secrets, so a few long or rare words fail.
[[nodiscard]] bool is_plain_value(std::string_view text, WordForm form = WordForm::kLetters);

// Returns whether the text is a number, perhaps with a unit of time or size: "30", "1.5s" or "512Mi".
[[nodiscard]] bool is_quantity(std::string_view text);

// Splits the name of a variable, key or header into words in lower case: "X-authToken" has "x", "auth" and "token".
[[nodiscard]] std::vector<std::string> words_of_name(std::string_view name);

// Returns whether a value of that name may well be a secret: true for "APP_KEY" and "SECRET_KEY_BASE", false for
// "AUTH_METHOD". It has too many false alarms to refuse a file.
[[nodiscard]] bool suggests_secret(std::string_view name);

// Splits the text at each of the separators, and leaves out empty parts. The parts point into `text`.
[[nodiscard]] std::vector<std::string_view> parts_between(std::string_view text, std::string_view separators);

}  // namespace zq
