#include "experiments/format/recording/page_links.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <initializer_list>
#include <string_view>
#include <utility>
#include <vector>

#include "agent/base/json.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "experiments/format/plain_words.h"
#include "experiments/format/recording/request_draft.h"
#include "experiments/format/recording/value_source.h"

namespace zq::recording {
namespace {

constexpr std::size_t kLongestLink = 300;  // from its target to the end of its text
constexpr std::size_t kLongestLinkTarget = 2000, kLongestListEntry = 8000;
constexpr int kMostMarksTried = 50;

struct PageLink {
  std::string target;      // a path
  std::string_view label;  // the rest of its tag, and its text; it points into the page
};

// Returns an empty text for a link to another server, or relative to the page.
std::string path_of_link(std::string_view target, const std::string& base) {
  if (target.starts_with(base + "/")) target.remove_prefix(base.size());
  if (!target.starts_with('/') || target.starts_with("//")) return "";
  std::string path(target);
  for (const char* const ampersand : {"&#038;", "&#38;", "&amp;"}) replace_all(path, ampersand, "&");
  return path;
}

std::vector<PageLink> links_in_page(std::string_view page, const std::string& base) {
  constexpr std::string_view kAttribute = "href=";
  std::vector<PageLink> links;
  for (std::size_t at = 0; (at = find_fast(page, kAttribute, at)) != page.npos;) {
    at += kAttribute.size();
    const std::string_view quoted = page.substr(at, kLongestLinkTarget);
    if (!quoted.starts_with('"') && !quoted.starts_with('\'')) continue;
    const std::size_t end = quoted.find(quoted.front(), 1);
    if (end == quoted.npos) continue;
    at += end + 1;
    std::string target = path_of_link(quoted.substr(1, end - 1), base);
    const std::string_view rest = page.substr(at, kLongestLink);
    if (!target.empty())
      links.push_back({std::move(target), rest.substr(0, std::min(rest.find("</a>"), rest.find(kAttribute)))});
  }
  return links;
}

bool mentions_any_of(std::string_view text, std::initializer_list<std::string_view> words) {
  const std::string lower = lower_case(text);
  return std::ranges::any_of(words, [&](std::string_view word) { return lower.contains(word); });
}

// Returns the page from the anchor `kind` + `id` to the next one of that kind.
std::string_view entry_at_anchor(std::string_view page, const std::string& kind, const std::string& id) {
  const std::string anchor = "id=\"" + kind;
  const std::size_t start = find_fast(page, anchor + id + "\"");
  if (start == page.npos) return {};
  const std::string_view entry = page.substr(start, kLongestListEntry);
  for (std::size_t at = 0; (at = entry.find(anchor, at + 1)) != entry.npos;) {
    if (at + anchor.size() < entry.size() && is_digit(entry[at + anchor.size()])) return entry.substr(0, at);
  }
  return entry;
}

// The user did not follow the link, and some links act, so it must say that it only shows the record or its form.
bool only_opens_record(const std::string& url, const std::string& kind, const std::string& id) {
  const Exchange request{.url = url};
  const std::vector<Slot> slots = RequestDraft(request).slots;
  if (std::ranges::count(slots, id, &Slot::value) != 1) return false;
  const Slot& record = *std::ranges::find(slots, id, &Slot::value);
  if (record.name == "page" || record.name == "offset" || record.name == "start") return false;
  const auto may_act = [](const Slot& slot) {
    return looks_random(slot.value) ||
           mentions_any_of(slot.name + " " + slot.value,
                           {"delete", "remove", "destroy", "trash", "spam", "approve", "nonce", "token", "srf"});
  };
  if (std::ranges::any_of(slots, may_act)) return false;
  const auto says_so = [](const Slot& slot) {
    return std::ranges::any_of(words_of_name(slot.value), [](const std::string& word) {
      return word.starts_with("edit") || word.starts_with("view") || word.starts_with("show");
    });
  };
  // As "/comments/7" is for "#comment-7".
  const std::vector<std::string> words = words_of_name(kind);
  const bool is_of_collection = &record == &slots.back() && record.place == Slot::Place::kPath && !words.empty() &&
                                (record.name == words.back() || record.name == words.back() + "s");
  return is_of_collection || std::ranges::any_of(slots, says_so);
}

// The page repeats the query in its form and its links, and may highlight each word of a result.
std::string without_tags(std::string_view markup) {
  std::string text;
  for (const std::string_view piece : split(markup, '<')) {
    if (const std::size_t end = piece.find('>'); end != piece.npos) text += piece.substr(end + 1);
  }
  return text;
}

std::size_t elements_that_show(std::string_view page, std::string_view opening, std::string_view closing,
                               const std::string& mark) {
  std::size_t count = 0;
  for (std::size_t at = find_fast(page, opening); at != page.npos;) {
    const std::size_t next = find_fast(page, opening, at + 1);
    const std::string_view element = page.substr(at, next - at);
    const std::string text = without_tags(element.substr(0, find_fast(element, closing)));
    if (text.contains(mark) || text.contains(escape_markup(mark))) ++count;
    at = next;
  }
  return count;
}

}  // namespace

std::optional<std::string> expression_for_results(const Response& response, const std::string& mark) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 4> kResults{
      {{"<tr", "</tr>"}, {"<dt", "</dt>"}, {"<article", "</article>"}, {"<a ", "</a>"}}};
  for (const auto& [opening, closing] : kResults) {
    if (elements_that_show(response.body, opening, closing, mark) != 1) continue;
    // gsub() is slow, so it gets only the elements that have the end of the text.
    return fmt::format(R"([.body | split("{}")[1:][] | split("{}")[0] | select(contains($unique[-12:])))"
                       R"( | "<" + . | gsub("<[^>]*>"; "") | select(contains($unique))] | length)",
                       opening, closing);
  }
  return std::nullopt;
}

std::optional<LinkAroundMark> link_around_mark(const Response& response, const std::string& base,
                                               const std::string& mark) {
  constexpr std::string_view kTarget = "href=\"";
  const std::string_view page = response.body;
  std::size_t at = 0;
  for (int tries = 0; tries < kMostMarksTried && (at = find_fast(page, mark, at)) != page.npos; ++tries, ++at) {
    const std::string_view before = page.substr(at - std::min(at, kLongestLink), std::min(at, kLongestLink));
    const std::size_t link = before.rfind(kTarget);
    if (link == before.npos || before.substr(link).contains("</a>") || !before.substr(link).contains('>')) continue;
    const std::string_view rest = before.substr(link + kTarget.size());
    std::string target = path_of_link(rest.substr(0, rest.find('"')), base);
    if (target.empty()) continue;
    return LinkAroundMark{
        std::move(target),
        fmt::format(
            R"(.body | capture("href=.(https?://[^/]*)?(?<v>/[^\"]*)((?!</a>|href=)[\\s\\S]){{0,{}}}?" + $unique).v)"
            R"( | gsub("&(amp|#0?38);"; "&"))",
            kLongestLink)};
  }
  return std::nullopt;
}

std::optional<LinkOfEntry> link_of_entry(const Response& response, const std::string& base, const std::string& mark) {
  const std::string kind = response.fragment.substr(0, response.fragment.find_last_not_of("0123456789") + 1);
  const std::string id = response.fragment.substr(kind.size());
  if (kind.empty() || id.empty() || !std::ranges::all_of(kind, is_name_character)) return std::nullopt;
  const std::string_view entry = entry_at_anchor(response.body, kind, id);
  if (!entry.contains(mark) && !entry.contains(escape_markup(mark))) return std::nullopt;
  const std::string list = parse_url(response.url).path;
  for (const PageLink& link : links_in_page(entry, base)) {
    // A link such as that for a reply opens the list again, whose pages change.
    const std::string url = base + link.target;
    if (url.contains('#') || parse_url(url).path == list || !only_opens_record(url, kind, id)) continue;
    const std::string regex = fmt::format("#{}(?<v>[0-9]+)", regex_of_literal(kind));
    return LinkOfEntry{link.target, id, fmt::format(".url | capture({}).v", json_line(regex))};
  }
  return std::nullopt;
}

std::optional<std::string> expression_for_revision(const Response& response, const std::string& base,
                                                   const std::string& mark) {
  if (times_shown(response, mark) == 0) return std::nullopt;
  std::vector<PageLink> links = links_in_page(response.body, base);
  // The permanent link of a post alone does not say that its comments stay on that page.
  std::erase_if(links, [](const PageLink& link) {
    const std::string_view label = steady_part(link.label, false);
    return !mentions_any_of(label, {"permanent link", "permalink"}) || !mentions_any_of(label, {"revision", "version"});
  });
  if (links.empty()) return std::nullopt;
  const PageLink& link = links.front();
  const std::string_view label = steady_part(link.label, false);
  if (link.target.contains('#') || std::ranges::none_of(link.target, is_digit) || label.contains(mark) ||
      std::ranges::any_of(links, [&](const PageLink& other) { return other.target != link.target; }))
    return std::nullopt;
  const std::string regex = R"re(href=.(https?://[^/"']*)?(?<v>/[^"']*).)re" + regex_of_literal(label);
  // Another write may come before the page is shown, and its revision may lack this one's text.
  return fmt::format(R"jq(.body | select(contains($unique)) | capture({}).v | gsub("&(amp|#0?38);"; "&"))jq",
                     json_line(regex));
}

}  // namespace zq::recording
