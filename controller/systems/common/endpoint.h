// Expands and parses the `endpoint` templates of cluster files.
#pragma once

#include <string>
#include <string_view>

#include "agent/base/url.h"
#include "experiments/format/cluster/cluster.h"

namespace zq {

// Returns the system's endpoint for `node`. Fails with kInput if the endpoint has an unknown placeholder, or needs a
// host address that the node lacks.
Result<std::string> expand_endpoint(const SystemSpec& system, const Node& node);

// Parses an endpoint such as "10.66.1.1:2181", "[fd66::1]:2181" or "localhost:2181".
Result<HostPort> parse_host_port(const SystemSpec& system, const std::string& endpoint);

// An endpoint of the form "unix:///path", "unix:/path", "http://host:port" or "https://host/prefix".
struct HttpEndpoint {
  std::string unix_socket;  // empty: TCP
  std::string base;         // URL prefix, without a trailing slash
};
Result<HttpEndpoint> parse_http_endpoint(const SystemSpec& system, const std::string& endpoint);

// Fails with the refusal kClusterUnusable if the system has a TLS setting. For kinds whose clients have no TLS.
Status refuse_tls(const SystemSpec& system);

// Returns the host part of "master@10.0.1.5:5050", "slave(1)@[fd66::1]:5051", "//10.0.1.5:5050/state" or
// "http://10.0.1.5:8080". Returns an empty string if there is none.
std::string host_of_address(std::string_view text);

}  // namespace zq
