#include "results/store/redact.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "experiments/format/cluster/secret_reference.h"
#include "results/store/secret_words.h"

namespace zq {

namespace {

constexpr std::string_view kRedacted = "[redacted]";
constexpr std::string_view kBlanks = " \t\r\n";

bool is_one_of(char letter, std::string_view letters) {
  return letters.find(letter) != std::string_view::npos;
}

// A quote at `at`, as it is or behind a backslash; empty if there is none.
std::string_view quote_at(std::string_view text, std::size_t at) {
  const std::size_t escape = text[at] == '\\' ? 1 : 0;
  if (at + escape >= text.size() || !is_one_of(text[at + escape], "\"'")) return {};
  return text.substr(at, escape + 1);
}

// Behind the word that starts at `at`; quotes keep blanks together, as in a shell.
std::size_t word_end(std::string_view text, std::size_t at) {
  while (at < text.size() && !is_one_of(text[at], kBlanks)) {
    const std::string_view quote = quote_at(text, at);
    const std::size_t closing =
        quote.empty() ? std::string_view::npos : text.find(quote, at + quote.size());
    at = closing == std::string_view::npos ? at + 1 : closing + quote.size();
  }
  return at;
}

// Behind the URL whose text this begins with. TOML's literal strings end with an apostrophe, which passwords
// may hold.
std::size_t url_end(std::string_view text) {
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (is_one_of(text[i], " \t\r\n\"<>\\")) return i;
    if (text[i] == '\'' && (i + 1 == text.size() || is_one_of(text[i + 1], " \t\r\n,]}#'")))
      return i;
  }
  return text.size();
}

// Behind the user, the host and the port that a URL without its scheme begins with.
std::size_t authority_end(std::string_view url) {
  const auto end_from = [&](std::size_t from) {
    return std::min(url.find_first_of("/?#", from), url.size());
  };
  // "user:pa/ss@host" is no URL, but people write it. What follows the colon is no port there.
  const std::string_view first = url.substr(0, end_from(0));
  const std::size_t colon = first.find(':'), at = url.substr(0, url.find('?')).find('@');
  const bool goes_on = colon != std::string_view::npos && at != std::string_view::npos &&
                       !first.starts_with('[') &&
                       first.find_first_not_of("0123456789", colon + 1) != std::string_view::npos;
  return end_from(goes_on ? at : 0);
}

// Redacts a URL's query: "token=SECRET&x=1".
std::string redact_query(std::string_view text) {
  std::string out;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find('&'), text.size() - 1) + 1;
    const std::string_view pair = text.substr(0, end);
    const std::size_t equals = pair.find('=');
    if (equals != std::string_view::npos && is_secret_name(pair.substr(0, equals))) {
      out.append(pair.substr(0, equals + 1))
          .append(kRedacted)
          .append(pair.ends_with('&') ? "&" : "");
    } else {
      out.append(pair);
    }
    text.remove_prefix(end);
  }
  return out;
}

// TOML and JSON, as they are written in files.
class FileRedactor {
 public:
  explicit FileRedactor(std::string_view text) : text_(text) {}

  std::string run() {
    out_.reserve(text_.size());
    while (at_ < text_.size()) {
      const char letter = text_[at_];
      if (letter == '#') {
        const std::size_t end = std::min(text_.find('\n', at_), text_.size());
        out_ += redact_line(take(end));
      } else if (is_one_of(letter, "\"'")) {
        take_string();
      } else if (is_name_character(letter)) {
        std::size_t end = at_;
        while (end < text_.size() && is_name_character(text_[end])) ++end;
        const std::string_view name = take(end);
        out_.append(name);
        take_sign(name);
      } else {
        if (letter == '[') arrays_.push_back({.is_secret = std::exchange(array_is_secret_, false)});
        if (letter == ']' && !arrays_.empty()) arrays_.pop_back();
        out_ += letter;
        ++at_;
      }
    }
    return std::move(out_);
  }

 private:
  struct Array {
    bool is_secret = false;  // it is the value of a secret key
    std::vector<std::string_view> words{};
  };

  std::string_view take(std::size_t end) {
    // Not in one call, whose arguments may be worked out in any order.
    const std::size_t begin = std::exchange(at_, end);
    return text_.substr(begin, end - begin);
  }

  // Behind the closing quotes of the string that starts here; an unclosed one ends with its line.
  [[nodiscard]] std::size_t string_end(std::string_view quotes) const {
    for (std::size_t i = at_ + quotes.size(); i < text_.size(); ++i) {
      if (quotes[0] == '"' && text_[i] == '\\') {
        ++i;
      } else if (text_.substr(i).starts_with(quotes)) {
        return i + quotes.size();
      } else if (quotes.size() == 1 && text_[i] == '\n') {
        return i;
      }
    }
    return text_.size();
  }

  void take_string() {
    const std::string_view triple = text_[at_] == '"' ? "\"\"\"" : "'''";
    const std::string_view quotes =
        text_.substr(at_).starts_with(triple) ? triple : text_.substr(at_, 1);
    const std::string_view whole = take(string_end(quotes));
    std::string_view content = whole.substr(quotes.size());
    const bool is_closed = content.ends_with(quotes);
    if (is_closed) content.remove_suffix(quotes.size());
    Array* const array = arrays_.empty() ? nullptr : &arrays_.back();
    std::optional<std::size_t> secret;
    if (std::exchange(value_is_secret_, false) || (array != nullptr && array->is_secret)) {
      if (!is_secret_reference(content)) secret = 0;
    } else if (array != nullptr) {
      secret = find_secret(array->words, content);
    }
    out_.append(quotes);
    if (secret) {
      out_.append(content.substr(0, *secret)).append(kRedacted);
    } else {
      out_.append(redact_line(content));
    }
    if (is_closed || secret) out_.append(quotes);
    if (array != nullptr) array->words.push_back(content);
    take_sign(content);
  }

  // What follows a key: "=" or ":" and its value.
  void take_sign(std::string_view key) {
    std::size_t sign = text_.find_first_not_of(" \t", at_);
    if (sign == std::string_view::npos || !is_one_of(text_[sign], "=:") || !is_secret_name(key))
      return;
    const std::size_t value = std::min(text_.find_first_not_of(" \t", sign + 1), text_.size());
    out_.append(take(value));
    if (value == text_.size() || is_one_of(text_[value], "{\r\n")) return;
    array_is_secret_ = text_[value] == '[';
    value_is_secret_ = is_one_of(text_[value], "\"'");
    if (array_is_secret_ || value_is_secret_) return;
    at_ = std::min(text_.find_first_of(" \t\r\n,]}#", value), text_.size());
    out_.append("\"").append(kRedacted).append("\"");
  }

  const std::string_view text_;
  std::size_t at_ = 0;
  std::string out_;
  std::vector<Array> arrays_;
  bool array_is_secret_ = false, value_is_secret_ = false;  // the next one
};

}  // namespace

std::string redact_urls(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  for (;;) {
    const std::size_t scheme = text.find("://");
    if (scheme == std::string_view::npos) return out.append(text);
    const std::size_t start = scheme + 3;
    const bool is_http =
        text.substr(0, scheme).ends_with("http") || text.substr(0, scheme).ends_with("https");
    out.append(text.substr(0, start));
    text.remove_prefix(start);
    const std::size_t end = url_end(text);
    const std::size_t host_end = authority_end(text.substr(0, end));
    const std::size_t at = text.substr(0, host_end).rfind('@');
    const std::size_t colon = text.substr(0, at).find(':');
    // A user of HTTP without a password is a token.
    if (at != std::string_view::npos && (colon < at || is_http)) {
      out.append(text.substr(0, colon < at ? colon + 1 : 0))
          .append(kRedacted)
          .append(text.substr(at, host_end - at));
    } else {
      out.append(text.substr(0, host_end));
    }
    const std::size_t mark = text.substr(0, end).find('?', host_end);
    const std::size_t query = mark == std::string_view::npos ? end : mark + 1;
    out.append(text.substr(host_end, query - host_end));
    out.append(redact_query(text.substr(query, end - query)));
    text.remove_prefix(end);
  }
}

std::string redact_secrets(std::string_view text) { return FileRedactor(redact_urls(text)).run(); }

std::string redact_line(std::string_view text) {
  const std::string without_urls = redact_urls(text);
  text = without_urls;
  std::string out;
  out.reserve(text.size());
  std::vector<std::string_view> words;
  while (!text.empty()) {
    const std::size_t begin = std::min(text.find_first_not_of(kBlanks), text.size());
    const std::size_t end = word_end(text, begin);
    out.append(text.substr(0, begin));
    std::string_view word = text.substr(begin, end - begin);
    text.remove_prefix(end);
    // What is in quotes as a whole.
    const std::string_view quote = word.empty() ? word : quote_at(word, 0);
    const bool is_quoted = !quote.empty() && word.size() >= 2 * quote.size() &&
                           word.find(quote, quote.size()) == word.size() - quote.size();
    if (is_quoted) word = word.substr(quote.size(), word.size() - 2 * quote.size());
    const auto secret = find_secret(words, word);
    out.append(is_quoted ? quote : "").append(word.substr(0, secret.value_or(word.size())));
    out.append(secret ? kRedacted : "").append(is_quoted ? quote : "");
    words.push_back(word);
  }
  return out;
}

std::string redact_command(const std::vector<std::string>& words) {
  std::string line;
  std::vector<std::string_view> before;
  for (const std::string& word : words) {
    const auto secret = find_secret(before, word);
    if (!before.empty()) line += ' ';
    if (secret) {
      line.append(word, 0, *secret).append(kRedacted);
    } else {
      line += redact_line(word);
    }
    before.push_back(word);
  }
  return line;
}

}  // namespace zq
