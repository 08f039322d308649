// Says how the services stand while a run goes on, so that the run knows when to inject, heal and end. Only the
// verdict, which reads the store, is final. Without services, none of these functions delays or shortens a run.
#pragma once

#include "controller/run/preparation.h"
#include "controller/run/watch.h"
#include "results/verdict/services/objective.h"

namespace zq {

// Waits until all clients are served and have opened their pools. Ends the run with kNotReady after the timeout
// of the steady state, or sooner if the request itself is wrong.
// Here and below, a workload's readiness probe is dropped from the plan instead, while other workloads remain to test.
Status wait_for_services(const RunContext& run, Watch& watch, Preparation& preparation);

// Ends the run with kNotReady unless all services have met their objectives since `from`, the start of the
// baseline. It waits while there are too few requests to know. The checks of their writes must have proven
// themselves too. First it waits for their `allowed_loss`, so that the survivors must have the baseline's writes.
Status require_baseline_objectives(const RunContext& run, Watch& watch, Preparation& preparation, MonoTime from);

// Returns the stages as planned. `start` is T.
[[nodiscard]] std::vector<ServiceStage> planned_stages(const Plan& plan, MonoTime start);

// Returns a service that is certain to miss its objective in the present stage, or null.
[[nodiscard]] const PlannedService* find_failed_service(const RunContext& run, const Plan& plan,
                                                        const ServiceStage& stage);
// Returns whether has_settled() holds for all services in the present stage, whose `until` it ignores, and
// their clients look for no earlier write.
[[nodiscard]] bool services_have_settled(const RunContext& run, const Plan& plan, const ServiceStage& stage);

// Unlike find_failed_service(), it waits for more than the first few failures after the deadline, because those could
// be put down to any wait for a CPU.
[[nodiscard]] bool has_failed_beyond_doubt(const RunContext& run, const PlannedService& service,
                                           const ServiceStage& stage);
// Returns whether a miss in the stage fails the run.
[[nodiscard]] bool has_to_serve(const Plan& plan, const ServiceStage& stage);
// Tells the listener of each service that has failed beyond doubt in the present stage, and adds it to `announced`. The
// run goes on, because the time at which the service recovers is evidence for the cause. `start` is T.
void announce_failures(const RunContext& run, const Plan& plan, MonoTime start, std::set<std::string>& announced);
// Like services_have_settled(), but a service may also have failed beyond doubt.
[[nodiscard]] bool services_are_decided(const RunContext& run, const Plan& plan, const ServiceStage& stage);

// Returns whether each client of the service has met the objective's share in its latest requests of that time.
[[nodiscard]] bool has_served_for(const RunContext& run, const PlannedService& service, Nanos length);

// Judges the requests that have been reported since the heal.
[[nodiscard]] ObjectiveOutcome outcome_since_heal(const RunContext& run, const PlannedService& service,
                                                  MonoTime healed);

// Returns whether a service is undecided since the heal, and more time could decide it.
[[nodiscard]] bool services_need_longer(const RunContext& run, const Plan& plan, MonoTime healed);

// Waits for the outcomes of the requests that were scheduled until now. Those that hang are the last to be known.
// Clients that stay silent are no error. Other errors are those of Watch::wait().
Status await_requests(const RunContext& run, Watch& watch, const Plan& plan);

// Stops the clients of the services that check their writes, and waits while those make progress in reading them back.
// A client that does not is no error: its writes stay undecided.
Status read_back_writes(const RunContext& run, Watch& watch, const Plan& plan);

}  // namespace zq
