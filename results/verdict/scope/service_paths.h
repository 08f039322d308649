// The rule of `[verify] service_paths`: all that the services use must have a zone or be declared independent of zones,
// and every path into the lost zone must have an agent at one end, or a hook that covers it. Otherwise a service that
// meets its objective has shown nothing. It does no I/O.
#pragma once

#include "controller/plan/plan.h"
#include "controller/verify/exempted.h"
#include "results/records/findings.h"

namespace zq {

// An address to which the clients of a service connect, or a program that their requests may reach.
struct UsedAddress {
  IpAddress address;
  std::uint16_t port = 0;        // 0 = unknown
  std::string user = {};         // "service 'shop'" or "orders on a1"
  bool is_entry = false;         // the clients are the user
  bool from_controller = false;  // and that runs on no node
  bool has_answered = true;
  bool is_needed = true;                     // false if nothing shows that the requests depend on it
  std::optional<std::size_t> external = {};  // an index into Cluster::externals, if it has that one's DNS name by now
};

struct ServicePaths {
  std::vector<UsedAddress> used;  // without the virtual addresses of nodes
  std::set<IpAddress> name_servers = {};
  std::vector<UsedExemption> exemptions = {};  // those that spared packets a fault
};

struct PathAssessment {
  Findings findings = {};               // what prevents a pass, and what is never lost
  std::set<IpAddress> undeclared = {};  // the addresses whose zones the user has to give
};

// The Impact::targets of each network fault stand for their zones.
[[nodiscard]] PathAssessment assess_service_paths(const Cluster& cluster, const Plan& plan, const ServicePaths& paths);

}  // namespace zq
