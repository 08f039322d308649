#include "agent/base/url.h"

#include <curl/curl.h>
#include <fmt/format.h>

#include <memory>

#include "agent/base/ip.h"
#include "agent/base/text.h"

namespace zq {

std::optional<std::uint16_t> parse_port(std::string_view text) {
  const auto port = parse_integer<std::uint16_t>(text);
  return port == 0 ? std::nullopt : port;
}

// libcurl is not used here, because it would read the mistyped address "10.0.1" as 10.0.0.1.
std::optional<HostPort> split_host_port(std::string_view text, PortRule rule) {
  if (rule == PortRule::kOptional && IpAddress::parse(text)) return HostPort{std::string(text), 0};
  const std::size_t colon = text.ends_with(']') ? text.npos : text.rfind(':');
  const auto port = parse_integer<std::uint16_t>(colon == text.npos ? "0" : text.substr(colon + 1));
  if (!port || (*port == 0 && rule == PortRule::kRequired)) return std::nullopt;
  std::string_view host = text.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) {
    host = host.substr(1, host.size() - 2);
    const auto address = IpAddress::parse(host);
    if (!address || address->is_v4()) return std::nullopt;
  } else if (host.empty() || host.find_first_of(":/ []") != host.npos) {
    return std::nullopt;
  }
  return HostPort{std::string(host), *port};
}

std::string host_in_url(std::string_view host) {
  return host.find(':') == std::string_view::npos ? std::string(host) : fmt::format("[{}]", host);
}

std::string join_host_port(std::string_view host, long port) { return fmt::format("{}:{}", host_in_url(host), port); }

Url parse_url(std::string_view text) {
  const std::unique_ptr<CURLU, void (*)(CURLU*)> url(curl_url(), curl_url_cleanup);
  if (!url || curl_url_set(url.get(), CURLUPART_URL, std::string(text).c_str(),
                           CURLU_GUESS_SCHEME | CURLU_NON_SUPPORT_SCHEME) != CURLUE_OK) {
    return {};
  }
  const auto part = [&](CURLUPart which, unsigned flags = 0) {
    char* value = nullptr;
    (void)curl_url_get(url.get(), which, &value, flags);
    const std::unique_ptr<char, void (*)(void*)> owned(value, curl_free);
    return std::string(value == nullptr ? "" : value);
  };
  const std::string scheme = part(CURLUPART_SCHEME), host = part(CURLUPART_HOST);
  const std::string port = part(CURLUPART_PORT);
  return {.scheme = scheme,
          .host = host.starts_with('[') ? host.substr(1, host.size() - 2) : host,
          .port = parse_port(part(CURLUPART_PORT, CURLU_DEFAULT_PORT)).value_or(0),
          .path = part(CURLUPART_PATH),
          .server = fmt::format("{}://{}{}{}", scheme, host, port.empty() ? "" : ":", port)};
}

Url parse_http_url(std::string_view text) {
  const std::string lower = lower_case(text);
  for (const std::string_view start : {"http://", "https://"}) {
    if (lower.starts_with(start) && lower[start.size()] != '/') return parse_url(text);
  }
  return {};
}

std::string percent_encoded(const std::string& text) {
  const std::unique_ptr<char, void (*)(void*)> encoded(
      curl_easy_escape(nullptr, text.c_str(), static_cast<int>(text.size())), curl_free);
  return encoded ? encoded.get() : "";
}

std::string percent_decoded(std::string_view text) {
  if (text.empty()) return "";  // libcurl takes the length 0 for that of a C string
  int length = 0;
  const std::unique_ptr<char, void (*)(void*)> decoded(
      curl_easy_unescape(nullptr, text.data(), static_cast<int>(text.size()), &length), curl_free);
  return decoded ? std::string(decoded.get(), static_cast<std::size_t>(length)) : "";
}

}  // namespace zq
