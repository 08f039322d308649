#include "controller/platforms/compose/running.h"

#include <algorithm>

#include "agent/base/text.h"

namespace zq::compose {
namespace {

bool has_socket_in(const RunningContainer& container, std::string folder) {
  if (!folder.ends_with('/')) folder += '/';
  // In most images, /var/run is a link to /run.
  if (folder.starts_with("/var/run/")) folder.erase(0, folder.find("/run/"));
  const auto has = [&](const char* start) {
    return std::ranges::any_of(lines_of(container.unix_sockets), [&](std::string_view line) {
      // The server's end of a stream is listed in its client's namespace, as connecting or connected.
      const bool is_connection = line.find(" 0001 02 ") != line.npos || line.find(" 0001 03 ") != line.npos;
      return !is_connection && line.find(start + folder) != line.npos;
    });
  };
  return has(" ") || (folder.starts_with("/run/") && has(" /var"));
}

}  // namespace

ProjectContainers describe_containers(const Cluster& cluster, const std::vector<RunningContainer>& running) {
  ProjectContainers containers{.not_nodes = cluster.compose()->unfiltered};
  const nlohmann::json model = parse_json(cluster.compose()->model);
  for (const auto& service : members_at(model, {"services"}).items()) {
    if (text_at(service.value(), {"network_mode"}) == "none") containers.not_nodes.push_back(service.key());
  }
  std::map<std::string, SharedVolume> volumes;
  for (const RunningContainer& container : running) {
    containers.running.insert(container.node);
    for (const ContainerMount& mount : container.mounts) {
      SharedVolume& volume = volumes.try_emplace(mount.source, SharedVolume{mount.source}).first->second;
      volume.nodes.insert(container.node);
      volume.is_written |= mount.is_writable;
      if (has_socket_in(container, mount.target)) volume.with_socket.insert(container.node);
    }
  }
  for (const auto& [name, volume] : volumes) {
    if (volume.nodes.size() > 1) containers.volumes.push_back(volume);
  }
  return containers;
}

}  // namespace zq::compose
