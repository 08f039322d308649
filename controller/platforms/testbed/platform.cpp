#include "controller/platforms/testbed/platform.h"

#include <filesystem>

#include "agent/base/list.h"
#include "agent/toml/hint.h"
#include "controller/platforms/registry.h"
#include "controller/systems/files.h"

namespace zq::testbed {
namespace {

class TestbedPlatform final : public Platform {
 public:
  Result<std::optional<Cluster>> read(const ClusterChoice& choice, const std::string& /*text*/) const override {
    const std::string& name = choice.cluster;
    if (names_a_file(name)) return std::nullopt;
    const auto known = shipped_files("clusters");
    if (const auto shipped = known.find(name); shipped != known.end()) return load_cluster(shipped->second);
    if (std::error_code error; std::filesystem::is_regular_file(name, error))
      return fail(ErrorCode::kInput, "there is no built-in cluster '{0}'; for the file of that name, write ./{0}",
                  name);
    return fail(ErrorCode::kInput, "'{}' is neither a cluster file nor the name of one in {}/clusters{}", name,
                data_dir(), nearest_hint(name, names_of(known), "built-in clusters"));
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
