// Keeps the processes of a cgroup from calling the outside, and notes what they tried.
//
// Its BPF programs hang on the cgroup. They therefore apply to each container from its first instruction, whatever its
// network, and no process has to stay alive for them. They end with the cgroup. The gate is on the uplinks instead, and
// the two do not meet.
#pragma once

#include <map>
#include <set>
#include <string>

#include "agent/base/error.h"
#include "agent/base/ip.h"
#include "agent/os/unique_fd.h"
#include "controller/platforms/compose/sandbox/inside.h"
#include "controller/site/blocked_call.h"

namespace zq::compose {

class Firewall {
 public:
  // Puts a new firewall on a cgroup, whose path is below the root of cgroup v2. Fails with kKernel.
  static Result<Firewall> attach(const std::string& cgroup, const Inside& inside);
  // Finds the one that any process has attached. Fails with kNotFound if the cgroup has none.
  static Result<Firewall> open(const std::string& cgroup);

  Status allow(const IpPrefix& prefix) const;
  // Allows the addresses with which DNS answers a process that looks up the name, so that they may change.
  Status allow(const std::string& name) const;

  // Returns the calls since attach(), of up to 1,024 addresses and ports.
  [[nodiscard]] std::set<BlockedCall> blocked_calls() const;

 private:
  Status fill(const Inside& inside) const;
  [[nodiscard]] int map(const char* name) const;

  std::map<std::string, UniqueFd> maps_;  // by name
};

}  // namespace zq::compose
