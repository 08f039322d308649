#include "experiments/format/cluster/system_traits.h"

namespace zq {

const std::vector<std::string>& general_needs() {
  static const std::vector<std::string> kNeeds{"scheduler", "master", "coordinator"};
  return kNeeds;
}

bool meets_need(std::string_view kind, const SystemTraits& traits, std::string_view need) {
  if (need == "scheduler") return traits.scheduler;
  if (need == "master") return traits.masters;
  if (need == "coordinator") return traits.coordinator;
  return kind == need;
}

}  // namespace zq
