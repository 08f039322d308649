#include "controller/systems/kubernetes/api_view.h"

#include <utility>

namespace zq::kubernetes {

void AppView::count_pod(const PodState& pod, int sign) {
  if (pod.state == "ended") return;
  OnNode& node = nodes[pod.node];
  node.in_state[pod.state] += sign;
  if (pod.unschedulable) unschedulable += sign;
  if (pod.has_address) node.with_address += sign;
  if (pod.has_address && pod.queries.empty()) node.without_query += sign;
  node.changed.erase(pod.name);
  if (sign > 0 && !pod.queries.empty()) node.changed.insert(pod.name);
  Endpoint& endpoint = endpoints[pod.uid];
  endpoint.node = sign > 0 ? &node : nullptr;
  if (endpoint.ready_in > 0) node.ready_endpoints += sign;
  if (endpoint.ready_in == 0 && endpoint.node == nullptr) endpoints.erase(pod.uid);
}

void AppView::count_slice(const EndpointSliceState& slice, int sign) {
  for (const std::string& uid : slice.ready_pods) {
    Endpoint& endpoint = endpoints[uid];
    const bool was_ready = endpoint.ready_in > 0;
    endpoint.ready_in += sign;
    if (endpoint.node != nullptr && was_ready != (endpoint.ready_in > 0)) endpoint.node->ready_endpoints += sign;
    if (endpoint.ready_in == 0 && endpoint.node == nullptr) endpoints.erase(uid);
  }
}

std::string AppView::service_url() const {
  for (const auto& [name, slice] : slices.objects()) {
    const auto service = services.objects().find(slice.service);
    if (service == services.objects().end() || service->second.url.empty()) continue;
    for (const std::string& uid : slice.ready_pods) {
      if (endpoints.at(uid).node != nullptr) return service->second.url;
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
