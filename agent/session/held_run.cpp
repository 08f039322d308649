#include "agent/session/held_run.h"

#include <netinet/in.h>
#include <spdlog/spdlog.h>
#include <sys/socket.h>

#include <algorithm>
#include <functional>
#include <set>

#include "agent/api/address_codec.h"
#include "agent/base/list.h"
#include "agent/base/network_changes.h"
#include "agent/dataplane/gate/dump.h"
#include "agent/dataplane/netlink/routes.h"
#include "agent/os/clocks.h"
#include "agent/os/unique_fd.h"
#include "agent/session/masquerade.h"
#include "agent/session/neighbours.h"
#include "agent/session/replies.h"

namespace zq {
namespace {

constexpr Nanos kKnockEach = std::chrono::milliseconds(500);

// Makes the kernel send one packet from the DNS port over the loopback device, whether or not a server listens there.
// The gate's counters then prove a DNS fault also on a node whose programs resolve no name.
void knock_at_name_server_port() {
  const UniqueFd socket(::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  const sockaddr_in server{
      .sin_family = AF_INET, .sin_port = htons(kDnsPort), .sin_addr = {htonl(INADDR_LOOPBACK)}, .sin_zero = {}};
  (void)::connect(socket.get(), reinterpret_cast<const sockaddr*>(&server), sizeof server);
}

constexpr Nanos kHealTimeout = std::chrono::seconds(10);
constexpr Nanos kInspectEach = std::chrono::milliseconds(500);
// The kernel remembers a connection for longer than this.
constexpr Nanos kConnectionsEach = std::chrono::seconds(2);
// Grace period in which the controller can end a fault that is exactly as long as the node allows.
constexpr Nanos kEndsByItself = std::chrono::seconds(2);
// The fastest failure detectors consider a node dead after a stall of this length.
constexpr Nanos kMachineStall = std::chrono::seconds(1);

// Dumps the node's network configuration and the route to each node of the run.
Result<std::string> dump_surroundings(const std::vector<PathTarget>& targets) {
  ZQ_TRY(std::string text, dump_everything());
  ZQ_TRY(auto socket, NetlinkSocket::open());
  ZQ_TRY(const auto links, list_links(socket));
  for (const PathTarget& target : targets) {
    ZQ_TRY(const std::string way, describe_way(socket, links, target.address));
    text += fmt::format("way {} {} {}\n", target.node, target.address.to_string(), way);
  }
  return text;
}

// Returns the addresses of this node's peers: the hosts that it probes, and the run's other addresses except the node's
// and its containers'. Skips link-local addresses, whose route is simply the first device that has one.
Result<std::vector<IpAddress>> list_peers(const ArmOrder& order, const Inventory& inventory) {
  std::set<IpAddress> containers;
  for (const Container& container : inventory.containers) {
    for (const LocalAddress& local : container.addresses) containers.insert(local.address);
  }
  std::set<IpAddress> peers;
  for (const MappedPrefix& entry : order.address_map) {
    const IpAddress& address = entry.prefix.address();
    if (!entry.prefix.is_host() || address.is_link_local()) continue;
    if (order.external.contains(entry.group)) continue;
    // A local container counts as a peer if faults can separate it from this node (it is in another address group).
    if (entry.group != order.group || !containers.contains(address)) peers.insert(address);
  }
  for (const PathTarget& target : order.targets) peers.insert(target.address);
  for (const IpAddress& own : order.own) peers.erase(own);
  if (peers.empty()) {
    return fail(ErrorCode::kInput,
                "address_map: cannot find the interface that leads to other nodes: no other node has a host address (a "
                "single IP address that is not link-local)");
  }
  return std::vector<IpAddress>(peers.begin(), peers.end());
}

std::shared_ptr<const NodeAddresses> addresses_of(const std::vector<MappedPrefix>& address_map, const ArmOrder& order) {
  auto addresses = std::make_shared<NodeAddresses>();
  for (const auto& [prefix, group, network] : address_map) {
    addresses->set(prefix, group != order.group && !order.external.contains(group));
  }
  return addresses;
}

// Returns whether the fault schedule isolates the node from all peers at `at`. A kill at that time is a power loss.
bool is_cut_off(const FaultSchedule& schedule, const std::vector<PathTarget>& targets, MonoTime at) {
  const auto is_cut = [&](const PathTarget& target) {
    return std::ranges::any_of(schedule.entries, [&](const ScheduleEntry& entry) {
      return entry.direction == Direction::kEgress && entry.peer == target.group &&
             std::ranges::any_of(entry.segments, [&](const FaultSegment& segment) {
               return segment.treatment == Treatment::kDrop && segment.scope.everything() &&
                      segment.in_force(at - schedule.start);
             });
    });
  };
  return !targets.empty() && std::ranges::all_of(targets, is_cut);
}

}  // namespace

HeldRun::HeldRun(ArmOrder order_in, const zonequake::ArmRequest& request, const OwnNetwork& network, Gate gate_in,
                 const std::string& state_dir)
    : order(std::move(order_in)),
      gate(std::move(gate_in)),
      processes(std::make_shared<ProcessControl>(state_dir)),
      request_(request),
      network_(network),
      address_map_(order.address_map) {}

Result<std::unique_ptr<HeldRun>> HeldRun::begin(ArmOrder order, const zonequake::ArmRequest& request,
                                                const std::string& node, const OwnNetwork& network,
                                                InventoryKeeper& inventory, const std::string& state_dir) {
  ZQ_TRY(const auto local, inventory.poll());
  ZQ_TRY(const auto peers, list_peers(order, *local));
  ZQ_TRY(auto uplinks, resolve_uplinks(peers));
  ZQ_TRY(const auto container_ports, find_container_ports(uplinks, peers));
  uplinks.insert(uplinks.end(), container_ports.begin(), container_ports.end());
  ZQ_TRY(auto dump, dump_network(uplinks));
  ZQ_TRY(auto everything, dump_surroundings(order.targets));
  const GateConfig config{.transit = {},
                          .own_group = order.group,
                          .groups = order.groups,
                          .external = order.external,
                          .flow_seed = order.flow_seed,
                          .address_map = order.address_map,
                          .exempt = order.exempt,
                          .uplinks = uplinks};
  ZQ_TRY(auto gate, Gate::attach(config, state_dir));
  std::unique_ptr<HeldRun> run(new HeldRun(std::move(order), request, network, std::move(gate), state_dir));
  ZQ_TRY(run->monitor_, FilterMonitor::open(uplinks, run->gate.is_filter()));
  const ArmOrder& armed = run->order;
  ZQ_TRY(run->route_watch_, RouteWatch::open(uplinks, armed, {peers.begin(), peers.end()}));
  ZQ_TRY(run->device_watch_, DeviceWatch::open(uplinks));
  std::set<IpAddress> probed;
  for (const PathTarget& target : armed.targets) probed.insert(target.address);
  ZQ_TRY(auto backstops, resolve_backstops(uplinks, peers, probed));
  if (request.filters_loopback()) backstops.push_back(loopback_backstop());
  ZQ_RETURN_IF_ERROR(run->add_backstops(backstops));
  ZQ_TRY(run->routed_groups, find_routed_groups(armed));
  ZQ_TRY(run->prober, PathProber::start(armed, node));
  run->seen_containers_.emplace(uplinks, inventory.container_ports(), armed.group);
  run->gate_check_.emplace(run->gate, *run->prober, armed, uplinks);
  ZQ_TRY(run->throughput, Throughput::start(armed.run, armed.own, armed.probe_port));
  // The lease (the timeout that ends faults unless it is renewed) covers both packet and process faults.
  ZQ_TRY(run->keeper, LeaseKeeper::start(
                          run->gate, armed.lease, armed.orphan,
                          [held = run->processes](MonoTime until) { held->hold_until(until); }, /*idle=*/true));
  run->reply.set_address_map_hash(hash_address_map(armed.address_map));
  for (const auto& uplink : uplinks) *run->reply.add_uplinks() = to_wire(uplink);
  run->reply.set_dump(dump);
  run->everything_before_ = std::move(everything);
  run->uplinks = std::move(uplinks);
  return run;
}

Status HeldRun::check_open(const std::string& node) const {
  if (!violations_.empty()) {
    return fail(ErrorCode::kRefused, "run {} is no longer valid on node {}: {}", name(), node, violations_.front());
  }
  if (healed_at_) {
    return fail(ErrorCode::kRefused, "run {} is already healed on node {}; start a new run to inject another fault",
                name(), node);
  }
  return {};
}

bool HeldRun::loses_power(const FaultSchedule& schedule, const std::vector<ProcessAction>& actions) const {
  return std::ranges::any_of(actions, [&](const ProcessAction& action) {
    return facts_of(action.verb).kills() && is_cut_off(schedule, order.targets, action.at);
  });
}

Status HeldRun::begin_load(const FaultSchedule& schedule, MonoTime deadline) {
  const bool has_deadline = deadline != MonoTime{};
  if (has_deadline && mono_now() >= deadline)
    return fail(ErrorCode::kTimeout, "run {}: the fault schedule came too late", name());
  postpones_ = has_deadline && schedule_.start != MonoTime{} && schedule_.start < schedule.start;
  if (gate_check_ && !schedule.entries.empty()) {
    ZQ_RETURN_IF_ERROR(gate_check_->result());
    gate_check_.reset();
  }
  return keeper->tighten();
}

PowerLoss HeldRun::power_loss(const FaultSchedule& schedule, const std::vector<ProcessAction>& actions) const {
  if (!loses_power(schedule, actions)) return {};
  return [schedule, targets = order.targets,
          addresses = addresses_of(address_map_, order)](MonoTime at) -> std::shared_ptr<const NodeAddresses> {
    return is_cut_off(schedule, targets, at) ? addresses : nullptr;
  };
}

Status HeldRun::load(FaultSchedule schedule) {
  // Clear the prober's fault schedule first, so that it never assumes a partition that the kernel no longer enforces.
  prober->set_schedule({});
  if (auto loaded = gate.load(schedule); !loaded) {
    prober->set_schedule(schedule_);
    return loaded;
  }
  prober->set_schedule(schedule);
  pod_faults_ = schedule.entries;
  std::erase_if(pod_faults_, [](const ScheduleEntry& entry) {
    return std::ranges::all_of(entry.segments, [](const auto& segment) { return segment.scope.pod_set == 0; });
  });
  const MonoTime earlier = std::exchange(schedule_, std::move(schedule)).start;
  if (postpones_ && mono_now() >= earlier) heal_for({"the request to postpone the fault came after its start"});
  return {};
}

Status HeldRun::continue_disconnected(std::shared_ptr<QuerySession> query_session) {
  if (!disconnection_plan_) {
    return fail(
        ErrorCode::kRefused,
        "run {}: the agent cannot continue without the controller: the run did not plan to disconnect this node",
        name());
  }
  const MonoTime now = mono_now();
  query_session->observer.keep_all();
  query_session_ = std::move(query_session);
  is_disconnected_ = true;
  disconnection_plan_->begin(now);
  keeper->begin_disconnection(disconnection_plan_->until());
  spdlog::info("run {}: the controller disconnected as planned and will reconnect in {}", name(),
               format_duration(disconnection_plan_->until() - now));
  return {};
}

MonoTime HeldRun::next_when_disconnected() const {
  if (!is_disconnected_) return MonoTime::max();
  const MonoTime end = mono_now() < disconnection_plan_->until() ? disconnection_plan_->until() : MonoTime::max();
  return query_session_ ? std::min(end, disconnection_plan_->next_count()) : end;
}

void HeldRun::tend_disconnected(MonoTime now) {
  if (!is_disconnected_) return;
  while (const auto count = query_session_ ? disconnection_plan_->take_count(now) : std::nullopt) {
    if (count->begins_stage != 0) prober->begin_stage(count->begins_stage);
    zonequake::PathsReply counted = prober->measure();
    counted.set_at_mono_ns(to_ns(mono_now()));
    counted.set_due_ns(count->at.count());
    query_session_->observer.add_paths(std::move(counted));
  }
  if (healed_at_ || now < disconnection_plan_->until()) return;
  if (auto healed = heal(); !healed) spdlog::error("run {}: {}", name(), healed.error().message);
}

Status HeldRun::change_address_map(const AddressMapChange& change, const std::string& hash) {
  std::vector<MappedPrefix> wanted = with_change(order.address_map, change);
  if (const std::string made = hash_address_map(wanted); made != hash) {
    return fail(
        ErrorCode::kInput,
        "address_map_hash: the controller sent {}, but the agent's updated map of node addresses has the hash {}", hash,
        made);
  }
  AddressMapChange step = change_between(address_map_, wanted);
  step.pods = change.pods;
  ZQ_RETURN_IF_ERROR(gate.change_address_map(step));
  pods_ = change.pods;
  // A pod that started just before the heal is reported after it.
  ZQ_TRY(const auto escaped, find_escaped_pods(/*at_once=*/false));
  heal_for(escaped);
  address_map_ = std::move(wanted);
  seen_containers_->settle(address_map_, mono_now());
  return {};
}

Status HeldRun::heal() {
  if (healed_at_) return {};
  prober->set_schedule({});
  evidence_ = gate.evidence();
  if (!evidence_) {
    evidence_.error().message.insert(
        0, "cannot read the gate's counters (packet filter statistics) when the fault was healed: ");
    spdlog::error("run {}: {}", name(), evidence_.error().message);
  }
  keeper->stop();
  // If healing hangs below, the guardian restores paused and stopped processes after this timeout.
  processes->hold_until(mono_now() + kHealTimeout);
  // Either of these two calls is enough to end every packet fault.
  auto loaded = gate.load({});
  auto ended = gate.end_lease();
  throughput->cancel();
  if (auto undone = processes->undo(); !undone) {
    processes_left_ = undone.error().message;
    spdlog::error("run {}: processes: {}", name(), processes_left_);
  }
  if (!loaded && !ended) return loaded;
  healed_at_ = mono_now();
  schedule_ = {};
  spdlog::info("run {}: healed", name());
  return {};
}

Result<RunLeftovers> HeldRun::let_go() {
  ZQ_RETURN_IF_ERROR(heal());
  auto evidence = evidence_reply();
  query_session_.reset();
  gate_check_.reset();
  prober.reset();
  throughput->stop();
  monitor_.reset();
  route_watch_.reset();
  device_watch_.reset();
  if (auto detached = gate.detach(); !detached) {
    return std::unexpected(std::move(detached).error().with_context(
        fmt::format("run {}: the faults are healed, but zonequake's packet filter cannot be removed", name())));
  }
  RunLeftovers remains{
      .by_others = {}, .of_ours = {}, .dead = processes->missing(), .evidence = {}, .healed_at = healed_at_};
  if (evidence) remains.evidence = std::move(*evidence);
  if (const auto after = dump_surroundings(order.targets)) {
    remains.by_others = changes_between(everything_before_, *after).others;
  } else {
    remains.by_others = {"cannot list network changes by other programs: " + after.error().message};
  }
  if (!processes_left_.empty()) {
    remains.of_ours.push_back("cannot restore processes: " + processes_left_);
  }
  return remains;
}

Status HeldRun::follow_devices() {
  if (!device_watch_ || healed_at_) return {};
  ZQ_TRY(const auto fresh, device_watch_->poll());
  for (const Uplink& device : fresh.uplinks) {
    if (auto added = gate.add_uplink(device); !added) {
      if (has_gone(device)) continue;
      return std::unexpected(std::move(added).error().with_context(
          fmt::format("cannot attach zonequake's packet filter to the new interface {}", device.device)));
    }
    ZQ_RETURN_IF_ERROR(monitor_->add(device));
    route_watch_->add(device);
    seen_containers_->add(device);
    inspect_at_ = mono_now();
    uplinks.push_back(device);
    spdlog::info("run {}: the gate is on {}: zonequake's packet filter now covers this new interface", name(),
                 device.device);
  }
  return add_backstops(fresh.backstops);
}

Status HeldRun::add_backstops(const std::vector<Backstop>& backstops) {
  for (const Backstop& backstop : backstops) {
    const Uplink& tunnel = backstop.tunnel;
    if (auto added = gate.add_backstop(backstop); !added) {
      if (has_gone(tunnel)) continue;
      return std::unexpected(std::move(added).error().with_context(
          fmt::format("cannot attach zonequake's packet filter to {}", tunnel.device)));
    }
    ZQ_RETURN_IF_ERROR(monitor_->add(tunnel));
    spdlog::info("run {}: the gate is on {}, where this packet filter can only drop packets", name(), tunnel.device);
  }
  return {};
}

std::vector<std::string> HeldRun::find_violations(bool at_once) {
  std::vector<std::string> found;
  if (auto failure = keeper->failure()) {
    found.push_back(std::move(*failure));
  } else if (const Nanos still = std::max(keeper->longest_stall(), ahead_of_mono(CLOCK_BOOTTIME) - suspended_before_);
             still > kMachineStall) {
    found.push_back(fmt::format("the machine or its agent stalled for {}, which may distort the results",
                                format_duration(std::chrono::duration_cast<std::chrono::milliseconds>(still))));
  }
  for (std::string& violation : processes->violations()) found.push_back(std::move(violation));
  if (!monitor_) return found;
  if (request_.filters_loopback() && mono_now() >= knock_at_) {
    knock_at_name_server_port();
    knock_at_ = mono_now() + kKnockEach;
  }
  // Once all delayed packets have left after the heal, changes to the packet filter cannot affect a fault.
  const bool is_over = healed_at_ && mono_now() > *healed_at_ + gate.longest_drain();
  if (is_over && !at_once) return found;
  // A check that cannot run counts as a violation.
  const auto add_error = [&found](const auto& result) {
    if (!result) found.push_back(result.error().message);
  };
  const auto add = [&](const Result<std::vector<std::string>>& some) {
    if (some) found.insert(found.end(), some->begin(), some->end());
    add_error(some);
  };
  add_error(follow_devices());
  const MonoTime now = mono_now();
  const bool is_notified = monitor_->relevant_change().value_or(true);
  const bool inspects = is_notified || at_once || now >= inspect_at_;
  if (inspects) {
    inspect_at_ = now + kInspectEach;
    add(gate.violations());
  }
  add_error(gate.sightings().and_then([this](const auto& sightings) { return seen_containers_->take(sightings); }));
  if (inspects) add(find_escaped_pods(at_once));
  add(gate.stay_ahead());
  add(route_watch_->poll(at_once));
  add(monitor_->violations());
  if (inspects || !found.empty()) {
    // If the network namespace is gone, that explains all other violations. Check last: it may have gone meanwhile.
    const Status here = is_notified || at_once || !found.empty() ? network_.check() : network_.check_name();
    if (!here) return {here.error().message};
  }
  return found;
}

Result<std::vector<std::string>> HeldRun::find_escaped_pods(bool at_once) {
  using Violations = std::vector<std::string>;
  if (pod_faults_.empty()) return Violations();
  ZQ_TRY(const auto late, gate.late_pods());
  if (!late.empty()) {
    return Violations{
        fmt::format("packets of the selected pod at {} passed the fault before its address was confirmed; run the "
                    "experiment while no selected pod starts or ends",
                    late.front().to_string())};
  }
  // A busy node's connections take too long to list under the session's lock, except after the heal.
  if (const MonoTime now = mono_now(); at_once || (!translated_.valid() && !healed_at_ && now >= list_translated_at_)) {
    translated_ = std::async(std::launch::async, list_translated_connections);
    list_translated_at_ = now + kConnectionsEach;
  }
  if (!translated_.valid() || (!at_once && translated_.wait_for(Nanos{0}) != std::future_status::ready))
    return Violations();
  ZQ_TRY(const auto connections, translated_.get());
  return find_masqueraded(connections, order, address_map_, pods_, pod_faults_);
}

bool HeldRun::is_faulty(MonoTime now) const {
  if (healed_at_) return false;
  const Nanos at = now - schedule_.start;
  for (const ScheduleEntry& entry : schedule_.entries) {
    for (const FaultSegment& segment : entry.segments) {
      if (at >= segment.window.from && at < segment.window.until) return true;
    }
  }
  std::set<std::string> away;  // units and cgroups that are not restored yet
  for (const ProcessResult& result : processes->results()) {
    const ProcessAction& action = result.action;
    if (result.began == MonoTime{}) continue;
    if (facts_of(action.verb).undo) {
      away.insert(action.unit + action.cgroup);
    } else {
      away.erase(action.unit + action.cgroup);
    }
  }
  return !away.empty();
}

Status HeldRun::end_faults() {
  const bool is_first = !healed_at_;
  ZQ_RETURN_IF_ERROR(heal());
  if (is_first) heal_for(find_violations(/*at_once=*/true));
  return {};
}

void HeldRun::bound_fault(MonoTime now, std::optional<Nanos> longest) {
  if (!longest || !is_faulty(now)) {
    faulty_since_.reset();
    return;
  }
  if (!faulty_since_) faulty_since_ = now;
  if (now - *faulty_since_ > *longest + kEndsByItself) {
    heal_for({"the fault lasted longer than this node allows ('longest_fault' in the agent's configuration)"});
  }
}

void HeldRun::heal_for(const std::vector<std::string>& found) {
  for (const auto& violation : found) {
    if (contains(violations_, violation)) continue;
    spdlog::error("run {}: violation: {}", name(), violation);
    violations_.push_back(violation);
  }
  if (violations_.empty()) return;
  if (auto healed = heal(); !healed) spdlog::error("run {}: {}", name(), healed.error().message);
}

Result<std::vector<WindowEvidence>> HeldRun::read_evidence() {
  if (!healed_at_) return gate.evidence();
  ZQ_TRY(auto evidence, evidence_);
  ZQ_TRY(const auto now, gate.evidence());
  for (std::size_t i = 0; i < std::min(evidence.size(), now.size()); ++i) {
    evidence[i].held_dropped_packets = now[i].held_dropped_packets;
    evidence[i].held_passed_packets = now[i].held_passed_packets;
    evidence[i].last_held_mono_ns = now[i].last_held_mono_ns;
    evidence[i].queued_segments = now[i].queued_segments;
  }
  return evidence;
}

Result<zonequake::EvidenceReply> HeldRun::evidence_reply() {
  ZQ_TRY(const auto evidence, read_evidence());
  ZQ_TRY(const auto counters, gate.counters());
  zonequake::EvidenceReply result;
  for (const auto& counter : counters) *result.add_counters() = to_wire(counter);
  for (const auto& window : evidence) *result.add_windows() = to_wire(window);
  ZQ_TRY(const auto queues, gate.queues());
  for (const auto& queue : queues) *result.add_queues() = to_wire(queue);
  ZQ_TRY(const auto unattributed, gate.unattributed());
  std::set<IpAddress> undeclared;
  for (const auto& traffic : unattributed) {
    *result.add_unattributed() = to_wire(traffic);
    for (const auto& peer : traffic.undeclared_peers) undeclared.insert(peer.address);
  }
  ZQ_TRY(const std::vector<NextHop> hops, find_next_hops(order, undeclared));
  for (const NextHop& hop : hops) {
    zonequake::EvidenceReply::NextHop& message = *result.add_next_hops();
    message.set_gateway(to_wire(hop.gateway));
    message.set_destination(to_wire(hop.destination));
  }
  result.mutable_routed_groups()->Add(routed_groups.begin(), routed_groups.end());
  ZQ_TRY(const auto exempted, gate.exempted());
  for (std::uint32_t i = 0; i < exempted.size(); ++i) {
    if (exempted[i].packets > 0) *result.add_exemptions() = to_wire(exempted[i], i);
  }
  return result;
}

bool HeldRun::armed_by(const zonequake::ArmRequest& request) const {
  zonequake::ArmRequest known = request_;
  *known.mutable_run() = request.run();
  return known.SerializeAsString() == request.SerializeAsString();
}

}  // namespace zq
