#include "controller/platforms/hosts/platform.h"

#include "controller/systems/files.h"

namespace zq::hosts {
namespace {

class HostsPlatform final : public Platform {
 public:
  Result<std::optional<Cluster>> read(const ClusterChoice& choice, const std::string& text) const override {
    if (choice.is_urgent && !text.empty()) return parse_cluster_offline(text, choice.cluster);
    return load_cluster(choice.cluster, shipped_files("recipes"));
  }

  [[nodiscard]] bool has(const Cluster& cluster) const override { return !cluster.testbed; }
};

}  // namespace

const Platform& platform() {
  static const HostsPlatform instance;
  return instance;
}

}  // namespace zq::hosts
