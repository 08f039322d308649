#include "agent/base/scope.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <netinet/in.h>

#include <algorithm>
#include <array>

#include "agent/base/list.h"

namespace zq {
namespace {

std::string protocol_name(std::uint8_t protocol) {
  switch (protocol) {
    case IPPROTO_TCP:
      return "tcp";
    case IPPROTO_UDP:
      return "udp";
    case IPPROTO_ICMP:
      return "icmp";
    default:
      return fmt::format("protocol {}", protocol);
  }
}

std::string port_list(const std::vector<PortRange>& ranges) {
  std::string text;
  for (const PortRange& range : ranges) {
    if (!text.empty()) text += ',';
    text += range.first == range.last ? std::to_string(range.first) : fmt::format("{}-{}", range.first, range.last);
  }
  return text;
}

}  // namespace

bool has_ports(std::uint8_t protocol) {
  static constexpr std::array kProtocols{IPPROTO_TCP, IPPROTO_UDP, IPPROTO_SCTP, IPPROTO_UDPLITE, IPPROTO_DCCP};
  return contains(kProtocols, protocol);
}

std::string to_string(const Scope& scope) {
  if (scope.everything()) return "all";
  std::vector<std::string> parts;
  if (scope.pod_set != 0) parts.push_back(scope.pods);
  if (scope.protocol != 0) parts.push_back(protocol_name(scope.protocol));
  if (!scope.ports.empty()) parts.push_back("ports " + port_list(scope.ports));
  if (!scope.source_ports.empty()) parts.push_back("from " + port_list(scope.source_ports));
  if (!scope.destination_ports.empty()) parts.push_back("to " + port_list(scope.destination_ports));
  if (scope.larger_than != 0) {
    parts.push_back(fmt::format("packets over {} bytes", scope.larger_than));
  }
  if (scope.network != 0) parts.push_back(fmt::format("in network {}", scope.network));
  return fmt::format("{}", fmt::join(parts, " "));
}

}  // namespace zq
