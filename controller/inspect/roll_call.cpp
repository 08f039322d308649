#include "controller/inspect/roll_call.h"

#include <algorithm>
#include <iterator>
#include <memory>

#include "agent/base/list.h"
#include "controller/run/signals/access.h"
#include "controller/run/signals/signal_hub.h"
#include "controller/systems/common/placement.h"
#include "controller/systems/in_pods.h"
#include "controller/systems/registry.h"
#include "controller/systems/topology_labels.h"

namespace zq {
namespace {

// Returns the error to report if a system's answer lists none of its servers.
std::string reason_in(const Result<zonequake::Observation>& answer) {
  if (!answer) return answer.error().message;
  if (answer->outcome() != zonequake::Observation::ANSWER) return answer->error();
  return fmt::format("the response (status {}) lists no members of the system under test", answer->status());
}

// Fails if the user's credentials are unusable.
Status list_nodes_of_api(ClusterApi& api, const SystemSpec& system, RollCall& roll) {
  Result<std::vector<Member>> nodes = api.list_nodes(system);
  if (!nodes && nodes.error().code == ErrorCode::kInput) return std::unexpected(nodes.error());
  if (nodes) {
    roll.members[system.name] = std::move(*nodes);
  } else {
    roll.silent[system.name] = nodes.error().message;
  }
  return {};
}

struct QueriedSystem {
  std::string system;
  const SystemKind* kind = nullptr;
  std::unique_ptr<Adapter> adapter;
  Access access;
  std::optional<std::string> reason;  // see reason_in(); unset if no agent has queried it
};

// Runs the member queries among those that `queries_of` returns for each adapter. Fails only with kCancelled.
Status query_members(const Cluster& cluster, std::vector<QueriedSystem>& systems, const QueryOnce& run_queries,
                     const std::function<std::vector<NodeQuery>(Adapter&)>& queries_of) {
  std::vector<NodeQuery> queries;
  std::vector<QueriedSystem*> owners;
  for (QueriedSystem& queried : systems) {
    for (NodeQuery& query : queries_of(*queried.adapter)) {
      const bool lists_members = contains(queried.kind->member_queries, name_of_query(query.query.id()));
      if (!lists_members || is_idle(query.query) || !cluster.nodes[query.node].has_agent()) continue;
      queried.access.attach(query.query);
      queries.push_back(std::move(query));
      owners.push_back(&queried);
    }
  }
  if (queries.empty()) return {};
  const auto results = run_queries(queries);
  for (std::size_t i = 0; i < queries.size(); ++i) {
    const Result<zonequake::Observation>& seen = results[i];
    if (!seen && seen.error().code == ErrorCode::kCancelled) return std::unexpected(seen.error());
    // A response, such as 401, says more than the refused connection of a query for another role.
    if (!owners[i]->reason || (seen && seen->outcome() == zonequake::Observation::ANSWER))
      owners[i]->reason = reason_in(seen);
    if (!seen) continue;
    owners[i]->adapter->interpret(
        {.node = queries[i].node, .query = queries[i].query.id(), .at = mono_now(), .observation = *seen});
  }
  return {};
}

}  // namespace

std::vector<TopologyClaim> RollCall::topology_labels() const {
  std::vector<TopologyClaim> all;
  for (const auto& [system, list] : members) {
    std::ranges::move(claims_of(system, list), std::back_inserter(all));
  }
  return all;
}

Result<RollCall> call_roll(const Cluster& cluster, const Hosting& hosting, const QueryOnce& run_queries) {
  std::vector<QueriedSystem> systems;
  RollCall roll;
  for (const SystemSpec& spec : cluster.systems) {
    ZQ_TRY(const SystemKind* const kind, require_kind(spec.kind));
    if (spec.traits.pods) {
      ZQ_RETURN_IF_ERROR(list_nodes_of_api(*hosting.open_api(cluster), spec, roll));
      continue;
    }
    if (kind->member_queries.empty()) {
      roll.unable[spec.name] = "zonequake cannot query this kind of system for the servers that belong to it";
      continue;
    }
    QueriedSystem& queried = systems.emplace_back();
    queried.system = spec.name;
    queried.kind = kind;
    ZQ_TRY(queried.adapter, make_adapter(cluster, with_dir(spec, hosting.site)));
    ZQ_TRY(queried.access, resolve_access(cluster, spec, hosting));
  }
  ZQ_RETURN_IF_ERROR(query_members(cluster, systems, run_queries, &Adapter::queries));
  // Some lists come only from the leader, which the first answers have identified.
  ZQ_RETURN_IF_ERROR(query_members(cluster, systems, run_queries, &Adapter::take_changed_queries));
  for (const QueriedSystem& queried : systems) {
    if (!queried.reason) {
      roll.unable[queried.system] = "no agent can query this system for its member list";
      continue;
    }
    roll.referrals[queried.system] = queried.adapter->referrals();
    std::vector<Member> members = queried.adapter->members();
    if (members.empty()) {
      roll.silent[queried.system] = *queried.reason;
    } else {
      roll.members[queried.system] = std::move(members);
    }
  }
  return roll;
}

}  // namespace zq
