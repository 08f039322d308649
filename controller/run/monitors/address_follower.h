// Updates the packet filters' address maps when addresses appear, move or vanish during a run, and records the changes.
#pragma once

#include <future>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "controller/plan/addresses/address_moves.h"
#include "controller/plan/addresses/pod_tracker.h"
#include "controller/run/context.h"
#include "controller/run/monitors/churn.h"

namespace zq {

class AddressFollower {
 public:
  // The nodes must be armed with the plan's address map, which was built from `inventories`. `run` must outlive this.
  AddressFollower(const RunContext& run, const Plan& plan, const Inventories& inventories, const SelectedPods& pods);

  // Updates all packet filters if a node's addresses or containers have changed since the last call. Fails with
  // kUnavailable if a filter cannot be updated, because faults would then hit the wrong node.
  Status follow(const std::vector<AgentHealth>& health, const Churn& churn);

  // Returns every container network that the address map has omitted as ambiguous (Attribution::left_out) since arming.
  [[nodiscard]] const std::set<IpPrefix>& left_out() const { return left_out_; }
  [[nodiscard]] const AddressMoves& moves() const { return moves_; }
  // Returns every container interface that has lacked a packet filter (Attribution::ungated) since arming.
  [[nodiscard]] const std::set<std::pair<NodeId, std::string>>& ungated() const { return ungated_; }
  // Returns the addresses that several nodes have held at the same time since arming, each with those nodes.
  [[nodiscard]] const SharedAddresses& shared() const { return shared_; }

 private:
  Status take(const std::vector<AgentHealth>& health);
  Status update_gates(const Churn& churn);
  // Lists the pods that network faults select, in the background. Returns whether a new listing has arrived.
  Result<bool> poll_pods();

  const RunContext& run_;
  const std::vector<MappedPrefix> armed_;
  const std::vector<MappedPrefix> external_;
  std::vector<GroupId> group_of_;
  Inventories known_;
  AddressMoves moves_;
  std::set<IpPrefix> left_out_;
  std::set<std::pair<NodeId, std::string>> ungated_;
  SharedAddresses shared_;
  AddressMapChange reported_, wanted_;  // relative to armed_
  std::string wanted_hash_;
  std::vector<std::string> news_;         // address changes that are not recorded yet
  MonoTime as_before_ = MonoTime::max();  // address maps may be stale since this time
  std::optional<MonoTime> updating_since_;
  const std::vector<PodSelector> pod_sets_;
  PodTracker pods_;
  std::unique_ptr<ClusterApi> api_;  // used only by the thread of listing_
  std::future<Result<SelectedPods>> listing_;
  MonoTime listed_at_, list_at_{};
};

}  // namespace zq
