// The agent's own configuration: where it is reached, who may command it, and what nobody can make it do. No experiment
// overrides it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "agent/api/identity.h"
#include "agent/base/error.h"
#include "agent/base/ip.h"
#include "agent/base/time.h"

namespace zq {

// For faults that cut off their controller, so that nobody can halt them from afar, where `longest_fault` is not set.
inline constexpr Nanos kLongestAlone = std::chrono::hours(1);

struct NodeLimits {
  // The controllers that it obeys, and what each may do at most; without any, whoever has a certificate, as that says.
  std::vector<Identity> controllers = {};
  std::optional<Nanos> longest_fault = {};
  // Units and cgroups that may be killed, stopped or paused, as patterns like "mesos-*"; without any, all.
  std::vector<std::string> units = {};
  // What probes may use here for controllers that come by TCP: for operators programs, unix sockets that they write to,
  // and files with secrets; for observers sockets that they read, and URLs that take more than a GET.
  std::vector<std::string> commands = {};
  // Addresses that no fault may be about, unless the cluster file exempts them.
  std::vector<IpPrefix> spared = {};
};

inline constexpr const char* kConfigurationPath = "/etc/zonequake/agent.toml";
inline constexpr const char* kDefaultSocket = "unix:/run/zonequake/agent.sock";
inline constexpr const char* kDefaultStateDir = "/var/lib/zonequake-agent";

struct Configuration {
  std::string node;  // its name in the cluster file; empty = the host's
  std::vector<std::string> listen = {kDefaultSocket};    // and "HOST:PORT"
  std::string identity = "/etc/zonequake/identity.pem";  // for TCP
  std::string state_dir = kDefaultStateDir;
  NodeLimits limits;
};

// Refuses a file that somebody but root or this process's user could change, or with kSecret also read.
enum class Content { kPublic, kSecret };
Status check_guarded(const std::string& path, Content content);

// kInput with every mistake and its place.
Result<Configuration> read_configuration(const std::string& path);

}  // namespace zq
