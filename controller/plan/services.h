// Plans the services of a run: where their clients run, how often these send, and which of them count during a fault.
#pragma once

#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "controller/plan/faults.h"
#include "results/records/requests.h"

namespace zq {

// The time to recover of a service or workload that states none. It begins once its platform has detected the loss.
inline constexpr Nanos kDefaultRecovery = std::chrono::seconds(30);

// Returns at least one client. Every zone gets the same share of a total rate, and so does the controller.
[[nodiscard]] std::vector<PlannedClient> place_clients(const Cluster& cluster, const ServiceSpec& service);
// Returns the mean time between two requests on one kind of connection. No gap is more than twice as long.
[[nodiscard]] Nanos request_spacing(const PlannedClient& client);
// Returns one of `all` clients with its rates in a stage: those that count share the whole rate, and degraded ones slow
// down.
[[nodiscard]] PlannedClient client_in_stage(const ServiceSpec& service, PlannedClient client,
                                            std::span<const PlannedClient> all, const std::set<std::string>& lost,
                                            const std::set<std::string>& degraded);

// Returns the services in the order of the cluster file. `variables` has the systems' bounds in seconds.
[[nodiscard]] std::vector<PlannedService> plan_services(const Cluster& cluster,
                                                        const std::map<std::string, double>& variables);
// Returns the longest time to recover of the app's services, or without any the default of a service. Returns nothing
// if `variables` lacks a bound that this depends on.
[[nodiscard]] std::optional<Nanos> app_recovery_time(const Cluster& cluster, const AppSpec& app,
                                                     const std::map<std::string, double>& variables);
// Adds kRecoverMax, unless the cluster has no service and no workload, or `variables` lacks a bound that it depends on.
void add_recovery_bound(const Cluster& cluster, std::map<std::string, double>& variables);

// Returns the longest `allowed_loss` of the services, by which a run prolongs its baseline; 0 if none has one.
[[nodiscard]] Nanos longest_allowed_loss(const Cluster& cluster);

// Returns the names of these nodes, and "" if the controller has a client on one. Their requests do not count while a
// fault loses or degrades them, so it returns nothing if they are all nodes, or if nothing is measured.
[[nodiscard]] std::set<std::string> client_names(const PlanInput& input, const NodeSet& nodes);

// Returns the lines of a prompt on what the service's clients send, and how much they write in runs of that `length`.
[[nodiscard]] std::string describe_clients(const ServiceSpec& spec, const PlannedService& service, Nanos length);

// Returns the lines that `zonequake plan` prints about the services.
[[nodiscard]] std::string describe_planned_services(const Plan& plan, const Cluster& cluster);

}  // namespace zq
