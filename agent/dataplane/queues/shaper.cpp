#include "agent/dataplane/queues/shaper.h"

#include <bpf/bpf.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cmath>
#include <thread>
#include <utility>

#include "agent/dataplane/bpf/gate_shared.h"
#include "agent/dataplane/gate/kernel_map.h"
#include "agent/dataplane/netlink/traffic_control.h"
#include "agent/dataplane/queues/htb.h"
#include "agent/dataplane/queues/netem.h"
#include "agent/dataplane/queues/shaper_device.h"
#include "agent/dataplane/queues/shaping_devices.h"
#include "agent/os/netns.h"

namespace zq {
namespace {

// An upper bound for the link-layer header and VLAN tags, which the MTU does not include.
constexpr std::uint32_t kLinkHeaders = 64;

bool needs_netem(const Impairment& impairment) {
  return impairment.uses(Means::kDelay) || impairment.uses(Means::kNetem);
}

std::string describe(const QueueClass& queue) {
  return fmt::format("{} {} group {}", to_string(queue.impairment),
                     queue.direction == Direction::kEgress ? "to" : "from", queue.group);
}

bool same(const QueueClass& a, const QueueClass& b) {
  return a.direction == b.direction && a.group == b.group && a.impairment == b.impairment;
}

// Fills the jitter table with evenly spaced quantiles of the delay distribution.
void fill_values(const Impairment& impairment, zq_jitter& jitter) {
  std::vector<std::int16_t> table = delay_table(impairment);
  std::ranges::sort(table);
  for (std::size_t i = 0; i < ZQ_JITTER_VALUES; ++i) {
    const double rank = (static_cast<double>(i) + 0.5) / ZQ_JITTER_VALUES;
    jitter.value[i] = table.empty() ? static_cast<std::int16_t>(std::lround((2 * rank - 1) * 8192))
                                    : table[static_cast<std::size_t>(rank * static_cast<double>(table.size()))];
  }
}

// Writes a new queue's jitter settings to the gate's map, or removes the stale entry of an earlier queue.
Status write_jitter(int map_fd, const ShapingDevice& shaping_device, const ShapingDevice::Queue& queue) {
  const std::uint32_t id = queue.queue.id;
  if (!queue.numbers.fq) return remove_from_map(map_fd, "zq_jitters", &id);
  const Impairment& impairment = queue.queue.impairment;
  zq_jitter jitter{};
  jitter.delay_ns = static_cast<std::uint64_t>(impairment.delay.count());
  jitter.jitter_ns = static_cast<std::uint64_t>(impairment.jitter.count());
  jitter.correlation = random_threshold(impairment.delay_correlation);
  jitter.next_shaping_device = queue.numbers.only_fq() ? 0 : shaping_device.index;
  fill_values(impairment, jitter);
  if (bpf_map_update_elem(map_fd, &id, &jitter, BPF_ANY) == 0) return {};
  return fail_errno(errno, "cannot write the jitter settings to the packet filter");
}

// Returns the shaping device that currently receives the packets of a direction, or nullptr.
ShapingDevice* find_shaping_device(std::vector<ShapingDevice>& shaping_devices, Direction direction) {
  const auto found =
      std::ranges::find(shaping_devices.rbegin(), shaping_devices.rend(), direction, &ShapingDevice::direction);
  return found == shaping_devices.rend() ? nullptr : &*found;
}

}  // namespace

std::uint64_t quarter_of_memory() {
  return static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES)) * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE)) /
         4;
}

Shaper::Shaper(NetlinkSocket socket, UniqueFd netns, std::vector<Uplink> uplinks, const ShaperPrograms& programs,
               std::uint64_t most_memory)
    : socket_(std::move(socket)),
      netns_(std::move(netns)),
      uplinks_(std::move(uplinks)),
      programs_(programs),
      most_memory_(most_memory) {}
Shaper::Shaper(Shaper&&) noexcept = default;
Shaper::~Shaper() { (void)remove(Nanos{0}); }

Result<Shaper> Shaper::make(const std::vector<Uplink>& uplinks, const ShaperPrograms& programs,
                            std::uint64_t most_memory) {
  ZQ_TRY(auto socket, NetlinkSocket::open());
  ZQ_TRY(auto netns, open_netns("/proc/thread-self/ns/net"));
  return Shaper(std::move(socket), std::move(netns), uplinks, programs, most_memory);
}

// Fails with the name of the missing kernel feature if this node cannot create the queue.
Status Shaper::check_possible(const QueueClass& queue) const {
  const Impairment& impairment = queue.impairment;
  const auto refuse = [&](std::string_view why) -> Status {
    return fail(ErrorCode::kRefused, "this node cannot inject {}: {}", describe(queue), why);
  };
  if (queue.id == 0 || queue.id > kMaxQueues) {
    return fail(ErrorCode::kInput, "invalid queue id {}: expected 1 to {}", queue.id, kMaxQueues);
  }
  if (!impairment.queues()) {
    return fail(ErrorCode::kInput, "queue {} has an impairment that needs no queue: {}", queue.id, describe(queue));
  }
  if (!support_->htb.empty()) return refuse("HTB is not in this kernel (" + support_->htb + ")");
  const bool egress = queue.direction == Direction::kEgress;
  const bool with_line = egress && impairment.delay > Nanos{0} && !support_->netem.empty();
  if (!with_line && !support_->shaping_device.empty()) {
    return refuse("it cannot create shaping devices, the virtual interfaces that queue packets (" +
                  support_->shaping_device + ")");
  }
  if (!egress && !odd_uplink_.empty()) {
    return refuse(fmt::format("{} is not an Ethernet device, so its incoming packets cannot be queued", odd_uplink_));
  }
  if (!needs_netem(impairment)) return {};
  if (!support_->netem.empty()) {
    const std::string& missing = support_->netem;
    if (!egress) return refuse(missing + ", and the user-space fallback delays only outgoing packets");
    std::string_view key;
    for_each_field([&](const auto& field) {
      if (field.means == Means::kNetem && field.set_in(impairment)) key = field.key;
    });
    return key.empty() ? Status{} : refuse(fmt::format("{}, and '{}' needs it", missing, key));
  }
  if (impairment.jitter > kMaxNetemJitter && impairment.reorder > 0) {
    return refuse(fmt::format("sch_netem supports at most {} of jitter", format_duration(kMaxNetemJitter)));
  }
  if (impairment.uses(Means::kNetem) && !support_->netem_extras.empty()) {
    return refuse("this kernel's netem cannot corrupt or reorder (" + support_->netem_extras + ")");
  }
  return {};
}

Status Shaper::prepare(const std::vector<QueueClass>& classes) {
  std::vector<QueueClass> fresh;
  for (const QueueClass& queue : classes) {
    const auto earlier = std::ranges::find(known_, queue.id, &QueueClass::id);
    if (earlier == known_.end()) {
      fresh.push_back(queue);
    } else if (!same(*earlier, queue)) {
      return fail(ErrorCode::kInternal, "queue {} was created for {} and cannot become a queue for {}", queue.id,
                  describe(*earlier), describe(queue));
    }
  }
  if (fresh.empty()) return {};
  if (shaping_devices_.empty()) last_states_.clear();
  if (!support_) support_ = probe_queue_support();
  ZQ_RETURN_IF_ERROR(inspect_uplinks());
  for (const QueueClass& queue : fresh) ZQ_RETURN_IF_ERROR(check_possible(queue));
  for (const Direction direction : kHooks) {
    std::vector<QueueClass> of_direction;
    std::ranges::copy_if(fresh, std::back_inserter(of_direction),
                         [&](const QueueClass& queue) { return queue.direction == direction; });
    if (!of_direction.empty()) ZQ_RETURN_IF_ERROR(prepare_direction(direction, of_direction));
  }
  return {};
}

Status Shaper::add_uplink(const Uplink& uplink) {
  if (std::ranges::any_of(shaping_devices_,
                          [](const ShapingDevice& shaping_device) { return shaping_device.line != nullptr; })) {
    return fail(ErrorCode::kRefused,
                "cannot delay packets on {}: the device appeared after the user-space delay queue "
                "had started",
                uplink.device);
  }
  uplinks_.push_back(uplink);
  return {};
}

Status Shaper::inspect_uplinks() {
  if (largest_frame_ != 0) return {};
  ZQ_TRY(const auto links, list_links(socket_));
  for (const Uplink& uplink : uplinks_) {
    const Link* link = find_link(links, uplink.index);
    if (link == nullptr && uplink.may_go) continue;
    if (link == nullptr) return fail(ErrorCode::kKernel, "device {} went away", uplink.device);
    largest_frame_ = std::max(largest_frame_, link->mtu + kLinkHeaders);
    if (link->framing == LinkFraming::kOther) odd_uplink_ = uplink.device;
  }
  return {};
}

Status Shaper::prepare_direction(Direction direction, const std::vector<QueueClass>& fresh) {
  const bool with_line =
      !support_->netem.empty() && std::ranges::any_of(fresh, [](const auto& of) { return needs_netem(of.impairment); });
  ShapingDevice* shaping_device = find_shaping_device(shaping_devices_, direction);
  const bool new_shaping_device = shaping_device == nullptr || (with_line && !shaping_device->line);
  if (new_shaping_device) {
    ZQ_TRY(ShapingDevice made, make_shaping_device(direction, with_line));
    // The new shaping device takes over all traffic of its direction, so recreate the existing queues on it.
    std::vector<QueueClass> earlier;
    if (shaping_device != nullptr) {
      for (const ShapingDevice::Queue& queue : shaping_device->queues) earlier.push_back(queue.queue);
    }
    shaping_device = &shaping_devices_.emplace_back(std::move(made));
    ZQ_RETURN_IF_ERROR(add_queues(*shaping_device, earlier));
  }
  ZQ_RETURN_IF_ERROR(add_queues(*shaping_device, fresh));
  known_.insert(known_.end(), fresh.begin(), fresh.end());
  ZQ_TRY(shaping_device->made, tree_of(socket_, *shaping_device));
  if (!new_shaping_device) return {};
  return send_to(direction, shaping_device->line ? shaping_device->index | ZQ_IS_DELAY_LINE : shaping_device->index);
}

Status Shaper::send_to(Direction direction, std::uint32_t shaping_device) const {
  const auto key = static_cast<std::uint32_t>(direction);
  if (bpf_map_update_elem(programs_.shaping_devices_map_fd, &key, &shaping_device, BPF_ANY) == 0) return {};
  return fail_errno(
      errno, "cannot register the shaping device (the virtual interface that queues packets) with the packet filter");
}

Status Shaper::make_exit() {
  if (exit_) return {};
  return in_netns(netns_.get(), [&]() -> Status {
    ZQ_TRY(ShapingExit made, ShapingExit::make(programs_.leave_fd));
    exit_ = std::make_unique<ShapingExit>(std::move(made));
    return {};
  });
}

Result<ShapingDevice> Shaper::make_shaping_device(Direction direction, bool with_line) {
  ShapingDevice shaping_device;
  shaping_device.direction = direction;
  if (with_line) {
    shaping_device.device = kLineDevice;
    ZQ_TRY(shaping_device.line, start_line());
    shaping_device.index = shaping_device.line->device_index();
  } else {
    shaping_device.device = kShapingDevice[static_cast<std::size_t>(direction)];
    ZQ_RETURN_IF_ERROR(make_exit());
    ZQ_TRY(shaping_device.index, add_shaping_device(socket_, shaping_device.device, *exit_));
  }
  const auto build = [&]() -> Status {
    ZQ_RETURN_IF_ERROR(add_htb_root(socket_, shaping_device.index));
    ZQ_RETURN_IF_ERROR(add_class_filter(socket_, shaping_device.index, programs_.class_fd));
    return bring_up(socket_, shaping_device.index);
  };
  if (auto built = build(); !built) {
    (void)remove_shaping_device(shaping_device);
    return std::unexpected<Error>(std::move(built).error().with_context("device " + shaping_device.device));
  }
  return shaping_device;
}

Result<std::unique_ptr<DelayLine>> Shaper::start_line() {
  DelayLine::Options options;
  options.device = kLineDevice;
  options.uplinks = uplinks_;
  options.liveness_map_fd = programs_.liveness_map_fd;
  Result<std::unique_ptr<DelayLine>> line;
  ZQ_RETURN_IF_ERROR(in_netns(netns_.get(), [&] {
    line = DelayLine::start(options);
    return Status();
  }));
  return line;
}

Status Shaper::add_queues(ShapingDevice& shaping_device, const std::vector<QueueClass>& queues) {
  for (const QueueClass& queue : queues) {
    ShapingDevice::Queue made{queue, shaper_numbers(queue.impairment, support_->tbf.empty())};
    if (shaping_device.line) {
      // The delay line (a queue in user space) delays the packets, so the netem and fq qdiscs are not needed.
      made.numbers.fq = made.numbers.netem = false;
      made.numbers.limit_packets = 0;
      made.in_tree = queue.impairment.rate_bps > 0;
    }
    if (made.in_tree) {
      if (auto added =
              add_queue(socket_, shaping_device.index, queue.id, queue.impairment, made.numbers, largest_frame_);
          !added) {
        return std::unexpected<Error>(std::move(added).error().with_context(
            fmt::format("{}, queue {} ({})", shaping_device.device, queue.id, describe(queue))));
      }
      ZQ_RETURN_IF_ERROR(write_jitter(programs_.jitters_map_fd, shaping_device, made));
    }
    shaping_device.queues.push_back(std::move(made));
  }
  if (shaping_device.line) {
    std::vector<QueueClass> classes;
    for (const ShapingDevice::Queue& queue : shaping_device.queues) classes.push_back(queue.queue);
    shaping_device.line->set_classes(classes);
  }
  return {};
}

Result<QueueStates> Shaper::states() const {
  QueueStates states = last_states_;
  for (const ShapingDevice& shaping_device : shaping_devices_)
    ZQ_RETURN_IF_ERROR(add_states(socket_, shaping_device, states));
  return states;
}

Result<std::vector<QueueState>> Shaper::state() const {
  ZQ_TRY(const QueueStates by_id, states());
  std::vector<QueueState> list;
  for (const auto& [id, state] : by_id) list.push_back(state);
  return list;
}

Result<std::vector<std::string>> Shaper::violations() const {
  std::vector<std::string> found;
  std::uint64_t memory = 0;
  for (const ShapingDevice& shaping_device : shaping_devices_) {
    ZQ_TRY(const auto of_shaping_device, shaping_device_violations(socket_, shaping_device, programs_.class_fd));
    found.insert(found.end(), of_shaping_device.begin(), of_shaping_device.end());
    ZQ_TRY(const std::uint64_t taken, shaping_device_memory(socket_, shaping_device.index));
    memory += taken;
  }
  if (memory > most_memory_) {
    found.push_back(fmt::format("queued packets use {} MiB of this node's memory; the limit is {} MiB", memory >> 20,
                                most_memory_ >> 20));
  }
  if (exit_) {
    ZQ_TRY(const auto of_exit, exit_->violations(socket_));
    found.insert(found.end(), of_exit.begin(), of_exit.end());
  }
  return found;
}

Status Shaper::wait_until_empty(Nanos time_limit) {
  constexpr auto kPollInterval = std::chrono::milliseconds(2);
  const MonoTime deadline = mono_now() + time_limit;
  // The queues must be empty twice in a row, because a packet that moves between two HTB classes is briefly in neither.
  for (int empty_polls = 0;;) {
    std::uint64_t inside = 0;
    for (const ShapingDevice& shaping_device : shaping_devices_) {
      ZQ_TRY(const std::uint64_t packets, packets_inside(socket_, shaping_device));
      inside += packets;
    }
    empty_polls = inside == 0 ? empty_polls + 1 : 0;
    if (empty_polls == 2 || mono_now() >= deadline) return {};
    std::this_thread::sleep_for(kPollInterval);
  }
}

// Closing a TAP device's descriptor does not remove it while a forked child still has a copy.
Status Shaper::remove_shaping_device(ShapingDevice& shaping_device) {
  shaping_device.line.reset();
  ZQ_RETURN_IF_ERROR(remove_link(socket_, shaping_device.index));
  return {};
}

Status Shaper::remove_exit() {
  if (exit_) ZQ_RETURN_IF_ERROR(remove_link(socket_, exit_->index()));
  exit_.reset();
  return {};
}

Status Shaper::remove(Nanos time_limit) {
  if (shaping_devices_.empty()) return remove_exit();
  std::string errors;
  const auto note = [&](const auto& result) {
    if (!result) errors += (errors.empty() ? "" : "; ") + result.error().message;
  };
  for (const ShapingDevice& shaping_device : shaping_devices_) note(send_to(shaping_device.direction, 0));
  note(wait_until_empty(time_limit));
  if (auto now = states(); now) {
    last_states_ = std::move(*now);
    for (auto& [id, state] : last_states_) {
      state.discarded_packets += std::exchange(state.backlog_packets, 0);
    }
  } else {
    note(now);
  }
  for (ShapingDevice& shaping_device : shaping_devices_) note(remove_shaping_device(shaping_device));
  if (!errors.empty()) return fail(ErrorCode::kKernel, "cannot remove the queues: {}", errors);
  shaping_devices_.clear();
  known_.clear();
  return remove_exit();
}

}  // namespace zq
