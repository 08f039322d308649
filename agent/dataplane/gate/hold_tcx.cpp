#include "agent/dataplane/gate/hold_tcx.h"

#include <spdlog/spdlog.h>

#include <algorithm>

#include "agent/dataplane/netlink/tcx.h"

namespace zq {
namespace {

// A BPF program that gets in front of the gate this often does so automatically, so the gate stops moving back to the
// front.
constexpr unsigned kMaxOvertakes = 20;

class TcxHold : public Hold {
 public:
  explicit TcxHold(const GateObject& object) : object_(object) {}
  ~TcxHold() override { (void)TcxHold::let_go(); }

  // Returns false if this kernel has no tcx.
  Result<bool> attach(const std::vector<Uplink>& uplinks) {
    for (const Hook& hook : hooks_of(uplinks)) {
      const int program = object_.program_fd(hook.direction);
      ZQ_TRY(auto link, attach_by_tcx(hook, program));
      if (!link) return false;
      ZQ_TRY(const std::uint32_t id, program_id(program));
      places_.push_back({hook, std::move(*link), id});
    }
    return true;
  }

  Status add(const std::vector<Uplink>& uplinks) override {
    ZQ_TRY(const bool possible, attach(uplinks));
    return possible ? Status{} : fail(ErrorCode::kInternal, "the kernel now rejects tcx hooks");
  }

  Result<std::vector<std::string>> violations() override {
    std::vector<std::string> found;
    for (Place& place : places_) {
      const Hook& hook = place.hook;
      ZQ_TRY(const auto programs, tcx_programs(hook.uplink.index, hook.direction));
      const auto ours = std::ranges::find(programs, place.program);
      if (ours == programs.end()) {
        if (has_gone(hook.uplink)) continue;
        found.push_back(to_string(hook) + ": the gate's program is gone");
      } else if (ours != programs.begin()) {
        const std::string first = "tcx " + describe_program(programs.front());
        if (++place.overtakes > kMaxOvertakes) {
          found.push_back(fmt::format("{}: {} repeatedly moves in front of the packet filter", to_string(hook), first));
          continue;
        }
        ZQ_RETURN_IF_ERROR(overtake(place));
        spdlog::warn("{}: {} got in front of the packet filter; moved the filter back to the front", to_string(hook),
                     first);
      }
    }
    return found;
  }

  // Program IDs are unique across network namespaces, so the test fails in a wrong one.
  [[nodiscard]] bool is_surely_intact() const override {
    return std::ranges::all_of(places_, [](const Place& place) {
      const auto programs = tcx_programs(place.hook.uplink.index, place.hook.direction);
      return programs && !programs->empty() && programs->front() == place.program;
    });
  }

  Status let_go() override {
    Status status;
    for (const Place& place : std::exchange(places_, {})) {
      if (Status detached = detach_tcx(place.link); !detached) status = std::move(detached);
    }
    return status;
  }

 private:
  struct Place {
    Hook hook;
    UniqueFd link;
    std::uint32_t program = 0;
    unsigned overtakes = 0;
  };

  // Attaches a new link before detaching the old one, so a packet may pass the gate twice but never bypasses it.
  Status overtake(Place& place) const {
    ZQ_TRY(const UniqueFd program, object_.make_front(place.hook.direction));
    ZQ_TRY(const std::uint32_t id, program_id(program.get()));
    ZQ_TRY(auto link, attach_by_tcx(place.hook, program.get()));
    if (!link) return fail(ErrorCode::kInternal, "the kernel now rejects tcx hooks");
    place.program = id;
    return detach_tcx(std::exchange(place.link, std::move(*link)));
  }

  const GateObject& object_;
  std::vector<Place> places_;
};

}  // namespace

Result<std::unique_ptr<Hold>> hold_by_tcx(const GateObject& object, const std::vector<Uplink>& uplinks) {
  auto hold = std::make_unique<TcxHold>(object);
  ZQ_TRY(const bool possible, hold->attach(uplinks));
  if (!possible) hold.reset();
  return hold;
}

}  // namespace zq
