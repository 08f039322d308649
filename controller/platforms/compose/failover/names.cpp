#include "controller/platforms/compose/failover/names.h"

#include <bpf/libbpf.h>

#include <cerrno>
#include <cstring>
#include <memory>

#include "agent/os/netns.h"
#include "controller/platforms/compose/failover/failover_shared.h"
#include "controller/platforms/compose/sandbox/bpf_maps.h"
#include "experiments/format/experiment/failover.h"
#include "zq_names.skel.h"

namespace zq::compose {
namespace {

constexpr std::string_view kEditingProgram = "zq_edit_names";

// Where the program is in each network.
struct LoopbackFilter {
  bpf_tc_hook hook{};  // NOLINT(bugprone-invalid-enum-default-initialization): the constructor sets it
  bpf_tc_opts options{};

  LoopbackFilter() {
    // libbpf requires even the padding to be zero.
    std::memset(&hook, 0, sizeof hook);
    std::memset(&options, 0, sizeof options);
    hook.sz = sizeof hook;
    hook.ifindex = kLoopbackIndex;
    hook.attach_point = BPF_TC_EGRESS;
    options.sz = sizeof options;
    options.handle = options.priority = 1;
  }
};

Status attach_to_loopback(int program) {
  LoopbackFilter filter;
  filter.options.prog_fd = program;
  int error = bpf_tc_hook_create(&filter.hook);
  if (error == 0) error = bpf_tc_attach(&filter.hook, &filter.options);
  if (error == 0) return {};
  return fail_errno(-error, "cannot attach a filter to a container's loopback device");
}

}  // namespace

Status ContainerNames::attach(const std::vector<std::string>& networks, const std::vector<IpAddress>& addresses) {
  const std::unique_ptr<zq_names, FreedBy<zq_names__destroy>> object(zq_names__open());
  if (object) object->rodata->ttl_seconds = kNameTtl.count();
  if (!object || zq_names__load(object.get()) != 0) return fail_errno(errno, "cannot load the filter for DNS answers");
  const int program = bpf_program__fd(object->progs.zq_edit_names);
  ContainerNames names;
  names.targets_ = std::move(maps_of_program(program, kEditingProgram)["targets"]);
  for (const IpAddress& address : addresses) ZQ_RETURN_IF_ERROR(names.lead(address, address));
  for (const std::string& path : networks) {
    ZQ_TRY(const UniqueFd network, open_netns(path));
    ZQ_RETURN_IF_ERROR(in_netns(network.get(), [program] { return attach_to_loopback(program); }));
  }
  return {};
}

Result<ContainerNames> ContainerNames::open(const std::string& network) {
  ZQ_TRY(const UniqueFd opened, open_netns(network));
  ContainerNames names;
  ZQ_RETURN_IF_ERROR(in_netns(opened.get(), [&names]() -> Status {
    LoopbackFilter filter;
    if (bpf_tc_query(&filter.hook, &filter.options) != 0) return {};
    const UniqueFd program(bpf_prog_get_fd_by_id(filter.options.prog_id));
    names.targets_ = std::move(maps_of_program(program.get(), kEditingProgram)["targets"]);
    return {};
  }));
  if (names.targets_) return names;
  return fail(ErrorCode::kNotFound, "the copy has no filter for DNS answers, which needs cls_bpf in the kernel");
}

Status ContainerNames::lead(const IpAddress& own, const IpAddress& target) const {
  const zq_firewall_address key = address_for_map(own);
  const zq_name_target value{address_for_map(target), 0};
  if (bpf_map_update_elem(targets_.get(), &key, &value, BPF_ANY) == 0) return {};
  return fail_errno(errno, "cannot change the answers for " + own.to_string());
}

std::uint64_t ContainerNames::answers(const IpAddress& own) const {
  return find_in_map<zq_name_target>(targets_.get(), address_for_map(own)).value_or(zq_name_target{}).answers;
}

}  // namespace zq::compose
