#include "controller/platforms/kubernetes/api/proxy.h"

#include <curl/curl.h>
#include <fcntl.h>

#include <algorithm>
#include <cstdlib>
#include <memory>

#include "agent/base/ip.h"
#include "agent/base/text.h"
#include "results/store/redact.h"

namespace zq::kubernetes {
namespace {

std::string proxy_variable(const std::string& name) {
  for (const std::string& spelling : {name, lower_case(name)}) {
    if (const char* const value = std::getenv(spelling.c_str()); value != nullptr && *value != '\0') return value;
  }
  return "";
}

// These are the rules of Go, which differ from libcurl's in ports, wildcards and loopback.
bool is_exempted_by(std::string_view entry, const Url& server) {
  if (entry == "*") return true;
  const Result<IpAddress> address = IpAddress::parse(server.host);
  if (const Result<IpPrefix> subnet = IpPrefix::parse(entry)) return address && subnet->contains(*address);
  const std::optional<HostPort> named = split_host_port(entry, PortRule::kOptional);
  if (!named || (named->port != 0 && named->port != server.port)) return false;
  const std::string host = lower_case(server.host);
  const std::string domain = lower_case(named->host.starts_with("*.") ? named->host.substr(1) : named->host);
  return host == domain || (!address && host.ends_with(domain.starts_with('.') ? domain : "." + domain));
}

std::string proxy_of_environment(const Url& server) {
  const Result<IpAddress> address = IpAddress::parse(server.host);
  if (server.host == "localhost" || (address && address->means_this_machine())) return "";
  const std::string exempted = proxy_variable("NO_PROXY");
  for (const std::string_view entry : split(exempted, ',')) {
    if (is_exempted_by(trim(entry), server)) return "";
  }
  return proxy_variable(server.scheme == "https" ? "HTTPS_PROXY" : "HTTP_PROXY");
}

}  // namespace

Result<std::string> proxy_to(const std::string& server, std::string named) {
  if (named.empty()) named = proxy_of_environment(parse_http_url(server));
  if (named.empty()) return named;
  if (!named.contains("://")) named.insert(0, "http://");
  // kubectl leaves the server's name to a SOCKS proxy, which libcurl does only for this scheme.
  if (named.starts_with("socks5:")) named.insert(named.find(':'), "h");
  const std::size_t login = named.find("://") + 3, at = named.rfind('@');
  if (const std::size_t colon = named.find(':', login); at != std::string::npos && colon < at)
    remember_secret(named.substr(colon + 1, at - colon - 1));
  if (const Url url = parse_url(named); url.scheme == "http" || url.scheme == "https" || url.scheme == "socks5h")
    return named;
  return fail(ErrorCode::kInput, "its proxy is no URL that begins with http://, https:// or socks5://");
}

Result<UniqueFd> connect_through(const std::string& proxy, const Url& server, Nanos timeout) {
  // The socket would carry the proxy's TLS, which ends with libcurl's handle.
  if (proxy.starts_with("https:"))
    return fail(ErrorCode::kUnavailable, "cannot forward ports through an https:// proxy; use http:// or socks5://");
  const std::unique_ptr<CURL, FreedBy<curl_easy_cleanup>> easy(curl_easy_init());
  CURLcode code = easy ? CURLE_OK : CURLE_OUT_OF_MEMORY;
  const auto set = [&](CURLoption option, auto value) {
    if (code == CURLE_OK) code = curl_easy_setopt(easy.get(), option, value);
  };
  set(CURLOPT_URL, ("http://" + join_host_port(server.host, server.port)).c_str());
  set(CURLOPT_PROXY, proxy.c_str());
  set(CURLOPT_NOPROXY, "");
  for (const CURLoption option : {CURLOPT_HTTPPROXYTUNNEL, CURLOPT_CONNECT_ONLY, CURLOPT_NOSIGNAL}) set(option, 1L);
  set(CURLOPT_TIMEOUT_MS, static_cast<long>(to_milliseconds(timeout)));
  curl_socket_t socket = CURL_SOCKET_BAD;
  if (code == CURLE_OK) code = curl_easy_perform(easy.get());
  if (code == CURLE_OK) code = curl_easy_getinfo(easy.get(), CURLINFO_ACTIVESOCKET, &socket);
  if (UniqueFd own(code == CURLE_OK ? ::fcntl(socket, F_DUPFD_CLOEXEC, 0) : -1); own) return own;
  return fail(ErrorCode::kUnavailable, "cannot connect through the proxy: {}", curl_easy_strerror(code));
}

}  // namespace zq::kubernetes
