#include "controller/run/failover/failovers.h"

#include <algorithm>

#include "controller/run/failover/forecast.h"
#include "controller/run/services/service_progress.h"

namespace zq {
namespace {

// The gates are surely in force by then, and drop the resets of the connections that the store ends.
constexpr Nanos kLossAfter = std::chrono::seconds(1);
// Likewise, they let those resets pass once the store is back.
constexpr Nanos kReturnAfter = std::chrono::milliseconds(20);

constexpr Nanos kRetryEach = std::chrono::milliseconds(250);

struct FailoverStep {
  Nanos at;  // since T
  Status (StoreImitation::*take)();
  const char* event;  // follows the store's name
};

// The gates of its clients do all that happens to a Fault::server.
class RealStore final : public StoreImitation {
 public:
  Status lose() override { return {}; }
  Status bring_back() override { return {}; }
  Status move_name() override { return {}; }
  Status check() override { return {}; }
  void read(FailoverRecord& /*record*/) override {}
  Result<std::optional<Nanos>> expire_timers(Nanos /*horizon*/) override { return std::nullopt; }
};

// Returns when the store is away.
Window time_away(const Fault* fault, const Experiment& experiment, const Plan& plan) {
  const PlannedFault& planned = *std::ranges::find(plan.faults, fault, [&](const PlannedFault& each) {
    return &experiment.find_phase(each.phase)->faults[each.index];
  });
  return {planned.window.from, planned.window.from + planned.outage - fault->failover->lingers()};
}

std::vector<FailoverStep> steps_of_failover(const Failover& failover, Window away) {
  std::vector<FailoverStep> steps{
      {away.from + std::min(kLossAfter, (away.until - away.from) / 2), &StoreImitation::lose, "is away"},
      {away.until + kReturnAfter, &StoreImitation::bring_back, "is back"}};
  if (!failover.moves_name) return steps;
  // Nothing reaches the new address before the return, so a client that looks the name up just then must get it.
  const FailoverStep move{away.until + failover.read_only_for, &StoreImitation::move_name, "has a new address"};
  steps.insert(failover.has_old_primary() ? steps.end() : steps.end() - 1, move);
  return steps;
}

// Returns whether any request that was made and answered in that time has succeeded.
bool has_served_between(const RunContext& run, const Plan& plan, MonoTime from, MonoTime until) {
  return std::ranges::any_of(plan.services, [&](const PlannedService& service) {
    return std::ranges::any_of(run.hub.clients().recent(service.name).requests, [&](const RequestInterval& interval) {
      return interval.ok > 0 && interval.from() >= from && interval.until() + service.objective.timeout <= until;
    });
  });
}

// A copy is up as soon as its containers run, unless they have health checks. Until its store serves, the imitation
// fails with kNotFound.
Result<std::unique_ptr<StoreImitation>> imitate_once_started(const RunContext& run, const FailoverMeans& means,
                                                             const Node& store, const Failover& failover) {
  const MonoTime deadline = run.clock.now() + run.experiment.steady.timeout;
  while (true) {
    Result<std::unique_ptr<StoreImitation>> imitation = means.imitate(run.cluster, store, failover);
    if (imitation || imitation.error().code != ErrorCode::kNotFound || run.clock.now() > deadline) return imitation;
    ZQ_RETURN_IF_ERROR(run.check_stop());
    run.clock.sleep_for(kRetryEach);
  }
}

std::string describe_failover_record(const FailoverRecord& record) {
  std::string text = fmt::format("{} ended {}", record.node, plural(record.ended_connections, "connection"));
  if (record.ignored_packets > 0)
    text += fmt::format(", and ignored {} since", plural(record.ignored_packets, "packet"));
  if (record.failover.moves_name)
    text += fmt::format("; {} had its new address", plural(record.new_answers, "DNS answer"));
  if (record.failover.has_old_primary())
    text += fmt::format("; its old primary refused {}", plural(record.old_primary.refused_writes, "write"));
  return text;
}

}  // namespace

Result<const FailoverMeans*> failover_means(const Cluster& cluster, const Platforms& platforms) {
  for (const Platform* const platform : platforms) {
    const FailoverMeans* const means = platform->failover_means();
    if (means != nullptr) return means->check(cluster).transform([means] { return means; });
  }
  return fail(ErrorCode::kInput,
              "cannot look for the stores of {}, as it is no Compose project; name them with --store, each as a DNS "
              "name, an address, a node or an [[external]]",
              cluster.name);
}

Status Failovers::prepare() {
  for (const Fault* const fault : run_.experiment.failovers()) {
    if (!fault->server.empty()) {
      stores_.push_back({fault, std::make_unique<RealStore>(), {fault->server, *fault->failover}});
      continue;
    }
    ZQ_TRY(const FailoverMeans* const means, failover_means(run_.cluster, run_.platforms));
    ZQ_TRY(const NodeSet nodes, fault->a.resolve(run_.cluster, {}, nullptr));
    const auto has_it = [&](const Store& store) {
      return store.record.node == run_.cluster.nodes[*nodes.begin()].name;
    };
    if (nodes.size() != 1 || std::ranges::any_of(stores_, has_it)) {
      return fail(ErrorCode::kInput, "{}: a failover needs one node that has no other failover, like \"node:db-1\"",
                  fault->position.to_string());
    }
    const Node& node = run_.cluster.nodes[*nodes.begin()];
    Failover failover = *fault->failover;
    failover.closes_after_refusal = run_.options.closes_after_refusal;
    ZQ_TRY(std::unique_ptr<StoreImitation> imitation, imitate_once_started(run_, *means, node, failover));
    stores_.push_back({fault, std::move(imitation), {node.name, failover}});
  }
  return {};
}

Status Failovers::take_due(const Plan& plan, MonoTime start) {
  for (Store& store : stores_) {
    // An old primary whose reports are not read stops serving, and that would drive its clients to the new one.
    if (store.record.failover.has_old_primary()) store.imitation->read(store.record);
    const auto steps = steps_of_failover(store.record.failover, time_away(store.fault, run_.experiment, plan));
    for (; store.steps_taken < steps.size() && run_.clock.now() >= start + steps[store.steps_taken].at;) {
      const FailoverStep& step = steps[store.steps_taken++];
      if (const Status taken = std::invoke(step.take, *store.imitation); !taken)
        return fail(ErrorCode::kUnavailable, "cannot fail {} over: {}", store.record.node, taken.error().message);
      run_.log.announce(EventKind::kFault, fmt::format("{} {}", store.record.node, step.event), store.record.node);
    }
  }
  return {};
}

std::vector<FailoverRecord> Failovers::records() {
  std::vector<FailoverRecord> all;
  for (Store& store : stores_) {
    store.imitation->read(store.record);
    all.push_back(store.record);
  }
  return all;
}

void Failovers::prove(Store& store, const Plan& plan, MonoTime start) {
  const FailoverRecord& record = store.record;
  if (!store.fault->server.empty()) return;  // the proof of any network fault applies
  const Window away = time_away(store.fault, run_.experiment, plan);
  const auto doubt = [&](const std::string& why) {
    run_.log.add({FindingCode::kNotImitated, fmt::format("the failover of {} was not as planned: {}", record.node, why),
                  record.node});
  };
  run_.log.event(EventKind::kFault, "evidence of failover: " + describe_failover_record(record), record.node);
  if (store.steps_taken < steps_of_failover(record.failover, away).size()) return doubt("it was cut short");
  if (const Status checked = store.imitation->check(); !checked) doubt(checked.error().message);
  if (!record.failover.has_old_primary()) return;
  const OldPrimaryRecord& old = record.old_primary;
  if (old.accepted_writes > 0) doubt(fmt::format("its old primary accepted {}", plural(old.accepted_writes, "write")));
  if (old.turned_away > 0)
    doubt(fmt::format("its old primary could not serve {}, as for lack of the server's TLS key or of a client's",
                      plural(old.turned_away, "session")));
  // A client that checks for a primary has no write refused either, but it neither stays nor serves meanwhile.
  const MonoTime back = start + away.until;
  if (old.refused_writes == 0 &&
      (old.sessions > 0 || has_served_between(run_, plan, back, back + record.failover.read_only_for)))
    run_.log.add({FindingCode::kNothingWritten, "the requests wrote nothing to " + record.node, record.node});
}

Status Failovers::finish(Watch& watch, const Plan& plan, MonoTime start) {
  if (stores_.empty()) return {};
  // What the forecasts do must not change the facts of the verdict.
  std::vector<FailoverRecord> all = records();
  std::vector<StoreImitation*> imitations;
  for (Store& store : stores_) {
    prove(store, plan, start);
    imitations.push_back(store.imitation.get());
  }
  // Otherwise the time to recover began long before the heal.
  if (std::ranges::none_of(planned_stages(plan, start), &ServiceStage::tests_survival)) {
    ZQ_TRY(all.back().forecasts, forecast_recovery(run_, watch, plan, start, imitations));
  }
  run_.recorder.put_failovers(std::move(all));
  return {};
}

}  // namespace zq
