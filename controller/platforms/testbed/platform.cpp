#include "controller/platforms/testbed/platform.h"

#include <filesystem>

#include "controller/platforms/registry.h"
#include "controller/systems/built_in_clusters.h"

namespace zq::testbed {
namespace {

class TestbedPlatform final : public Platform {
 public:
  Result<std::optional<Cluster>> read(const ClusterChoice& choice, const std::string& /*text*/) const override {
    const std::string& name = choice.cluster;
    if (names_a_file(name)) return std::nullopt;
    if (std::error_code error; !built_in_clusters().contains(name) && std::filesystem::is_regular_file(name, error))
      return fail(ErrorCode::kInput, "there is no built-in cluster '{0}'; for the file of that name, write ./{0}",
                  name);
    return load_built_in_cluster(name);
  }

  Status choose(const ClusterChoice& choice, Cluster& cluster) const override {
    if (cluster.testbed && !choice.testbed_name.empty()) cluster.testbed->name = choice.testbed_name;
    return {};
  }

  [[nodiscard]] bool has(const Cluster& cluster) const override { return cluster.has_recipe(); }
  [[nodiscard]] bool can_run_side_by_side(const Cluster& /*cluster*/) const override { return true; }
};

}  // namespace

const Platform& platform() {
  static const TestbedPlatform instance;
  return instance;
}

}  // namespace zq::testbed
