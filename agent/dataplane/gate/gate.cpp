#include "agent/dataplane/gate/gate.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <utility>

#include "agent/dataplane/gate/capability_report.h"
#include "agent/dataplane/gate/gate_object.h"
#include "agent/dataplane/gate/gate_queues.h"
#include "agent/dataplane/gate/hold_clsact.h"
#include "agent/dataplane/gate/hold_tcx.h"
#include "agent/dataplane/gate/kernel_schedule.h"
#include "agent/dataplane/gate/removal.h"
#include "agent/dataplane/gate/schedule_rules.h"
#include "agent/dataplane/netlink/links.h"
#include "agent/dataplane/netlink/netlink.h"
#include "agent/dataplane/reject/rejector.h"
#include "agent/os/netns.h"
#include "agent/os/proc.h"

namespace zq {
namespace {

// Returns the time from the beginning of the first fault to the end of the last.
std::pair<MonoTime, MonoTime> faults_of(const FaultSchedule& schedule) {
  MonoTime from = MonoTime::max();
  MonoTime until{};
  for (const ScheduleEntry& entry : schedule.entries) {
    for (const FaultSegment& segment : entry.segments) {
      from = std::min(from, schedule.start + segment.window.from);
      until = std::max(until, schedule.start + segment.window.until);
    }
  }
  return {from, until};
}

bool any_segment(const FaultSchedule& schedule, Treatment treatment) {
  return std::ranges::any_of(schedule.entries, [&](const ScheduleEntry& entry) {
    return std::ranges::any_of(entry.segments,
                               [&](const FaultSegment& segment) { return segment.treatment == treatment; });
  });
}

}  // namespace

struct Gate::Impl {
  Impl(NetlinkSocket opened, GateObject loaded, GateQueues made)
      : socket(std::move(opened)),
        object(std::move(loaded)),
        queues(std::move(made)),
        schedule(object.schedule_maps()) {}
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;
  ~Impl() { (void)detach(); }

  Status detach();
  Status load(const FaultSchedule& wanted);
  Status heal();
  Status start_rejector();
  void stop_rejector();
  Result<std::vector<std::string>> violations();
  Result<std::vector<std::string>> violations_of_hold();

  NetlinkSocket socket;
  GateObject object;
  GateQueues queues;
  KernelSchedule schedule;
  std::uint32_t groups = 0;
  std::unique_ptr<Rejector> rejector;  // started by the first fault that rejects packets or forgets connections
  UniqueFd netns;
  std::uint64_t netns_inode = 0;
  std::vector<Uplink> uplinks;
  std::vector<Uplink> backstops;
  bool by_tcx = false;
  std::unique_ptr<Hold> hold;  // null after detach
};

Status Gate::Impl::detach() {
  if (!hold) return {};
  // Heal first, so that no new packets are queued, and remove the shaping devices while the gate can still handle the
  // packets that leave them. If the heal fails, packets are only delayed a little longer.
  (void)heal();
  ZQ_RETURN_IF_ERROR(queues.remove());
  stop_rejector();
  ZQ_RETURN_IF_ERROR(hold->let_go());
  hold.reset();
  return {};
}

Status Gate::Impl::load(const FaultSchedule& wanted) {
  ZQ_RETURN_IF_ERROR(check_schedule(wanted, groups));
  ZQ_TRY(const QueueIds queue_ids, queues.prepare(wanted));
  if (any_segment(wanted, Treatment::kReject) || any_segment(wanted, Treatment::kForget))
    ZQ_RETURN_IF_ERROR(start_rejector());
  ZQ_RETURN_IF_ERROR(schedule.load(wanted, queue_ids));
  const auto [from, until] = faults_of(wanted);
  object.set_faults(from, until);
  return {};
}

Status Gate::Impl::heal() {
  object.set_faults({}, {});
  Status healed = schedule.heal(mono_now());
  if (rejector) rejector->reset_forgotten();
  return healed;
}

Status Gate::Impl::start_rejector() {
  if (rejector) return {};
  return in_netns(netns.get(), [&]() -> Status {
    ZQ_TRY(rejector, Rejector::start(object.rejects_fd()));
    return {};
  });
}

// Stops sending resets and ICMP errors, and logs how many were not sent, since their packets looked dropped instead.
void Gate::Impl::stop_rejector() {
  if (!rejector) return;
  const Rejector::Stats stats = rejector->stats();
  rejector.reset();
  const std::uint64_t unheard = object.rejects_unheard();
  spdlog::info("reject fault: replied to {} packets; {} more needed no reply (such as TCP resets)", stats.answered,
               stats.silent);
  if (stats.excess + stats.failed + unheard > 0) {
    spdlog::warn(
        "reject fault: dropped {} packets without a reply: {} over the limit of {} replies/s, {} "
        "send errors, {} ring buffer overflows",
        stats.excess + stats.failed + unheard, stats.excess, kMaxAnswersPerSecond, stats.failed, unheard);
  }
}

// tcx queries and attachments use the calling thread's network namespace, so enter the gate's namespace first.
Result<std::vector<std::string>> Gate::Impl::violations_of_hold() {
  if (!hold || hold->is_surely_intact()) return std::vector<std::string>{};
  ZQ_TRY(const std::uint64_t here, current_netns_inode());
  if (here == netns_inode) return hold->violations();
  Result<std::vector<std::string>> result;
  ZQ_RETURN_IF_ERROR(in_netns(netns.get(), [&] {
    result = hold->violations();
    return Status();
  }));
  return result;
}

Result<std::vector<std::string>> Gate::Impl::violations() {
  if (hold && hold->is_surely_intact()) return queues.violations();
  ZQ_TRY(const auto links, list_links(socket));
  std::vector<std::string> gone;
  for (const Uplink& uplink : uplinks) {
    if (uplink.may_go || find_link(links, uplink.index) != nullptr) continue;
    gone.push_back(fmt::format("device {} went away", uplink.device));
  }
  if (!gone.empty()) return gone;
  ZQ_TRY(auto found, violations_of_hold());
  ZQ_TRY(const auto of_queues, queues.violations());
  found.insert(found.end(), of_queues.begin(), of_queues.end());
  return found;
}

Gate::Gate(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Gate::Gate(Gate&&) noexcept = default;
Gate& Gate::operator=(Gate&&) noexcept = default;
Gate::~Gate() = default;

Result<Gate> Gate::attach(const GateConfig& config, const std::string& state_dir) {
  if (config.uplinks.empty()) {
    return fail(ErrorCode::kInput, "cannot attach the packet filter: this node has no route to any peer node");
  }
  ZQ_RETURN_IF_ERROR(check_kernel_clock());
  ZQ_TRY(const auto leftover, read_journal(state_dir));
  if (leftover) {
    return fail(ErrorCode::kRefused,
                "cannot attach the packet filter: state directory {} still has the journal (cleanup record) of a "
                "previous packet filter, which may still be attached; run 'zonequake-agent clean'",
                state_dir);
  }
  ZQ_RETURN_IF_ERROR(check_no_gate(config.uplinks));
  ZQ_TRY(auto socket, NetlinkSocket::open());
  ZQ_TRY(auto object, GateObject::load(config));
  ZQ_TRY(auto shaper, Shaper::make(config.uplinks, object.shaper_programs()));
  auto impl = std::make_unique<Impl>(std::move(socket), std::move(object), GateQueues(std::move(shaper)));
  impl->groups = config.groups;
  ZQ_TRY(impl->netns_inode, current_netns_inode());
  ZQ_TRY(impl->netns, open_netns("/proc/thread-self/ns/net"));
  impl->uplinks = config.uplinks;
  if (!config.avoid_tcx) {
    ZQ_TRY(impl->hold, hold_by_tcx(impl->object, config.uplinks));
  }
  impl->by_tcx = impl->hold != nullptr;
  if (!impl->by_tcx) {
    ZQ_TRY(impl->hold, hold_by_clsact(impl->object, config.uplinks, state_dir));
  }
  return Gate(std::move(impl));
}

Status Gate::load(const FaultSchedule& schedule) {
  const bool heals =
      std::ranges::all_of(schedule.entries, [](const ScheduleEntry& entry) { return entry.segments.empty(); });
  return heals ? impl_->heal() : impl_->load(schedule);
}

Status Gate::change_address_map(const AddressMapChange& change) { return impl_->object.change_address_map(change); }

Status Gate::add_uplink(const Uplink& uplink) {
  // Attach last, so that the device's first packet finds the queues and maps ready.
  ZQ_RETURN_IF_ERROR(impl_->queues.add_uplink(uplink));
  ZQ_RETURN_IF_ERROR(impl_->object.add_uplink(uplink, impl_->uplinks.size()));
  ZQ_RETURN_IF_ERROR(impl_->hold->add({uplink}));
  impl_->uplinks.push_back(uplink);
  return {};
}

Status Gate::add_backstop(const Backstop& backstop) {
  ZQ_RETURN_IF_ERROR(impl_->object.add_backstop(backstop));
  ZQ_RETURN_IF_ERROR(impl_->hold->add({backstop.tunnel}));
  impl_->backstops.push_back(backstop.tunnel);
  return {};
}

Result<bool> Gate::renew_lease(Nanos length) {
  if (length <= Nanos::zero()) {
    return fail(ErrorCode::kInput, "the faults' timeout must be a positive duration, not {} ns", length.count());
  }
  ZQ_TRY(const zq_renewal renewal, impl_->object.run_lease(static_cast<std::uint64_t>(length.count())));
  return renewal == ZQ_RENEWED;
}

Status Gate::end_lease() {
  ZQ_RETURN_IF_ERROR(impl_->object.run_lease(0));
  return {};
}

Result<Gate::Lease> Gate::lease() const {
  ZQ_TRY(const zq_lease kernel, impl_->object.lease());
  Lease lease;
  lease.until = mono_from_ns(static_cast<std::int64_t>(kernel.until_ns));
  lease.lapsed = kernel.lapsed != 0 || (kernel.until_ns != 0 && mono_now() >= lease.until);
  return lease;
}

Result<std::vector<GateCounter>> Gate::counters() const { return impl_->object.counters(); }
void Gate::count_probes(std::uint16_t port) { impl_->object.count_probes(port); }
Result<std::vector<ProbeCount>> Gate::probe_counts() const { return impl_->object.probe_counts(); }
Result<std::vector<WindowEvidence>> Gate::evidence() const { return impl_->schedule.evidence(); }
Result<std::vector<UnattributedPackets>> Gate::unattributed() const {
  std::vector<Uplink> devices = impl_->uplinks;
  devices.insert(devices.end(), impl_->backstops.begin(), impl_->backstops.end());
  return impl_->object.unattributed(devices);
}
Result<std::vector<IpAddress>> Gate::late_pods() const { return impl_->object.late_pods(); }
Result<std::vector<Sighting>> Gate::sightings() const { return impl_->object.sightings(); }
Result<OutgoingFlows> Gate::outgoing_flows() const { return impl_->object.outgoing_flows(); }
Result<std::vector<zq_exempted>> Gate::exempted() const { return impl_->object.exempted(); }
Result<std::vector<QueueState>> Gate::queues() const { return impl_->queues.state(); }
Nanos Gate::longest_drain() const { return impl_->queues.longest_drain(); }
Result<std::vector<std::string>> Gate::violations() const { return impl_->violations(); }
Result<std::vector<std::string>> Gate::stay_ahead() const {
  return impl_->by_tcx ? impl_->violations_of_hold() : std::vector<std::string>{};
}
bool Gate::is_filter() const { return !impl_->by_tcx; }
Status Gate::detach() { return impl_->detach(); }

}  // namespace zq
