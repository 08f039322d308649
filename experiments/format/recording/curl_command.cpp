#include "experiments/format/recording/curl_command.h"

#include <algorithm>
#include <array>
#include <span>

#include "agent/base/base64.h"
#include "agent/base/json.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "experiments/format/recording/har.h"

namespace zq::recording {
namespace {

using Words = std::vector<std::string>;

// Splits a text into commands, and those into words.
class ShellSplitter {
 public:
  explicit ShellSplitter(std::string_view text) : rest_(text), is_cmd_(text.contains("^\"") || text.contains("^\n")) {}

  Result<std::vector<Words>> split() && {
    while (!rest_.empty()) ZQ_RETURN_IF_ERROR(is_cmd_ ? take_of_cmd() : take_of_bash());
    if (is_quoted_) return unclosed();
    end_word();
    std::erase(commands_, Words());
    return std::move(commands_);
  }

 private:
  static std::unexpected<Error> unclosed() { return fail(ErrorCode::kInput, "a quote is not closed"); }

  char take() {
    if (rest_.empty()) return '\0';
    const char letter = rest_.front();
    rest_.remove_prefix(1);
    return letter;
  }
  bool skip(std::string_view start) {
    if (!rest_.starts_with(start)) return false;
    rest_.remove_prefix(start.size());
    return true;
  }
  void add(std::string_view text) { (word_ ? *word_ : word_.emplace()) += text; }
  void add(char letter) { add({&letter, 1}); }
  void end_word() {
    if (word_) commands_.back().push_back(*std::exchange(word_, std::nullopt));
  }

  // People leave the '&' of a query without quotes.
  void take_unquoted(char letter) {
    if (letter != ' ' && letter != '\t' && letter != '\n' && letter != ';' && (letter != '&' || word_))
      return add(letter);
    end_word();
    if (letter != ' ' && letter != '\t') commands_.emplace_back();
  }

  Status take_of_bash() {
    if (skip("\\\n")) return {};
    if (!is_quoted_ && skip("$'")) return take_escaped_text();
    const char letter = take();
    if (letter == '`' ||
        (letter == '$' && !rest_.empty() && (is_letter(rest_[0]) || rest_[0] == '{' || rest_[0] == '(')))
      return fail(ErrorCode::kInput, "it has a variable or a command of the shell; write its value instead");
    if (!is_quoted_ && !word_ && (letter == '|' || letter == '#')) {
      rest_.remove_prefix(std::min(rest_.find('\n'), rest_.size()));  // a comment, or what reads the response
    } else if (letter == '\\' && (!is_quoted_ || rest_.find_first_of("\"\\$`") == 0)) {
      add(take());
    } else if (letter == '"') {
      is_quoted_ = !is_quoted_;
      add("");
    } else if (is_quoted_) {
      add(letter);
    } else if (letter == '\'') {
      const std::size_t end = rest_.find('\'');
      if (end == rest_.npos) return unclosed();
      add(rest_.substr(0, end));
      rest_.remove_prefix(end + 1);
    } else {
      take_unquoted(letter);
    }
    return {};
  }

  // Follows the $' of bash.
  Status take_escaped_text() {
    constexpr std::string_view kEscapes = "nrt", kEscaped = "\n\r\t";
    for (add(""); !skip("'");) {
      if (rest_.empty()) return unclosed();
      if (!skip("\\")) {
        add(take());
      } else if (const auto byte = parse_integer<unsigned>(rest_.substr(std::min<std::size_t>(1, rest_.size()), 2), 16);
                 byte && rest_.size() > 2 && skip("x")) {
        add(static_cast<char>(*byte));
        rest_.remove_prefix(2);
      } else if (const auto code = parse_exact_json(fmt::format("\"\\{}\"", rest_.substr(0, 5)));
                 code.is_string() && rest_.starts_with('u')) {
        add(code.get<std::string>());
        rest_.remove_prefix(5);
      } else if (const auto octal = parse_integer<unsigned>(rest_.substr(0, 3), 8); octal && rest_.size() > 2) {
        add(static_cast<char>(*octal));
        rest_.remove_prefix(3);
      } else {
        const char letter = take();
        add(kEscapes.contains(letter) ? kEscaped[kEscapes.find(letter)] : letter);
      }
    }
    return {};
  }

  // cmd removes the carets, and the program then reads the quotes and the backslashes before them.
  Status take_of_cmd() {
    const auto take_plain = [this] {
      skip("^");
      return take();
    };
    if (skip("^\n")) {
      if (skip("\n")) add('\n');
      return {};
    }
    const char letter = take_plain();
    const std::string_view next = rest_.substr(rest_.starts_with('^') ? 1 : 0);
    if (letter == '\\' && next.find_first_of("\"\\") == 0) {
      add(take_plain());
    } else if (letter == '"') {
      is_quoted_ = !is_quoted_;
      add("");
    } else if (is_quoted_) {
      add(letter);
    } else {
      take_unquoted(letter);
    }
    return {};
  }

  std::string_view rest_;
  const bool is_cmd_;
  bool is_quoted_ = false;
  std::optional<std::string> word_;
  std::vector<Words> commands_{1};
};

struct CurlOption {
  char letter;
  std::string_view name;
  bool has_value;
};

// Those from "compressed" on change nothing that a server sees, or what zonequake's clients do anyway.
constexpr auto kCurlOptions = std::to_array<CurlOption>({
    {'X', "request", true},       {'H', "header", true},     {'d', "data", true},          {0, "data-raw", true},
    {0, "data-binary", true},     {0, "data-ascii", true},   {0, "data-urlencode", true},  {0, "json", true},
    {'F', "form", true},          {0, "form-string", true},  {'b', "cookie", true},        {'u', "user", true},
    {0, "oauth2-bearer", true},   {'A', "user-agent", true}, {'e', "referer", true},       {0, "url", true},
    {'G', "get", false},          {'I', "head", false},      {'k', "insecure", false},     {0, "compressed", false},
    {'L', "location", false},     {'s', "silent", false},    {'S', "show-error", false},   {'f', "fail", false},
    {0, "fail-with-body", false}, {'v', "verbose", false},   {'i', "include", false},      {'g', "globoff", false},
    {0, "http1.1", false},        {0, "http2", false},       {0, "path-as-is", false},     {'o', "output", true},
    {'w', "write-out", true},     {'m', "max-time", true},   {0, "connect-timeout", true}, {0, "retry", true},
    {'c', "cookie-jar", true},
});

class CurlReader {
 public:
  Result<Exchange> read(std::span<const std::string> words) && {
    exchange_.method.clear();
    for (words_ = words; !words_.empty();) {
      const std::string word = next_word();
      ZQ_RETURN_IF_ERROR(word.starts_with('-') ? read_options(word) : apply("url", word));
    }
    if (parse_http_url(exchange_.url).host.empty()) return fail(ErrorCode::kInput, "it has no HTTP URL");
    const std::string_view authority = zq::split(exchange_.url, '/').at(2);
    if (const std::size_t at = authority.substr(0, authority.find('?')).rfind('@'); at != authority.npos)
      add_default_header("authorization", "Basic " + to_base64(percent_decoded(authority.substr(0, at))));
    if (is_query_ && has_data_)
      exchange_.url += (exchange_.url.contains('?') ? "&" : "?") + std::exchange(exchange_.body, {});
    const bool posts = (has_data_ && !is_query_) || !exchange_.parts.empty();
    if (exchange_.method.empty()) exchange_.method = posts ? "POST" : "GET";
    if (has_data_ && !is_query_) add_default_header("content-type", "application/x-www-form-urlencoded");
    if (value_named(exchange_.headers, "content-type").starts_with("multipart/form-data") && exchange_.parts.empty())
      exchange_.parts = parse_multipart(std::exchange(exchange_.body, {}));
    return std::move(exchange_);
  }

 private:
  std::string next_word() {
    std::string word = words_.front();
    words_ = words_.subspan(1);
    return word;
  }

  // Short options can stand together, and the last can have its value attached.
  Status read_options(const std::string& word) {
    const bool is_long = word.starts_with("--");
    for (std::size_t at = 1; at < word.size(); ++at) {
      const auto* const option = is_long ? std::ranges::find(kCurlOptions, word.substr(2), &CurlOption::name)
                                         : std::ranges::find(kCurlOptions, word[at], &CurlOption::letter);
      if (option == kCurlOptions.end() || word[at] == '\0') {
        const std::string name = is_long ? word.substr(0, word.find('=')) : fmt::format("-{}", word[at]);
        return fail(ErrorCode::kInput,
                    "zonequake does not know its option {}; leave that out, or run curl as a `command`",
                    to_plain_text(name));
      }
      std::string value = is_long || !option->has_value ? "" : word.substr(at + 1);
      if (option->has_value && value.empty()) {
        if (words_.empty()) return fail(ErrorCode::kInput, "its option --{} lacks a value", option->name);
        value = next_word();
      }
      ZQ_RETURN_IF_ERROR(apply(option->name, value));
      if (is_long || option->has_value) break;
    }
    return {};
  }

  void add_default_header(const std::string& name, const std::string& value) {
    if (value_named(exchange_.headers, name).empty()) exchange_.headers.emplace_back(name, value);
  }

  Status add_data(std::string_view option, const std::string& value) {
    if (option != "data-raw" && value.starts_with('@'))
      return fail(ErrorCode::kInput, "it reads its body from a file; put the content into the command");
    const std::size_t content = value.find('=') + 1;
    if (std::exchange(has_data_, true) && option != "json") exchange_.body += '&';
    exchange_.body +=
        option == "data-urlencode" ? value.substr(0, content) + percent_encoded(value.substr(content)) : value;
    for (const char* const name : {"content-type", "accept"}) {
      if (option == "json") add_default_header(name, "application/json");
    }
    return {};
  }

  // A recording may come from anyone, so it must not choose a file of this machine.
  void add_part(bool may_be_file, const std::string& field) {
    const std::size_t equals = std::min(field.find('='), field.size());
    Part& part =
        exchange_.parts.emplace_back(field.substr(0, equals), field.substr(std::min(equals + 1, field.size())));
    if (!may_be_file || !part.value.starts_with('@')) return;
    const std::string path = std::exchange(part.value, {}).substr(1);
    part.file_name = split(std::string_view(path).substr(0, path.find(';')), '/').back();
  }

  Status apply(std::string_view option, const std::string& value) {
    if (option.starts_with("data") || option == "json") return add_data(option, value);
    if (option == "url" && !exchange_.url.empty())
      return fail(ErrorCode::kInput, "it has several URLs, or a value that lacks its quotes");
    if (option == "cookie" && !value.contains('='))
      return fail(ErrorCode::kInput, "it reads its cookies from a file; record the login instead");
    if (option == "url") exchange_.url = value.contains("://") ? value : "http://" + value;
    if (option == "request" || option == "head") exchange_.method = option == "head" ? "HEAD" : value;
    if (option.starts_with("form")) add_part(option == "form", value);
    if (const std::size_t colon = value.find(':'); option == "header" && colon != value.npos)
      exchange_.headers.emplace_back(lower_case(value.substr(0, colon)), std::string(trim(value.substr(colon + 1))));
    if (option == "cookie" || option == "referer") exchange_.headers.emplace_back(std::string(option), value);
    if (option == "user") exchange_.headers.emplace_back("authorization", "Basic " + to_base64(value));
    if (option == "oauth2-bearer") exchange_.headers.emplace_back("authorization", "Bearer " + value);
    is_query_ |= option == "get";
    exchange_.is_unverified |= option == "insecure";
    return {};
  }

  std::span<const std::string> words_;  // those that are still to read
  Exchange exchange_;
  bool has_data_ = false, is_query_ = false;
};

}  // namespace

Result<std::vector<Exchange>> parse_curl_commands(std::string_view text) {
  std::string lines(text);
  replace_all(lines, "\r\n", "\n");
  ZQ_TRY(const std::vector<Words> commands, ShellSplitter(lines).split());
  if (commands.size() > kMostRequests) return fail(ErrorCode::kInput, "it has more than {} commands", kMostRequests);
  std::vector<Exchange> exchanges;
  for (const Words& words : commands) {
    if (words.front() != "curl" && words.front() != "curl.exe")
      return fail(ErrorCode::kInput, "it has another command than curl; pass a script with --check instead");
    ZQ_TRY(exchanges.emplace_back(), CurlReader().read(std::span(words).subspan(1)));
  }
  return exchanges;
}

}  // namespace zq::recording
