#include "experiments/format/recording/har.h"

#include <algorithm>
#include <array>
#include <map>
#include <ranges>

#include "agent/base/base64.h"
#include "agent/base/json.h"
#include "agent/base/text.h"
#include "agent/base/url.h"
#include "experiments/format/plain_words.h"

namespace zq::recording {
namespace {

using nlohmann::json;

// The entries are at log.entries[].
constexpr int kDepthOfEntry = 3;

const json& har_member(const json& object, const char* key) {
  static const json missing;
  const auto found = object.find(key);
  return found == object.end() ? missing : *found;
}

std::string har_text(const json& object, const char* key) {
  const json& value = har_member(object, key);
  return value.is_string() ? value.get<std::string>() : "";
}

std::vector<NamedText> har_headers(const json& message) {
  std::vector<NamedText> headers;
  for (const json& header : har_member(message, "headers"))
    headers.emplace_back(lower_case(har_text(header, "name")), har_text(header, "value"));
  return headers;
}

bool is_asset(std::string_view type, const std::string& url) {
  static constexpr auto kTypes = std::to_array<std::string_view>(
      {"image/", "font", "video/", "audio/", "css", "script", "wasm", "manifest", "event-stream"});
  static constexpr auto kEndings = std::to_array<std::string_view>(
      {".js", ".mjs", ".css", ".map", ".ico", ".svg", ".png", ".woff", ".woff2", ".ttf", ".webmanifest"});
  const std::string path = parse_url(url).path;
  return std::ranges::any_of(kTypes, [&](std::string_view part) { return type.contains(part); }) ||
         std::ranges::any_of(kEndings, [&](std::string_view ending) { return path.ends_with(ending); });
}

std::string absolute_url(const std::string& from, std::string_view target) {
  if (target.empty() || target.contains("://")) return std::string(target);
  if (target.starts_with("//")) return fmt::format("{}:{}", parse_url(from).scheme, target);
  const std::string page = from.substr(0, from.find_first_of("?#"));
  if (target.starts_with('/')) return fmt::format("{}{}", page.substr(0, page.find('/', page.find("//") + 2)), target);
  if (target.starts_with("./")) target.remove_prefix(2);
  return fmt::format("{}{}", target.starts_with('?') ? page : page.substr(0, page.rfind('/') + 1), target);
}

std::string content_in_har(const json& content, const ReadAttachment& read_attachment) {
  if (const std::string file = har_text(content, "_file"); !file.empty()) return read_attachment(file);
  const std::string text = har_text(content, "text");
  return har_text(content, "encoding") == "base64" ? from_base64(text) : text;
}

// Firefox has only the fields of a form, and Chromium has its text too.
void read_posted_data(const json& data, const ReadAttachment& read_attachment, Exchange& exchange) {
  const std::string type = har_text(data, "mimeType");
  if (!type.empty() && value_named(exchange.headers, "content-type").empty())
    exchange.headers.emplace_back("content-type", type);
  const bool is_multipart = value_named(exchange.headers, "content-type").starts_with("multipart/form-data");
  exchange.body = content_in_har(data, read_attachment);
  if (is_multipart) exchange.parts = parse_multipart(std::exchange(exchange.body, {}));
  if (!exchange.body.empty() || !exchange.parts.empty()) return;
  for (const json& field : har_member(data, "params")) {
    const Part part{har_text(field, "name"), har_text(field, "value"), har_text(field, "fileName"),
                    har_text(field, "contentType")};
    if (is_multipart) {
      exchange.parts.push_back(part);
    } else {
      exchange.body += fmt::format("{}{}={}", exchange.body.empty() ? "" : "&", percent_encoded(part.name),
                                   percent_encoded(part.value));
    }
  }
}

std::optional<Exchange> exchange_of_entry(const json& entry, const ReadAttachment& read_attachment) {
  const json &request = har_member(entry, "request"), &answer = har_member(entry, "response");
  const json& content = har_member(answer, "content");
  Exchange exchange{.method = har_text(request, "method"), .url = har_text(request, "url")};
  Response& response = exchange.response;
  response.type = lower_case(har_text(content, "mimeType"));
  if (parse_http_url(exchange.url).host.empty() || exchange.method == "OPTIONS" ||
      (!exchange.may_write() && is_asset(response.type, exchange.url)))
    return std::nullopt;
  exchange.headers = har_headers(request);
  read_posted_data(har_member(request, "postData"), read_attachment, exchange);
  if (const json& status = har_member(answer, "status"); status.is_number_unsigned() && status < 600)
    response.status = status.get<int>();
  response.headers = har_headers(answer);
  response.body = content_in_har(content, read_attachment);
  if (response.status / 100 == 3) {
    const std::string_view location = value_named(response.headers, "location");
    response.redirect = absolute_url(exchange.url, location.empty() ? har_text(answer, "redirectURL") : location);
  }
  for (const NamedText& header : response.headers) {
    // Firefox joins them by line breaks.
    for (const std::string_view line : lines_of(header.name == "set-cookie" ? header.value : std::string_view())) {
      const std::string_view cookie = line.substr(0, line.find(';'));
      if (const std::size_t equals = cookie.find('='); equals != cookie.npos)
        response.cookies.emplace_back(std::string(cookie.substr(0, equals)), std::string(cookie.substr(equals + 1)));
    }
  }
  return exchange;
}

// Returns the value of `name="..."` in the headers of a part.
std::string parameter_of_part(std::string_view head, std::string_view name) {
  const std::string start = fmt::format(" {}=\"", name);
  const std::size_t at = head.find(start);
  if (at == head.npos) return "";
  head.remove_prefix(at + start.size());
  return std::string(head.substr(0, head.find('"')));
}

}  // namespace

std::vector<Part> parse_multipart(std::string_view body) {
  std::vector<Part> parts;
  const std::string delimiter = fmt::format("\r\n{}", body.substr(0, body.find("\r\n")));
  if (!body.starts_with("--")) return parts;
  for (std::size_t end = 0; (end = body.find(delimiter)) != body.npos; body.remove_prefix(end + delimiter.size())) {
    const std::string_view whole = body.substr(0, end), head = whole.substr(0, whole.find("\r\n\r\n"));
    Part part{parameter_of_part(head, "name"), std::string(whole.substr(std::min(whole.size(), head.size() + 4))),
              parameter_of_part(head, "filename")};
    for (const std::string_view line : parts_between(head, "\r\n")) {
      if (lower_case(line).starts_with("content-type:")) part.type = trim(line.substr(line.find(':') + 1));
    }
    // A form sends a field for a file also if none was chosen.
    if (!part.name.empty() && !head.contains("filename=\"\"")) parts.push_back(std::move(part));
  }
  return parts;
}

Result<std::vector<Exchange>> parse_har(std::string_view text, const ReadAttachment& read_attachment) {
  std::multimap<std::string, Exchange> by_start;  // a browser lists a request when it has ended
  std::size_t entries = 0;
  const auto take_entry = [&](json& entry) -> Result<bool> {
    if (!entry.contains("request")) return false;
    if (++entries > kMostRequests) return fail(ErrorCode::kInput, "it has more than {} requests", kMostRequests);
    if (std::optional<Exchange> exchange = exchange_of_entry(entry, read_attachment))
      by_start.emplace(har_text(entry, "startedDateTime"), *std::move(exchange));
    return true;
  };
  ZQ_TRY(const json rest, parse_json_in_parts(text, kDepthOfEntry, take_entry));
  if (!har_member(har_member(rest, "log"), "entries").is_array())
    return fail(ErrorCode::kInput, "it is JSON, but no HAR file, which has its requests in log.entries");
  return by_start | std::views::values | std::views::as_rvalue | std::ranges::to<std::vector>();
}

}  // namespace zq::recording
