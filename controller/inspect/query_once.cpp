#include "controller/inspect/query_once.h"

#include <algorithm>
#include <condition_variable>
#include <map>

#include "agent/base/list.h"
#include "agent/base/mutex.h"
#include "agent/os/names.h"
#include "agent/query/dispatch.h"
#include "controller/run/signals/names.h"

namespace zq {
namespace {

constexpr Nanos kSlack = std::chrono::seconds(3);  // added to the queries' own timeouts
constexpr Nanos kStopPollInterval = std::chrono::milliseconds(100);
constexpr std::uint32_t kOnceMs = 24 * 3'600'000;  // so long that the query runs only once

// Maps a host name to the error of resolving it.
using NameErrors = std::map<std::string, std::string>;

// Resolves the queries' host names on each node and pins the addresses in that node's query set.
std::vector<NameErrors> look_up_names_of(FleetSession& fleet, const std::vector<NodeQuery>& queries,
                                         std::vector<zonequake::QuerySet>& sets) {
  std::vector<std::vector<std::string>> names(sets.size());
  for (const NodeQuery& query : queries) {
    for (const std::string& name : names_used(query)) add_once(names[query.node], name);
  }
  std::vector<NameErrors> errors(sets.size());
  if (std::ranges::all_of(names, &std::vector<std::string>::empty)) return errors;
  const auto replies = fleet.look_up(names, kLookUpTimeout);
  for (std::size_t i = 0; i < replies.size(); ++i) {
    for (const std::string& name : names[i]) {
      errors[i][name] = replies[i] ? "the agent sent no DNS result" : replies[i].error().message;
    }
    if (!replies[i]) continue;
    for (const zonequake::HostName& found : replies[i]->names()) {
      errors[i][found.name()] = found.error();
      if (!found.addresses().empty()) *sets[i].add_names() = found;
    }
  }
  return errors;
}

Status check_names(const NodeQuery& query, const NameErrors& errors) {
  for (const std::string& name : names_used(query)) {
    const auto found = errors.find(name);
    if (found == errors.end() || found->second.empty()) continue;
    return fail(ErrorCode::kUnavailable, "cannot resolve '{}': {}", name, found->second);
  }
  return {};
}

bool can_any_answer(FleetSession& fleet, const std::vector<NodeQuery>& queries) {
  const std::vector<AgentHealth> health = fleet.streams().health();
  return std::ranges::any_of(queries, [&](const NodeQuery& query) { return health[query.node].blind.empty(); });
}

struct CollectedAnswers {
  using Key = std::pair<std::size_t, std::string>;  // the node and the query's ID

  Mutex mutex;
  std::condition_variable arrived;
  std::map<Key, zonequake::Observation> latest ZQ_GUARDED_BY(mutex);
  std::set<Key> settled ZQ_GUARDED_BY(mutex);
};

}  // namespace

std::vector<Result<zonequake::Observation>> query_once(
    FleetSession& fleet, const Cluster& cluster, const std::vector<NodeQuery>& queries, const std::stop_token& stop,
    const std::function<bool(const zonequake::Observation&)>& is_interim) {
  CollectedAnswers collected;
  std::vector<zonequake::QuerySet> sets(cluster.nodes.size());
  for (auto& set : sets) *set.mutable_run() = fleet.run();
  const std::vector<NameErrors> unknown = look_up_names_of(fleet, queries, sets);
  Nanos longest{0};
  std::size_t requested = 0;
  for (const NodeQuery& query : queries) {
    if (!check_names(query, unknown[query.node])) continue;
    zonequake::Query& added = *sets[query.node].add_queries();
    added = query.query;
    added.set_interval_ms(kOnceMs);
    longest = std::max<Nanos>(longest, std::chrono::milliseconds(added.timeout_ms()));
    ++requested;
  }
  const auto collect = [&](std::size_t node, const zonequake::ObservationBatch& batch) {
    const MutexLock lock(collected.mutex);
    for (const auto& observation : batch.observations()) {
      if (collected.settled.contains({node, observation.query()})) continue;
      collected.latest[{node, observation.query()}] = observation;
      if (!is_interim || !is_interim(observation)) collected.settled.emplace(node, observation.query());
    }
    collected.arrived.notify_all();
  };
  fleet.streams().start_observing(std::move(sets), collect);
  const MonoTime deadline = mono_now() + longest + kSlack;
  while (mono_now() < deadline && !stop.stop_requested() && can_any_answer(fleet, queries)) {
    MutexLock lock(collected.mutex);
    if (collected.settled.size() >= requested) break;
    collected.arrived.wait_for(lock, kStopPollInterval);
  }
  const std::vector<AgentHealth> health = fleet.streams().health();
  fleet.streams().stop_observing();
  const MutexLock lock(collected.mutex);
  std::vector<Result<zonequake::Observation>> results;
  for (const NodeQuery& query : queries) {
    const auto found = collected.latest.find({query.node, query.query.id()});
    if (found != collected.latest.end())
      results.emplace_back(std::move(found->second));
    else if (stop.stop_requested())
      results.emplace_back(fail(ErrorCode::kCancelled, "stopped by the user"));
    else if (Status names = check_names(query, unknown[query.node]); !names)
      results.emplace_back(std::unexpected(std::move(names).error()));
    else if (!health[query.node].blind.empty())
      results.emplace_back(fail(ErrorCode::kUnavailable, "the agent of {}: {}", cluster.nodes[query.node].name,
                                health[query.node].blind));
    else
      results.emplace_back(
          fail(ErrorCode::kUnavailable, "the agent of {} did not answer in time", cluster.nodes[query.node].name));
  }
  return results;
}

std::vector<Result<zonequake::Observation>> query_from_controller(const std::vector<NodeQuery>& queries) {
  std::vector<std::string> names;
  for (const NodeQuery& query : queries) {
    for (const std::string& name : names_used(query)) add_once(names, name);
  }
  PinnedNames pinned;
  NameErrors unknown;
  for (FoundName& found : look_up_names(names, kLookUpTimeout)) {
    unknown[found.name] = found.error;
    if (!found.addresses.empty()) pinned.pin(found.name, std::move(found.addresses));
  }
  std::vector<Result<zonequake::Observation>> answers;
  for (const NodeQuery& query : queries) {
    if (Status known = check_names(query, unknown); !known) {
      answers.emplace_back(std::unexpected(std::move(known).error()));
      continue;
    }
    const Nanos timeout = std::chrono::milliseconds(query.query.timeout_ms());
    QueryResult result = attempt_until(query.query, mono_now() + timeout, pinned);
    zonequake::Observation seen;
    seen.set_query(query.query.id());
    seen.set_at_mono_ns(to_ns(mono_now()));
    seen.set_outcome(result.outcome);
    seen.set_status(result.status);
    seen.set_body(std::move(result.body));
    seen.set_error(std::move(result.error));
    seen.mutable_headers()->insert(result.headers.begin(), result.headers.end());
    answers.emplace_back(std::move(seen));
  }
  return answers;
}

}  // namespace zq
