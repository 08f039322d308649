#include "controller/run/own_machine.h"

#include <algorithm>
#include <filesystem>
#include <string>
#include <utility>

#include "agent/base/list.h"
#include "agent/os/file.h"
#include "agent/os/names.h"
#include "agent/os/netns.h"
#include "agent/query/cloud_secrets.h"
#include "controller/run/signals/names.h"
#include "controller/site/files.h"
#include "controller/site/layout.h"
#include "controller/systems/adapter.h"

namespace zq {
namespace {

// The controller's Debian package has a copy of its own, because the agent's package need not be installed.
std::string own_load_program() {
  std::error_code error;
  const std::filesystem::path folder = std::filesystem::read_symlink("/proc/self/exe", error).parent_path();
  const std::filesystem::path packaged = folder.parent_path() / "lib/zonequake/zonequake-load";
  return std::filesystem::exists(packaged, error) ? packaged : folder / "zonequake-load";
}

bool is_own_netns(const std::string& name) {
  std::error_code missing;
  return std::filesystem::equivalent(netns_file(name), "/proc/thread-self/ns/net", missing);
}

std::string refuse_from_controller(const DistantTestbed& testbed, const IpAddress& address) {
  if (std::ranges::none_of(testbed.addresses, [&](const IpPrefix& inside) { return inside.contains(address); }))
    return refuse_cloud_secrets(address);
  return address.to_string() + " exists only inside the testbed; set `from` to send the request from a node";
}

// Returns the folder of the file, or nothing if there is none. Clients then report the names that they cannot resolve.
std::string write_hosts_of_nodes(const Cluster& cluster, const Site& site) {
  std::string text;
  for (const auto& [name, nodes] : cluster.servers) {
    for (const NodeId node : nodes) {
      for (const IpPrefix& own : cluster.nodes[node].addresses) text += own.address().to_string() + " " + name + "\n";
    }
  }
  if (text.empty()) return "";
  const std::string folder = site.node_dir(testbed::kCoreNode) + "/etc";
  std::error_code error;
  std::filesystem::create_directories(folder, error);
  return testbed::write_file(folder + "/hosts", text + read_file("/etc/hosts").value_or("")) ? folder : "";
}

}  // namespace

DistantTestbed distant_testbed(const Cluster& cluster, const Site& site) {
  if (!site.is_testbed()) return {};
  if (!cluster.has_recipe()) return {.of_clients = {.etc = write_hosts_of_nodes(cluster, site)}};
  DistantTestbed distant{.of_clients = {.netns = site.netns(testbed::kCoreNode)}};
  if (is_own_netns(distant.of_clients.netns)) return {};
  for (const Node& node : cluster.nodes) {
    if (is_own_netns(site.netns(node.name))) return {};
    distant.addresses.insert(distant.addresses.end(), node.addresses.begin(), node.addresses.end());
  }
  return distant;
}

std::optional<NodeId> own_node(const Inventories& inventories) {
  const auto own = own_netns_number();
  if (!own) return std::nullopt;
  const auto is_it = [&](const auto& reported) { return reported && reported->netns == *own; };
  const auto hosts_it = [&](const auto& reported) {
    return reported && std::ranges::count(reported->containers, *own, &Container::netns) > 0;
  };
  auto found = std::ranges::find_if(inventories, is_it);
  if (found == inventories.end()) found = std::ranges::find_if(inventories, hosts_it);
  if (found == inventories.end()) return std::nullopt;
  return static_cast<NodeId>(found - inventories.begin());
}

OwnMachine::OwnMachine(const std::vector<zonequake::Query>& queries, Take take, const DistantTestbed& testbed)
    : engine_(
          [take = std::move(take)](zonequake::Observation seen, QueryNews news) {
            if (news == QueryNews::kAlive) return true;
            zonequake::ObservationBatch batch;
            *batch.add_observations() = std::move(seen);
            take(batch);
            return true;
          },
          own_load_program(), std::bind_front(refuse_from_controller, testbed), {}, testbed.of_clients) {
  std::vector<std::string> names;
  for (const zonequake::Query& query : queries) {
    for (const std::string& name : names_used({.node = kController, .query = query})) add_once(names, name);
  }
  for (const FoundName& found : look_up_names(names, kLookUpTimeout)) {
    if (found.addresses.empty()) continue;
    zonequake::HostName& name = *set_.add_names();
    name.set_name(found.name);
    for (const IpAddress& address : found.addresses) name.add_addresses(address.to_string());
  }
  update(queries);
}

void OwnMachine::update(const std::vector<zonequake::Query>& queries) {
  *set_.mutable_queries() = {queries.begin(), queries.end()};
  engine_.set_queries(set_);
}

}  // namespace zq
