#include "controller/run/monitors/address_follower.h"

#include <algorithm>
#include <utility>

#include "controller/plan/addresses/externals.h"

namespace zq {
namespace {

constexpr Nanos kUpdateTimeout = std::chrono::seconds(1);
// An agent that does not answer for this long is lost, which the run detects separately.
constexpr Nanos kReportTimeLimit = std::chrono::seconds(5);
constexpr Nanos kPodsEach = std::chrono::seconds(1);
constexpr Nanos kPodsTimeLimit = std::chrono::seconds(10);
constexpr Nanos kUpdateTimeoutWithoutFault = std::chrono::seconds(30);

}  // namespace

AddressFollower::AddressFollower(const RunContext& run, const Plan& plan, const Inventories& inventories,
                                 const SelectedPods& pods)
    : run_(run),
      armed_(plan.address_map),
      external_(external_addresses(plan)),
      known_(inventories),
      moves_(run.cluster, attribute_containers(run.cluster, inventories)),
      pod_sets_(pod_sets_of(run.experiment)),
      api_(run.hosting().open_api(run.cluster)),
      listed_at_(run.clock.now()) {
  // The gates start with the pods of the plan, so that no fault can begin without them.
  listing_ = std::async(std::launch::deferred, [pods]() -> Result<SelectedPods> { return pods; });
  for (const NodeSchedule& schedule : plan.schedules) group_of_.push_back(schedule.group);
  known_.resize(group_of_.size());
}

Status AddressFollower::follow(const std::vector<AgentHealth>& health, const Churn& churn) {
  ZQ_RETURN_IF_ERROR(take(health));
  if (wanted_ != reported_) ZQ_RETURN_IF_ERROR(update_gates(churn));
  if (wanted_ != reported_) return {};  // the next call retries
  for (const std::string& text : std::exchange(news_, {})) {
    const Nanos late = std::chrono::ceil<std::chrono::milliseconds>(run_.clock.now() - as_before_);
    run_.log.event(EventKind::kAddress, fmt::format("{}; the packet filters of all nodes were updated within {}", text,
                                                    format_duration(late)));
  }
  as_before_ = MonoTime::max();
  return {};
}

Status AddressFollower::take(const std::vector<AgentHealth>& health) {
  bool changed = wanted_hash_.empty();  // the first call rebuilds the address map
  bool has_reports = false;
  for (std::size_t i = 0; i < health.size(); ++i) {
    const auto& inventory = health[i].inventory;
    if (!inventory || inventory == known_[i]) continue;
    const auto before = std::exchange(known_[i], inventory);
    has_reports = true;
    if (before && differ_within_prefixes(run_.cluster, static_cast<NodeId>(i), *before, *inventory)) continue;
    changed = true;
    const Nanos offset = health[i].clock.value_or(ClockEstimate{}).offset;
    as_before_ = std::min(as_before_, inventory->as_before - offset);
  }
  ZQ_TRY(const bool listed, poll_pods());
  if (listed || has_reports || changed) {
    ZQ_TRY(wanted_.pods, pods_.addresses(known_));
  }
  if (!changed) return {};
  const Attribution held = attribute_containers(run_.cluster, known_);
  left_out_.insert(held.left_out.begin(), held.left_out.end());
  ungated_.insert(held.ungated.begin(), held.ungated.end());
  for (auto& [address, holders] : find_shared_addresses(run_.cluster, held)) {
    shared_[address].merge(holders);
  }
  std::ranges::move(moves_.update(held), std::back_inserter(news_));
  ZQ_TRY(const auto address_map, make_address_map(run_.cluster, group_of_, held, external_));
  PodAddresses pods = std::move(wanted_.pods);
  wanted_ = change_between(armed_, address_map);
  wanted_.pods = std::move(pods);
  wanted_hash_ = hash_address_map(address_map);
  return {};
}

Result<bool> AddressFollower::poll_pods() {
  const MonoTime now = run_.clock.now();
  if (pod_sets_.empty() || now < list_at_) return false;
  if (!listing_.valid()) {
    listing_ = std::async(std::launch::async, [this] { return api_->list_pods(pod_sets_); });
  }
  Result<SelectedPods> pods = fail(ErrorCode::kTimeout, "the Kubernetes API does not respond");
  if (listing_.wait_for(Nanos{0}) != std::future_status::timeout) {
    pods = listing_.get();
    list_at_ = now + kPodsEach;
  }
  if (!pods) {
    if (now - listed_at_ < kPodsTimeLimit) return false;
    return fail(ErrorCode::kUnavailable, "cannot follow the selected pods for {}: {}", format_duration(kPodsTimeLimit),
                pods.error().message);
  }
  listed_at_ = now;
  if (const Status taken = pods_.take(run_.cluster, pod_sets_, *pods); !taken)
    return fail(ErrorCode::kUnavailable, "{}", taken.error().message);
  return true;
}

Status AddressFollower::update_gates(const Churn& churn) {
  const MonoTime now = run_.clock.now();
  if (!updating_since_) updating_since_ = now;
  const auto replies = run_.fleet.faults().change_address_map(wanted_, wanted_hash_, kUpdateTimeout);
  bool all = true;
  for (std::size_t i = 0; i < replies.size(); ++i) {
    // While a node is disconnected or lost, its address map cannot be updated, but the other nodes filter its traffic.
    if (replies[i] || !run_.fleet.has_agent(i) || run_.fleet.streams().is_away(i) || churn.has_excused(i)) continue;
    all = false;
    const Error& error = replies[i].error();
    const Nanos limit = run_.fleet.faults().may_be_faulty() ? kReportTimeLimit : kUpdateTimeoutWithoutFault;
    if (means_agent_is_lost(error) && now - *updating_since_ < limit) continue;
    return fail(ErrorCode::kUnavailable,
                "cannot update the packet filter of {} after the nodes' IP addresses changed: {}",
                run_.cluster.nodes[i].name, error.message);
  }
  if (!all) return {};
  reported_ = wanted_;
  updating_since_.reset();
  return {};
}

}  // namespace zq
