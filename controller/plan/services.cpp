#include "controller/plan/services.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <optional>

#include "agent/api/protocol.h"
#include "agent/base/list.h"
#include "experiments/format/expression/bound.h"
#include "experiments/format/inline_secrets.h"
#include "results/records/rate_text.h"

namespace zq {
namespace {

// Requests a second. That fills the usual connection pool of a service that hangs.
constexpr double kDefaultServiceRate = 30;
// Journeys a second, each of several requests. That gives every zone enough sessions.
constexpr double kDefaultJourneyRate = 10;
// For each client whose requests may change data or start a process.
constexpr Nanos kCautiousSpacing = std::chrono::milliseconds(500);
// The requests of a degraded zone still arrive, on top of the whole rate. This many a second keep its signals known.
constexpr double kDegradedRate = 1;
// A balancer may choose backends at random. So many sessions miss a zone that has a fifth of them with a probability of
// (4/5)^24 < 1 %. Up to four clients share that number; each may have a balancer of its own.
constexpr double kSessionsForCoverage = 24, kMostSharing = 4;
// A run waits until every session has been used, so a client that sends rarely gets fewer.
constexpr Nanos kLongestPoolTurn = std::chrono::seconds(6);

void set_client_rate(const ServiceSpec& service, double rate, PlannedClient& client) {
  const bool is_program = service.protocol == ServiceSpec::Protocol::kProgram;
  client.fresh_rate = is_program ? 0
                      : service.http.empty() && service.store.empty()
                          ? rate
                          : std::min(rate * service.new_sessions, kMostFreshRate);
  client.kept_rate = rate - client.fresh_rate;
}

// `zones` is the number of those with clients. Up to a limit, a session's request has ended before its next turn, also
// while the client makes up for a lost zone.
unsigned count_sessions(double kept_rate, Nanos timeout, double zones, double clients_in_zone) {
  if (kept_rate == 0) return 0;
  const double surviving_zones = std::max(zones - 1, 1.0);
  // The extra one is for a request at the very end of its slot, whose successor comes at the start of its own.
  const double for_deadline = std::ceil(kept_rate * zones / surviving_zones * to_seconds(timeout)) + 1;
  const double for_coverage = std::min(kSessionsForCoverage / std::min(surviving_zones * clients_in_zone, kMostSharing),
                                       std::ceil(kept_rate * to_seconds(kLongestPoolTurn)));
  return static_cast<unsigned>(std::min<double>(std::max(for_deadline, for_coverage), kMostSessions));
}

// Returns a bound of the system that routes requests: 0 without such a system, and nothing if `variables` lacks it.
std::optional<Nanos> platform_bound(const Cluster& cluster, const std::map<std::string, double>& variables,
                                    const char* name) {
  if (!cluster.workload_traits().routes_requests) return Nanos{};
  const SystemSpec* const platform = cluster.workload_system();
  const auto bound = variables.find((cluster.systems.size() > 1 ? platform->name + "." : "") + name);
  return bound == variables.end() ? std::nullopt : std::optional(from_seconds(bound->second));
}

// Returns nothing if `variables` lacks a bound that the default needs.
std::optional<Nanos> recovery_time(const Cluster& cluster, const ServiceSpec& service,
                                   const std::map<std::string, double>& variables) {
  if (cluster.service_options.recover_within) return cluster.service_options.recover_within;
  if (service.recover_within) return service.recover_within;
  // Requests go to the pods of a lost node until the platform has detected the loss.
  const std::optional<Nanos> detection = platform_bound(cluster, variables, "unreachable_max");
  return detection ? std::optional(*detection + kDefaultRecovery) : std::nullopt;
}

// A healed node sends requests to evicted pods until its proxy's watch has waited out its backoff, like the kubelet's.
Nanos rejoin_time(const Cluster& cluster, const ServiceSpec& service, const std::map<std::string, double>& variables) {
  if (service.rejoin_within) return *service.rejoin_within;
  if (service.recover_within || cluster.service_options.recover_within) return {};
  return platform_bound(cluster, variables, "reregister_max").value_or(Nanos{});
}

std::string describe_target(const ServiceSpec& service) {
  if (!service.command.empty()) return "the command " + service.command.front();
  if (service.is_discovered_entry && service.headers.contains("Host"))
    return fmt::format("{} (as {})", service.http, service.headers.at("Host"));
  return redact_inline(service.store.empty() ? service.http + service.tcp : service.store, /*only_urls=*/true);
}

// Returns one line after `indent`, or nothing if the service makes no writes.
std::string describe_planned_writes(const ServiceSpec& spec, const PlannedService& service, Nanos length,
                                    std::string_view indent) {
  const auto writes = [](const StepSpec& step) { return !step.read_back.empty() || (!step.once && step.may_write()); };
  const std::ptrdiff_t each =
      spec.steps.empty() ? spec.checks_writes() || spec.may_write() : std::ranges::count_if(spec.steps, writes);
  if (each == 0) return "";
  const bool removes = !spec.store.empty() || contains(spec.operations, "remove") ||
                       std::ranges::any_of(spec.steps, [](const StepSpec& step) { return !step.remove.empty(); });
  constexpr double kRounding = 100;
  const double count =
      std::ceil(static_cast<double>(each) * service.rate() * to_seconds(length) / kRounding) * kRounding;
  return fmt::format("{}They make about {:.0f} writes, {}.\n", indent, count,
                     removes ? "and remove those that they find again" : "which stay");
}

std::string list_clients(const std::set<std::string>& clients) {
  std::vector<std::string> shown;
  for (const std::string& node : clients) shown.push_back(node.empty() ? "the controller" : node);
  return fmt::to_string(fmt::join(shown, ", "));
}

}  // namespace

std::vector<PlannedClient> place_clients(const Cluster& cluster, const ServiceSpec& service) {
  std::vector<PlannedClient> clients;
  for (const NodeId node : client_nodes(cluster, service))
    clients.push_back({.node = cluster.nodes[node].name, .zone = cluster.nodes[node].zone});
  if (service.from_controller || clients.empty()) clients.emplace_back();
  std::map<std::string, double> in_zone;
  for (const PlannedClient& client : clients) ++in_zone[client.zone];

  std::optional<Nanos> every = service.every;
  if (!every && !service.rate && (service.may_write() || !service.command.empty())) every = kCautiousSpacing;
  double rate = service.rate.value_or(service.may_act() ? kDefaultJourneyRate : kDefaultServiceRate);
  if (cluster.service_options.rate && !service.is_probe) {
    rate = *cluster.service_options.rate;
    every.reset();
  }
  const double zone_rate = rate / static_cast<double>(in_zone.size());
  for (PlannedClient& client : clients) {
    set_client_rate(service, every ? 1 / to_seconds(*every) : zone_rate / in_zone[client.zone], client);
    client.sessions =
        count_sessions(client.kept_rate, service.deadline(), static_cast<double>(in_zone.size()), in_zone[client.zone]);
  }
  return clients;
}

Nanos request_spacing(const PlannedClient& client) {
  return from_seconds(1 / std::max(client.fresh_rate, client.kept_rate));
}

PlannedClient client_in_stage(const ServiceSpec& service, PlannedClient client, std::span<const PlannedClient> all,
                              const std::set<std::string>& lost, const std::set<std::string>& degraded) {
  const auto counts = [&](const std::string& node) { return !lost.contains(node) && !degraded.contains(node); };
  double whole = 0, counted = 0;
  for (const PlannedClient& other : all) {
    whole += other.rate();
    if (counts(other.node)) counted += other.rate();
  }
  if (counts(client.node)) set_client_rate(service, client.rate() * (whole / counted), client);
  if (degraded.contains(client.node)) set_client_rate(service, std::min(client.rate(), kDegradedRate), client);
  return client;
}

std::vector<PlannedService> plan_services(const Cluster& cluster, const std::map<std::string, double>& variables) {
  std::vector<PlannedService> services;
  for (const ServiceSpec& spec : cluster.services) {
    services.push_back(
        {.name = spec.name,
         .target = describe_target(spec),
         .objective = {.recover_within = recovery_time(cluster, spec, variables).value_or(kDefaultRecovery),
                       .success = spec.success,
                       .timeout = spec.deadline(),
                       .rejoin_within = rejoin_time(cluster, spec, variables)},
         .clients = place_clients(cluster, spec),
         .has_steps = !spec.steps.empty(),
         .checks_writes = spec.checks_writes(),
         .allowed_loss = spec.allowed_loss,
         .only_connects = !spec.tcp.empty() && spec.store.empty() && !spec.is_probe});
  }
  return services;
}

std::optional<Nanos> app_recovery_time(const Cluster& cluster, const AppSpec& app,
                                       const std::map<std::string, double>& variables) {
  std::optional<Nanos> longest;
  for (const ServiceSpec& service : cluster.services) {
    if (contains(service.apps, app.name)) longest = std::max(longest, recovery_time(cluster, service, variables));
  }
  if (longest) return longest;
  // Until its health checks have run again, the scheduler shows neither a failure nor a recovery.
  const std::optional<Nanos> usual = recovery_time(cluster, ServiceSpec(), variables);
  return usual ? std::optional(*usual + app.health_delay) : std::nullopt;
}

void add_recovery_bound(const Cluster& cluster, std::map<std::string, double>& variables) {
  Nanos longest{};
  for (const ServiceSpec& service : cluster.services) {
    const std::optional<Nanos> time = recovery_time(cluster, service, variables);
    if (!time) return;
    longest = std::max(longest, *time);
  }
  for (const AppSpec& app : cluster.apps) {
    const std::optional<Nanos> time = app.is_canary() ? Nanos{} : app_recovery_time(cluster, app, variables);
    if (!time) return;
    longest = std::max(longest, *time);
  }
  if (!cluster.services.empty() || cluster.has_own_apps()) variables.emplace(kRecoverMax, to_seconds(longest));
}

Nanos longest_allowed_loss(const Cluster& cluster) {
  Nanos longest{};
  for (const ServiceSpec& service : cluster.services)
    longest = std::max(longest, service.allowed_loss.value_or(Nanos{}));
  return longest;
}

std::set<std::string> client_names(const PlanInput& input, const NodeSet& nodes) {
  const Cluster& cluster = input.cluster;
  if ((cluster.services.empty() && !cluster.has_own_apps()) || nodes.size() == cluster.nodes.size()) return {};
  std::set<std::string> found;
  for (const NodeId node : nodes) found.insert(cluster.nodes[node].name);
  if (!input.controller || !nodes.contains(*input.controller)) return found;
  for (const ServiceSpec& service : cluster.services) {
    if (place_clients(cluster, service).back().node.empty()) found.emplace();
  }
  return found;
}

std::string describe_clients(const ServiceSpec& spec, const PlannedService& service, Nanos length) {
  return fmt::format("Clients send {} to {}\n{}", describe_rate(service, service.rate()),
                     service.has_steps ? service.name + " at " + service.target : service.target,
                     describe_planned_writes(spec, service, length, "  "));
}

std::string describe_planned_services(const Plan& plan, const Cluster& cluster) {
  std::string text;
  std::set<std::string> all_clients;
  for (std::size_t i = 0; i < plan.services.size(); ++i) {
    const PlannedService& service = plan.services[i];
    std::set<std::string> clients;
    for (const PlannedClient& client : service.clients) clients.insert(client.node);
    all_clients.insert(clients.begin(), clients.end());
    text += fmt::format("  {}: {} to {}\n    from {}\n", service.name, describe_rate(service, service.rate()),
                        service.target, list_clients(clients));
    const Objective& objective = service.objective;
    const bool lacks_bound =
        objective.recover_within == kDefaultRecovery && !recovery_time(cluster, cluster.services[i], {});
    text += fmt::format("    must recover within {}{}; then {:g}% must succeed within {}\n",
                        lacks_bound ? "unreachable_max + " : "", format_duration(objective.recover_within),
                        100 * objective.success, format_duration(objective.timeout));
    text += describe_planned_writes(cluster.services[i], service, plan.phases.back().until - plan.phases.front().from,
                                    "    ");
  }
  for (const PlannedFault& fault : plan.faults) {
    std::set<std::string> lost;
    for (const auto* const nodes : {&fault.lost, &fault.degraded})
      std::ranges::set_intersection(*nodes, all_clients, std::inserter(lost, lost.end()));
    if (lost.empty()) continue;
    text += fmt::format("  clients that do not count in phase '{}': {}\n", fault.phase, list_clients(lost));
  }
  if (plan.expects_outage && !text.empty()) text += "  the experiment expects an outage during its faults\n";
  return text;
}

}  // namespace zq
