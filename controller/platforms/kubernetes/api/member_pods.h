// Finds the pods that are the members of systems, and reads the Secrets with their logins.
#pragma once

#include "controller/platforms/kubernetes/api/client.h"

namespace zq::kubernetes {

struct ListedMembers {
  std::vector<MemberPod> pods = {};        // those with an address, by name
  std::vector<std::string> starting = {};  // the names of the others
  bool has_terminating = false;
};

// Converts the items of a PodList, without finished pods. Fails with kInput if a pod's node is not in the cluster.
Result<ListedMembers> parse_member_pods(const Cluster& cluster, const SystemSpec& system, const nlohmann::json& items);
// Fails like the above, or like Client::list().
Result<ListedMembers> list_member_pods(const Client& client, const Cluster& cluster, const SystemSpec& system);

// Sets SystemSpec::members and SystemSpec::nodes. Fails with kInput if there is no pod, and with kUnavailable if one
// has no address, because "all members served" would then hold without it.
Status set_members(const Cluster& cluster, SystemSpec& system, const ListedMembers& listed);
// Does that for all systems in pods, and sends no request if there are none. It waits up to 30 s for pods that are
// starting or terminating. `site` may be null.
Result<Cluster> with_member_pods(Cluster cluster, const Site* site, const std::stop_token& stop = {});

// Returns the decoded entries of a Secret. Fails like Client::get().
Result<std::map<std::string, std::string>> read_secret_entries(const Client& client, const std::string& name_space,
                                                               const std::string& name);

}  // namespace zq::kubernetes
