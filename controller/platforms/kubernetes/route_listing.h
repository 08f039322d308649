// Lists the objects of a namespace that route requests from outside, of whatever kinds the cluster has.
#pragma once

#include "controller/platforms/kubernetes/api/client.h"
#include "controller/platforms/kubernetes/entry_points.h"

namespace zq::kubernetes {

// Returns those that zonequake can derive a request from. It adds the others to `not_judged`, each with the reason, and
// also the kinds that it cannot list.
[[nodiscard]] EntryObjects list_entry_objects(const Client& client, const std::string& name_space,
                                              std::map<std::string, std::string>& not_judged);

}  // namespace zq::kubernetes
