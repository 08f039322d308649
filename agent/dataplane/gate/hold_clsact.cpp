#include "agent/dataplane/gate/hold_clsact.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "agent/base/capability.h"
#include "agent/dataplane/gate/hooks.h"
#include "agent/dataplane/gate/removal.h"
#include "agent/dataplane/netlink/tcx.h"
#include "agent/os/proc.h"

namespace zq {
namespace {

constexpr std::string_view kGatePrograms = "zq_gate_";

class ClsactHold : public Hold {
 public:
  ClsactHold(const GateObject& object, NetlinkSocket socket, std::string state_dir)
      : object_(object), socket_(std::move(socket)), state_dir_(std::move(state_dir)) {}
  ~ClsactHold() override { (void)ClsactHold::let_go(); }

  // Checks that the gate can be attached to the devices, and records which of them already have clsact.
  Result<std::vector<JournalDevice>> survey(const std::vector<Uplink>& uplinks) {
    ZQ_TRY(const auto ahead, list_ahead(socket_, uplinks));
    if (!ahead.empty()) {
      return fail(ErrorCode::kRefused, "cannot attach the packet filter: {} would see packets first; {}",
                  fmt::join(ahead, ", "), kWithoutTcxAdvice);
    }
    std::vector<JournalDevice> devices;
    for (const Uplink& uplink : uplinks) {
      ZQ_TRY(const std::string kind, ingress_qdisc(socket_, uplink.index));
      if (!kind.empty() && kind != "clsact") {
        return fail(ErrorCode::kRefused,
                    "{} has an '{}' qdisc where the packet filter needs clsact; replace it with clsact, which "
                    "supports the same filters, then run again",
                    uplink.device, kind);
      }
      devices.push_back({uplink, kind == "clsact"});
    }
    return devices;
  }

  Status add(const std::vector<Uplink>& uplinks) override {
    ZQ_TRY(const auto fresh, survey(uplinks));
    const auto first = static_cast<std::ptrdiff_t>(devices_.size());
    devices_.insert(devices_.end(), fresh.begin(), fresh.end());
    ZQ_TRY(const std::string boot_id, current_boot_id());
    ZQ_TRY(const std::uint64_t netns_inode, current_netns_inode());
    Journal journal{boot_id, netns_inode, devices_};
    ZQ_RETURN_IF_ERROR(write_journal(state_dir_, journal));
    for (JournalDevice& device : std::ranges::subrange(devices_.begin() + first, devices_.end())) {
      ZQ_TRY(const bool made, add_clsact(socket_, device.uplink));
      if (!made && !device.had_clsact) {
        device.had_clsact = true;
        journal.devices = devices_;
        ZQ_RETURN_IF_ERROR(write_journal(state_dir_, journal));
      }
      for (const Hook& hook : hooks_of({device.uplink})) {
        ZQ_RETURN_IF_ERROR(add_gate_filter(socket_, hook, object_.program_fd(hook.direction)));
      }
    }
    // Check again that no tc filter runs before the gate: other software may have added one since survey().
    ZQ_TRY(const auto found, violations());
    if (!found.empty()) {
      return fail(ErrorCode::kRefused, "cannot attach the gate: {}; {}", fmt::join(found, ", "), kWithoutTcxAdvice);
    }
    return {};
  }

  Result<std::vector<std::string>> violations() override {
    std::vector<std::string> found;
    std::vector<Uplink> uplinks;
    for (const JournalDevice& device : devices_) uplinks.push_back(device.uplink);
    for (const Hook& hook : hooks_of(uplinks)) {
      ZQ_TRY(const auto filters, list_filters(socket_, hook));
      ZQ_TRY(const std::uint32_t program, program_id(object_.program_fd(hook.direction)));
      const TcObject* ours = find_filter(filters, kGateFilter);
      if (ours == nullptr) {
        if (has_gone(hook.uplink)) continue;
        found.push_back(to_string(hook) + ": the gate's filter is gone");
      } else if (as_bpf_filter(*ours)->program_id != program) {
        found.push_back(to_string(hook) + ": zonequake's tc filter runs another program");
      }
    }
    ZQ_TRY(const auto foreign, list_ahead(socket_, uplinks));
    for (const std::string& name : foreign) found.push_back(name + " runs before the gate");
    return found;
  }

  Status let_go() override {
    if (devices_.empty()) return {};
    std::vector<JournalDevice> ours;
    for (const JournalDevice& device : devices_) {
      ZQ_TRY(const bool other, is_of_another_gate(device.uplink));
      if (!other) ours.push_back(device);
    }
    ZQ_TRY(const auto removed, remove_gate(socket_, ours));
    ZQ_RETURN_IF_ERROR(remove_journal(state_dir_));
    devices_.clear();
    return {};
  }

 private:
  // Compares program ids, because an agent that started at the same time uses the same filter name.
  Result<bool> is_of_another_gate(const Uplink& uplink) {
    bool is_other = false;
    for (const Hook& hook : hooks_of({uplink})) {
      ZQ_TRY(const auto filters, list_filters(socket_, hook));
      const TcObject* const filter = find_filter(filters, kGateFilter);
      if (filter == nullptr) continue;
      ZQ_TRY(const std::uint32_t program, program_id(object_.program_fd(hook.direction)));
      if (as_bpf_filter(*filter)->program_id == program) return false;
      is_other = true;
    }
    return is_other;
  }

  const GateObject& object_;
  NetlinkSocket socket_;
  std::string state_dir_;
  std::vector<JournalDevice> devices_;  // as in the on-disk cleanup journal; empty = detached
};

}  // namespace

Result<std::unique_ptr<Hold>> hold_by_clsact(const GateObject& object, const std::vector<Uplink>& uplinks,
                                             const std::string& state_dir) {
  ZQ_TRY(auto socket, NetlinkSocket::open());
  auto hold = std::make_unique<ClsactHold>(object, std::move(socket), state_dir);
  if (auto attached = hold->add(uplinks); !attached) {
    Error error = std::move(attached).error();
    if (auto removed = hold->let_go(); !removed) {
      error.message += "; the cleanup also failed: " + removed.error().message;
    }
    return std::unexpected<Error>(std::move(error));
  }
  return hold;
}

Status check_no_gate(const std::vector<Uplink>& uplinks) {
  ZQ_TRY(auto socket, NetlinkSocket::open());
  for (const Hook& hook : hooks_of(uplinks)) {
    ZQ_TRY(const auto filters, list_filters(socket, hook));
    ZQ_TRY(const auto programs, tcx_programs(hook.uplink.index, hook.direction));
    const bool gated =
        std::ranges::any_of(programs, [](std::uint32_t id) { return program_name(id).starts_with(kGatePrograms); });
    if (!gated && find_filter(filters, kGateFilter) == nullptr) continue;
    return fail(ErrorCode::kRefused,
                "{} has a packet filter already: another zonequake agent runs in this network namespace, or one "
                "with a different state directory was killed; stop it, or start an agent once with that "
                "directory to clean up",
                to_string(hook));
  }
  return {};
}

}  // namespace zq
