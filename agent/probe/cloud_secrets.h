// Where a cloud tells a machine's credentials to whoever asks from that machine.
#pragma once

#include <string>

#include "agent/base/ip.h"

namespace zq {

// Link-local addresses, 169.254.169.254 among them, and the one that AWS has for IPv6.
[[nodiscard]] inline bool may_tell_cloud_secrets(const IpAddress& address) {
  static const IpAddress kAws = *IpAddress::parse("fd00:ec2::254");
  return address.is_link_local() || address == kAws;
}

// The ConnectRule of workloads, whose targets a controller chooses and whose errors it reads.
[[nodiscard]] inline std::string refuse_cloud_secrets(const IpAddress& address) {
  if (!may_tell_cloud_secrets(address)) return {};
  return "workloads send no HTTP to link-local addresses, as " + address.to_string() + " is one";
}

}  // namespace zq
