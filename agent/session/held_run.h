// The state of a run on this node: packet filter, test packets between nodes, process faults, and the timeout (lease)
// that ends faults. Any deviation from the requested fault heals all faults. Not thread-safe; Session holds the lock.
#pragma once

#include <future>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "agent.pb.h"
#include "agent/api/arm_codec.h"
#include "agent/base/error.h"
#include "agent/base/time.h"
#include "agent/dataplane/gate/container_ports.h"
#include "agent/dataplane/gate/dump.h"
#include "agent/dataplane/gate/gate.h"
#include "agent/dataplane/gate/monitor.h"
#include "agent/dataplane/netlink/conntrack.h"
#include "agent/logs/log_followers.h"
#include "agent/os/clocks.h"
#include "agent/paths/prober.h"
#include "agent/paths/throughput.h"
#include "agent/processes/control.h"
#include "agent/session/disconnection.h"
#include "agent/session/gate_check.h"
#include "agent/session/inventory.h"
#include "agent/session/lease_keeper.h"
#include "agent/session/observer.h"
#include "agent/session/own_network.h"
#include "agent/session/route_watch.h"
#include "agent/session/seen_containers.h"

namespace zq {

// What a run leaves behind on its node.
struct RunLeftovers {
  std::vector<std::string> by_others;  // network changes that other programs made
  std::vector<std::string> of_ours;    // changes that could not be reverted
  std::vector<std::string> dead;       // killed processes that did not restart; not an error
  // The packet filter's final counters and the heal time, which the controller may still query. Empty if unknown.
  std::optional<zonequake::EvidenceReply> evidence;
  std::optional<MonoTime> healed_at;
};

class HeldRun {
 public:
  // Attaches the packet filter without faults, and starts path probes and lease renewal. `state_dir` has the journals.
  // Takes seconds with a large address map.
  static Result<std::unique_ptr<HeldRun>> begin(ArmOrder order, const zonequake::ArmRequest& request,
                                                const std::string& node, const OwnNetwork& network,
                                                InventoryKeeper& inventory, const std::string& state_dir);

  // Returns kRefused if the run accepts no more faults, because it is healed or a fault did not go as requested.
  [[nodiscard]] Status check_open(const std::string& node) const;
  // Returns whether an action is a kill while the fault schedule isolates the node. That simulates a power loss and
  // kills everything that the node runs.
  [[nodiscard]] bool loses_power(const FaultSchedule& schedule, const std::vector<ProcessAction>& actions) const;
  // Prepares for load(). Fails if packets do not pass the gate (the packet filter) exactly once, or if the controller's
  // `deadline` (zero = none) has passed.
  Status begin_load(const FaultSchedule& schedule, MonoTime deadline);
  // Returns the callback that says whether a kill is a power loss. It copies its data, as it is used without the lock.
  [[nodiscard]] PowerLoss power_loss(const FaultSchedule& schedule, const std::vector<ProcessAction>& actions) const;
  // Activates the fault schedule. Changes nothing on error.
  Status load(FaultSchedule schedule);
  // Records whether the controller will disconnect, and until when.
  void plan_disconnection(std::optional<DisconnectionPlan> plan) { disconnection_plan_ = std::move(plan); }
  // Enters disconnected mode and keeps the controller's queries running. Returns kRefused if this was not planned.
  Status continue_disconnected(std::shared_ptr<QuerySession> query_session);
  // Hands over the queries that kept running while the controller was disconnected; null if there are none.
  [[nodiscard]] std::shared_ptr<QuerySession> give_query_session() { return std::move(query_session_); }
  // Returns when tend_disconnected() is due next, or MonoTime::max() if the controller has not disconnected.
  [[nodiscard]] MonoTime next_when_disconnected() const;
  // While disconnected, records the path probe counts and heals at the planned end.
  void tend_disconnected(MonoTime now);
  // Applies `change` to the run's initial map of IP prefixes to groups. Installs the result, which must hash to `hash`.
  Status change_address_map(const AddressMapChange& change, const std::string& hash);
  // Ends every fault; repeated calls do nothing.
  Status heal();
  // Heals at the controller's request. The first call also checks one last time that the faults went as requested.
  Status end_faults();
  // Heals the node and removes everything that the run installed. Can be called again after an error.
  Result<RunLeftovers> let_go();
  // Records a violation and heals if a fault lasts longer than the node's configuration allows. Call it periodically.
  void bound_fault(MonoTime now, std::optional<Nanos> longest);
  // Checks for violations (deviations from the requested fault) and heals the node if there is one.
  void inspect() { heal_for(find_violations(/*at_once=*/false)); }
  // Returns the gate's counters, overall and for each window of the fault schedule.
  Result<zonequake::EvidenceReply> evidence_reply();
  // Returns whether this run was set up by an equal ArmRequest, ignoring which controller process (epoch) sent it.
  [[nodiscard]] bool armed_by(const zonequake::ArmRequest& request) const;

  [[nodiscard]] const std::string& name() const { return order.run; }
  [[nodiscard]] std::optional<MonoTime> healed_at() const { return healed_at_; }
  [[nodiscard]] const std::vector<std::string>& violations() const { return violations_; }
  [[nodiscard]] std::vector<SeenAddress> seen_containers() const { return seen_containers_->reported(); }

  ArmOrder order;
  zonequake::ArmReply reply;
  std::vector<Uplink> uplinks;
  std::set<std::uint32_t> routed_groups;  // see find_routed_groups()
  Gate gate;
  std::unique_ptr<PathProber> prober;      // null once the run is being released
  std::unique_ptr<LeaseKeeper> keeper;     // uses the gate
  std::shared_ptr<Throughput> throughput;  // this and `processes` are shared with blocking calls
  std::shared_ptr<ProcessControl> processes;
  std::shared_ptr<LogFollowers> logs = std::make_shared<LogFollowers>();

 private:
  HeldRun(ArmOrder order_in, const zonequake::ArmRequest& request, const OwnNetwork& network, Gate gate_in,
          const std::string& state_dir);
  [[nodiscard]] std::vector<std::string> find_violations(bool at_once);
  // Reports traffic of selected pods that the gate did not recognise as theirs.
  Result<std::vector<std::string>> find_escaped_pods(bool at_once);
  // Returns the packet filter's counters up to now or to the heal, including queued packets that left after the heal.
  Result<std::vector<WindowEvidence>> read_evidence();
  // Returns whether a packet or process fault may be active now.
  [[nodiscard]] bool is_faulty(MonoTime now) const;
  // Records new deviations from the requested fault. If any, heals; every call retries until healing succeeds.
  void heal_for(const std::vector<std::string>& found);
  // Attaches the packet filter to NICs, container ports and tunnels that appeared during the run.
  Status follow_devices();
  Status add_backstops(const std::vector<Backstop>& backstops);

  zonequake::ArmRequest request_;
  const OwnNetwork network_;
  std::string everything_before_;  // the node's network before the run changed it
  Nanos suspended_before_ = ahead_of_mono(CLOCK_BOOTTIME);
  std::optional<FilterMonitor> monitor_;     // empty once the run is being released
  std::optional<RouteWatch> route_watch_;    // likewise
  std::optional<DeviceWatch> device_watch_;  // likewise
  std::optional<GateCheck> gate_check_;      // until the first fault
  std::optional<SeenContainers> seen_containers_;
  FaultSchedule schedule_;
  bool postpones_ = false;                 // the new fault schedule starts later than schedule_
  std::vector<MappedPrefix> address_map_;  // the packet filter's map of IP prefixes to groups
  PodAddresses pods_;
  std::vector<ScheduleEntry> pod_faults_;  // those of the last schedule; kept after the heal
  std::future<Result<std::vector<TranslatedConnection>>> translated_;
  MonoTime list_translated_at_{};
  std::vector<std::string> violations_;
  std::string processes_left_;  // why some processes could not be restored
  std::optional<MonoTime> healed_at_;
  std::optional<MonoTime> faulty_since_;  // start of the fault, if its duration is limited
  // The packet filter's counters per fault period, or the error from reading them. Saved because healing clears them.
  Result<std::vector<WindowEvidence>> evidence_;
  MonoTime inspect_at_{}, knock_at_{};
  std::optional<DisconnectionPlan> disconnection_plan_;  // the planned disconnection
  bool is_disconnected_ = false;                         // the controller has disconnected; never reset
  std::shared_ptr<QuerySession> query_session_;          // set until the controller reconnects
};

}  // namespace zq
