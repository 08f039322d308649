#include "controller/survive/survive_plan.h"

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "controller/campaign/catalogue.h"
#include "controller/plan/safety/evictions.h"
#include "controller/plan/scope_facts.h"
#include "controller/plan/services.h"
#include "controller/plan/zone_hooks.h"
#include "controller/run/offline_plan.h"
#include "controller/run/service_uses.h"
#include "controller/survive/failover/store_search.h"
#include "controller/survive/zone_fault.h"
#include "results/records/roles.h"
#include "results/store/recorded_run.h"
#include "results/verdict/scope/never_lost.h"

namespace zq {
namespace {

constexpr std::size_t kSparedHostsShown = 5;

// About the time for arming, for the first requests and for disarming.
constexpr Nanos kTimeAroundPhases = std::chrono::seconds(10);
// A shorter fault may fall between two probes.
constexpr Nanos kShortestFailover = std::chrono::seconds(2);
constexpr Nanos kFailoverSteps = std::chrono::milliseconds(250);

struct CheckedStep {
  Nanos length{}, of_faults{};
  bool takes_nodes = false;
  std::string lines = {};
};

Result<CheckedStep> check_survive_step(const SurviveStep& step, const Cluster& cluster, const LiveReading* reading) {
  ZQ_TRY(CatalogueEntry entry, plan_entry(step.experiment, cluster));
  PlanAssumptions given{};
  if (reading != nullptr)
    given = {reading->variables, {}, reading->inventories, reading->pods, reading->voters, reading->name_servers};
  ZQ_TRY(const OfflinePlan planned, plan_offline(step.experiment, cluster, given));
  const Plan& plan = planned.plan;
  const auto takes_nodes = [](const PlannedFault& fault) {
    return !fault.impact.lost.empty() && !fault.impact.is_partial;
  };
  CheckedStep checked{.length = plan.phases.back().until - plan.phases.front().from,
                      .of_faults = plan.fault_end(),
                      .takes_nodes = std::ranges::any_of(plan.faults, takes_nodes) && !plan.expects_outage};
  if (step.experiment.expects_replacements && !checked.takes_nodes)
    return fail(ErrorCode::kInput, "this fault leaves nothing to replace; omit --replacements");
  std::string heading = step.experiment.title;
  if (reading != nullptr) {
    ZQ_RETURN_IF_ERROR(check_control_path(cluster, plan, reading->control));
    entry.blast = plan.blast;
    heading += " for " + (step.is_timed_by_failover ? "the time of its failover" : format_duration(plan.fault_end()));
  }
  std::string& text = checked.lines;
  text = fmt::format("  {} ({})\n", heading, describe_blast(entry));
  for (const std::string& line : describe_zone_hooks(cluster, plan)) text += "    " + line + "\n";
  if (reading == nullptr) return checked;
  for (const std::string& line : describe_harm_to_pods(plan.blast)) text += "    " + line + "\n";
  const Findings spared = assess_never_lost(scope_facts(cluster, plan, reading->pods.placement, ServicePaths()));
  if (const auto hosts = spared.texts(FindingEffect::kNote); !hosts.empty())
    text += "    never lost: " + join_first(hosts, kSparedHostsShown) + "\n";
  for (const std::string& line : spared.texts(FindingEffect::kInconclusive)) text += "    " + line + "\n";
  return checked;
}

// Returns the length of the step's longer fault. It drops that experiment if the limits forbid it, or leave it no more
// time than `usual`.
Nanos check_longer_step(SurviveStep& step, Nanos usual, const Cluster& cluster, const LiveReading* reading) {
  if (!step.longer) return {};
  const Result<CheckedStep> checked = check_survive_step({step, *step.longer}, cluster, reading);
  if (checked && checked->of_faults > usual) return checked->of_faults;
  step.longer.reset();
  return {};
}

std::string describe_left_out(const SurvivePlan& plan) {
  std::vector<std::string> faults;
  std::string text;
  for (const SurviveStep& step : plan.steps) {
    const std::string& name = step.failover.empty() ? step.fault : step.failover;
    if (step.why_not.empty() || contains(faults, name)) continue;
    faults.push_back(name);
    text += fmt::format("Not run: {} ({})\n", name, step.why_not);
  }
  return text;
}

std::string describe_real_stores(const SurvivePlan& plan) {
  std::vector<std::string> names;
  for (const UsedStore& store : plan.facts.found.stores) {
    if (store.is_real) names.push_back(store.name);
  }
  if (names.empty()) return "";
  return fmt::format(
      "Nothing is changed in {0}. But ALL programs on these nodes lose their connections to {0}, also those of other "
      "namespaces. A transaction that is cut holds its locks there until the next packet of its connection, which "
      "resets that end. The heal resets the other.\n",
      join_and(names));
}

// Instances can elect a leader through anything that they share, even a server that is never lost. So there may be
// only replicated applications, and one proxy in front of them.
bool may_have_leaders(const Cluster& cluster) {
  NodeSet replicated, proxies;
  for (const auto& [name, nodes] : cluster.applications) {
    const bool is_proxy = nodes.size() == 1 && cluster.nodes[*nodes.begin()].zone == kNeverLostZone;
    if (is_proxy || nodes.size() > 1) (is_proxy ? proxies : replicated).insert(nodes.begin(), nodes.end());
  }
  for (const SystemSpec& system : cluster.systems) {
    if (system.kind != kApplicationKind) return true;
    replicated.merge(system.nodes.resolve(cluster, {}, nullptr).value_or(NodeSet()));
  }
  return replicated.size() + std::min<std::size_t>(proxies.size(), 1) < cluster.nodes.size();
}

// Only a run shows that the instances of what looks like an application form a cluster.
Result<bool> may_have_had_leaders(const Cluster& cluster, const SeriesEntry& entry, const Store& store) {
  if (may_have_leaders(cluster) || entry.runs.empty()) return true;
  ZQ_TRY(const RecordedRun recorded, RecordedRun::load(store, entry.runs.back().outcome.id, shows_roles));
  return !observed_stores(cluster, recorded.connections).empty();
}

// Returns nothing if the run had neither a new leader nor an outage.
std::optional<Nanos> time_of_failover(const RecordedRun& recorded) {
  if (!recorded.run.fault_mono_ns || recorded.result.services.empty()) return std::nullopt;
  const MonoTime start = mono_from_ns(*recorded.run.fault_mono_ns);
  const HeldRoles before = roles_at(recorded.series, start);
  const auto is_new_leader = [&](const HeldRole& role) { return role.instances == 0 && !before.contains(role); };
  for (Nanos after{}; start + after < mono_from_ns(recorded.healed_mono_ns()); after += kFailoverSteps) {
    if (std::ranges::any_of(roles_at(recorded.series, start + after), is_new_leader)) return after;
  }
  std::optional<Nanos> outage;
  for (const ServiceResult& service : recorded.result.services) {
    if (!service.stages.empty()) outage = std::max(outage, service.stages.front().recovered_after);
  }
  return outage > Nanos{} ? outage : std::nullopt;
}

SurviveAnswer only_fault(const std::string& fault, SurviveAnswer answer) {
  std::erase_if(answer.steps, [&](const StepResult& run) { return run.fault != fault; });
  return answer;
}

std::size_t position_of(const SurvivePlan& plan, const ZoneCase& of) {
  const auto is_it = [&](const SurviveStep& step) { return plan.spec.name_for(step) == plan.spec.name_for(of); };
  return static_cast<std::size_t>(std::ranges::find_if(plan.steps, is_it) - plan.steps.begin());
}

using TriedLeaders = std::set<std::pair<std::string, std::string>>;  // faults and systems

// `answer` has the runs of one fault, which have passed.
std::optional<std::size_t> step_with_spared_leader(const SurvivePlan& plan, const SurviveAnswer& answer,
                                                   TriedLeaders& tried) {
  const auto spared = answer.leaders_never_lost();
  for (const auto& [system, node] : std::ranges::max_element(answer.steps, {}, &StepResult::id)->last_leaders) {
    for (const StepResult& run : answer.steps) {
      if (spared.contains(system) && run.nodes.contains(node) && tried.emplace(run.fault, system).second)
        return position_of(plan, run);
    }
  }
  return std::nullopt;
}

// Such an application may be a store, have only one survivor, or not be among those that the user has named.
std::vector<std::string> applications_left_out(const Cluster& cluster, const std::set<std::string>& restarted) {
  if (restarted.empty()) return {};
  std::vector<std::string> names;
  for (const SystemSpec& system : cluster.systems) {
    if (system.kind == kApplicationKind && !restarted.contains(system.name)) names.push_back(system.name);
  }
  const auto was_restarted = [&](NodeId id) { return restarted.contains(cluster.nodes[id].name); };
  for (const auto& [name, nodes] : cluster.applications) {
    if (nodes.size() > 1 && std::ranges::none_of(nodes, was_restarted)) names.push_back(name);
  }
  return names;
}

std::string describe_survive_clients(const Cluster& cluster, Nanos length) {
  std::string text;
  const std::vector<PlannedService> services = plan_services(cluster, {});
  double probe_rate = 0;
  for (std::size_t i = 0; i < services.size(); ++i) {
    if (cluster.services[i].is_probe) {
      probe_rate += services[i].rate();
    } else {
      text += describe_clients(cluster.services[i], services[i], length);
    }
  }
  if (probe_rate > 0)
    text += fmt::format("Clients send {:g} readiness probes a second through the Services.\n", probe_rate);
  for (const ServiceSpec& service : cluster.services) {
    if (service.client_pods)
      return text + fmt::format("They run as pods of namespace {}.\n", service.client_pods->name_space);
  }
  return text;
}

}  // namespace

Result<std::string> check_survive_plan(SurvivePlan& plan, const Cluster& cluster, const LiveReading* reading) {
  if (plan.steps.empty()) return describe_failovers(cluster);
  std::string text = fmt::format("{} of each of these on {}:\n", plural(plan.repeat, "run"), cluster.name);
  std::optional<Error> refusal;
  Nanos length{}, longest{}, prolonged{};
  bool any_takes_nodes = false;
  plan.takes_nodes = true;
  for (SurviveStep& step : plan.steps) {
    if (!step.why_not.empty()) continue;
    Result<CheckedStep> checked = check_survive_step(step, cluster, reading);
    if (checked) {
      text += checked->lines;
      length += checked->length;
      longest += checked->length + kTimeAroundPhases + longest_allowed_loss(cluster);
      prolonged = std::max(prolonged, check_longer_step(step, checked->of_faults, cluster, reading));
      any_takes_nodes |= checked->takes_nodes;
      plan.takes_nodes &= checked->takes_nodes;
    } else if (step.is_optional) {
      step.why_not = checked.error().message;
    } else {
      Error error = std::move(checked).error().with_context(
          fmt::format("cannot test {} {}", plan.spec.noun_of(step), step.where()));
      if (!refusal) {
        refusal = std::move(error);
      } else if (reading != nullptr) {
        refusal->message += "\n" + error.message;  // each zone has other pods to name
      }
    }
  }
  if (refusal) return std::unexpected(*std::move(refusal));
  text += describe_left_out(plan) + describe_real_stores(plan);
  for (const auto& [what, why] : cluster.not_judged) text += fmt::format("Not judged: {} ({})\n", what, why);
  const auto may_lead = [](const SystemSpec& system) { return system.kind != kApplicationKind; };
  if (!plan.compares && !plan.spec.failover && std::ranges::any_of(cluster.systems, may_lead))
    text += "If none hits the leader of a system, the one that then has it is repeated.\n";
  if (prolonged > Nanos{})
    text += fmt::format("If a survivor still needs a lost zone, that loss is repeated for {}.\n",
                        format_duration(prolonged));
  if (!cluster.service_options.suite.empty())
    text += "Each fault lasts longer if the test suite needs that, within the cluster's limits.\n";
  if (any_takes_nodes)
    text += "The lost nodes are also unreachable from outside, as for SSH, except through an [[exempt]].\n";
  plan.longest = plan.repeat * longest;
  text += describe_survive_clients(cluster, plan.repeat * length);
  return cluster.is_real() ? text + describe_longest_time(plan, 1) + "\n" : text;
}

std::string describe_longest_time(const SurvivePlan& plan, std::size_t at_once) {
  const auto runs = static_cast<std::size_t>(plan.repeat * std::ranges::count(plan.steps, "", &SurviveStep::why_not));
  const std::size_t rounds = (runs + at_once - 1) / at_once;
  const auto minutes = std::chrono::ceil<std::chrono::minutes>(plan.longest * rounds / runs).count();
  const bool cuts_all = std::ranges::any_of(plan.steps, [](const SurviveStep& step) {
    return step.why_not.empty() && step.experiment.cuts && !step.experiment.cuts->only;
  });
  return fmt::format("{}{}: up to {} min, plus starts and repeats.{}", plural(runs, "run"),
                     at_once > 1 ? fmt::format(", {} at a time", at_once) : "", minutes,
                     cuts_all ? "\nLost messages add about eight journeys for each exchange with a store." : "");
}

SeriesPlan::BeforeRun timing_by_failover(SurvivePlan& plan, const Store& store) {
  return [&plan, &store](const RunSeries& series, const SeriesEntry& next) -> Status {
    SurviveStep& step = plan.steps[next.position];
    const auto isolated = std::ranges::find(series.entries(), next.follows, &SeriesEntry::position);
    if (isolated == series.entries().end() || isolated->runs.empty()) return {};
    ZQ_TRY(const RecordedRun recorded, RecordedRun::load(store, isolated->runs.back().outcome.id, shows_roles));
    StepFacts facts = plan.facts;
    facts.failover = time_of_failover(recorded);
    if (facts.failover) facts.failover = std::max(*facts.failover, kShortestFailover);
    ZQ_TRY(std::vector<SurviveStep> steps, survive_steps(plan.cluster, plan.spec, facts));
    for (SurviveStep& timed : steps) {
      if (timed.experiment.path == step.experiment.path) step.experiment = std::move(timed.experiment);
    }
    return {};
  };
}

std::optional<std::size_t> step_to_prolong(const SurvivePlan& plan, const SurviveAnswer& answer) {
  const SurviveAnswer losses = only_fault(ZoneCase::kIsolate, answer);
  if (!losses.have_all_passed()) return std::nullopt;
  for (const StepResult& run : losses.steps) {
    const std::size_t position = position_of(plan, run);
    if (plan.steps[position].longer && run.needs_longer) return position;
  }
  return std::nullopt;
}

SeriesPlan::ChooseRuns further_steps(SurvivePlan& plan, const Store& store, PrintLine print) {
  return [&plan, &store, print = std::move(print), tried = TriedLeaders()](
             const RunSeries& series, const SeriesEntry& last) mutable -> Result<ExtraRuns> {
    const std::string& fault = plan.steps[last.position].fault;
    ZQ_TRY(const SurviveAnswer answer, read_answer(plan, series, store).transform(std::bind_front(only_fault, fault)));
    if (!answer.have_all_passed() || plan.spec.failover) return ExtraRuns();
    const auto again = [&](const std::function<bool(const SeriesEntry&)>& is_meant, bool need_new_testbed) {
      ExtraRuns extra{.need_new_testbed = need_new_testbed};
      for (std::size_t i = 0; i < series.entries().size(); ++i) {
        if (is_meant(series.entries()[i])) extra.entries.push_back(i);
      }
      return extra;
    };
    if (last.request.target.is_replaceable() && series.has_run_side_by_side(last.group)) {
      ZQ_TRY(const bool has_leaders, may_have_had_leaders(plan.cluster, last, store));
      const auto is_other = [&](const SeriesEntry& entry) {
        return entry.group == last.group && !entry.is_skipped && &entry != &last;
      };
      if (has_leaders) {
        print(fmt::format("Repeating {} on one copy: on copies of their own, the runs may all have missed a leader.",
                          fault));
        return again(is_other, false);
      }
    }
    const std::optional<std::size_t> longer = step_to_prolong(plan, answer);
    const std::optional<std::size_t> position = longer ? longer : step_with_spared_leader(plan, answer, tried);
    if (!position) return ExtraRuns();
    SurviveStep& step = plan.steps[*position];
    print(fmt::format("Repeating {} in {} {}{}.", fault, plan.spec.noun_of(step), step.where(),
                      longer ? " for longer: a survivor still needed it" : ", which now has a leader"));
    if (longer) step.experiment = *std::exchange(step.longer, std::nullopt);
    // The first loss has moved leaders and connections out of the zone.
    return again([&](const SeriesEntry& entry) { return entry.position == position; }, longer.has_value());
  };
}

SeriesEntry entry_of_step(const SurvivePlan& plan, std::size_t position, RunRequest request) {
  const SurviveStep& step = plan.steps[position];
  const Cluster& cluster = request.target.cluster();
  request.options.until_failed = cluster.is_real() && !plan.compares && !step.outlasts_failure;
  SeriesEntry entry{.request = std::move(request), .position = position, .is_optional = step.is_optional};
  if (plan.compares) return entry;
  // Each failover gets a testbed of its own.
  entry.group = !step.experiment.failovers().empty() || step.experiment.cuts ? step.experiment.path : step.fault;
  entry.may_spread = !may_have_leaders(cluster);
  const auto accepts = [&](const ServiceSpec& service) { return reason_to_accept(service, step) != nullptr; };
  entry.failure_decides = std::ranges::none_of(cluster.services, accepts);
  for (std::size_t earlier = 0; earlier < position && step.is_timed_by_failover; ++earlier) {
    if (plan.steps[earlier].fault == ZoneCase::kIsolate && plan.steps[earlier].place == step.place)
      entry.follows = earlier;
  }
  return entry;
}

Status add_step_run(const Cluster& cluster, const ZoneCase& step, const Store& store, RunId run,
                    SurviveAnswer& answer) {
  Acceptances accepts;
  for (const ServiceSpec& service : cluster.services) {
    if (const std::string* const reason = reason_to_accept(service, step)) accepts[service.name] = *reason;
  }
  ZQ_TRY(const RecordedRun recorded, RecordedRun::load(store, run, shows_roles));
  answer.add_step(step, recorded, std::move(accepts));
  return {};
}

Status complete_answer(const Cluster& cluster, SurviveAnswer& answer) {
  answer.cluster = cluster.name;
  answer.services = names_of(cluster.services);
  answer.not_judged = cluster.not_judged;
  if (cluster.has_file) answer.cluster_file = cluster.path;
  // Users expect a lost message to show a doubled write, which a read-back by ID cannot see.
  const auto cannot_count = [](const StepSpec& step) { return !step.read_back.empty() && step.found.empty(); };
  for (const ServiceSpec& service : cluster.services) {
    if (contains(answer.faults(), FailoverSpec::kLostMessage) && std::ranges::any_of(service.steps, cannot_count))
      answer.not_judged["doubled writes of " + service.name] = "its read-back does not count the records";
  }
  if (answer.spec.failover) return {};
  answer.placed = cluster.placed;
  answer.spared_entries = cluster.spared_entries;
  for (const Zone& zone : cluster.zones) {
    if (zone.name == kNeverLostZone) continue;
    answer.zones.push_back(zone.name);
    const std::string& place = answer.spec.regions ? zone.region : zone.name;
    const auto hits_it = [&](const StepResult& step) { return step.place == place || step.other == place; };
    if (std::ranges::none_of(answer.steps, hits_it)) add_once(answer.skipped, place);
  }
  answer.never_restarted = applications_left_out(cluster, answer.restarted());
  ZQ_TRY(const std::vector<ZoneFault> all, load_zone_faults({SurviveSpec::kAll}));
  for (const ZoneFault& fault : all) {
    if (!contains(answer.faults(), fault.name)) answer.untried.push_back(fault.name);
  }
  return {};
}

Result<SurviveAnswer> read_answer(const SurvivePlan& plan, const RunSeries& series, const Store& store,
                                  std::size_t side) {
  SurviveAnswer answer{.spec = plan.spec};
  for (std::size_t position = 0; position < plan.steps.size(); ++position) {
    const SurviveStep& step = plan.steps[position];
    StepResult missing{step};
    missing.why_not = step.why_not;
    const auto entry = std::ranges::find_if(
        series.entries(), [&](const SeriesEntry& of) { return of.side == side && of.position == position; });
    if (entry == series.entries().end()) {
      answer.steps.push_back(missing);
      continue;
    }
    for (const SeriesRun& done : entry->runs)
      ZQ_RETURN_IF_ERROR(add_step_run(plan.cluster, step, store, done.outcome.id, answer));
    missing.why_not = entry->why_unfit;
    if (entry->done < plan.repeat + entry->extra) answer.steps.push_back(missing);
  }
  ZQ_RETURN_IF_ERROR(complete_answer(plan.cluster, answer));
  answer.not_judged.insert_range(plan.facts.found.left_out);
  for (const UsedStore& used : plan.facts.found.stores) {
    if (plan.spec.failover && !std::ranges::contains(plan.steps, used.name, &SurviveStep::place))
      answer.not_judged[used.name] = "none of the chosen failovers applies to it";
  }
  return answer;
}

}  // namespace zq
