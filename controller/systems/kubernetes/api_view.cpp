#include "controller/systems/kubernetes/api_view.h"

#include <algorithm>
#include <utility>

#include "controller/systems/kubernetes/canary.h"

namespace zq::kubernetes {

void AppView::Endpoint::add_to_node(int sign) const {
  if (node == nullptr || ready_in.empty()) return;
  node->ready_endpoints += sign;
  for (const auto& [service, slices] : ready_in) node->ready_behind[service] += is_ready ? sign : 0;
}

bool AppView::owns(const AppOwner& owner, const LabelMap& labels) const {
  if (!spec.is_canary()) return is_instance_of(spec, owner, labels);
  return labels.contains(kAppLabel) && labels.at(kAppLabel) == spec.name;
}

void AppView::count_pod(const PodState& pod, int sign) {
  if (pod.state == "ended" || !owns(pod.owner, pod.labels)) return;
  OnNode& node = nodes[pod.node];
  node.in_state[pod.state] += sign;
  node.restarts += sign * pod.restarts;
  if (pod.state != "terminating") live += sign;
  if (pod.unschedulable) unschedulable += sign;
  if (pod.has_address) node.with_address += sign;
  if (pod.is_starting) node.starting += sign;
  node.unqueried.erase(pod.name);
  node.changed.erase(pod.name);
  if (sign > 0 && pod.has_address && pod.queries.empty()) node.unqueried[pod.name] = pod.runs;
  if (sign > 0 && !pod.queries.empty()) node.changed.insert(pod.name);
  Endpoint& endpoint = endpoints[pod.uid];
  endpoint.add_to_node(-1);
  endpoint.node = sign > 0 ? &node : nullptr;
  endpoint.is_ready = pod.state == "running";
  endpoint.add_to_node(1);
  if (endpoint.ready_in.empty() && endpoint.node == nullptr) endpoints.erase(pod.uid);
}

void AppView::count_slice(const EndpointSliceState& slice, int sign) {
  for (const std::string& uid : slice.ready_pods) {
    Endpoint& endpoint = endpoints[uid];
    endpoint.add_to_node(-1);
    endpoint.ready_in[slice.service] += sign;
    if (endpoint.ready_in[slice.service] == 0) endpoint.ready_in.erase(slice.service);
    endpoint.add_to_node(1);
    if (endpoint.ready_in.empty() && endpoint.node == nullptr) endpoints.erase(uid);
  }
}

void AppView::count_set(const ControllerState& set, int sign) {
  if (!owns(set.owner, set.labels)) return;
  sets += sign;
  desired_by_sets += sign * static_cast<int>(set.desired);
  if (set.cannot_create_pods) blocked_sets += sign;
}

std::optional<double> AppView::desired() const {
  if (!live_at_first) return std::nullopt;
  if (!space->controllers.contains(spec.owner.kind)) return sets > 0 ? desired_by_sets : *live_at_first;
  const auto& controllers = space->controllers.at(spec.owner.kind).objects();
  return controllers.contains(spec.owner.name) ? controllers.at(spec.owner.name).desired : 0U;
}

std::string AppView::service_url() const {
  for (const auto& [name, slice] : space->slices.objects()) {
    const auto service = space->services.objects().find(slice.service);
    if (service == space->services.objects().end() || service->second.url.empty()) continue;
    for (const std::string& uid : slice.ready_pods) {
      if (endpoints.at(uid).node != nullptr) return service->second.url;
    }
  }
  return "";
}

std::string AppView::node_with_lease(const std::string& name, MonoTime now) const {
  const auto lease = space->leases->objects().find(name);
  if (lease == space->leases->objects().end()) return "";
  const auto pod = space->pods.objects().find(lease->second.holder);
  const bool has_expired = now - space->renewed_at.at(name) > from_seconds(lease->second.lasts_s());
  if (has_expired || pod == space->pods.objects().end()) return "";
  return pod->second.node;
}

bool ApiView::is_fresh(const NamespaceView& space) const {
  if (space.leases && !is_fresh(*space.leases)) return false;
  return is_fresh(space.pods) && is_fresh(space.replica_sets) && is_fresh(space.slices) && is_fresh(space.services) &&
         std::ranges::all_of(space.controllers, [this](const auto& of_kind) { return this->is_fresh(of_kind.second); });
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
  for (auto& [name, space] : namespaces) {
    invalidate(space.pods, space.replica_sets, space.slices, space.services);
    for (auto& [kind, controllers] : space.controllers) invalidate(controllers);
    if (space.leases) invalidate(*space.leases);
  }
  return false;
}

std::optional<double> is_served(const zonequake::Observation& seen) {
  if (is_ok(seen)) return 1;
  return zero_if(answers(seen) == 0 || seen.status() >= 500);
}

}  // namespace zq::kubernetes
