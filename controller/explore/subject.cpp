#include "controller/explore/subject.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>

#include "controller/systems/registry.h"

namespace zq::explore {

std::string Subject::leads(const std::string& matcher) const {
  return fmt::format("{}.leads{{system={}{}{}}}", traits.coordinator ? "coordinator" : "master", system,
                     matcher.empty() ? "" : ", ", matcher);
}

Result<Subject> choose_subject(const Cluster& cluster, const std::string& system) {
  const SystemSpec* spec = nullptr;
  if (!system.empty()) {
    ZQ_TRY(spec, find_system_by(cluster, system));
  } else if (!cluster.systems.empty()) {
    spec = &*std::ranges::max_element(cluster.systems, {}, [](const SystemSpec& candidate) {
      return std::pair(candidate.traits.voters != Voters::kNone, candidate.traits.scheduler);
    });
  }
  ZQ_TRY(const NodeSet voters, spec == nullptr ? NodeSet() : voters_of(cluster, *spec));
  if (voters.size() < 2) {
    return fail(ErrorCode::kInput,
                "cannot search {}: it needs a [[system]] with a leader and at least two voters; add one to the cluster "
                "file, or choose another with --system",
                cluster.name);
  }
  ZQ_TRY(const SystemKind* kind, require_kind(spec->kind));
  return Subject{.system = spec->name,
                 .traits = spec->traits,
                 .voters = voters.size(),
                 .has_workers = cluster.nodes.size() > voters.size(),
                 .has_shared_zones = cluster.zones.size() > 1 && cluster.nodes.size() > cluster.zones.size(),
                 .peer_port = kind->ports.empty() ? std::uint16_t{0} : kind->ports.front().port};
}

Status take_survey(Subject& subject, std::map<std::string, double> bounds, std::span<const Series> series) {
  for (const char* name : {"election_max", "reregister_max"}) {
    if (bounds.contains(name)) continue;
    return fail(ErrorCode::kInput,
                "cannot derive the lengths of faults: {} has no bound '{}'; add it to [bounds] in its system file",
                subject.system, name);
  }
  subject.bounds = std::move(bounds);
  std::set<std::string> signals;
  for (const Series& time_series : series) {
    if (std::ranges::any_of(time_series.segments, [](const Segment& part) { return part.value.has_value(); }))
      signals.insert(time_series.signal);
  }
  std::vector<std::string> steady{fmt::format("count({} == 1) == 1", subject.leads())};
  for (const char* signal : {signals::kCoordinatorServes, signals::kMasterServes, signals::kSchedulerAccepts}) {
    if (signals.contains(signal)) subject.serves = steady.emplace_back(fmt::format("min({}) == 1", signal));
  }
  if (subject.traits.writes) subject.serves = "min(write.succeeds) == 1";
  if (signals.contains(signals::kMemberState)) steady.emplace_back("min(known member.state) == 1");
  // Otherwise a fault on one node could break the quorum of those that are left from the previous trial.
  if (signals.contains(signals::kMemberVoters))
    steady.push_back(fmt::format("min(member.voters) >= {}", subject.voters));
  if (subject.bounds.contains("replicas")) steady.emplace_back("sum(app.answers) == replicas");
  for (const std::string& signal : signals) {
    if (signals::is_health_check(signal)) steady.push_back(fmt::format("min({}) == 1", signal));
  }
  subject.sees_crashes = signals.contains(signals::kProcessUp) && !subject.traits.promises.exits_by_design;
  if (subject.steady.empty()) subject.steady = std::move(steady);
  return {};
}

std::string toml_string(const std::string& text) { return nlohmann::json(text).dump(); }

std::string experiment_file(const Subject& subject, const ExperimentParts& parts) {
  // The recovery ends when the cluster is steady. Its full length must show that a cluster stays damaged.
  std::string recovery;
  double seconds = 10;
  for (const char* name : {"reregister_max", "election_max", "start_max", "reschedule_max"}) {
    if (!subject.bounds.contains(name)) continue;
    recovery += fmt::format("{} + ", name);
    seconds += subject.bounds.at(name);
  }
  std::string text = fmt::format("title = {}\n\n", toml_string(parts.title));
  if (!parts.select.empty()) text += fmt::format("[select]\n{}\n", parts.select);
  text += fmt::format("[limits]\nquorum_loss = {}\n", subject.allowed.quorum_loss);
  if (const auto most = subject.allowed.max_zones_cut) text += fmt::format("max_zones_cut = {}\n", *most);
  // The planner's check of the quorum assumes that no server is down, other than by the fault.
  if (!subject.allowed.quorum_loss && subject.sees_crashes) {
    text += fmt::format("abort_if = \"count(known process.up{{system={}}} == 0) > {}\"\n", subject.system,
                        parts.kills ? (subject.voters - 1) / 2 : 0);
  }
  text += "\n[steady]\nholds = [\n";
  for (const std::string& condition : subject.steady) text += fmt::format("  {},\n", toml_string(condition));
  text += fmt::format("]\nfor     = \"{}\"\ntimeout = \"{}s\"\n\n", format_duration(subject.steady_for),
                      std::ceil(seconds + to_seconds(subject.steady_for)));
  if (subject.traits.writes) {
    std::vector<std::string> clients;
    for (const ClientKind client : parts.clients) clients.push_back(fmt::format("\"{}\"", to_string(client)));
    text += fmt::format("[[workload]]\nsystem  = \"{}\"\nclients = [{}]\nevery   = \"400ms\"\ntimeout = \"{}\"\n\n",
                        subject.system, fmt::join(clients, ", "), format_duration(subject.client_timeout));
  }
  return text + fmt::format(R"([[phase]]
name  = "baseline"
lasts = "500ms"

{}[[phase]]
name  = "recovery"
lasts = "{}10s"

{})",
                            parts.phases, recovery, parts.expectations);
}

std::string survey_file() {
  return R"toml(title = "Survey of the cluster's timeouts and signals"
phase  = [{ name = "baseline", lasts = "2s" }, { name = "recovery", lasts = "3s" }]
expect = [{ id = "network-works", during = "recovery", always = "min(net.reachable) == 1" }]
)toml";
}

}  // namespace zq::explore
