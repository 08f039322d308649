#include "experiments/format/recording/value_source.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <deque>
#include <functional>
#include <ranges>
#include <set>

#include "agent/base/json.h"
#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "experiments/format/plain_words.h"

namespace zq::recording {
namespace {

using nlohmann::json;

constexpr std::size_t kShortestRandomText = 8;
// How much of the text around a value is tried, in order to find it again.
constexpr std::array<std::size_t, 3> kContextLengths{24, 48, 96};
// A page may have thousands of a short value, or of a short context.
constexpr int kMostOccurrences = 50;

// A scalar of a JSON document.
struct Leaf {
  std::string path;  // in jq
  std::string key, text;
  const json* record;  // the nearest object around it, or null
};

std::string jq_member(const std::string& key) {
  const auto is_plain = [](char letter) { return is_letter(letter) || is_digit(letter) || letter == '_'; };
  if (!key.empty() && is_letter(key.front()) && std::ranges::all_of(key, is_plain)) return "." + key;
  // In a path, only an index has brackets.
  std::string quoted = json_line(to_plain_text(key));
  replace_all(quoted, "[", "\\u005b");
  replace_all(quoted, "]", "\\u005d");
  return "." + quoted;
}

// Returns the first that `is_wanted` accepts, among those that are nested least.
std::optional<Leaf> find_leaf(const json& document, const std::function<bool(const Leaf&)>& is_wanted) {
  if (!document.is_structured()) return std::nullopt;
  std::deque<std::pair<Leaf, const json*>> open{{{".body", "", "", nullptr}, &document}};
  for (; !open.empty(); open.pop_front()) {
    const auto& [parent, container] = open.front();
    for (const auto& item : container->items()) {
      Leaf leaf = container->is_object()
                      ? Leaf{parent.path + jq_member(item.key()), item.key(), "", container}
                      : Leaf{fmt::format("{}[{}]", parent.path, item.key()), parent.key, "", parent.record};
      if (item.value().is_structured()) {
        open.emplace_back(std::move(leaf), &item.value());
        continue;
      }
      leaf.text = item.value().is_string() ? item.value().get<std::string>() : item.value().dump();
      if (is_wanted(leaf)) return leaf;
    }
  }
  return std::nullopt;
}

// Returns what the regular expression of capture_in() would find first.
std::string_view first_between(std::string_view text, std::string_view left, std::string_view ends,
                               std::string_view right) {
  std::size_t at = 0;
  for (int tries = 0; tries < kMostOccurrences && (at = find_fast(text, left, at)) != text.npos; ++tries, ++at) {
    const std::string_view rest = text.substr(at + left.size()), value = rest.substr(0, rest.find_first_of(ends));
    if (!value.empty() && rest.substr(value.size()).starts_with(right)) return value;
  }
  return {};
}

// Returns a call of capture() that finds the value at `at` by the shortest context that leads there first.
std::optional<std::string> capture_at(std::string_view text, std::size_t at, std::string_view value,
                                      const std::string& ends) {
  for (const bool needs_right : {false, true}) {
    for (const std::size_t length : kContextLengths) {
      const std::string_view left = steady_part(text.substr(at - std::min(at, length), std::min(at, length)), true);
      const std::string_view right = needs_right ? steady_part(text.substr(at + value.size(), length), false) : "";
      if (first_between(text, left, ends, right) != value) continue;
      const std::string regex = fmt::format("{}(?<v>[^{}]+){}", regex_of_literal(left), ends, regex_of_literal(right));
      return fmt::format("capture({}).v", json_line(regex));
    }
  }
  return std::nullopt;
}

// Tries each place at which the value stands as a whole word.
std::optional<std::string> capture_in(std::string_view text, std::string_view value, const std::string& ends,
                                      const std::function<bool(std::size_t)>& may_be_at = {}) {
  std::size_t at = 0;
  for (int tries = 0; tries < kMostOccurrences && (at = find_fast(text, value, at)) != text.npos; ++tries, ++at) {
    if ((at > 0 && (is_letter(text[at - 1]) || is_digit(text[at - 1]))) || (may_be_at && !may_be_at(at))) continue;
    if (std::optional<std::string> call = capture_at(text, at, value, ends)) return call;
  }
  return std::nullopt;
}

std::optional<std::string> capture_in_page(std::string_view page, const std::string& value,
                                           const std::function<bool(std::size_t)>& may_be_at = {}) {
  // Go's templates write a '+' so, and the next token may have one even if this has none.
  const bool may_have_plus = value.find_first_of("+/=") != value.npos;
  std::string escaped = value;
  replace_all(escaped, "+", "&#43;");
  for (const std::string& form : {value, escaped}) {
    for (const char* const ends : {"\"'<", "\"'<&;, )"}) {
      if (const auto call = capture_in(page, form, ends, may_be_at))
        return fmt::format(".body | {}{}", *call, may_have_plus ? " | gsub(\"&#43;\"; \"+\")" : "");
    }
  }
  return std::nullopt;
}

// Takes the value as a whole segment or parameter of a URL, or of a text like "orders/17".
std::optional<std::string> capture_in_url(const std::string& input, std::string_view url, const std::string& value) {
  if (const std::size_t scheme = url.find("://"); scheme != url.npos)
    url.remove_prefix(std::min(url.find('/', scheme + 3), url.size()));
  const std::vector<std::string_view> segments = split(url.substr(0, url.find_first_of("?#")), '/');
  // The segments before it may be those of other records, so it is counted from the end.
  if (const auto found = std::ranges::find(segments | std::views::reverse, value); found.base() != segments.begin())
    return fmt::format(R"({} | split("?")[0] | split("#")[0] | split("/")[-{}])", input,
                       segments.end() - found.base() + 1);
  return capture_in(url, value, "/?#&").transform([&](const std::string& call) { return input + " | " + call; });
}

std::optional<std::string> expression_for_redirect(const Response& response, const std::string& value) {
  if (std::optional<std::string> found = capture_in_url(".url", response.url, value)) return found;
  return capture_in_url(".headers.location", value_named(response.headers, "location"), value);
}

bool is_key_of_id(const std::string& key) {
  static constexpr auto kNames = std::to_array<std::string_view>(
      {"id", "uid", "uuid", "guid", "iid", "pk", "key", "number", "index", "slug", "name", "code", "url", "path"});
  const std::vector<std::string> words = words_of_name(key);
  return !words.empty() && contains(kNames, words.back());
}

bool has_mark(const json* record, const std::string& mark) {
  return record != nullptr && std::ranges::any_of(*record, [&](const json& member) {
           return member.is_string() && member.get_ref<const std::string&>().contains(mark);
         });
}

}  // namespace

// memmem() is several times as fast as find(), which matters in a large recording.
std::size_t find_fast(std::string_view text, std::string_view part, std::size_t from) {
  if (from >= text.size() || part.empty()) return text.npos;
  const void* const found = ::memmem(text.data() + from, text.size() - from, part.data(), part.size());
  return found == nullptr ? text.npos : static_cast<std::size_t>(static_cast<const char*>(found) - text.data());
}

// Any character stands for a quote, because a text in quotes after "token=" would look like a secret in the file.
std::string regex_of_literal(std::string_view text) {
  std::string regex;
  for (const char letter : text) {
    if (std::string_view("\\^$.|?*+()[]{}").contains(letter)) regex += '\\';
    regex += letter == '"' || letter == '\'' ? '.' : letter;
  }
  return regex;
}

std::string_view steady_part(std::string_view text, bool precedes_value) {
  const auto changes = [](std::string_view word) {
    return std::ranges::any_of(word, is_digit) || looks_random(word) || to_plain_text(word) != word ||
           word.find_first_of("\r\n\t") != word.npos;
  };
  std::vector<std::string_view> words = parts_between(text, " \"'<>=:,;(){}[]/&?");
  if (precedes_value) std::ranges::reverse(words);
  const auto word = std::ranges::find_if(words, changes);
  if (word == words.end()) return text;
  const auto at = static_cast<std::size_t>(word->data() - text.data());
  return precedes_value ? text.substr(at + word->size()) : text.substr(0, at);
}

bool is_uuid(std::string_view text) { return text.size() == 36 && std::ranges::count(text, '-') == 4; }

bool looks_random(std::string_view text) {
  const auto is_of_token = [](char letter) {
    return is_name_character(letter) || std::string_view("+/=%|:~").contains(letter);
  };
  if (!std::ranges::all_of(text, is_of_token)) return false;
  return std::ranges::any_of(
             parts_between(text, "-._/:|"),
             [](std::string_view part) {
               return part.size() >= kShortestRandomText && !is_quantity(part) &&
                      (std::ranges::count_if(part, is_digit) > 2 || !is_plain_value(part, WordForm::kNumbered)) &&
                      !reads_like_word(part);
             }) ||
         is_uuid(text);
}

std::size_t times_shown(const Response& response, const std::string& text) {
  const std::string quoted = json_line(text);
  std::string with_slashes = text;
  replace_all(with_slashes, "/", "\\/");
  for (const std::string& form :
       std::set{text, quoted.substr(1, quoted.size() - 2), escape_markup(text), with_slashes}) {
    std::size_t count = 0;
    for (std::size_t at = 0; (at = find_fast(response.body, form, at)) != form.npos; at += form.size()) ++count;
    if (count > 0) return count;
  }
  return 0;
}

std::optional<std::string> expression_for_token(const Response& response, const WantedValue& wanted) {
  const std::string& value = wanted.value;
  if (times_shown(response, value) > 0 || value.contains('+')) {
    const json document = parse_exact_json(response.body);
    if (const auto leaf = find_leaf(document, [&](const Leaf& each) { return each.text == value; })) return leaf->path;
    if (!document.is_structured()) {
      if (trim(response.body) == value) return R"(.body | rtrimstr("\n"))";
      if (std::optional<std::string> found = capture_in_page(response.body, value)) return found;
    }
  }
  for (const NamedText& cookie : response.cookies) {
    if (cookie.value == value) return ".cookies" + jq_member(cookie.name);
    if (percent_decoded(cookie.value) == value)
      return fmt::format(R"(.cookies{} | gsub("%3D"; "=") | gsub("%2B"; "+") | gsub("%2F"; "/"))",
                         jq_member(cookie.name));
  }
  for (const NamedText& header : response.headers) {
    if (header.value == value) return ".headers" + jq_member(header.name);
    if (header.value == "Bearer " + value)
      return fmt::format(R"(.headers{} | ltrimstr("Bearer "))", jq_member(header.name));
  }
  return expression_for_redirect(response, value);
}

std::optional<std::string> expression_for_field(const Response& response, const WantedValue& wanted) {
  const std::string_view page = response.body;
  const auto is_in_its_tag = [&](std::size_t at) {
    const std::size_t start = page.rfind('<', at);
    if (start == page.npos) return false;
    const std::string_view tag = page.substr(start, page.find('>', start) - start);
    return start + tag.size() > at && tag.contains("hidden") &&
           (tag.contains(fmt::format("name=\"{}\"", wanted.name)) ||
            tag.contains(fmt::format("name='{}'", wanted.name)));
  };
  return response.type.contains("html") ? capture_in_page(page, wanted.value, is_in_its_tag) : std::nullopt;
}

std::optional<std::string> expression_for_id(const Response& response, const WantedValue& wanted) {
  const json document = times_shown(response, wanted.value) > 0 ? parse_exact_json(response.body) : json();
  if (!document.is_discarded() && !document.is_structured() && trim(response.body) == wanted.value)
    return R"(.body | rtrimstr("\n"))";
  // Another member may have the same number by chance, as the first record of a new database and its owner do.
  const std::array<std::function<bool(const Leaf&)>, 3> preferences{
      [&](const Leaf& leaf) { return leaf.text == wanted.value && (leaf.key == "id" || leaf.key == wanted.name); },
      [&](const Leaf& leaf) { return leaf.text == wanted.value && is_key_of_id(leaf.key); },
      [&](const Leaf& leaf) { return leaf.text.ends_with("/" + wanted.value) && is_key_of_id(leaf.key); }};
  for (const auto& is_wanted : preferences) {
    const auto leaf = find_leaf(document, [&](const Leaf& each) {
      return is_wanted(each) && (wanted.mark.empty() || has_mark(each.record, wanted.mark));
    });
    if (!leaf) continue;
    const std::string path =
        wanted.mark.empty()
            ? leaf->path
            : "first(.body | .. | objects | select(any(.[] | strings; contains($unique))))" + jq_member(leaf->key);
    return leaf->text == wanted.value ? path : path + R"( | split("/")[-1])";
  }
  return wanted.mark.empty() ? expression_for_redirect(response, wanted.value) : std::nullopt;
}

std::optional<std::string> expression_for_count(const Response& response, const std::string& mark) {
  const json document = parse_exact_json(response.body);
  // A search may repeat its query, but not inside the list of its results.
  const auto leaf = find_leaf(document, [&](const Leaf& each) {
    return each.text.contains(mark) && each.path.contains(']') && !each.path.ends_with(']');
  });
  if (!leaf) return std::nullopt;
  const std::size_t open = leaf->path.find('['), close = leaf->path.find(']');
  // In a list inside the record, the mark need not keep its recorded place.
  const std::string member = leaf->path.substr(close + 1);
  return fmt::format("[{}[]? | select({} | tostring | contains($unique))] | length", leaf->path.substr(0, open),
                     member.starts_with('.') && !member.contains('[') ? member : ".");
}

std::optional<std::string> id_of_record(const Response& response) {
  const json document = parse_exact_json(response.body);
  const auto is_id = [](const Leaf& leaf) { return leaf.key == "id" && std::ranges::count(leaf.path, '.') <= 3; };
  return find_leaf(document, is_id).transform([](const Leaf& leaf) { return leaf.text; });
}

}  // namespace zq::recording
