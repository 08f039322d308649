#include "controller/systems/common/system_adapter.h"
#include "controller/systems/kubernetes/components.h"
#include "controller/systems/system_kind.h"

namespace zq::kubernetes {
namespace {

class KubernetesAdapter final : public SystemAdapter {
 public:
  KubernetesAdapter(const Cluster& cluster, const SystemSpec& system)
      : SystemAdapter(system.name, system_nodes(cluster, system)) {}
  std::map<std::string, Bound> bounds() const override { return {}; }
  bool ready() const override { return true; }
  std::optional<NodeId> leader() const override { return std::nullopt; }
};

Result<std::unique_ptr<Adapter>> make_adapter(const Cluster& cluster, const SystemSpec& system,
                                              const Options& /*options*/) {
  return std::make_unique<KubernetesAdapter>(cluster, system);
}

}  // namespace

extern const SystemKind kKind{
    .name = "kubernetes",
    .software = "Kubernetes 1.29 to 1.34",
    .traits = {.scheduler = true,
               .masters = true,
               .voters = Voters::kNone,
               .pods = true,
               .components = kubernetes::kComponents},
    .endpoint = "the API server on each master",
    .make_adapter = make_adapter,
};

}  // namespace zq::kubernetes
