#include "agent/load/service/expected_page.h"

#include <algorithm>
#include <array>
#include <ranges>
#include <span>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/load/service/json_error.h"

namespace zq {
namespace {

// Only the end of the baseline counts, because a service that is starting may show its maintenance page too.
constexpr Nanos kEndOfBaseline = std::chrono::seconds(5);
// Two values are alternatives, such as the pages for new and for returning users. More are IDs or tokens.
constexpr std::size_t kMostAlternatives = 2;
constexpr std::size_t kMostUrls = 100;
constexpr double kFewestSamples = 8;  // of a client that sends rarely
constexpr auto kWordsOfLogin =
    std::to_array<std::string_view>({"login", "logon", "signin", "sso", "auth", "authorize", "authenticate"});
constexpr auto kWordsOfLogout = std::to_array<std::string_view>({"logout", "logoff", "signout"});

bool have_same_form(const std::string& a, const std::string& b) {
  const auto is_number = [](const std::string& text) {
    return !text.empty() && text.find_first_not_of("0123456789") == std::string::npos;
  };
  return is_number(a) ? is_number(b) : a.size() == b.size();
}

// See ExpectedPage::Shape.
std::pair<std::vector<std::string>, std::vector<std::string>> shape_and_values(const std::string& text) {
  const Url url = parse_url(text);
  std::vector<std::string> shape, values;
  for (const std::string_view segment : split(url.path, '/')) {
    shape.emplace_back("/");
    values.emplace_back(segment);
  }
  const std::string_view query = std::string_view(text).substr(std::min(text.find_first_of("?#"), text.size()));
  for (const std::string_view parameter : split(query, '&')) {
    const std::size_t value_from = parameter.find('=') + 1;  // 0 if it has no name
    shape.emplace_back(parameter.substr(0, value_from));
    values.emplace_back(parameter.substr(value_from));
  }
  return {shape, values};
}

// Compares whole words, so that /authors is no login.
bool has_any_word(const std::string& text, std::span<const std::string_view> words) {
  std::string letters = lower_case(text);
  for (const char* const verb : {"log", "sign"}) {
    for (const char* const gap : {"-", "_"}) replace_all(letters, verb + std::string(gap), verb);
  }
  std::ranges::replace_if(letters, [](char letter) { return !is_letter(letter); }, ' ');
  return std::ranges::any_of(split(letters, ' '), [&](std::string_view word) { return contains(words, word); });
}

}  // namespace

bool has_password_field(std::string_view body) {
  return std::ranges::any_of(std::array{"type=\"password\"", "type='password'", "type=password"},
                             [&](const char* field) { return body.find(field) != std::string_view::npos; });
}

BodyKind kind_of_body(std::string_view body) {
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  if (body.starts_with(kByteOrderMark)) body.remove_prefix(kByteOrderMark.size());
  body.remove_prefix(std::min(body.find_first_not_of(" \t\r\n"), body.size()));
  if (body.empty()) return BodyKind::kEmpty;
  // Binary data may begin with any byte, but soon has a control character.
  constexpr std::size_t kSampled = 256;
  const auto is_control = [](unsigned char byte) { return byte < ' ' && byte != '\t' && byte != '\r' && byte != '\n'; };
  if (std::ranges::any_of(body.substr(0, kSampled), is_control)) return BodyKind::kOther;
  if (body.front() == '<') return BodyKind::kMarkup;
  return body.front() == '{' || body.front() == '[' ? BodyKind::kJson : BodyKind::kOther;
}

ExpectedPage::ExpectedPage(const zonequake::Query& query)
    : named_(query.http().url()),
      members_(query.service().members().begin(), query.service().members().end()),
      memory_(std::max(
          kEndOfBaseline,
          from_seconds(kFewestSamples / std::max(query.service().fresh_rate() + query.service().kept_rate(), 1e-3)))),
      members_are_one_(query.service().names_member()),
      latest_(named_),
      accepts_any_body_(query.service().is_probe()) {}

PageMatch ExpectedPage::match(const std::string& url, MonoTime now, bool is_baseline) {
  if (is_baseline) learns_until_ = now;
  if (!learns_until_) learns_until_ = now + memory_;
  if (now <= *learns_until_) {
    last_seen_[latest_ = url] = now;
    if (last_seen_.size() > kMostUrls)
      last_seen_.erase(std::ranges::min_element(last_seen_, {}, [](const auto& entry) { return entry.second; }));
    std::erase_if(last_seen_, [&](const auto& entry) { return now - entry.second > memory_; });
    return PageMatch::kSame;
  }
  if (last_seen_.contains(url)) return PageMatch::kSame;
  if (values_.empty()) learn();
  const auto [shape, values] = shape_and_values(url);
  const auto known = values_.find(shape);
  if (known == values_.end()) return PageMatch::kOther;
  PageMatch worst = match_server(parse_url(url));
  for (std::size_t i = 0; i < values.size(); ++i) {
    if (is_expected(known->second[i], i, values[i])) continue;
    worst = std::min(worst, shape[i].ends_with('=') ? PageMatch::kSimilar : PageMatch::kOther);
  }
  return worst;
}

PageMatch ExpectedPage::match_server(const Url& url) const {
  const auto is_of_service = [this](const Url& at) { return is_member(at.host) || at.host == parse_url(named_).host; };
  PageMatch best = PageMatch::kOther;
  for (const auto& [name, seen] : servers_) {
    const bool is_same_host = lower_case(url.host) == lower_case(seen.host);
    const bool is_other_member = !is_same_host && is_of_service(url) && is_of_service(seen);
    if (url.scheme == seen.scheme && url.port == seen.port && (is_same_host || (is_other_member && members_are_one_)))
      return PageMatch::kSame;
    if (is_other_member) best = PageMatch::kSimilar;
  }
  return best;
}

bool ExpectedPage::is_expected(const std::set<std::string>& seen, std::size_t position, const std::string& value) {
  if (seen.contains(value)) return true;
  if (seen.size() <= kMostAlternatives) return false;
  if (std::ranges::any_of(seen, [&](const std::string& other) { return have_same_form(other, value); })) return true;
  // IDs do not repeat, but the name of an error page in their place does.
  if (unusual_.size() > kMostUrls) unusual_.clear();
  return unusual_.emplace(position, value).second;
}

std::string name_of_page(const Url& url) {
  constexpr std::size_t kLongestName = 24;
  constexpr std::ptrdiff_t kMostOddCharacters = 3;  // as in "503.html" and "SignIn"
  const auto is_plain = [](char letter) { return (letter >= 'a' && letter <= 'z') || contains("-._", letter); };
  const auto is_odd = [&](char letter) { return !is_plain(letter) && (is_letter(letter) || is_digit(letter)); };
  std::string name = url.server;
  for (const std::string_view segment : split(url.path, '/') | std::views::drop(1)) {
    const std::string_view word = segment.substr(0, segment.find(';'));
    const std::ptrdiff_t odd = std::ranges::count_if(word, is_odd);
    if (word.size() > kLongestName || odd > kMostOddCharacters ||
        odd + std::ranges::count_if(word, is_plain) < std::ssize(word))
      return name + "/...";
    name.append("/").append(word);
    if (word != segment) return name + "...";
  }
  return name;
}

std::string ExpectedPage::other_page() const {
  if (latest_ == named_) return "";
  const Url named = parse_url(named_), found = parse_url(latest_);
  const bool is_same_path = found.path == named.path || found.path == named.path + "/";
  const bool is_same_site =
      found.host == named.host ? found.port == named.port || found.scheme != named.scheme : is_member(found.host);
  return is_same_path && is_same_site ? "" : name_of_page(found);
}

std::optional<BodyKind> ExpectedPage::expected_instead_of(std::string_view body, MonoTime now) {
  const BodyKind kind = kind_of_body(body);
  if (now <= learns_until_.value_or(now)) {
    kinds_[kind] = now;
    std::erase_if(kinds_, [&](const auto& entry) { return now - entry.second > memory_; });
    if (kind == BodyKind::kJson) usual_json_ = body;
    asks_for_password_ = latest_ != named_ && has_password_field(body);
  }
  if (accepts_any_body_ || kinds_.empty() || kinds_.contains(kind)) return std::nullopt;
  return kinds_.begin()->first;
}

bool ExpectedPage::is_error(std::string_view body) const {
  return !accepts_any_body_ && has_error_instead_of_data(body, usual_json_);
}

bool ExpectedPage::ends_on_login() const {
  const std::string page = other_page();
  if (page.empty()) return false;
  const std::string named = parse_url(named_).path;
  return !has_any_word(named, kWordsOfLogin) && !has_any_word(named, kWordsOfLogout) &&
         (asks_for_password_ || has_any_word(parse_url(page).path, kWordsOfLogin));
}

bool ExpectedPage::is_member(const std::string& host) const {
  return members_.contains(host) || members_.contains(host.substr(0, host.find('.')));
}

void ExpectedPage::learn() {
  for (const auto& [url, at] : last_seen_) {
    const Url parsed = parse_url(url);
    servers_.emplace(parsed.server, parsed);
    members_are_one_ |= parsed.host != parse_url(named_).host && is_member(parsed.host);
    const auto [shape, values] = shape_and_values(url);
    std::vector<std::set<std::string>>& seen = values_[shape];
    seen.resize(values.size());
    for (std::size_t i = 0; i < values.size(); ++i) seen[i].insert(values[i]);
  }
}

}  // namespace zq
