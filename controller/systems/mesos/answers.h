// Bodies of the HTTP interfaces of Mesos masters and agents (1.0 to 1.12), as far as the adapters
// read them. Every parser returns nothing when the body is not what it should be: then the answer
// says nothing.
#pragma once

#include <map>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "agent/base/ip.h"
#include "controller/systems/facts.h"

namespace zq {

// Stout's durations: "15secs", "10mins", "2weeks", "1.5secs". In seconds.
std::optional<double> parse_mesos_duration(std::string_view text);
// A rate limit "100/1mins": seconds from one permit to the next.
std::optional<double> parse_mesos_spacing(std::string_view text);

struct MesosDomain {
  std::optional<std::string> zone, region;
};

// POST /api/v1 with this body. Only a master that leads answers it.
inline constexpr std::string_view kGetMaster = R"({"type":"GET_MASTER"})";
struct MesosMaster {
  std::string hostname, host;  // host: of its pid
  double elected_time = 0;     // Unix seconds
};
std::optional<MesosMaster> parse_mesos_master(const std::string& body);

// GET /flags of masters and agents: those that were set or have a default.
struct MesosFlags {
  std::map<std::string, std::string> all;
  // The first of these names that there is: newer masters call some flags otherwise.
  [[nodiscard]] std::optional<double> read(
      std::initializer_list<const char*> names,
      std::optional<double> (*parse)(std::string_view) = parse_mesos_duration) const;
  [[nodiscard]] MesosDomain domain() const;
};
std::optional<MesosFlags> parse_mesos_flags(const std::string& body);

// GET /version.
std::optional<std::string> parse_mesos_version(const std::string& body);

// GET /slaves: the agents that are registered, and those that a new leader found in the registry
// and has not heard of yet. Unreachable ones are not among them.
struct MesosAgent {
  std::string id, hostname, host;  // host: of its pid
  bool active = true;              // false: its connection is closed
  bool recovered = false;          // not heard of yet
  std::map<std::string, std::string> attributes;
  MesosDomain domain;
  std::optional<Resources> total, unused;  // unused: neither taken nor reserved for a role
};
std::optional<std::vector<MesosAgent>> parse_mesos_agents(const std::string& body);

// GET /registrar(1)/registry: the only list of unreachable agents. Masters that do not lead answer
// {}, which gives nothing.
struct MesosRegistry {
  std::map<std::string, std::string> admitted;  // id -> host name
  std::set<std::string> unreachable, gone;
};
std::optional<MesosRegistry> parse_mesos_registry(const std::string& body);

struct MesosTask {
  std::string id, name;
  std::string state;  // "running", "unreachable", ...: as task_state_name() makes it
};

// POST /api/v1 of an agent with this body: the tasks that really run there, without those that have ended.
inline constexpr std::string_view kGetTasks = R"({"type":"GET_TASKS"})";
std::optional<std::vector<MesosTask>> parse_mesos_agent_tasks(const std::string& body);

// Likewise: the agent's id, once it has registered.
inline constexpr std::string_view kGetAgent = R"({"type":"GET_AGENT"})";
std::optional<std::string> parse_mesos_agent_id(const std::string& body);

// POST /api/v1 GET_FRAMEWORKS: those that are not completed.
struct MesosFramework {
  std::string name, hostname, host;  // host: of its web address
  bool active = true;
  bool checkpoint = false;
  double failover_timeout = 0;
  std::set<std::string> capabilities;
};
std::optional<std::vector<MesosFramework>> parse_mesos_frameworks(const std::string& body);

// GET /metrics/snapshot: whether the master's replica of the log has recovered.
std::optional<bool> parse_mesos_log_recovered(const std::string& body);

}  // namespace zq
