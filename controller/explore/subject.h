// What a search knows about the system that it tests, and what it may do to the cluster.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "controller/survive/steps.h"
#include "experiments/format/cluster/cluster.h"
#include "experiments/format/expression/signal.h"

namespace zq::explore {

// A system with a leader, or else the services of a cluster.
struct Subject {
  std::string system;  // for services: the name of the only one, or that of the cluster
  SystemTraits traits = {};
  std::size_t voters = 0;
  bool has_workers = false;       // some nodes do not vote
  bool has_shared_zones = false;  // some zone has several nodes
  std::uint16_t peer_port = 0;    // 0 if it is unknown
  bool has_services = false;
  bool is_in_pods = false;
  bool is_testbed = false;
  bool has_disks = false;                       // that can stall; assumed of every testbed until the survey
  std::string servers = {};                     // selects the nodes of all systems
  std::vector<std::string> zones = {};          // only for services, whose faults select zones instead of roles
  std::vector<SurviveStep> zone_steps = {};     // likewise: those of `survive --fault all` that the cluster can have
  std::vector<std::string> allowed_kinds = {};  // of faults; all, if it is empty
  Nanos client_timeout = std::chrono::seconds(1);
  Nanos steady_for{};  // before each trial

  // From the survey, a first run without a fault.
  std::map<std::string, double> bounds = {};  // in seconds
  std::vector<std::string> steady = {};       // the conditions of a healthy cluster
  std::string serves = {};                    // the condition that all clients are served
  std::vector<std::uint16_t> ports = {};      // see take_ports()

  [[nodiscard]] bool is_services() const { return !zones.empty(); }
  // Returns whether clients can write more than the system's log keeps.
  [[nodiscard]] bool can_flood() const {
    return traits.writes && traits.promises.log_entries > 0 && traits.promises.supports(ClientKind::kFlood);
  }
  // Returns the signal that says who leads, with `matcher` ("node!=lead") in addition to the system.
  [[nodiscard]] std::string leads(const std::string& matcher = "") const;
};

// Fails with kInput if the cluster has only one zone.
Result<Subject> subject_of_services(const Cluster& cluster);
// Chooses the system with this name or kind. The default is the first one with voters, one in pods or else a scheduler
// if possible. It chooses the services if that has fewer than two voters, or if `system` is the name of a service or of
// the cluster. Only a testbed can be searched with one voter. Fails with kInput if there is nothing to search.
Result<Subject> choose_subject(const Cluster& cluster, const std::string& system);
// Completes the subject from the survey. Fails with kInput if the system lacks a necessary bound.
Status take_survey(Subject& subject, std::map<std::string, double> bounds, std::span<const Series> series);
// Replaces the voters that the cluster file suggests with those in the plan of a recorded run.
void take_voters(Subject& subject, const std::string& plan_json);

}  // namespace zq::explore
