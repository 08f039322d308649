// Endpoints of cluster files: templates per node, and what they parse to.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "experiments/format/cluster/cluster.h"

namespace zq {

// Replaces "{name}" by the node's name and "{ip}" by its host address, if it has one. An IPv6 address
// is put in brackets.
[[nodiscard]] std::string fill_in_node(std::string text, const Node& node);

// "{name}" and "{ip}" (IPv6 in brackets) replaced; kInput at the system's position when something
// in braces is left or the node has no host address.
Result<std::string> expand_endpoint(const SystemSpec& system, const Node& node);

struct HostPort {
  std::string host;  // IPv6 without brackets
  std::uint16_t port = 0;
};
// "10.66.1.1:2181", "[fd66::1]:2181", "localhost:2181".
Result<HostPort> parse_host_port(const SystemSpec& system, const std::string& endpoint);

// "unix:///path", "unix:/path", "http://host:port" or "https://host/prefix"; a slash at the end is
// dropped.
struct HttpEndpoint {
  std::string unix_socket;  // empty: TCP
  std::string base;         // what a path is appended to
};
Result<HttpEndpoint> parse_http_endpoint(const SystemSpec& system, const std::string& endpoint);

// Systems that are asked through their own commands on the node: endpoint "exec:", or "exec:PATH"
// of a program that is given the command to run, which enters a container or namespace for
// instance.
struct CommandEndpoint {
  std::string through;  // empty: nothing
};
Result<CommandEndpoint> parse_command_endpoint(const SystemSpec& system,
                                               const std::string& endpoint);

// The host of "master@10.0.1.5:5050", "slave(1)@[fd66::1]:5051", "//10.0.1.5:5050/state" or
// "http://10.0.1.5:8080"; empty when there is none.
std::string host_of_address(std::string_view text);

}  // namespace zq
