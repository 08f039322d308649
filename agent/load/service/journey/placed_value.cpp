#include "agent/load/service/journey/placed_value.h"

#include <algorithm>
#include <optional>
#include <string_view>

#include "agent/base/json.h"
#include "agent/base/template.h"
#include "agent/base/text.h"
#include "agent/base/url.h"

namespace zq {

// One placeholder that has a value.
struct PlacedValues::Place {
  std::string_view before, after;  // the rest of the template
  const nlohmann::json& value;
  std::string text;  // of the value
  bool is_secret;
};

namespace {

using nlohmann::json;

// The reason continues "cannot send {NAME}: ".
std::unexpected<Error> unfit_value(std::string_view why) { return fail(ErrorCode::kRefused, "{}", why); }

bool has_any_of(std::string_view text, std::string_view letters) { return text.find_first_of(letters) != text.npos; }

bool is_control_letter(char letter) { return static_cast<unsigned char>(letter) < ' ' || letter == '\x7f'; }

bool is_valid_utf8(const std::string& text) { return parse_exact_json(json_line(text)) == text; }

std::string escaped_for_json(const std::string& text) {
  const std::string quoted = json_line(text);
  return quoted.substr(1, quoted.size() - 2);
}

// RFC 9110, section 5.6.4.
std::string escaped_for_quotes(std::string text) {
  replace_all(text, "\\", "\\\\");
  replace_all(text, "\"", "\\\"");
  return text;
}

// A parser turns literal tabs and line ends into spaces in an attribute.
std::string escaped_for_xml(const std::string& text) {
  std::string escaped;
  for (const char letter : text)
    escaped += has_any_of("\t\r'", {&letter, 1}) ? fmt::format("&#{};", int{letter}) : escape_markup({&letter, 1});
  return escaped;
}

// Leaves what gives a link its structure, and its own escapes.
std::string escaped_for_link(const std::string& text) {
  constexpr std::string_view kHexDigits = "0123456789abcdefABCDEF";
  std::string escaped;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const std::string letter(1, text[at]);
    const bool is_escape = letter == "%" && std::min(text.find_first_not_of(kHexDigits, at + 1), text.size()) > at + 2;
    escaped += is_escape || has_any_of(letter, "/?&=:@+,;") ? letter : percent_encoded(letter);
  }
  return escaped;
}

// Returns 0 if the text ends outside double quotes, and 1 if it ends inside. It is 2 if those hold code that has opened
// quotes of its own, as a GraphQL query in JSON does.
int depth_of_quotes(std::string_view text) {
  int depth = 0;
  bool is_code = false;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '"') {
      depth = depth == 0 ? 1 : 0;
      is_code = false;
    } else if (depth > 0 && text[at] == '\\') {
      if (text.substr(++at).starts_with('"') && is_code) depth = depth == 1 ? 2 : 1;
    } else if (depth > 0 && has_any_of("{[", text.substr(at, 1))) {
      is_code = true;
    }
  }
  return depth;
}

// Replaces each placeholder by digits of the same length, which are valid JSON inside and outside a string.
std::string with_stand_ins(std::string_view text) {
  return expand_template(text, [](const Placeholder& placeholder) {
    return placeholder.name.empty() || !std::ranges::all_of(placeholder.name, is_name_character)
               ? std::nullopt
               : std::optional(std::string(placeholder.text.size(), '1'));
  });
}

// A protocol may put a prefix before its JSON and a control character after it, as Socket.IO and STOMP do. Bulk APIs
// take one document in each line.
bool is_json_from(std::string_view text, std::size_t start) {
  if (start >= text.size()) return false;
  text.remove_prefix(start);
  while (!text.empty() && is_control_letter(text.back())) text.remove_suffix(1);
  const auto is_document = [](std::string_view line) { return !parse_exact_json(line).is_discarded(); };
  return is_document(text) || std::ranges::all_of(lines_of(text), is_document);
}

// Returns where the JSON of a text begins, or nothing if it has none. Requests that are copied from curl often have an
// object under another type.
std::optional<std::size_t> start_of_json(const std::string& text, const std::string& type) {
  if (!type.empty() && !type.ends_with("json") && !trim(text).starts_with('{')) return std::nullopt;
  const std::size_t start = trim(text).starts_with('"') ? 0 : text.find_first_of("{[");
  const std::string_view prefix = std::string_view(text).substr(0, start);
  const bool is_of_protocol =
      trim(prefix).empty() || prefix.ends_with('\n') || (is_digit(prefix.front()) && !has_any_of(prefix, " "));
  return is_of_protocol && is_json_from(text, start) ? std::optional(start) : std::nullopt;
}

Result<std::string> placed_in_json(const json& value, const std::string& text, std::string_view before) {
  if (!is_valid_utf8(text)) return unfit_value("it is not UTF-8, which JSON needs");
  const int depth = depth_of_quotes(with_stand_ins(before));
  if (depth > 0) return depth == 1 ? escaped_for_json(text) : escaped_for_json(escaped_for_json(text));
  // A number from a header or from plain text is kept as a string, and so is one that jq would round.
  const bool is_number = trim(text) == text && text.find('\0') == text.npos &&
                         (text.starts_with('-') || is_digit(text[0])) && !parse_exact_json(text).is_discarded();
  return is_number ? text : json_line(value);
}

Result<std::string> placed_in_xml(const std::string& text, std::string_view before) {
  const auto is_forbidden = [](char letter) {
    return is_control_letter(letter) && !has_any_of("\t\r\n", {&letter, 1});
  };
  if (!is_valid_utf8(text) || std::ranges::any_of(text, is_forbidden))
    return unfit_value("XML allows neither control characters nor invalid UTF-8");
  const std::size_t section = before.rfind("<![CDATA[");
  if (section == before.npos || before.find("]]>", section) != before.npos) return escaped_for_xml(text);
  return "]]>" + escaped_for_xml(text) + "<![CDATA[";
}

// Takes only what has no meaning in the usual formats, such as YAML, CSV, SQL and GraphQL.
Result<std::string> placed_in_unknown(const std::string& text) {
  const auto is_harmless = [](char letter) {
    return is_name_character(letter) || has_any_of("@/+=: ", {&letter, 1}) || static_cast<unsigned char>(letter) > 0x7f;
  };
  if (std::ranges::all_of(text, is_harmless) && text.find(": ") == text.npos && trim(text) == text) return text;
  return unfit_value(
      "it needs escaping, but the text is not JSON, XML or a form; set Content-Type, or build all of it in `keep`");
}

// The content of a part is verbatim, but its headers are not.
Result<std::string> placed_in_multipart(const std::string& text, std::string_view body, std::string_view before) {
  const std::string_view delimiter = first_line(body);
  if (text.find(delimiter) != text.npos) return unfit_value("it contains the boundary of the body's parts");
  const std::string_view part = before.substr(std::min(before.rfind(delimiter), before.size()));
  const std::size_t content = std::min(part.find("\n\r\n"), part.find("\n\n"));
  const bool is_verbatim = content != part.npos && !has_any_of(with_stand_ins(part.substr(content)), "\"'{[<");
  return is_verbatim ? text : placed_in_unknown(text);
}

}  // namespace

std::string text_of_value(const json& value) { return value.is_string() ? value.get<std::string>() : json_line(value); }

std::vector<std::string> escaped_forms(const std::string& text) {
  const std::string in_json = escaped_for_json(text);
  return {escaped_for_json(in_json), in_json, escaped_for_quotes(text), escaped_for_xml(text), percent_encoded(text),
          escaped_for_link(text),    text};
}

template <class Escape>
Result<std::string> PlacedValues::fill(const std::string& text, const Escape& escape) const {
  Status status;
  std::string filled = expand_template(text, [&](const Placeholder& placeholder) -> std::optional<std::string> {
    const std::string name(placeholder.name);
    const bool is_secret = secrets_.contains(name);
    if (!is_secret && !values_.contains(name)) return std::nullopt;
    const json& value = (is_secret ? secrets_ : values_).at(name);
    const std::string_view whole = text;
    Result<std::string> placed =
        escape(Place{whole.substr(0, placeholder.offset), whole.substr(placeholder.offset + placeholder.text.size()),
                     value, text_of_value(value), is_secret});
    if (placed) return std::move(*placed);
    status = fail(ErrorCode::kRefused, "cannot send {{{}}}: {}", name, placed.error().message);
    return "";
  });
  ZQ_RETURN_IF_ERROR(std::move(status));
  return filled;
}

std::string PlacedValues::in_text(const std::string& text) const {
  return *fill(text, [](const Place& place) { return place.text; });
}

Result<std::string> PlacedValues::in_url(const std::string& url) const {
  const std::size_t path = url.find('/', url.find("//") + 2) + 1;
  return fill(url, [path](const Place& place) -> Result<std::string> {
    if (has_any_of(place.before, "?")) return percent_encoded(place.text);
    // A step can follow a Location by beginning its path with it.
    const bool is_link = place.before.size() == path && !place.is_secret && has_any_of(place.text, "/");
    std::string escaped = is_link ? escaped_for_link(place.text.substr(place.text.starts_with('/') ? 1 : 0))
                                  : percent_encoded(place.text);
    const auto is_dots = [](std::string_view segment) { return segment == "." || segment == ".."; };
    if (std::ranges::any_of(split(std::string_view(escaped).substr(0, escaped.find('?')), '/'), is_dots))
      return unfit_value("in a path, '.' and '..' lead to another page");
    return escaped;
  });
}

Result<std::string> PlacedValues::in_header(const std::string& name, const std::string& text) const {
  return fill(text, [is_cookie = lower_case(name) == "cookie"](const Place& place) -> Result<std::string> {
    if (std::ranges::any_of(place.text, [](char letter) { return is_control_letter(letter) && letter != '\t'; }))
      return unfit_value("a header cannot have line breaks or control characters");
    if (is_cookie && place.before.ends_with('=') && has_any_of(place.text, ";"))
      return unfit_value("a cookie cannot have a ';'");
    if (depth_of_quotes(place.before) > 0) return escaped_for_quotes(place.text);
    const auto is_blank_at = [&](std::size_t at) { return has_any_of(place.text.substr(at, 1), " \t"); };
    if (!place.text.empty() && ((trim(place.before).empty() && is_blank_at(0)) ||
                                (trim(place.after).empty() && is_blank_at(place.text.size() - 1))))
      return unfit_value("a header cannot begin or end with a space");
    return place.text;
  });
}

Result<std::string> PlacedValues::in_body(const std::string& body, const std::string& content_type) const {
  const std::string type(trim(lower_case(content_type.substr(0, content_type.find(';')))));
  const std::string skeleton = with_stand_ins(body);
  if (skeleton == body) return body;
  const bool is_form = type == "application/x-www-form-urlencoded", is_multipart = type.starts_with("multipart/");
  const std::optional<std::size_t> json_start = start_of_json(skeleton, type);
  const bool is_xml = type.ends_with("xml") || type == "text/html" || (type.empty() && trim(body).starts_with('<'));
  const bool is_plain = type == "text/plain" || type == "application/octet-stream" ||
                        (type.empty() && !has_any_of(trim(skeleton), "\"'{[<&=\n"));
  bool has_json_value = false;
  ZQ_TRY(std::string filled, fill(body, [&](const Place& place) -> Result<std::string> {
           if (place.before.empty() && place.after.empty()) return place.text;
           if (json_start && place.before.size() >= *json_start) {
             has_json_value = true;
             return placed_in_json(place.value, place.text, place.before.substr(*json_start));
           }
           if (is_form) return percent_encoded(place.text);
           if (is_xml) return placed_in_xml(place.text, place.before);
           if (is_multipart) return placed_in_multipart(place.text, body, place.before);
           return is_plain ? place.text : placed_in_unknown(place.text);
         }));
  if (has_json_value && !start_of_json(filled, type))
    return fail(ErrorCode::kRefused, "cannot send invalid JSON: a value that is no number needs quotes around it");
  return filled;
}

Result<std::string> PlacedValues::in_message(const std::string& message) const {
  ZQ_TRY(std::string text, in_body(message, ""));
  if (is_valid_utf8(text)) return text;
  return fail(ErrorCode::kRefused, "cannot send the message: a value is not UTF-8, which a WebSocket needs");
}

bool PlacedValues::is_shown(const std::string& text, const std::string& response) const {
  const std::string plain = in_text(text);
  if (response.find(plain) != response.npos) return true;
  if (plain == text) return false;
  const auto has = [&](const std::string& body, const auto& escape) {
    return body.find(*fill(text, [&](const Place& place) { return escape(place.text); })) != body.npos;
  };
  if (has(response, escaped_for_json) || has(response, escape_markup) || has(response, escaped_for_xml)) return true;
  // Servers differ in what else they escape, such as '/' and letters beyond ASCII.
  const json document = parse_exact_json(response);
  return !document.is_discarded() && has(json_line(document), escaped_for_json);
}

}  // namespace zq
