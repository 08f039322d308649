// Parses and prints URLs and HOST:PORT endpoints. In all that is parsed, an IPv6 address has no brackets.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace zq {

// Parses a port from 1 to 65535. Returns nullopt for any other text.
[[nodiscard]] std::optional<std::uint16_t> parse_port(std::string_view text);

struct HostPort {
  std::string host = {};
  std::uint16_t port = 0;
  auto operator<=>(const HostPort&) const = default;
};
// With kOptional, the port may be 0 or missing, and an IPv6 address without a port needs no brackets.
enum class PortRule { kRequired, kOptional };
// Parses "10.66.1.1:2181", "[fd66::1]:2181" or "localhost:2181". Returns nullopt for any other form.
[[nodiscard]] std::optional<HostPort> split_host_port(std::string_view text, PortRule rule = PortRule::kRequired);

// Returns the host as a URL has it: an IPv6 address gets brackets.
[[nodiscard]] std::string host_in_url(std::string_view host);
// The inverse of split_host_port().
[[nodiscard]] std::string join_host_port(std::string_view host, long port);

// The parts of a URL. All are empty if the URL is invalid.
struct Url {
  std::string scheme = {};  // in lower case
  std::string host = {};
  std::uint16_t port = 0;   // the scheme's default if the URL has none
  std::string path = {};    // "/health", without a query
  std::string server = {};  // "http://db.example:8080", without a user
};
// Parses a URL with libcurl, so the result says where a request would go. Like libcurl, it guesses a missing scheme.
[[nodiscard]] Url parse_url(std::string_view text);
// Like parse_url(), but accepts only a URL that starts with "http://HOST" or "https://HOST".
[[nodiscard]] Url parse_http_url(std::string_view text);

// Escapes all but the unreserved characters of RFC 3986, for use in a URL's query.
[[nodiscard]] std::string percent_encoded(const std::string& text);
// Decodes a part of a URL's path. In a query or a form, replace each '+' by a space first.
[[nodiscard]] std::string percent_decoded(std::string_view text);

}  // namespace zq
