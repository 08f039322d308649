#include "agent/dataplane/netlink/tcx.h"

#include <bpf/bpf.h>
#include <linux/bpf.h>
#include <sys/syscall.h>

#include <array>
#include <cerrno>

#include "agent/os/netns.h"

namespace zq {
namespace {

// Constants of Linux 6.6. The headers and libbpf of Debian 12 do not support tcx.
constexpr std::uint32_t kTcxIngress = 46;
constexpr std::uint32_t kTcxEgress = 47;
constexpr std::uint32_t kBefore = 1U << 3;  // BPF_F_BEFORE; without a target it means first
constexpr std::uint32_t kMaxPrograms = 64;  // the kernel's own limit per hook

std::uint32_t attach_type(Direction direction) { return direction == Direction::kEgress ? kTcxEgress : kTcxIngress; }

long call_bpf(int command, bpf_attr& attributes) { return ::syscall(SYS_bpf, command, &attributes, sizeof attributes); }

// Lists the programs on a hook. Returns 0 or an errno, which is EINVAL on a kernel without tcx.
int query(unsigned index, Direction direction, std::vector<std::uint32_t>& programs) {
  std::array<std::uint32_t, kMaxPrograms> ids{};
  bpf_attr attributes{};
  attributes.query.target_fd = index;  // named target_ifindex in newer headers
  attributes.query.attach_type = attach_type(direction);
  attributes.query.prog_ids = reinterpret_cast<std::uintptr_t>(ids.data());
  attributes.query.prog_cnt = kMaxPrograms;
  if (call_bpf(BPF_PROG_QUERY, attributes) != 0) return errno;
  programs.assign(ids.begin(), ids.begin() + std::min(attributes.query.prog_cnt, kMaxPrograms));
  return 0;
}

}  // namespace

bool has_tcx() {
  std::vector<std::uint32_t> programs;
  return query(kLoopbackIndex, Direction::kEgress, programs) != EINVAL;
}

Result<std::optional<UniqueFd>> attach_by_tcx(const Hook& hook, int program_fd) {
  bpf_attr attributes{};
  attributes.link_create.prog_fd = static_cast<std::uint32_t>(program_fd);
  attributes.link_create.target_fd = hook.uplink.index;
  attributes.link_create.attach_type = attach_type(hook.direction);
  attributes.link_create.flags = kBefore;
  const long fd = call_bpf(BPF_LINK_CREATE, attributes);
  if (fd >= 0) return std::optional(UniqueFd(static_cast<int>(fd)));
  const int error = errno;
  if (error == EINVAL && !has_tcx()) return std::optional<UniqueFd>();
  return fail_errno(error, "cannot attach a BPF program to " + to_string(hook));
}

Status detach_tcx(const UniqueFd& link) {
  if (bpf_link_detach(link.get()) != 0) return fail_errno(errno, "cannot detach a BPF program");
  return {};
}

bool is_attached(const UniqueFd& link) {
  bpf_link_info info{};
  std::uint32_t size = sizeof info;
  // The index is 0 if the device is gone. xdp.ifindex has the same offset as tcx.ifindex in newer headers.
  return bpf_obj_get_info_by_fd(link.get(), &info, &size) == 0 && info.xdp.ifindex != 0;
}

Result<std::vector<std::uint32_t>> tcx_programs(unsigned index, Direction direction) {
  std::vector<std::uint32_t> programs;
  const int error = query(index, direction, programs);
  // ENOENT: nothing attached. ENODEV: the device is gone, which is reported elsewhere.
  if (error == 0 || error == EINVAL || error == ENOENT || error == ENODEV) return programs;
  return fail_errno(error, fmt::format("cannot list the tcx programs on device {}", index));
}

std::string program_name(std::uint32_t id) {
  const UniqueFd fd(bpf_prog_get_fd_by_id(id));
  bpf_prog_info info{};
  std::uint32_t size = sizeof info;
  if (!fd || bpf_obj_get_info_by_fd(fd.get(), &info, &size) != 0) return {};
  return info.name;
}

std::string describe_program(std::uint32_t id) {
  const std::string name = program_name(id);
  return name.empty() ? fmt::format("program {}", id) : fmt::format("program {} '{}'", id, name);
}

}  // namespace zq
