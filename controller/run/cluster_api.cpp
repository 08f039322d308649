#include "controller/run/cluster_api.h"

#include "agent/base/list.h"
#include "experiments/format/experiment/process_target.h"

namespace zq {

std::unexpected<Error> ClusterApi::refuse() const {
  return fail(ErrorCode::kInput, "cluster '{}' has no [[system]] that runs pods", cluster_.name);
}

Result<PodReading> ClusterApi::read_fault_targets(const Experiment& experiment) {
  std::vector<PodSelector> selectors;
  std::vector<std::string> namespaces;
  for (const Phase& phase : experiment.phases) {
    for (const Fault& fault : phase.faults) {
      ZQ_TRY(const SystemPart part, part_of(cluster_, fault));
      if (!part.pods.empty()) add_once(selectors, part.pods);
      for (const std::string& name_space : service_namespaces(cluster_, fault)) add_once(namespaces, name_space);
    }
  }
  PodReading reading;
  if (!selectors.empty()) {
    ZQ_TRY(reading.pods, list_pods(selectors));
  }
  for (const std::string& name_space : namespaces) {
    ZQ_TRY(const std::vector<ServicePort> ports, list_service_ports(name_space));
    reading.services.insert(reading.services.end(), ports.begin(), ports.end());
  }
  return reading;
}

}  // namespace zq
