#include "agent/session/session.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <thread>

#include "agent/api/address_codec.h"
#include "agent/api/address_map_codec.h"
#include "agent/api/process_codec.h"
#include "agent/api/schedule_codec.h"
#include "agent/base/list.h"
#include "agent/dataplane/gate/dump.h"
#include "agent/dataplane/gate/removal.h"
#include "agent/os/clocks.h"
#include "agent/processes/journal.h"
#include "agent/session/clean.h"

namespace zq {
namespace {

// The controller polls for process faults that take longer than this, such as a unit that is slow to stop.
constexpr Nanos kProcessTimeout = std::chrono::seconds(8);
// This does not divide the heartbeat interval. Checks that delayed every heartbeat would skew the clock estimate.
constexpr Nanos kTick = std::chrono::milliseconds(97);
constexpr Nanos kReleaseRetry = std::chrono::seconds(5);
constexpr Nanos kLongestWatch = std::chrono::seconds(30);

// Builds the reply to a halt, without the run's name. It says how long the faults of `run` (if any) may still last, and
// lists the disconnected nodes whose faults continue because the halt may not reach them.
zonequake::HaltReply make_halt_reply(HeldRun* run, const zonequake::Disconnection& disconnection, MonoTime now) {
  zonequake::HaltReply reply;
  if (run != nullptr) {
    reply.set_drained_ns(run->gate.longest_drain().count());
    reply.set_unheard_ns(run->keeper->longest_unheard().count());
  }
  const Nanos left = mono_from_ns(disconnection.until_mono_ns()) - now;
  if (left <= Nanos{}) return reply;
  *reply.mutable_disconnected() = disconnection.nodes();
  reply.set_disconnected_ns(left.count());
  return reply;
}

// Adds the run's leftovers to the reply of a call that ends the run.
void add_leftovers(const RunLeftovers& remains, auto& reply) {
  reply.mutable_left()->Add(remains.of_ours.begin(), remains.of_ours.end());
  reply.mutable_dead()->Add(remains.dead.begin(), remains.dead.end());
}

}  // namespace

Result<std::unique_ptr<Session>> Session::open(const std::string& node, const std::string& state_dir,
                                               OwnNetwork network, std::shared_ptr<const Permissions> permissions) {
  ZQ_TRY(auto removed, clean_leftovers(state_dir));
  const CleanupResult undone = restore_processes(state_dir);
  if (!undone.status) spdlog::error("cannot revert a previous agent's faults: {}", undone.status.error().message);
  removed.insert(removed.end(), undone.lines.begin(), undone.lines.end());
  for (const auto& line : removed) spdlog::warn("removed leftover of a previous agent: {}", line);
  ZQ_TRY(auto inventory, InventoryKeeper::open());
  std::unique_ptr<Session> session(
      new Session(node, state_dir, std::move(network), std::move(permissions), std::move(inventory)));
  const MutexLock lock(session->mutex_);
  session->last_ = read_last_run(state_dir);
  session->halt_ = read_last_halt(state_dir);
  if (session->last_ && session->last_->ended.empty()) {
    session->last_->ended = "the agent exited during the run and was started again";
    session->remember(*session->last_);
  }
  session->watcher_ = Thread([self = session.get()](const std::stop_token& stop) { self->watch(stop); });
  return session;
}

Session::Session(std::string node, std::string state_dir, OwnNetwork network,
                 std::shared_ptr<const Permissions> permissions, std::unique_ptr<InventoryKeeper> inventory)
    : node_(std::move(node)),
      state_dir_(std::move(state_dir)),
      network_(std::move(network)),
      permissions_(std::move(permissions)),
      inventory_(std::move(inventory)) {}

Session::~Session() {
  watcher_ = {};
  release("the agent is shutting down");
}

// ---- ownership of the node

Status Session::check_epoch(const zonequake::RunRef& ref, std::uint64_t newest) const {
  if (ref.epoch() >= newest) return {};
  return fail(ErrorCode::kRefused,
              "run {}: epoch {} is outdated on node {}, epoch {} has taken over: a newer controller process now "
              "controls the run",
              ref.run(), ref.epoch(), node_, newest);
}

Status Session::check_fence(const zonequake::RunRef& ref) {
  if (ref.run().empty())
    return fail(ErrorCode::kInput, "run: the controller's request does not say which run it belongs to");
  // A controller that was suspended during another run does not know that its own run is over.
  if (last_ && contains(last_->earlier, ref.run())) {
    return fail(ErrorCode::kRefused, "run {} is over: node {} has since been used by run {}", ref.run(), node_,
                last_->to_string());
  }
  if (!run_) return is_over(ref) ? check_epoch(ref, last_->epoch) : Status{};
  if (run_->order.run != ref.run()) {
    return fail(ErrorCode::kRefused,
                "node {} is held by run {} (controller epoch {}); wait until it has ended, or end all runs with "
                "'zonequake halt'",
                node_, last_->to_string(), run_->order.epoch);
  }
  return check_epoch(ref, run_->order.epoch);
}

void Session::take_over(const zonequake::RunRef& ref) {
  if (ref.epoch() <= run_->order.epoch) return;
  spdlog::info("run {}: a newer controller process (epoch {}) takes over from epoch {}", ref.run(), ref.epoch(),
               run_->order.epoch);
  last_->epoch = run_->order.epoch = ref.epoch();
  remember(*last_);
}

Result<HeldRun*> Session::held_by(const zonequake::RunRef& ref) {
  ZQ_RETURN_IF_ERROR(check_fence(ref));
  if (run_) return run_.get();
  if (is_over(ref)) {
    if (is_halted()) return fail(ErrorCode::kCancelled, "node {} was {}", node_, last_->ended);
    return fail(ErrorCode::kRefused, "node {} no longer holds run {}: {}", node_, ref.run(), last_->ended);
  }
  return fail(ErrorCode::kRefused,
              "node {} does not hold run {}: the controller must first prepare (arm) the node for this run", node_,
              ref.run());
}

Result<std::shared_ptr<LogFollowers>> Session::logs_of(const zonequake::RunRef& run) {
  const MutexLock lock(mutex_);
  ZQ_TRY(const HeldRun* const held, held_by(run));
  return held->logs;
}

Status Session::begin_disconnection(const zonequake::RunRef& run, std::shared_ptr<QuerySession> query_session) {
  const MutexLock lock(mutex_);
  ZQ_TRY(HeldRun* const held, held_by(run));
  ZQ_RETURN_IF_ERROR(held->check_open(node_));
  return held->continue_disconnected(std::move(query_session));
}

Result<std::shared_ptr<QuerySession>> Session::end_disconnection(const zonequake::RunRef& run) {
  const MutexLock lock(mutex_);
  ZQ_TRY(HeldRun* const held, held_by(run));
  if (auto query_session = held->give_query_session()) return query_session;
  return fail(ErrorCode::kRefused,
              "run {}: cannot reconnect: node {} is not waiting for the controller after a planned disconnection",
              run.run(), node_);
}

void Session::name_holder(zonequake::DescribeReply& reply) {
  const MutexLock lock(mutex_);
  reply.set_holder(run_ ? last_->to_string() : "");
  reply.set_holder_run(run_ ? last_->run : "");
}

void Session::remember(LastRun run) {
  if (last_) run = last_->followed_by(std::move(run));
  // Skip fsync: the caller holds the session's mutex, so a slow disk would block heartbeats.
  if (auto saved = write_last_run(state_dir_, run, Durable::kNo); !saved) {
    spdlog::warn("cannot save the record of run {}: {}", run.run, saved.error().message);
  }
  last_ = std::move(run);
}

// ---- commands

Result<zonequake::ArmReply> Session::arm(const zonequake::ArmRequest& request,
                                         const std::optional<GateExemption>& control, const std::string& by,
                                         const std::string& operator_name) {
  ZQ_TRY(auto order, read_arm(request));
  ZQ_RETURN_IF_ERROR(permissions_->check(order));
  if (control) order.exempt.push_back(*control);
  const MutexLock turn(turn_);
  {
    const MutexLock lock(mutex_);
    ZQ_RETURN_IF_ERROR(check_fence(request.run()));
    if (is_halted()) {
      return fail(ErrorCode::kRefused, "node {} is {}; 'zonequake halt --lift' allows runs again", node_,
                  halt_->to_string());
    }
    if (run_) {
      if (run_->armed_by(request)) {
        take_over(request.run());
        return run_->reply;
      }
      return fail(
          ErrorCode::kRefused,
          "run {} is armed on node {} with other node addresses or settings than requested: release (disarm) the node "
          "first",
          order.run, node_);
    }
    if (last_ && last_->run == order.run && last_->epoch == order.epoch && !last_->disarmed && order.rejoins == 0) {
      return fail(ErrorCode::kRefused, "run {} has already ended on node {}: {}; start a new run", order.run, node_,
                  last_->ended);
    }
  }
  // Preparing the node can take seconds, so hold only the lock turn_, which keeps other calls from preparing it too.
  ZQ_TRY(auto removed, clean_leftovers(state_dir_));
  ZQ_TRY(const auto undone, revert_process_journal(state_dir_));
  removed.insert(removed.end(), undone.begin(), undone.end());
  for (const auto& line : removed) spdlog::warn("removed leftover of a previous run: {}", line);
  ZQ_RETURN_IF_ERROR(network_.check());
  ZQ_TRY(auto run, HeldRun::begin(std::move(order), request, node_, network_, *inventory_, state_dir_));
  // The record of the run must be on disk before any fault begins. Without a run, changing last_ needs turn_.
  LastRun held{run->order.run, run->order.epoch, run->uplinks, "", by, {}, operator_name};
  MutexLock lock(mutex_);
  if (last_) held = last_->followed_by(std::move(held));
  lock.unlock();
  ZQ_RETURN_IF_ERROR(write_last_run(state_dir_, held, Durable::kYes));
  lock.lock();
  run_ = std::move(run);
  wake_.notify_all();
  release_at_ = {};
  last_remains_ = {};
  last_ = std::move(held);
  spdlog::info(
      "run {}: armed (ready for faults): {} addresses in {} groups that faults can separate, {} uplinks (interfaces to "
      "other nodes)",
      run_->order.run, run_->order.address_map.size(), run_->order.groups, run_->uplinks.size());
  return run_->reply;
}

Result<zonequake::AddressMapReply> Session::change_address_map(const zonequake::AddressMapRequest& request) {
  const MutexLock lock(mutex_);
  ZQ_TRY(HeldRun* const run, held_by(request.run()));
  ZQ_TRY(const AddressMapChange change, read_address_map_change(request, run->order.groups));
  ArmOrder changed;
  changed.address_map = change.put;
  changed.exempt = run->order.exempt;
  ZQ_RETURN_IF_ERROR(permissions_->check(changed));
  ZQ_RETURN_IF_ERROR(run->change_address_map(change, request.address_map_hash()));
  spdlog::info(
      "run {}: address map changed: {} addresses added or moved and {} removed since the node was prepared for the run",
      run->order.run, change.put.size(), change.gone.size());
  return zonequake::AddressMapReply{};
}

Result<zonequake::LoadReply> Session::load(const zonequake::LoadRequest& request) {
  const MutexLock loading(loading_);
  MutexLock lock(mutex_);
  ZQ_TRY(HeldRun * run, held_by(request.run()));
  ZQ_TRY(auto schedule, read_schedule(request.schedule(), run->order.groups));
  ZQ_TRY(const auto actions, read_process_actions(request.processes()));
  ZQ_RETURN_IF_ERROR(run->check_open(node_));
  if (is_halted()) return fail(ErrorCode::kRefused, "node {} is {}", node_, halt_->to_string());
  ZQ_TRY(auto plan, DisconnectionPlan::read(request.disconnection(), node_, schedule.start));
  if (plan) ZQ_RETURN_IF_ERROR(permissions_->check_disconnection(schedule, plan->until()));
  ZQ_RETURN_IF_ERROR(permissions_->check(schedule, actions, run->loses_power(schedule, actions)));
  ZQ_RETURN_IF_ERROR(run->begin_load(schedule, mono_from_ns(request.deadline_mono_ns())));
  const auto processes = run->processes;
  const PowerLoss power_loss = run->power_loss(schedule, actions);
  lock.unlock();
  // This blocks until the journal of how to revert the process faults is on disk.
  ZQ_RETURN_IF_ERROR(processes->schedule(actions, power_loss, permissions_->unit_rule()));
  lock.lock();
  // If the run was healed or released in the meantime, that has also cancelled these process faults.
  ZQ_TRY(run, held_by(request.run()));
  ZQ_RETURN_IF_ERROR(run->check_open(node_));
  if (run->processes != processes) {
    return fail(ErrorCode::kRefused, "run {} was set up (armed) again on node {} while this request was in progress",
                run->name(), node_);
  }
  const std::size_t entries = schedule.entries.size();
  if (sampler_) sampler_->expect(fault_changes(schedule, actions));
  if (const Status loaded = run->load(std::move(schedule)); !loaded) {
    lock.unlock();
    (void)processes->schedule({});
    return std::unexpected(loaded.error());
  }
  run->plan_disconnection(std::move(plan));
  disconnection_ = request.disconnection();
  zonequake::LoadReply reply;
  reply.set_loaded_mono_ns(to_ns(mono_now()));
  spdlog::info("run {}: loaded a fault schedule with {} entries", run->order.run, entries);
  return reply;
}

Result<zonequake::BeatReply> Session::beat(const zonequake::Beat& beat, MonoTime received, bool may_hold) {
  ZQ_TRY(const auto inventory, inventory_->poll());
  const MutexLock lock(mutex_);
  ZQ_RETURN_IF_ERROR(check_fence(beat.run()));
  zonequake::BeatReply reply;
  reply.set_sequence(beat.sequence());
  reply.set_controller_mono_ns(beat.controller_mono_ns());
  reply.set_received_mono_ns(to_ns(received));
  const ClockReading clocks = read_clocks();
  reply.set_wall_ns(clocks.wall.count());
  reply.set_suspended_ns(clocks.suspended.count());
  if (beat.inventory() != inventory->revision) *reply.mutable_inventory() = to_wire(*inventory);
  // Before a run is set up here, heartbeats only synchronise clocks. After it has ended, they must get an error.
  if (!run_ && !is_over(beat.run())) return reply;
  ZQ_TRY(HeldRun* const run, held_by(beat.run()));
  if (!may_hold)
    return fail(ErrorCode::kRefused,
                "run {}: only the operator who started the run may renew the lease that keeps its faults active",
                run->name());
  run->keeper->beat(received);
  reply.set_lease_held(run->keeper->held());
  for (const auto& violation : run->violations()) reply.add_violations(violation);
  return reply;
}

Result<zonequake::PathsReply> Session::measure_paths(const zonequake::PathsRequest& request) {
  const MutexLock lock(mutex_);
  ZQ_TRY(HeldRun* const run, held_by(request.run()));
  if (!run->prober) {
    return fail(ErrorCode::kRefused, "run {} is ending and being cleaned up on node {}", run->order.run, node_);
  }
  if (request.begin_stage()) run->prober->begin_stage(request.stage());
  auto reply = run->prober->measure();
  reply.set_at_mono_ns(to_ns(mono_now()));
  return reply;
}

Result<zonequake::ThroughputReply> Session::measure_throughput(const zonequake::ThroughputRequest& request) {
  ZQ_TRY(const IpAddress peer, read_address(request.address(), "throughput"));
  std::shared_ptr<Throughput> throughput;
  {
    const MutexLock lock(mutex_);
    ZQ_TRY(HeldRun* const run, held_by(request.run()));
    throughput = run->throughput;
  }
  ZQ_TRY(const Goodput goodput, throughput->measure(peer, std::chrono::milliseconds(request.milliseconds())));
  zonequake::ThroughputReply reply;
  reply.set_bytes(goodput.bytes);
  reply.set_took_ns(goodput.took.count());
  return reply;
}

Result<zonequake::ProcessReply> Session::control_processes(const zonequake::ProcessRequest& request) {
  ZQ_TRY(const auto actions, read_process_actions(request.actions()));
  ZQ_RETURN_IF_ERROR(permissions_->check({}, actions, /*power_is_lost=*/false));
  std::shared_ptr<ProcessControl> processes;
  {
    const MutexLock lock(mutex_);
    ZQ_TRY(HeldRun* const run, held_by(request.run()));
    if (actions.empty()) return to_wire(run->processes->results());
    ZQ_RETURN_IF_ERROR(run->check_open(node_));
    ZQ_RETURN_IF_ERROR(run->keeper->tighten());  // a fault may be active from here on
    processes = run->processes;
  }
  ZQ_RETURN_IF_ERROR(processes->act(actions, kProcessTimeout, permissions_->unit_rule()));
  return to_wire(processes->results());
}

Result<zonequake::EvidenceReply> Session::read_evidence(const zonequake::EvidenceRequest& request) {
  const MutexLock lock(mutex_);
  if (is_over(request.run()) && last_remains_.evidence) return *last_remains_.evidence;
  ZQ_TRY(HeldRun* const run, held_by(request.run()));
  return run->evidence_reply();
}

Result<zonequake::HealReply> Session::heal(const zonequake::HealRequest& request) {
  const MutexLock turn(turn_);
  const MutexLock lock(mutex_);
  ZQ_RETURN_IF_ERROR(check_fence(request.run()));
  zonequake::HealReply reply;
  if (!run_) {  // without a run there is no fault to heal
    const auto healed = is_over(request.run()) ? last_remains_.healed_at : std::nullopt;
    reply.set_healed_mono_ns(to_ns(healed.value_or(mono_now())));
    reply.set_drained_mono_ns(reply.healed_mono_ns());
    return reply;
  }
  ZQ_RETURN_IF_ERROR(run_->end_faults());
  if (sampler_) sampler_->expect({*run_->healed_at()});
  reply.set_healed_mono_ns(to_ns(*run_->healed_at()));
  reply.set_drained_mono_ns(to_ns(*run_->healed_at() + run_->gate.longest_drain()));
  return reply;
}

Result<zonequake::DisarmReply> Session::disarm(const zonequake::DisarmRequest& request) {
  const MutexLock turn(turn_);
  const MutexLock lock(mutex_);
  ZQ_RETURN_IF_ERROR(check_fence(request.run()));
  if (run_) ZQ_RETURN_IF_ERROR(let_go(std::nullopt));
  zonequake::DisarmReply reply;
  const bool known = is_over(request.run());
  ZQ_TRY(*reply.mutable_dump(), dump_network(known ? last_->uplinks : std::vector<Uplink>{}));
  if (known) {
    reply.mutable_other_changes()->Add(last_remains_.by_others.begin(), last_remains_.by_others.end());
    add_leftovers(last_remains_, reply);
  }
  return reply;
}

Result<zonequake::HaltReply> Session::halt(const std::string& why, const std::string& by) {
  const MutexLock turn(turn_);
  zonequake::HaltReply reply;
  Status ended;
  {
    const MutexLock lock(mutex_);
    if (!is_halted()) halt_ = {why, by, wall_now_ns()};  // keep the first reason
    spdlog::warn("{}", halt_->to_string());
    query_sessions_.end_clients();
    reply = make_halt_reply(run_.get(), disconnection_, mono_now());
    if (run_) {
      reply.set_run(last_->to_string());
      // let_go() heals the faults first. The message has no time, because the controller adds one from its own clock.
      ended = let_go(fmt::format("halted by {}: {}", by, why));
      if (ended) add_leftovers(last_remains_, reply);
    }
  }
  // Record the halt even if the cleanup failed.
  ZQ_RETURN_IF_ERROR(write_last_halt(state_dir_, *last_halt()));
  ZQ_RETURN_IF_ERROR(ended);
  return reply;
}

Result<zonequake::ResumeReply> Session::resume() {
  const MutexLock turn(turn_);
  const MutexLock lock(mutex_);
  zonequake::ResumeReply reply;
  if (!is_halted()) return reply;
  Halt lifted = *halt_;
  lifted.is_lifted = true;
  ZQ_RETURN_IF_ERROR(write_last_halt(state_dir_, lifted));
  reply.set_halted(lifted.to_string());
  halt_ = std::move(lifted);
  return reply;
}

// ---- connections

Result<zonequake::ConnectionsReply> Session::read_connections(const zonequake::ConnectionsRequest& request,
                                                              const std::function<bool()>& is_cancelled) {
  if (request.step() == zonequake::ConnectionsRequest::BEGIN) return begin_sampling(request);
  if (request.step() == zonequake::ConnectionsRequest::END) return end_sampling(request.run());
  return watch_connections(request, is_cancelled);
}

zonequake::NodeConnections Session::sample_connections(ConnectionReader& reader) {
  // Samples only explain a run, so no failure to take one may end it.
  auto sample = catch_exceptions([&]() -> Result<zonequake::NodeConnections> {
    ZQ_TRY(const auto inventory, inventory_->poll());
    return reader.read(*inventory);
  });
  if (sample) return std::move(*sample);
  zonequake::NodeConnections failed;
  failed.set_at_mono_ns(to_ns(mono_now()));
  failed.add_missing(sample.error().message);
  return failed;
}

Result<zonequake::ConnectionsReply> Session::watch_connections(const zonequake::ConnectionsRequest& request,
                                                               const std::function<bool()>& is_cancelled) {
  if (!watching_.try_lock()) {
    return fail(ErrorCode::kRefused, "cannot watch the connections of {}: another command does so; try again", node_);
  }
  const MutexLock watching(watching_, std::adopt_lock);
  ConnectionReader reader(request.most_rows());
  zonequake::ConnectionsReply reply;
  *reply.add_samples() = sample_connections(reader);
  const MonoTime until = mono_now() + std::min<Nanos>(std::chrono::milliseconds(request.watch_ms()), kLongestWatch);
  while (mono_now() < until && !is_cancelled()) std::this_thread::sleep_for(kTick);
  *reply.add_samples() = sample_connections(reader);
  return reply;
}

Result<zonequake::ConnectionsReply> Session::begin_sampling(const zonequake::ConnectionsRequest& request) {
  std::shared_ptr<ConnectionReader> reader;
  {
    const MutexLock lock(mutex_);
    ZQ_TRY(const HeldRun* const run, held_by(request.run()));
    ZQ_TRY(OutgoingFlows flows, run->gate.outgoing_flows());
    reader = std::make_shared<ConnectionReader>(request.most_rows(), std::move(flows));
  }
  zonequake::ConnectionsReply reply;
  *reply.add_samples() = sample_connections(*reader);
  auto sampler = std::make_unique<ConnectionSampler>([this, reader] { return sample_connections(*reader); });
  const MutexLock lock(mutex_);
  ZQ_TRY(const HeldRun* const run, held_by(request.run()));  // it may have ended meanwhile
  sampled_run_ = run->name();
  sampler_.swap(sampler);
  return reply;
}

Result<zonequake::ConnectionsReply> Session::end_sampling(const zonequake::RunRef& ref) {
  std::unique_ptr<ConnectionSampler> sampler;
  {
    const MutexLock lock(mutex_);
    if (sampled_run_ == ref.run()) sampler_.swap(sampler);
  }
  if (!sampler) return fail(ErrorCode::kRefused, "node {} has no connections of run {}", node_, ref.run());
  return sampler->samples();
}

// ---- the end of a run

Status Session::let_go(const std::optional<std::string>& why) {
  if (why) query_sessions_.end_clients(run_->name());
  ZQ_TRY(last_remains_, run_->let_go());
  if (sampler_) sampler_->stop();
  last_->ended = why.value_or("disarmed");
  last_->disarmed = !why;
  spdlog::info("run {}: released: {}", run_->name(), last_->ended);
  if (why) audit_.add({"the agent", "heal and release: " + *why, run_->name()});
  remember(*last_);
  run_.reset();
  return {};
}

void Session::release(const std::string& why) {
  const MutexLock turn(turn_);
  const MutexLock lock(mutex_);
  if (!run_) return;
  if (auto released = let_go(why); !released) spdlog::error("{}", released.error().message);
}

void Session::watch(const std::stop_token& stop) {
  MutexLock lock(mutex_);
  MonoTime last = mono_now();
  while (true) {
    if (!run_) {
      lock.unlock();
      inventory_->set_seen({});
      lock.lock();
      if (!wake_.wait(lock, stop, [this]() ZQ_REQUIRES(mutex_) { return run_ != nullptr; })) return;
      last = mono_now();
    }
    // Leaving the idle state costs a CPU more than the checks do, so agents that share a machine wake together.
    const MonoTime tick{(mono_now().time_since_epoch() / kTick + 1) * kTick};
    wake_.wait_until(lock, stop, std::min(tick, run_->next_when_disconnected()), [] { return false; });
    if (stop.stop_requested()) return;
    const MonoTime now = mono_now();
    if (run_) {
      run_->tend_disconnected(now);
      run_->inspect();
      run_->bound_fault(now, permissions_->longest_fault());
      check_controller(now - last - kTick);
    }
    auto seen = run_ ? run_->seen_containers() : std::vector<SeenAddress>{};
    last = now;
    // Updating the inventory may be slow, and heartbeats must not wait for it.
    lock.unlock();
    inventory_->set_seen(std::move(seen));
    lock.lock();
  }
}

void Session::check_controller(Nanos stalled) {
  const MonoTime now = mono_now();
  const Nanos orphan = run_->order.orphan;
  // After a stall of this process, heartbeats may be waiting unread, so allow a short grace period. The lease is not
  // renewed during it.
  if (stalled > orphan / 2) {
    release_at_ = now + std::min<Nanos>(orphan / 2, std::chrono::seconds(1));
  }
  const bool is_authorised = permissions_->is_still_operator(last_->operator_name);
  if ((is_authorised && run_->keeper->silence(now) <= orphan) || now < release_at_) return;
  release_at_ = now + kReleaseRetry;
  const std::string why = is_authorised
                              ? fmt::format("no heartbeat from its controller for {}", format_duration(orphan))
                              : "the run's operator is no longer authorised";
  if (auto released = let_go(why); !released) spdlog::error("{}", released.error().message);
}

}  // namespace zq
