// Queries the systems that the user has named, and then the servers that these refer to.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "controller/inspect/discover/draft.h"
#include "controller/inspect/roll_call.h"

namespace zq {

// The I/O of crawl(), which tests replace.
struct CrawlWorld {
  // Queries one system. `address` is that of the endpoint's host, if it is known.
  std::function<Result<RollCall>(const SystemSource& source, const std::optional<IpAddress>& address)> query;
  // Resolves host names. Leaves out those without a routable address.
  std::function<std::map<std::string, IpAddress>(const std::vector<std::string>& names)> look_up;
};

// Returns the draft of the cluster, whose notes say what may be missing. Servers that no system lists are sought on the
// machines of all other servers. Credentials go only to servers of the kind for which `sources` has them. Fails if the
// query of one of `sources` does, or with kCancelled.
Result<Draft> crawl(const std::vector<SystemSource>& sources, const std::vector<AgentNode>& agents,
                    const DraftHints& hints, const CrawlWorld& world);

}  // namespace zq
