#include "experiments/format/recording/request_draft.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <ranges>
#include <set>

#include "agent/base/json.h"
#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "agent/toml/toml_writer.h"
#include "experiments/format/cluster/step_parse.h"
#include "experiments/format/plain_words.h"

namespace zq::recording {
namespace {

using nlohmann::json;
using Place = Slot::Place;

bool is_header_of_client(std::string_view name) {
  static constexpr auto kNames = std::to_array<std::string_view>(
      {"accept-encoding", "accept-language", "baggage", "cache-control", "connection", "content-length", "dnt", "host",
       "pragma", "priority", "sentry-trace", "te", "traceparent", "upgrade-insecure-requests", "user-agent"});
  return contains(kNames, name) || name.starts_with("sec-") || name.starts_with("if-") || name.empty() ||
         !std::ranges::all_of(name, is_name_character);
}

std::string form_decoded(std::string_view encoded) {
  std::string text(encoded);
  std::ranges::replace(text, '+', ' ');
  return percent_decoded(text);
}

std::string with_opening_braces_as(std::string_view text, std::string_view brace) {
  std::string escaped;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const bool is_plain = text[at] != '{' || at + 1 == text.size() || !is_letter(text[at + 1]) ||
                          (at > 0 && (text[at - 1] == '$' || text[at - 1] == '{'));
    escaped += is_plain ? text.substr(at, 1) : brace;
  }
  return escaped;
}

std::string literal_text(const std::string& text) { return with_opening_braces_as(to_plain_text(text), "{braces:"); }

std::string literal_json(const std::string& text) {
  const std::string quoted = json_line(text);
  return with_opening_braces_as(std::string_view(quoted).substr(1, quoted.size() - 2), "\\u007b");
}

// Some servers route by a ':' or an '@' in a segment, and not by its escape.
std::string literal_segment(const std::string& text) {
  std::string escaped;
  for (const char letter : text)
    escaped += std::string_view(":@,=+!$'()*;").contains(letter) ? std::string{letter} : percent_encoded({letter});
  return escaped;
}

std::string template_of(const Slot& slot, std::string (*literal)(const std::string&)) {
  if (slot.placeholder.empty()) return literal(slot.value);
  return fmt::format("{}{{{}}}{}", literal(slot.before), slot.placeholder, literal(slot.after));
}

auto slots_in(const std::vector<Slot>& slots, Place place) {
  return slots | std::views::filter([place](const Slot& slot) { return slot.place == place; });
}

// Literal quotes spare JSON and jq their backslashes.
std::string readable_string(const std::string& text) {
  const bool can_be_literal = text.contains('"') && text.find_first_of("'\r\n\t") == text.npos;
  return can_be_literal ? fmt::format("'{}'", text) : toml_string(text);
}

}  // namespace

bool Slot::replace(const std::string& part, const std::string& by) {
  const std::size_t at = value.find(part);
  if (at == value.npos) return false;
  placeholder = by;
  before = value.substr(0, at);
  after = value.substr(at + part.size());
  return true;
}

std::string toml_key(const std::string& name) {
  const auto is_bare = [](char letter) { return is_name_character(letter) && letter != '.'; };
  return !name.empty() && std::ranges::all_of(name, is_bare) ? name : toml_string(to_plain_text(name));
}

RequestDraft::RequestDraft(const Exchange& exchange) : exchange_(&exchange), server_(parse_url(exchange.url).server) {
  std::string_view rest = exchange.url;
  rest = rest.substr(0, rest.find('#')).substr(server_of_url(exchange.url).size());
  const std::string_view path = rest.substr(0, rest.find('?'));
  for (const std::string_view segment : split(path.substr(path.starts_with('/') ? 1 : 0), '/'))
    slots.emplace_back(Place::kPath, slots.empty() ? "" : slots.back().value, percent_decoded(segment));
  if (path.size() < rest.size()) add_fields(Place::kQuery, rest.substr(path.size() + 1));

  document_ = parse_exact_json(exchange.body);
  format_ = !exchange.parts.empty()                                                           ? Format::kParts
            : exchange.body.empty()                                                           ? Format::kNone
            : document_.is_structured()                                                       ? Format::kJson
            : value_named(exchange.headers, "content-type").contains("x-www-form-urlencoded") ? Format::kForm
                                                                                              : Format::kText;
  add_headers();
  if (format_ == Format::kForm) add_fields(Place::kField, exchange.body);
  if (format_ == Format::kJson) add_json("", document_);
  if (format_ == Format::kText) slots.emplace_back(Place::kBody, "body", exchange.body);
  for (const Part& part : exchange.parts) {
    const bool is_file = !part.file_name.empty();
    slots.emplace_back(is_file ? Place::kFileName : Place::kPart, part.name, is_file ? part.file_name : part.value);
  }
}

void RequestDraft::add_fields(Place place, std::string_view text) {
  for (const std::string_view field : parts_between(text, "&")) {
    const std::string_view name = field.substr(0, field.find('='));
    slots.emplace_back(place, form_decoded(name), form_decoded(field.substr(std::min(field.size(), name.size() + 1))));
  }
}

void RequestDraft::add_headers() {
  std::set<std::string> seen;
  for (auto [name, value] : exchange_->headers) {
    // Each browser has a long list of its own for pages.
    if (name == "accept" && value.starts_with("text/html")) value = "text/html";
    if (name == "referer") value = parse_url(value).server + "/";
    const bool is_implied = (name == "accept" && value == "*/*") ||
                            (name == "content-type" && (format_ == Format::kParts || !exchange_->may_write()));
    if (!is_implied && !is_header_of_client(name) && !value.empty() && value.find_first_of("\r\n") == value.npos &&
        seen.insert(name).second)
      slots.emplace_back(Place::kHeader, name, value);
  }
}

void RequestDraft::add_json(const std::string& key, const json& value) {
  if (value.is_string()) slots.emplace_back(Place::kJson, key, value.get<std::string>());
  if (value.is_number()) slots.emplace_back(Place::kJson, key, value.dump(), true);
  if (!value.is_structured()) return;
  for (const auto& item : value.items()) add_json(value.is_object() ? item.key() : key, item.value());
}

std::string RequestDraft::json_text(const json& value, std::size_t& next_slot) const {
  if (value.is_number()) return template_of(slots[next_slot++], literal_json);
  if (value.is_string()) return fmt::format("\"{}\"", template_of(slots[next_slot++], literal_json));
  if (!value.is_structured()) return value.dump();
  std::vector<std::string> items;
  for (const auto& item : value.items()) {
    items.push_back(value.is_object() ? fmt::format("\"{}\": ", literal_json(item.key())) : "");
    items.back() += json_text(item.value(), next_slot);
  }
  return fmt::format("{}{}{}", value.is_object() ? '{' : '[', fmt::join(items, ", "), value.is_object() ? '}' : ']');
}

std::string RequestDraft::encoded_fields(Place place) const {
  std::vector<std::string> fields;
  for (const Slot& slot : slots_in(slots, place))
    fields.push_back(percent_encoded(slot.name) + "=" + template_of(slot, percent_encoded));
  return fmt::to_string(fmt::join(fields, "&"));
}

std::string RequestDraft::url_text(const std::string& base) const {
  std::string url = server_ == base ? "" : server_;
  for (const Slot& slot : slots_in(slots, Place::kPath)) url += "/" + template_of(slot, literal_segment);
  const std::string query = encoded_fields(Place::kQuery);
  return query.empty() ? url : url + "?" + query;
}

std::string RequestDraft::table_of(Place place, const std::string& base) const {
  std::string lines;
  for (Slot slot : slots_in(slots, place)) {
    if (slot.name == "content-type" && format_ == Format::kJson && slot.value == "application/json") continue;
    if (slot.placeholder.empty() && (slot.value == base || slot.value.starts_with(base + "/")))
      slot.replace(base, "base");
    lines += fmt::format("{}.{} = {}\n", place == Place::kHeader ? "headers" : "form", toml_key(slot.name),
                         readable_string(template_of(slot, literal_text)));
  }
  return lines;
}

// Browsers record no content of a file. A text that begins with '@' must not be taken for a path.
std::string RequestDraft::parts_text() const {
  std::string lines;
  std::set<std::string> seen;
  for (const auto& [part, slot] : std::views::zip(exchange_->parts, std::span(slots).last(exchange_->parts.size()))) {
    if (!seen.insert(part.name).second) continue;
    std::string value = toml_string(template_of(slot, literal_text));
    if (slot.place == Place::kFileName) {
      value = fmt::format("{{ name = {}, text = \"{{unique}}\" }}", value);
    } else if (slot.value.starts_with('@')) {
      value = fmt::format("{{ text = {} }}", value);
    }
    lines += fmt::format("multipart.{} = {}\n", toml_key(part.name), value);
  }
  return lines;
}

std::string RequestDraft::toml(const std::string& base) const {
  std::string lines = fmt::format("http = {}\n", toml_string(url_text(base)));
  if (exchange_->method != (format_ == Format::kNone ? "GET" : "POST"))
    lines += fmt::format("method = {}\n", toml_string(to_plain_text(exchange_->method)));
  std::set<std::string> names;
  const bool has_repeats = !std::ranges::all_of(slots_in(slots, Place::kField),
                                                [&](const Slot& of) { return names.insert(of.name).second; });
  std::string body;
  if (format_ == Format::kText) body = template_of(slots.back(), literal_text);
  if (has_repeats) body = encoded_fields(Place::kField);
  if (format_ == Format::kJson) {
    std::size_t next_slot =
        slots.size() - static_cast<std::size_t>(std::ranges::distance(slots_in(slots, Place::kJson)));
    // A signature may cover the very bytes.
    const bool is_unchanged =
        std::ranges::all_of(slots_in(slots, Place::kJson), &std::string::empty, &Slot::placeholder);
    body = is_unchanged && literal_text(exchange_->body) == exchange_->body ? exchange_->body
                                                                            : json_text(document_, next_slot);
  }
  lines +=
      body.empty() ? table_of(Place::kField, base) + parts_text() : fmt::format("body = {}\n", readable_string(body));
  return lines + table_of(Place::kHeader, base);
}

}  // namespace zq::recording
