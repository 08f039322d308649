#include "controller/systems/built_in_clusters.h"

#include <map>

#include "agent/toml/hint.h"
#include "agent/toml/toml_document.h"
#include "controller/systems/files.h"

namespace zq {
namespace {

// The paths of the two halves of a cluster file.
struct SystemInTopology {
  std::string system, topology;
};

std::map<std::string, SystemInTopology> systems_in_topologies() {
  std::map<std::string, SystemInTopology> all;
  const auto topologies = shipped_files("topologies");
  for (const auto& [system, system_file] : shipped_files("topologies/systems")) {
    for (const auto& [topology, topology_file] : topologies)
      all.emplace(fmt::format("{}-{}", system, topology), SystemInTopology{system_file, topology_file});
  }
  return all;
}

Result<Cluster> join_halves(const std::string& name, const SystemInTopology& files) {
  ZQ_TRY(const std::string system, read_text_file(files.system));
  ZQ_TRY(const std::string topology, read_text_file(files.topology));
  // The recipe's path is relative to the system's file.
  ZQ_TRY(Cluster cluster, parse_cluster(fmt::format("name = \"{}\"\n{}\n{}", name, system, topology), files.system));
  cluster.path = name;
  cluster.has_file = false;
  return cluster;
}

}  // namespace

std::set<std::string> built_in_clusters() {
  std::set<std::string> names;
  for (const auto& [name, path] : shipped_files("clusters")) names.insert(name);
  for (const auto& [name, files] : systems_in_topologies()) names.insert(name);
  return names;
}

Result<Cluster> load_built_in_cluster(const std::string& name) {
  if (const auto files = shipped_files("clusters"); files.contains(name)) return load_cluster(files.at(name));
  if (const auto halves = systems_in_topologies(); halves.contains(name)) return join_halves(name, halves.at(name));
  const std::set<std::string> known = built_in_clusters();
  const std::vector<std::string> names(known.begin(), known.end());
  return fail(ErrorCode::kInput, "'{}' is neither a cluster file nor a built-in cluster{}", name,
              nearest_hint(name, names, "built-in clusters"));
}

}  // namespace zq
