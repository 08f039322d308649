#include "controller/systems/kubernetes/api_view.h"

#include <algorithm>
#include <utility>

namespace zq::kubernetes {

bool AppView::is_ready_endpoint(const PodState& pod) const {
  return std::ranges::any_of(slices.objects(), [&](const auto& slice) {
    return slice.second.ready_pods.contains(pod.uid);
  });
}

std::string AppView::service_url() const {
  for (const auto& [name, slice] : slices.objects()) {
    const auto service = services.objects().find(slice.service);
    if (service == services.objects().end() || service->second.url.empty()) continue;
    for (const auto& [pod_name, pod] : pods.objects()) {
      if (slice.ready_pods.contains(pod.uid)) return service->second.url;
    }
  }
  return "";
}

bool ApiView::take_quorum_read(const zonequake::Observation& seen) {
  const nlohmann::json body = parse_json(seen.body());
  // A cluster without leader election has no such lease. That answer needs the quorum too.
  if (is_ok(seen) ? body.contains("spec") : json_string(body, {"reason"}) == "NotFound") {
    quorum = Quorum::kReached;
    return std::exchange(must_relist, false);
  }
  quorum = is_served(seen) == 0 ? Quorum::kLost : Quorum::kUnknown;
  const auto invalidate = [this](auto&... collections) {
    must_relist = (must_relist || ... || collections.is_current());
    (collections.invalidate(), ...);
  };
  invalidate(nodes, node_leases);
  for (auto& [name, app] : apps) invalidate(app.pods, app.replica_sets, app.slices, app.services);
  return false;
}

std::optional<double> is_served(const zonequake::Observation& seen) {
  if (is_ok(seen)) return 1;
  return zero_if(answers(seen) == 0 || seen.status() >= 500);
}

}  // namespace zq::kubernetes
