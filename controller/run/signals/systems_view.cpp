#include "controller/run/signals/systems_view.h"

#include <algorithm>
#include <iterator>

#include "controller/check/rules.h"
#include "controller/run/signals/secrets.h"
#include "controller/systems/common/bounds.h"
#include "controller/systems/member_roles.h"
#include "controller/systems/topology_labels.h"
#include "results/store/redact.h"

namespace zq {

Status SystemsView::agents_login() const {
  const MutexLock lock(mutex_);
  for (const System& system : systems_) ZQ_RETURN_IF_ERROR(system.agents_login);
  return {};
}

std::map<std::string, Adapter::Bound> SystemsView::bounds() const {
  const MutexLock lock(mutex_);
  std::map<std::string, Adapter::Bound> result;
  for (const System& system : systems_) merge_cautiously(result, system.adapter->bounds());
  return result;
}

std::map<std::string, double> SystemsView::variables() const {
  std::map<std::string, double> result;
  for (const auto& [name, bound] : bounds()) result.emplace(name, bound.seconds);
  const MutexLock lock(mutex_);
  for (const System& system : systems_) {
    if (systems_.size() == 1) break;
    for (const auto& [name, bound] : system.adapter->bounds()) {
      result.emplace(system.name + "." + name, bound.seconds);
    }
  }
  double replicas = 0;
  for (const AppSpec& app : cluster_.apps) {
    const unsigned fixed = app.is_canary() ? app.replicas : 0;  // see JudgeContext::apps
    replicas += fixed;
    if (cluster_.apps.size() > 1) result.emplace(app.name + ".replicas", fixed);
  }
  if (!cluster_.apps.empty()) result["replicas"] = replicas;
  return result;
}

ClusterSettings SystemsView::settings() const {
  const MutexLock lock(mutex_);
  ClusterSettings all;
  for (const System& system : systems_) {
    SystemSettings& own = all[system.name];
    own.modes = system.adapter->modes();
    for (const auto& [name, bound] : system.adapter->bounds()) {
      if (bound.origins.empty()) continue;
      own.bounds[name] = bound.origins;
      // A bound that subtracts an assumed setting is longest with its minimum, which is unknown.
      if (bound.leeway >= 0) own.maxima[name] = bound.maximum();
    }
  }
  return all;
}

std::map<std::string, std::string> SystemsView::versions() const {
  const MutexLock lock(mutex_);
  std::map<std::string, std::string> result;
  for (const System& system : systems_) {
    // Adapters get the answers unmasked: with a password like "leader", masking them would change signals.
    if (std::string version = redact_remembered(system.adapter->version()); !version.empty()) {
      result[system.name] = std::move(version);
    }
  }
  return result;
}

void SystemsView::add_facts(Facts& facts) const {
  const MutexLock lock(mutex_);
  // Schedulers come first, so that the systems that run their apps can add to the facts of those.
  for (const bool schedulers : {true, false}) {
    for (const System& system : systems_) {
      if (cluster_.find_system(system.name)->traits.scheduler == schedulers) system.adapter->add_facts(facts);
    }
  }
  for (const System& system : systems_) {
    const std::vector<Member> members = redact_members(system.adapter->members());
    std::ranges::move(claims_of(system.name, members), std::back_inserter(facts.topology_labels));
    const std::vector<Voter> voters = voters_among(cluster_, *cluster_.find_system(system.name), members);
    if (auto nodes = nodes_of_voters(voters); nodes.size() == voters.size())
      facts.voter_nodes[system.name] = std::move(nodes);
  }
}

std::optional<PodPlacement> SystemsView::placement() const {
  const MutexLock lock(mutex_);
  std::optional<PodPlacement> all;
  for (const System& system : systems_) {
    std::optional<PodPlacement> own = system.adapter->placement();
    if (!own) continue;
    if (!all) all = PodPlacement();
    std::ranges::move(own->hosts, std::back_inserter(all->hosts));
    all->workloads.merge(own->workloads);
    if (!own->incomplete.empty()) all->incomplete = own->incomplete;
  }
  return all;
}

std::vector<TopologyClaim> SystemsView::topology_labels() const {
  const MutexLock lock(mutex_);
  std::vector<TopologyClaim> all;
  for (const System& system : systems_) {
    std::ranges::move(claims_of(system.name, redact_members(system.adapter->members())), std::back_inserter(all));
  }
  return all;
}

std::map<IpAddress, std::string> SystemsView::unlisted() const {
  const MutexLock lock(mutex_);
  std::map<IpAddress, std::string> all;
  for (const System& system : systems_) {
    for (const Member& member : redact_members(system.adapter->members())) {
      if (member.node) continue;
      const std::string text = fmt::format("{} lists {}", system.name, member.name.empty() ? "a node" : member.name);
      for (const IpAddress& address : member.addresses) {
        if (!rules::is_unroutable(address)) all.emplace(address, text);
      }
    }
  }
  return all;
}

std::map<std::string, std::vector<Contact>> SystemsView::contacts() const {
  const MutexLock lock(mutex_);
  std::map<std::string, std::vector<Contact>> all;
  for (const System& system : systems_) all[system.name] = system.adapter->contacts();
  return all;
}

void SystemsView::add_instances(const FaultTimes& times, RecordedInstances& records) const {
  const MutexLock lock(mutex_);
  for (const System& system : systems_) system.adapter->add_instances(times, records);
}

}  // namespace zq
