#include "controller/run/services/write_removal.h"

#include <algorithm>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "controller/run/repeated_stop.h"
#include "results/verdict/services/service_text.h"

namespace zq {
namespace {

// How long a removal may make no progress. That is more than a read may take.
constexpr Nanos kStalledRemoval = kTimeoutOfReadBack + std::chrono::seconds(3);
// A user who has stopped the run does not wait for a longer `settle`.
constexpr Nanos kLongestSettleOfRemoval = std::chrono::seconds(30);

const ServiceSpec& spec_of_writer(const RunContext& run, const PlannedService& service) {
  return *std::ranges::find(run.cluster.services, service.name, &ServiceSpec::name);
}

bool has_removal(const ServiceSpec& spec) {
  return !spec.store.empty() || contains(spec.operations, "remove") ||
         std::ranges::any_of(spec.steps, [](const StepSpec& step) { return !step.remove.empty(); });
}

std::string how_to_find_writes(const ServiceSpec& spec) {
  if (spec.store.starts_with("redis")) return "they are the keys /zonequake/service/writes/*, and expire in a day";
  if (!spec.store.empty()) return "they are the rows of the table zonequake_*";
  const auto has_mark = [](const StepSpec& step) {
    std::string texts = step.http + step.body + step.json + step.send;
    for (const auto* const table : {&step.form, &step.headers}) {
      for (const auto& entry : *table) texts += entry.second;
    }
    return texts.find("{unique}") != std::string::npos || texts.find("$unique") != std::string::npos;
  };
  return !spec.command.empty() || std::ranges::any_of(spec.steps, has_mark)
             ? "to find them, search for values that begin with 'zonequake'"
             : "they have no {unique}, so find them by the time of this run";
}

// What the clients of one service have reported last.
struct RemovalProgress {
  std::uint64_t writes = 0;  // that are not known to be gone
  std::uint64_t tasks = 0;   // of the clients that can still do them; one that has yet to stop has at least one
  bool is_troubled = false;  // one of those has met an error, or has yet to stop
  std::string cause;         // why a client has left writes, if it is known
};

// `watch` may be null.
RemovalProgress progress_of_removal(const RunContext& run, const Watch* watch, const PlannedService& service,
                                    MonoTime stopped) {
  const ClientLog::Recent& recent = run.hub.clients().recent(service.name);
  const auto departed = run.log.findings().nodes(FindingCode::kNodeLost);
  RemovalProgress progress;
  for (const auto& [node, state] : recent.read_backs) {
    const bool is_lost = departed.contains(node) || (watch != nullptr && watch->has_lost(node));
    // The report of a time comes only once all its journeys have ended.
    const bool has_stopped = state.has_begun && recent.reported_until.at(node) > stopped;
    const std::uint64_t tasks = is_lost ? 0 : state.pending + (has_stopped ? 0 : 1);
    progress.writes += state.not_removed;
    progress.tasks += tasks;
    progress.is_troubled |= tasks > 0 && (!has_stopped || !state.problem.empty());
    if (state.not_removed == 0) continue;
    if (is_lost || !state.has_begun) {
      progress.cause = fmt::format("the client on {} no longer reports", describe_service_client(node));
    } else if (!state.problem.empty()) {
      progress.cause = state.problem;
    }
  }
  return progress;
}

void add_unremoved_writes(const RunContext& run, const ServiceSpec& spec, std::uint64_t writes,
                          const std::string& cause) {
  if (writes == 0) return;
  const std::string text = fmt::format("about {} of {} {} not removed ({})", plural(writes, "test write"), spec.name,
                                       writes == 1 ? "was" : "were", cause);
  run.log.add({FindingCode::kKeysLeft, run.options.is_data_discarded ? text : text + "; " + how_to_find_writes(spec)});
}

// Without a `read_back`, clients count only requests, and it is unknown what those have written.
void add_unchecked_writes(const RunContext& run, const ServiceSpec& spec) {
  const auto is_checked = [](const StepSpec& step) { return !step.read_back.empty(); };
  const auto writes = [](const StepSpec& step) { return !step.once && step.may_write(); };
  if (std::ranges::any_of(spec.steps, is_checked) || (!spec.may_write() && std::ranges::none_of(spec.steps, writes)))
    return;
  std::uint64_t served = 0;
  for (const RequestInterval& interval : run.hub.clients().recent(spec.name).requests) served += interval.ok;
  if (served == 0) return;
  run.log.add(
      {FindingCode::kKeysLeft,
       fmt::format("about {} of {} may have made test writes, which stay (they have no `remove`); {}",
                   plural(served, spec.steps.empty() ? "request" : "journey"), spec.name, how_to_find_writes(spec))});
}

// `stopped` is a time by which the clients have stopped.
void await_removal(const RunContext& run, Watch& watch, const PlannedService& service, MonoTime stopped) {
  const Nanos settle = spec_of_writer(run, service).settle;
  const MonoTime settled = stopped + (settle <= kLongestSettleOfRemoval ? settle : Nanos{});
  RemovalProgress progress = progress_of_removal(run, &watch, service, stopped);
  if (progress.tasks > 0 && !repeated_stop().stop_requested()) {
    const std::string writes = progress.writes > 0 ? plural(progress.writes, "test write") : "any late test writes";
    run.listener.step(fmt::format("removing {} of {}; Ctrl-C {} leaves them", writes, service.name,
                                  run.stop.stop_requested() ? "again" : "twice"));
  }
  for (MonoTime advanced = run.clock.now(); progress.tasks > 0 && !repeated_stop().stop_requested();) {
    if (run.clock.now() > (progress.is_troubled ? advanced : std::max(advanced, settled)) + kStalledRemoval) break;
    watch.pause(run.clock.now() + kRequestInterval / 2);
    const RemovalProgress before = std::exchange(progress, progress_of_removal(run, &watch, service, stopped));
    if (progress.tasks < before.tasks) advanced = run.clock.now();
  }
}

}  // namespace

void abandon_writes(const RunContext& run) {
  if (!run.options.is_data_discarded) run.hub.clients().abandon_writes();
}

void remove_abandoned_writes(const RunContext& run, Watch& watch, const Plan& plan) {
  if (run.options.is_data_discarded) return;
  abandon_writes(run);
  const MonoTime stopped = run.clock.now() + 2 * kRequestInterval;  // the clients get their queries with a report
  for (const PlannedService& service : plan.services) {
    if (service.checks_writes && has_removal(spec_of_writer(run, service))) await_removal(run, watch, service, stopped);
  }
  for (const PlannedService& service : plan.services) {
    const ServiceSpec& spec = spec_of_writer(run, service);
    RemovalProgress progress = progress_of_removal(run, &watch, service, stopped);
    if (progress.tasks > 0 && repeated_stop().stop_requested()) {
      progress.cause = "the user stopped their removal";
    } else if (progress.tasks > 0 && progress.cause.empty()) {
      progress.cause = spec.settle > kLongestSettleOfRemoval ? "their removal would have to wait for `settle`"
                                                             : "their removal made no progress";
    }
    if (!has_removal(spec) || progress.cause.empty()) progress.cause = "they have no `remove`";
    add_unremoved_writes(run, spec, progress.writes, progress.cause);
    add_unchecked_writes(run, spec);
  }
}

void report_unremoved_writes(const RunContext& run, const Plan& plan) {
  for (const PlannedService& service : plan.services) {
    const ServiceSpec& spec = spec_of_writer(run, service);
    const RemovalProgress progress = progress_of_removal(run, nullptr, service, MonoTime{});
    if (!has_removal(spec) || (progress.cause.empty() && progress.tasks == 0)) continue;
    add_unremoved_writes(run, spec, progress.writes,
                         progress.cause.empty() ? "their read-back made no progress" : progress.cause);
  }
}

}  // namespace zq
