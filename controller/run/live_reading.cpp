#include "controller/run/live_reading.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "controller/fleet/session.h"
#include "controller/plan/evaluate.h"
#include "controller/plan/services.h"
#include "controller/plan/targets.h"
#include "controller/run/agent_messages.h"
#include "controller/run/own_machine.h"
#include "controller/run/signals/names.h"
#include "controller/run/signals/voter_reader.h"
#include "controller/run/undeclared.h"
#include "controller/run/watch.h"
#include "controller/systems/topology_labels.h"
#include "experiments/format/expression/leader_name.h"

namespace zq {
namespace {

constexpr Nanos kAgentsTimeout = std::chrono::seconds(10);
constexpr int kDescribeAttempts = 3;  // an agent may be slow to test its kernel's features
constexpr Nanos kSystemsReadyTimeout = std::chrono::seconds(60);
// A system is ready before all its members have answered. The others get this long to identify themselves.
constexpr Nanos kLastMembersTimeout = std::chrono::seconds(5);
constexpr Nanos kPlacementTimeout = std::chrono::seconds(25);
constexpr Nanos kSystemsReadyInterval = std::chrono::milliseconds(100);

// Returns the systems whose leader a selector of the experiment refers to.
std::set<std::string> systems_to_lead(const Experiment& experiment) {
  std::set<std::string> systems;
  const auto add = [&](const Selector& selector) {
    if (!selector.is_dynamic()) return;
    for (const std::string& system : selector.referenced_systems()) systems.insert(system);
  };
  for (const NamedSelector& entry : experiment.select) add(entry.selector);
  for (const Phase& phase : experiment.phases) {
    for (const Fault& fault : phase.faults) {
      for (const Selector* selector : selectors_of(fault)) add(*selector);
    }
  }
  return systems;
}

NodeRecord record_of(const Node& node) {
  NodeRecord record;
  record.name = node.name;
  record.zone = node.zone;
  record.region = node.region;
  record.roles = fmt::format("{}", fmt::join(node.roles, ","));
  std::vector<std::string> addresses;
  for (const IpPrefix& prefix : node.addresses) addresses.push_back(prefix.to_string());
  record.addresses = fmt::format("{}", fmt::join(addresses, ","));
  return record;
}

// Queries and records the agents, and returns their replies by node.
Result<std::vector<NodeDiagnosis>> describe_nodes(const RunContext& run) {
  run.listener.step(fmt::format("querying the versions and capabilities of {} agents", run.cluster.nodes.size()));
  std::vector<NodeDiagnosis> described;
  for (int attempt = 0; attempt < kDescribeAttempts; ++attempt) {
    described = run.fleet.describe(kAgentsTimeout);
    if (run.stop.stop_requested() || std::ranges::none_of(described, &NodeDiagnosis::timed_out)) break;
  }
  std::vector<NodeMessage> unfit;
  std::set<std::string> agent_versions;
  std::vector<NodeRecord> nodes;
  for (std::size_t i = 0; i < described.size(); ++i) {
    const Node& node = run.cluster.nodes[i];
    NodeRecord& record = nodes.emplace_back(record_of(node));
    if (!node.has_agent()) {
      record.agent_version = kNoAgent;
      continue;
    }
    if (described[i].address.empty())
      unfit.push_back({node.name + ": the cluster file has no address for its agent", node.name});
    const zonequake::DescribeReply& reply = described[i].reply;
    if (reply.version().empty()) continue;  // it did not answer
    record.capabilities = capabilities_text(reply);
    record.kernel = reply.kernel();
    record.agent_version = reply.version();
    record.boot_id = reply.boot_id();
    agent_versions.insert(reply.version());
  }
  run.records.update(
      [&](RunRecord& record) { record.versions["agent"] = fmt::format("{}", fmt::join(agent_versions, " ")); });
  run.records.put_nodes(std::move(nodes));
  std::vector<std::string> problems = run.log.digest().texts(unfit);
  std::ranges::move(common_obstacles(described), std::back_inserter(problems));
  if (!problems.empty()) {
    return fail(ErrorCode::kUnavailable, "{}", fmt::join(problems, "; "));
  }
  return described;
}

Status pin_host_names(const RunContext& run) {
  const NameFindings names = pin_names(run.cluster, run.fleet, run.hub);
  for (const std::string& pinned : names.pinned) run.log.event(EventKind::kName, pinned);
  if (names.problems.empty()) return {};
  return fail(ErrorCode::kUnavailable, "{}; no fault was injected", fmt::join(names.problems, "; "));
}

void note_member_pods(const RunContext& run) {
  for (const SystemSpec& system : run.cluster.systems) {
    if (!system.is_in_pods()) continue;
    std::vector<std::string> pods;
    for (const MemberPod& pod : system.members) pods.push_back(pod.name + " on " + run.cluster.nodes[pod.node].name);
    const std::string text = fmt::format("{} runs in the pods {}", system.name, fmt::join(pods, ", "));
    run.log.announce(EventKind::kNote, text);
  }
}

bool knows_all_clocks(const RunContext& run) {
  for (std::size_t i = 0; i < run.cluster.nodes.size(); ++i) {
    if (run.fleet.has_agent(i) && !run.fleet.streams().clock(i)) return false;
  }
  return true;
}

std::vector<ObserverProblem> problems_before_arming(const RunContext& run) {
  std::vector<ObserverProblem> problems = run.hub.summary().problems;
  std::erase_if(problems, [](const ObserverProblem& problem) { return problem.needs_arming; });
  return problems;
}

// Waits until all systems have reported their timeouts, and those in `to_lead` have a leader.
Status wait_for_systems(const RunContext& run, Watch& watch, const std::set<std::string>& to_lead) {
  const auto leaderless = [&] {
    return std::ranges::find_if(to_lead, [&](const std::string& system) { return !run.hub.leader(system); });
  };
  const MonoTime deadline = run.clock.now() + kSystemsReadyTimeout;
  while (!run.hub.not_ready().empty() || !problems_before_arming(run).empty() || !knows_all_clocks(run) ||
         leaderless() != to_lead.end()) {
    if (run.clock.now() <= deadline) {
      ZQ_RETURN_IF_ERROR(watch.wait(run.clock.now() + kSystemsReadyInterval, {}));
      continue;
    }
    std::vector<std::string> causes;
    if (const auto missing = run.hub.not_ready(); !missing.empty()) {
      causes.push_back(
          fmt::format("{} did not report its version and timeouts within {}; check that it is running "
                      "and that its endpoint is correct",
                      fmt::join(missing, ", "), format_duration(kSystemsReadyTimeout)));
    }
    if (const auto problems = problems_before_arming(run); !problems.empty()) causes.push_back(problems.front().text);
    if (!causes.empty()) return run.log.end_with({FindingCode::kNotReady, fmt::to_string(fmt::join(causes, ". "))});
    if (const auto system = leaderless(); system != to_lead.end()) {
      return run.log.end_with(
          {FindingCode::kNotReady,
           fmt::format("{} had no leader that a majority agrees on within {}; no fault was injected", *system,
                       format_duration(kSystemsReadyTimeout))});
    }
    return fail(ErrorCode::kUnavailable, "an agent did not answer any heartbeat within {}",
                format_duration(kSystemsReadyTimeout));
  }
  return {};
}

// See LiveReading::voters.
Result<SystemVoters> read_voters(const RunContext& run, Watch& watch) {
  VoterReader reader(run.cluster, run.hub, /*waits=*/true);
  const MonoTime deadline = run.clock.now() + kLastMembersTimeout;
  SystemVoters all = reader.read(run.clock.now());
  while (run.clock.now() < deadline && !std::ranges::all_of(all, are_all_up, &SystemVoters::value_type::second)) {
    ZQ_RETURN_IF_ERROR(watch.wait(run.clock.now() + kSystemsReadyInterval, {}));
    all = reader.read(run.clock.now());
  }
  for (auto& [system, voters] : all) {
    if (are_all_up(voters) && !needs_more_than_majority(voters)) continue;
    const std::string text = fmt::format("{} has {}", system, describe_voters(run.cluster, voters));
    run.log.announce(EventKind::kNote, text);
    assume_up(voters);
  }
  return all;
}

// The list of all apps can take longer than the rest. Without it, the plan assumes the worst.
Status wait_for_placement(const RunContext& run, Watch& watch) {
  const MonoTime deadline = run.clock.now() + kPlacementTimeout;
  while (run.clock.now() < deadline && !run.hub.systems().placement().value_or(PodPlacement()).incomplete.empty())
    ZQ_RETURN_IF_ERROR(watch.wait(run.clock.now() + kSystemsReadyInterval, {}));
  return {};
}

Result<ControlPath> read_control_path(const RunContext& run, const LiveReading& reading) {
  ZQ_TRY(ControlPath path, run.fleet.control_path());
  if (path.through_api) {
    std::string text =
        fmt::format("connected through the API server; faults exempt TCP port {}", fmt::join(path.ports, ", "));
    if (path.tunnels && !path.tunnels->empty()) text += ", and Konnectivity's tunnel";
    run.log.announce(EventKind::kAddress, text);
  }
  if (!path.pod) return path;
  if (const auto node = own_node(reading.inventories)) path.pod->node = run.cluster.nodes[*node].name;
  for (const auto& [selector, pods] : reading.pods.pods)
    path.pod->is_selected |= std::ranges::any_of(pods, &SelectedPod::is_ours);
  return path;
}

// Notes where each bound and mode comes from.
void read_settings(const RunContext& run, LiveReading& reading) {
  reading.settings = run.hub.systems().settings();
  std::map<std::string, Assumptions> assumed = assumptions_by_variable(reading.settings);
  for (const auto& [name, bound] : run.hub.systems().bounds()) {
    std::string& text = reading.derivations[name] = bound.derivation;
    if (!assumed[name].empty()) text += "; " + describe_assumptions(assumed[name]);
    if (!assumed[name].empty() && bound.leeway > 0 && !is_earliest_reaction(name))
      text += "; plausible maximum " + format_duration(from_seconds(bound.maximum()));
    run.log.event(EventKind::kBound,
                  fmt::format("{} = {}: {}", name, format_duration(from_seconds(bound.seconds)), text));
  }
  for (const auto& [system, settings] : reading.settings) {
    for (const auto& [name, mode] : settings.modes) {
      run.log.event(EventKind::kBound,
                    fmt::format("{} = {}: {}", name, mode.enabled, describe_origin(mode.origin, system, name)));
    }
  }
  if (const Assumptions all = all_assumptions(reading.settings); !all.empty())
    run.listener.step(describe_assumptions(all));
}

}  // namespace

Status read_placement(const RunContext& run, LiveReading& reading) {
  reading.pods.placement = run.hub.systems().placement();
  for (const Platform* const platform : run.platforms) ZQ_RETURN_IF_ERROR(platform->read_placement(run, reading));
  return {};
}

Result<LiveReading> read_live(const RunContext& run, Watch& watch) {
  LiveReading reading;
  ZQ_TRY(const std::vector<NodeDiagnosis> described, describe_nodes(run));
  for (const NodeDiagnosis& node : described) {
    reading.capabilities.push_back(capability_names(node.reply));
    std::set<IpAddress>& servers = reading.name_servers.emplace_back();
    for (const std::string& text : node.reply.name_servers()) {
      if (const auto address = IpAddress::parse(text)) servers.insert(*address);
    }
  }
  reading.units = boot_units(run.cluster, described);
  ZQ_RETURN_IF_ERROR(run.hub.systems().agents_login());
  ZQ_RETURN_IF_ERROR(pin_host_names(run));
  ZQ_TRY(reading.pods, run.hosting().open_api(run.cluster)->read_fault_targets(run.experiment));
  note_member_pods(run);
  watch.observe();
  if (!run.cluster.systems.empty()) run.listener.step("reading the systems' timeouts and versions");
  ZQ_RETURN_IF_ERROR(wait_for_systems(run, watch, {}));
  ZQ_RETURN_IF_ERROR(wait_for_placement(run, watch));
  ZQ_TRY(reading.voters, read_voters(run, watch));
  run.hub.start_clients(run.clock.now());
  ZQ_RETURN_IF_ERROR(wait_for_systems(run, watch, systems_to_lead(run.experiment)));
  ZQ_RETURN_IF_ERROR(check_topology_labels(run.cluster, run.hub.systems().topology_labels()));
  for (const auto& [name, value] : run.hub.systems().variables()) reading.variables[name] = value;
  add_recovery_bound(run.cluster, reading.variables);
  if (reading.variables.contains(kRecoverMax))
    reading.derivations[kRecoverMax] = "the longest recovery time of the services";
  reading.versions = run.hub.systems().versions();
  for (const AgentHealth& agent : run.fleet.streams().health()) {
    reading.inventories.push_back(agent.inventory);
  }
  for (const SystemSpec& system : run.cluster.systems) {
    for (const std::string& name : {system.name, leader_name(system, kSchedulerLeader)}) {
      if (const auto leader = run.hub.leader(name)) reading.leaders[name] = *leader;
    }
  }
  run.records.update([&](RunRecord& record) {
    for (const auto& [system, version] : reading.versions) record.versions[system] = version;
    record.variables = reading.variables;
  });
  read_settings(run, reading);
  ZQ_RETURN_IF_ERROR(read_placement(run, reading));
  ZQ_RETURN_IF_ERROR(check_times(run.experiment, reading.variables));
  ZQ_TRY(reading.control, read_control_path(run, reading));
  return reading;
}

Result<LiveReading> read_live(const Experiment& experiment, const Cluster& configured, const Platforms& platforms,
                              Site* testbed, RunListener& listener, const std::stop_token& stop) {
  const Hosting hosting{platforms, testbed};
  ZQ_TRY(const Cluster cluster, hosting.with_members(configured, stop));
  const RunOptions options;
  Recorder recorder;
  std::unique_ptr<SignalHub> hub;  // must outlive the agent streams that write to it
  FleetSession fleet = hosting.connect(cluster, "plan-" + cluster.name);
  ZQ_TRY(hub, make_read_only_hub(cluster, hosting));
  Site real;
  const RunWorld world{real_clock, fleet, testbed != nullptr ? *testbed : real, platforms};
  RunLog log(world.clock, recorder, listener, cluster);
  RunRecords records(recorder, {});
  const RunContext run{world, experiment, cluster, options, stop, listener, recorder, *hub, log, records};
  Watch watch(run);
  ZQ_TRY(LiveReading reading, read_live(run, watch));
  // The queries keep running, so that the addresses they connect to are observed too.
  ZQ_TRY(reading.far_ends, listen_to_nodes(run));
  reading.voters = VoterReader(cluster, *hub, /*waits=*/true).read(run.clock.now());
  reading.targets = find_query_targets(run);
  ZQ_RETURN_IF_ERROR(run.exceptions.status());
  return reading;
}

}  // namespace zq
