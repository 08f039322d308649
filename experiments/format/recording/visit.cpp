#include "experiments/format/recording/visit.h"

#include <algorithm>
#include <array>
#include <map>
#include <ranges>

#include "agent/base/ip.h"
#include "agent/base/json.h"
#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "experiments/format/cluster/step_parse.h"
#include "experiments/format/plain_words.h"
#include "experiments/format/recording/value_source.h"

namespace zq::recording {
namespace {

// These bound the searches through all responses.
constexpr std::size_t kMostWritesTried = 40, kMostTextsTried = 6, kMostSearchesTried = 50;
constexpr std::ptrdiff_t kLongestGapOfRedirect = 50;
constexpr std::size_t kShortestTypedText = 3, kLongestTypedText = 2000;
constexpr int kLikenessOfName = 3;
constexpr int kStatusCreated = 201;

// Returns "example.com" for the host api.example.com.
std::string site_of(const std::string& url) {
  std::string host = lower_case(parse_url(url).host);
  const std::size_t last = host.rfind('.');
  if (IpAddress::parse(host) || last == host.npos || last == 0) return host;
  return host.substr(host.rfind('.', last - 1) + 1);
}

// A visit may begin on a search engine, and end on a page of help.
std::string main_site(const std::vector<Exchange>& recorded) {
  std::map<std::string, std::pair<std::size_t, std::size_t>> counts;  // of pages, and of all requests
  for (const Exchange& exchange : recorded) {
    auto& [pages, requests] = counts[site_of(exchange.url)];
    pages += exchange.response.type.contains("html") && !exchange.response.body.empty() ? 1U : 0U;
    ++requests;
  }
  return std::ranges::max_element(counts, {}, [](const auto& entry) { return entry.second; })->first;
}

// From the last to the first, so that the target of a redirect already has its own final response.
void follow_redirects(std::vector<Exchange>& exchanges) {
  for (auto at = exchanges.end(); at != exchanges.begin();) {
    Response& response = (--at)->response;
    if (response.redirect.empty()) continue;
    const std::string target = response.redirect.substr(0, response.redirect.find('#'));
    const std::string fragment = response.redirect.substr(std::min(target.size() + 1, response.redirect.size()));
    const auto end = at + std::min(kLongestGapOfRedirect, exchanges.end() - at);
    const auto next = std::ranges::find(at + 1, end, target, &Exchange::url);
    std::vector<NamedText> cookies = std::move(response.cookies);
    response = next == end ? Response{.status = 200} : next->response;
    if (response.url.empty()) {
      response.url = target;
      response.fragment = fragment;
    }
    response.cookies.append_range(cookies);
  }
}

bool has_word_of(const std::string& name, std::span<const std::string_view> words) {
  return std::ranges::any_of(words_of_name(name), [&](const std::string& word) { return contains(words, word); });
}

bool names_record(const Slot& slot) {
  static constexpr auto kWords =
      std::to_array<std::string_view>({"title", "name", "subject", "slug", "label", "url", "email", "username"});
  return has_word_of(slot.name, kWords);
}

struct TypedText {
  std::string value;
  int likeness = 0;           // how much it looks like a text that a person has typed
  bool names_record = false;  // two records may not be allowed to share it
};

bool may_be_typed(const Slot& slot) {
  const std::string& text = slot.value;
  return slot.place != Slot::Place::kHeader && !slot.is_number && text.size() >= kShortestTypedText &&
         text.size() <= kLongestTypedText && std::ranges::any_of(text, is_letter) && text.find_first_of("{[<") != 0 &&
         !text.contains('{') && !is_password(slot) && !looks_random(text);
}

int likeness_by_field(const Slot& slot) {
  static constexpr auto kWords = std::to_array<std::string_view>(
      {"content", "text", "body", "message", "comment", "description", "note", "notes", "summary", "value"});
  if (!slot.is_in_body() || suggests_secret(slot.name)) return 0;
  return (names_record(slot) || slot.place == Slot::Place::kFileName ? kLikenessOfName : 0) +
         (has_word_of(slot.name, kWords) ? 2 : 0) + (slot.value.contains(' ') ? 2 : 0) +
         (slot.value.contains("://") ? 0 : 1);
}

// Returns what the user has searched for after a request.
std::vector<std::string> later_searches(const Visit& visit, std::size_t request) {
  static constexpr auto kWords = std::to_array<std::string_view>({"search", "q", "query", "filter", "keywords"});
  std::vector<std::string> texts;
  for (const Exchange& later : visit.exchanges | std::views::drop(request + 1) | std::views::take(kMostSearchesTried)) {
    if (!only_reads(later) || later.body.size() > kLongestTypedText) continue;
    for (const Slot& slot : RequestDraft(later).slots) {
      if (slot.place != Slot::Place::kHeader && has_word_of(slot.name, kWords)) texts.push_back(slot.value);
    }
  }
  return texts;
}

// Returns the texts of a request that no page has shown before it, with the likeliest first. A field's name may say
// nothing, but the user may search for its text, or the response may call that the name of the record.
std::vector<TypedText> typed_texts(const Visit& visit, std::size_t request) {
  const std::vector<std::string> searches = later_searches(visit, request);
  const nlohmann::json record = parse_exact_json(visit.exchanges[request].response.body);
  std::vector<TypedText> texts;
  for (const Slot& slot : RequestDraft(visit.exchanges[request]).slots | std::views::filter(may_be_typed)) {
    const auto is_called = [&](const char* key) { return record.contains(key) && record[key] == slot.value; };
    // A URL may as well name a record that exists, unless the response says that it is new.
    const bool is_name = (is_called("name") || is_called("key")) &&
                         (slot.is_in_body() || visit.exchanges[request].response.status == kStatusCreated);
    const int by_field = likeness_by_field(slot);
    const int likeness =
        std::max(by_field, is_name ? kLikenessOfName : 0) + (by_field > 0 && contains(searches, slot.value) ? 1 : 0);
    if (likeness >= 2) texts.emplace_back(slot.value, likeness, is_name || names_record(slot));
  }
  std::ranges::stable_sort(texts, std::greater{}, &TypedText::likeness);
  texts.resize(std::min(texts.size(), kMostTextsTried));
  // A preview or a check whether the name is free may repeat what it was asked.
  std::erase_if(texts, [&](const TypedText& text) {
    return std::ranges::any_of(visit.exchanges | std::views::take(request), [&](const Exchange& earlier) {
      const std::string_view word = first_line(text.value).substr(0, text.value.find_first_of(" :/"));
      return !earlier.may_write() && !earlier.url.contains(word) && times_shown(earlier.response, text.value) > 0;
    });
  });
  return texts;
}

bool sends_password(const Exchange& exchange) {
  return exchange.may_write() && exchange.body.size() <= kLargestRequestBody &&
         std::ranges::any_of(RequestDraft(exchange).slots, is_password);
}

// A browser answers a challenge by itself, and may record that request without the header.
void share_basic_login(std::vector<Exchange>& exchanges) {
  const auto has_it = [](const Exchange& each) {
    return value_named(each.headers, "authorization").starts_with("Basic ");
  };
  const auto found = std::ranges::find_if(exchanges, has_it);
  if (found == exchanges.end()) return;
  const NamedText header{"authorization", std::string(value_named(found->headers, "authorization"))};
  const std::string server = server_of_url(found->url);
  for (Exchange& earlier : std::ranges::subrange(exchanges.begin(), found)) {
    if (server_of_url(earlier.url) == server && value_named(earlier.headers, header.name).empty())
      earlier.headers.push_back(header);
  }
}

void find_write(Visit& visit) {
  std::vector<std::size_t> writes;
  for (std::size_t at = visit.exchanges.size(); at-- > (visit.login ? *visit.login + 1 : 0);) {
    if (!only_reads(visit.exchanges[at]) && writes.size() < kMostWritesTried) writes.push_back(at);
  }
  for (const std::size_t write : writes) {
    const std::vector<TypedText> texts = typed_texts(visit, write);
    const auto shown = std::ranges::find_if(texts, [&](const TypedText& text) {
      const auto shows_it = [&](const Exchange& later) { return times_shown(later.response, text.value) > 0; };
      return std::ranges::any_of(visit.exchanges | std::views::drop(write), shows_it);
    });
    if (shown == texts.end()) continue;
    visit.write = write;
    visit.mark = shown->value;
    for (const TypedText& text : texts) {
      if (text.value != visit.mark && text.names_record) add_once(visit.other_texts, text.value);
    }
    return;
  }
  if (!writes.empty()) visit.write = writes.front();
}

}  // namespace

bool is_password(const Slot& slot) {
  static constexpr auto kWords = std::to_array<std::string_view>({"password", "passwd", "pass", "pwd", "passphrase"});
  return slot.is_in_body() && !slot.value.empty() && has_word_of(slot.name, kWords);
}

bool only_reads(const Exchange& exchange) {
  static constexpr auto kWords =
      std::to_array<std::string_view>({"get", "list", "search", "query", "find", "info", "graphql"});
  const std::string path = parse_url(exchange.url).path;
  return !exchange.may_write() || (exchange.method == "POST" && !exchange.body.contains("mutation") &&
                                   has_word_of(path.substr(path.rfind('/') + 1), kWords));
}

Result<Visit> Visit::of(std::vector<Exchange> recorded) {
  if (recorded.empty()) return fail(ErrorCode::kInput, "it has no HTTP request, apart from those for assets");
  Visit visit{std::move(recorded)};
  std::vector<Exchange>& exchanges = visit.exchanges;
  visit.has_responses = std::ranges::any_of(exchanges, [](const Exchange& each) { return each.response.status != 0; });
  follow_redirects(exchanges);
  const std::string site = main_site(exchanges);
  std::erase_if(exchanges, [&](const Exchange& exchange) {
    const std::string own = site_of(exchange.url);
    if (own != site && exchange.may_write()) add_once(visit.other_sites, own);
    const int status = exchange.response.status;
    const bool has_failed = visit.has_responses && status / 100 != 2 && status != 304;
    visit.has_failed_login |= own == site && has_failed && sends_password(exchange);
    return own != site || has_failed;
  });
  share_basic_login(exchanges);
  if (exchanges.empty()) return fail(ErrorCode::kInput, "none of its requests has succeeded");
  for (const auto& [at, exchange] : std::views::enumerate(exchanges)) {
    if (sends_password(exchange)) visit.login = static_cast<std::size_t>(at);
  }
  // A recording of nothing but a login tests that.
  if (visit.login == exchanges.size() - 1) visit.login.reset();
  find_write(visit);
  visit.base = parse_url(exchanges[visit.write.value_or(exchanges.size() - 1)].url).server;
  return visit;
}

}  // namespace zq::recording
