#include "controller/systems/kubernetes/pod_targets.h"

namespace zq::kubernetes {

bool PodTargets::learn(const std::string& app, const PodState& pod) {
  if (!learned_.emplace(app, pod.uid, pod.query.url(), pod.restarts).second) return false;
  // After a reboot, a node hands out its addresses anew. The new owner must not answer for the previous one.
  std::erase_if(targets_, [&](const auto& other) {
    return other.second.uid != pod.uid && other.second.query.url() == pod.query.url();
  });
  targets_[{app, pod.query.name()}] = {pod.uid, pod.query};
  return true;
}

bool PodTargets::forget(const std::string& app,
                        const std::function<bool(const std::string&)>& is_gone) {
  return std::erase_if(targets_, [&](const auto& target) {
           return target.first.first == app && is_gone(target.first.second);
         }) > 0;
}

zonequake::InstancesProbe PodTargets::probe(const std::string& app) const {
  zonequake::InstancesProbe instances;
  for (const auto& [key, target] : targets_) {
    if (key.first == app) *instances.add_instances() = target.query;
  }
  return instances;
}

}  // namespace zq::kubernetes
