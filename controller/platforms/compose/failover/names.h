// Makes the names of a copy's containers behave like those of a provider: they can move, and their answers have a short
// TTL instead of Docker's ten minutes.
//
// A BPF program edits the answers of Docker's resolver in each container. It knows addresses and no names, so it also
// covers aliases. It stays as long as the container's network, and no process has to stay alive for it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/ip.h"
#include "agent/os/unique_fd.h"

namespace zq::compose {

class ContainerNames {
 public:
  // Call it before any program has looked a name up. `networks` are the paths of the containers' network namespaces.
  static Status attach(const std::vector<std::string>& networks, const std::vector<IpAddress>& addresses);
  // Finds those that any process has attached to one of the networks. Fails with kNotFound if it has none.
  static Result<ContainerNames> open(const std::string& network);

  // From now on, the names of the container's address `own` lead to `target`.
  Status lead(const IpAddress& own, const IpAddress& target) const;
  // Returns how many answers have had such a name since attach(), or since the last lead().
  [[nodiscard]] std::uint64_t answers(const IpAddress& own) const;

 private:
  UniqueFd targets_;
};

}  // namespace zq::compose
