// The containers of a Compose project, as its model plans them or as Docker reports them. The model is the JSON of
// `docker compose config`.
#pragma once

#include <map>
#include <set>

#include "agent/base/ip.h"
#include "controller/platforms/compose/engine.h"
#include "controller/systems/common/json.h"

namespace zq::compose {

// The labels by which the containers of a copy (see copy.h) name those that they stand for.
inline constexpr const char* kServiceLabel = "zonequake.service";
inline constexpr const char* kNumberLabel = "zonequake.number";
// "holder", or "job" for a container that is on no node.
inline constexpr const char* kRoleLabel = "zonequake.role";

struct ContainerMount {
  std::string source;  // the name of a volume, or a path of the host
  std::string target;
  bool is_writable = true;
};

struct Container {
  struct Address {
    IpAddress host;
    IpPrefix subnet;
  };
  // A published port on the host's side.
  struct Binding {
    IpAddress host;  // unspecified for all of the host's addresses
    std::uint16_t port = 0;
    bool is_udp = false;
  };

  std::string service;
  unsigned number = 1;  // of the replica
  // The node is named after the container that owns the network namespace: "app-2". It is empty if none of the project
  // does, as with `network_mode: host`.
  std::string node = {};
  bool owns_network = false;
  std::string zone = {};  // from its label; may be empty
  std::string image = {};
  std::set<std::string> host_names = {};                      // in lower case
  std::map<std::string, std::vector<Address>> networks = {};  // by name; it has addresses only while it runs
  std::map<std::string, std::string> published = {};          // its port for each of the host's
  bool has_namesake = false;  // another service would give its containers the same name()

  // Only Docker reports the following.
  std::string id = {};
  bool is_holder = false;
  std::string state = {};   // such as "running", "restarting" or "exited"
  std::string health = {};  // "starting", "healthy" or "unhealthy"; empty without a health check
  int pid = 0, exit_code = 0;
  int restarts = 0;                                    // by its restart policy
  bool ran_out_of_memory = false;                      // at its last exit
  std::int64_t finished_wall_ns = 0;                   // that exit
  std::string restart = {};                            // the policy, as for `docker update --restart`
  std::string log = {}, hosts = {}, resolv_conf = {};  // paths; `log` is empty unless the driver is json-file
  std::vector<ContainerMount> mounts = {};             // also those of its image and of `volumes_from`
  std::vector<Binding> bindings = {};
  std::vector<IpAddress> gateways = {};

  [[nodiscard]] std::string name() const;
  [[nodiscard]] bool has_ended() const { return pid == 0 && state != "restarting"; }
};

// Returns the object at the path, or an empty one.
[[nodiscard]] const nlohmann::json& members_at(const nlohmann::json& root, JsonPath path);

// Returns whether a network or a volume of the model belongs to no project.
[[nodiscard]] bool is_external(const nlohmann::json& object);

// Returns whether any service has a CPU limit.
[[nodiscard]] bool limits_cpu(const nlohmann::json& model);

// Converts any text to a name that a testbed or a node can have. A long text gets a hash.
[[nodiscard]] std::string short_name(std::string_view text);

// Both return the containers sorted by service and number, without those that have no network.
// This one also leaves out jobs, for whose completion other services wait.
[[nodiscard]] std::vector<Container> planned_containers(const nlohmann::json& model);
// This one reads the array of `docker inspect`, and also leaves out the containers of `docker compose run`.
[[nodiscard]] std::vector<Container> inspected_containers(const nlohmann::json& inspected);

// Returns the inspected_containers() of a project, with the stopped ones.
Result<std::vector<Container>> read_containers(const Engine& engine, const std::string& project);
// Returns the jobs of a copy, which are on no node.
Result<std::vector<Container>> read_jobs(const Engine& engine, const std::string& project);

}  // namespace zq::compose
