// Parsers for the output of `crm_mon --one-shot --output-as=xml` and corosync-cmapctl.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace zq {

struct PacemakerNode {
  std::string name;
  bool online = false;  // online, and not pending, unclean or in standby
  bool leads = false;   // is the Designated Controller (DC) of the queried partition
  bool votes = true;    // false for remote nodes, which run no corosync
};

struct PacemakerResource {
  std::string id;                  // "web-1", "web:0"
  std::string state;               // state label of app.instances: "running", "stopped", "starting" ...
  std::vector<std::string> nodes;  // where it is active
};

struct PacemakerState {
  std::string version;  // "2.1.5"; empty: no DC
  bool quorum = false;
  std::vector<PacemakerNode> nodes;
  std::vector<PacemakerResource> resources;  // single resources; groups and clones are expanded
};
std::optional<PacemakerState> parse_crm_mon(const std::string& body);

struct CorosyncSettings {
  double token = 0, consensus = 0;  // seconds
  std::size_t quorum = 0;           // see Member::quorum
};
// Parses the totem, votequorum and nodelist keys in the output of corosync-cmapctl.
std::optional<CorosyncSettings> parse_corosync_totem(const std::string& body);

// Returns whether the resource is an instance of the app: "web", "web-1" and "web:0" are instances of "web".
[[nodiscard]] bool is_instance_of(const std::string& resource, const std::string& app);

}  // namespace zq
