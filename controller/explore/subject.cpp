#include "controller/explore/subject.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "agent/base/list.h"
#include "controller/systems/registry.h"
#include "experiments/format/expression/bound.h"
#include "results/records/recorded_plan.h"

namespace zq::explore {

Result<Subject> subject_of_services(const Cluster& cluster) {
  Subject subject{.system = cluster.services.size() == 1 ? cluster.services.front().name : cluster.name,
                  .has_services = true};
  for (const Node& node : cluster.nodes) add_once(subject.zones, node.zone);
  std::erase(subject.zones, kNeverLostZone);
  subject.zone_steps = survive_steps(cluster, {.faults = {SurviveSpec::kAll}}).value_or(std::vector<SurviveStep>());
  std::erase_if(subject.zone_steps, [](const SurviveStep& step) { return !step.why_not.empty(); });
  if (subject.zones.size() > 1) return subject;
  return fail(ErrorCode::kInput,
              "cannot search the services of {}: it has only one zone; add the others to the cluster file",
              cluster.name);
}

std::string Subject::leads(const std::string& matcher) const {
  return fmt::format("{}.leads{{system={}{}{}}}", traits.coordinator ? "coordinator" : "master", system,
                     matcher.empty() ? "" : ", ", matcher);
}

Result<Subject> choose_subject(const Cluster& cluster, const std::string& system) {
  const bool has_services = !cluster.services.empty();
  const bool names_services = system == cluster.name || contains(names_of(cluster.services), system);
  if (has_services && names_services && !find_system_by(cluster, system)) return subject_of_services(cluster);
  const SystemSpec* spec = nullptr;
  if (!system.empty()) {
    ZQ_TRY(spec, find_system_by(cluster, system));
  } else if (!cluster.systems.empty()) {
    spec = &*std::ranges::max_element(cluster.systems, {}, [](const SystemSpec& candidate) {
      return std::tuple(candidate.traits.voters != Voters::kNone, candidate.is_in_pods(), candidate.traits.scheduler);
    });
  }
  ZQ_TRY(const NodeSet voters, spec == nullptr ? NodeSet() : voters_of(cluster, *spec));
  const bool is_testbed = !cluster.is_real();
  if (voters.size() < 2 && has_services) return subject_of_services(cluster);
  if (voters.size() < (is_testbed ? 1U : 2U)) {
    return fail(ErrorCode::kInput,
                "cannot search {}: it needs a [[service]], or a [[system]] with a leader and at least two voters "
                "(one on a testbed); add one to the cluster file, or choose another with --system",
                cluster.name);
  }
  ZQ_TRY(const SystemKind* kind, require_kind(spec->kind));
  std::vector<std::string> servers;
  NodeSet serving;
  for (const SystemSpec& any : cluster.systems) {
    if (any.is_in_pods()) continue;
    add_once(servers, fmt::format("({})", any.nodes.text()));
    serving.merge(any.nodes.resolve(cluster, {}, nullptr).value_or(NodeSet()));
  }
  // A fault on a node that runs nothing would only waste a trial.
  const std::size_t used_nodes = has_services ? cluster.nodes.size() : serving.size();
  return Subject{.system = spec->name,
                 .traits = spec->traits,
                 .voters = voters.size(),
                 .has_workers = !spec->is_in_pods() && used_nodes > voters.size(),
                 .has_shared_zones = cluster.zones.size() > 1 && cluster.nodes.size() > cluster.zones.size(),
                 .peer_port = kind->ports.empty() ? std::uint16_t{0} : kind->ports.front().port,
                 .has_services = has_services,
                 .is_in_pods = spec->is_in_pods(),
                 .is_testbed = is_testbed,
                 .has_disks = is_testbed && !spec->is_in_pods(),
                 .servers = fmt::to_string(fmt::join(servers, " | "))};
}

Status take_survey(Subject& subject, std::map<std::string, double> bounds, std::span<const Series> series) {
  std::vector<std::string> needed{"election_max", "reregister_max"};
  if (subject.is_services()) needed.assign(1, kRecoverMax);
  for (const std::string& name : needed) {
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
  std::vector<std::string> steady;
  if (!subject.is_services()) steady.push_back(fmt::format("count({} == 1) == 1", subject.leads()));
  for (const char* signal : {signals::kCoordinatorServes, signals::kMasterServes, signals::kSchedulerAccepts}) {
    if (signals.contains(signal)) subject.serves = steady.emplace_back(fmt::format("min({}) == 1", signal));
  }
  if (subject.traits.writes) subject.serves = "min(write.succeeds) == 1";
  if (signals.contains(signals::kMemberState)) steady.emplace_back("min(known member.state) == 1");
  // The previous trial may have made the system remove a voter.
  if (signals.contains(signals::kMemberVoters))
    steady.push_back(fmt::format("min(member.voters) >= {}", subject.voters));
  if (subject.bounds.contains("replicas")) steady.emplace_back("sum(app.answers) == replicas");
  for (const std::string& signal : signals) {
    if (signals::is_health_check(signal)) steady.push_back(fmt::format("min({}) == 1", signal));
  }
  subject.steady = std::move(steady);
  return {};
}

void take_voters(Subject& subject, const std::string& plan_json) {
  const RecordedPlan plan = RecordedPlan::parse(plan_json);
  const auto system = std::ranges::find(plan.systems, subject.system, &RecordedSystem::name);
  if (system == plan.systems.end() || system->voters.size() < 2) return;
  if (subject.is_in_pods) {  // faults select nodes, and a node may have several voters
    subject.voters = std::set<std::string>(system->voters.begin(), system->voters.end()).size();
    return;
  }
  subject.has_workers |= system->voters.size() + system->unobserved_voters < subject.voters;
  subject.voters = system->voters.size();
}

}  // namespace zq::explore
