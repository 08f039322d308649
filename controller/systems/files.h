// Loads cluster files, experiment files and lists of known deviations, using the registered kinds of systems.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "experiments/format/cluster/cluster.h"
#include "experiments/format/experiment/deviations.h"
#include "experiments/format/experiment/experiment.h"

namespace zq {

// Returns the directory that contains catalogue/, systems/ and so on: $ZONEQUAKE_DATA, else ../share/zonequake
// relative to this binary, else the source tree that it was built from.
std::string data_dir();
// Returns the paths of the TOML files in data_dir()/`folder`, keyed by file name without the extension.
std::map<std::string, std::string> shipped_files(const std::string& folder);

// Each function calls the overload of the same name in experiments/format with known_kinds(). The first two add the
// cluster file's `system_folders` to the registry, and fail if the file of one of its systems is broken.
Result<Cluster> load_cluster(const std::string& path, const std::map<std::string, std::string>& recipes = {});
Result<Cluster> parse_cluster(std::string text, const std::string& path);
// Parses a cluster file without DNS lookups. Node addresses that are given as host names are left out. It reads no
// system files and accepts every kind, so that `halt` and stored runs do not depend on them.
Result<Cluster> parse_cluster_offline(std::string text, const std::string& path);
Result<Experiment> load_experiment(const std::string& path);
// The experiment may also need the kinds that the text of its cluster file names.
Result<Experiment> parse_experiment(std::string text, const std::string& path, const std::string& cluster_text = "");
Result<std::vector<Deviation>> load_deviations(const std::string& path);

}  // namespace zq
