#include "experiments/format/cluster/compose_parse.h"

#include <filesystem>

namespace zq {

void read_compose(TomlTable& table, Cluster& cluster) {
  ComposeSpec spec;
  std::error_code error;
  const std::filesystem::path folder = std::filesystem::absolute(cluster.path, error).parent_path();
  for (const TomlString& file : table.strings("files")) spec.files.push_back((folder / file.value).lexically_normal());
  if (table.lacks("files")) table.add_missing("files", "at least one, like [\"compose.yaml\"]");
  spec.zones = table.scalars("place");
  for (const TomlString& name : table.strings("exclude")) spec.zones[name.value] = kNeverLostZone;
  // controller/platforms/compose/cluster.h appends this table with the nodes.
  if (auto listed = table.table("listed")) {
    spec.is_attached = listed->boolean("attached").value_or(false);
    for (const auto& [subnet, network] : listed->scalars("subnets")) {
      if (const auto prefix = IpPrefix::parse(subnet)) cluster.networks[network].push_back(*prefix);
    }
    listed->finish();
  }
  table.finish();
  cluster.testbed = TestbedSpec{.recipe = {}, .compose = std::move(spec)};
}

}  // namespace zq
