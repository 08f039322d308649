// Turns a Compose project into a cluster. The nodes are appended to the text of a cluster file with a [compose] table,
// so that a stored run needs no Docker.
#pragma once

#include "controller/platforms/compose/containers.h"
#include "experiments/format/cluster/cluster.h"

namespace zq::compose {

// What a command adds to the [compose] table.
struct Options {
  std::vector<std::string> more_files = {};
  std::map<std::string, std::string> zones = {};  // see ComposeSpec::zones
  std::vector<std::string> urls = {};             // their hosts are entry points, like those of the file's services
  std::optional<std::set<std::string>> lost_entries = {};  // see ComposeSpec
  std::string base = {};                                   // replaces the hosts of the HTTP requests
};

// Asks Compose; see Interpolate.
Result<std::string> interpolate(const Engine& engine, const std::string& text,
                                const std::vector<std::string>& env_files);

// Returns whether the text of a cluster file has a [compose] table.
[[nodiscard]] bool has_compose_table(const std::string& text);

// Returns "web:3000" for the first service that publishes a port and is no store, or else a placeholder.
[[nodiscard]] std::string likely_entry(const Cluster& cluster);

// Returns the containers that can be lost and have no replica.
[[nodiscard]] std::vector<std::string> single_containers(const Cluster& cluster);

// Reads the project of a Compose file, or of a cluster file with the `text`, and changes nothing. Fails with kInput for
// a mistake in either, and like Engine::connect().
Result<Cluster> read_cluster(const std::string& path, const std::string& text, const Options& options);

// The pure part of read_cluster(). `head` is the cluster's text without nodes, and `spec` its [compose] table.
Result<Cluster> cluster_of(const std::string& path, const std::string& head, ComposeSpec spec,
                           const std::vector<Container>& containers, const std::vector<std::string>& urls);

// Returns the cluster with the addresses of the running containers. Fails with kRefused unless they are its nodes.
Result<Cluster> with_addresses(Cluster cluster, const std::vector<Container>& containers);

// Reads the project of `given` again, with the zones and addresses of a stored cluster. Fails with kInput if it runs
// with other addresses.
Result<Cluster> arranged_like(const Cluster& stored, const Cluster& given);

}  // namespace zq::compose
