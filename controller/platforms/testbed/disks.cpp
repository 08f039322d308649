#include "controller/platforms/testbed/disks.h"

#include <sys/mount.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>

#include "agent/base/text.h"
#include "agent/os/disk.h"
#include "agent/os/file.h"
#include "controller/platforms/testbed/recipe.h"
#include "controller/site/cgroups.h"
#include "experiments/format/refusal.h"

namespace zq::testbed {

RunSetup disk_setup() {
  if (!Disk::is_supported()) return {};
  const std::string expiry = read_file("/proc/sys/vm/dirty_expire_centisecs").value_or("unknown");
  return {SetupPart{SetupKind::kDisk, "file_system", std::string(Disk::kFileSystem)},
          SetupPart{SetupKind::kDisk, "vm.dirty_expire_centisecs", std::string(trim(expiry))}};
}

bool has_disks(const RunSetup& setup) { return std::ranges::count(setup, SetupKind::kDisk, &SetupPart::kind) > 0; }

Status check_recipe_disks(const Experiment& experiment, const Cluster& cluster) {
  if (!cluster.has_recipe()) return {};
  for (const Phase& phase : experiment.phases) {
    for (const Fault& fault : phase.faults) {
      if (!facts_of(fault.verb).on_disk) continue;
      ZQ_TRY(const Recipe recipe, load_recipe(cluster.testbed->recipe, cluster.testbed->parameters));
      if (recipe.has_disk) return {};
      return fail(RefusalCode::kFaultNotEnforceable, "cannot inject {}: the recipe has no disks; add disk = true to it",
                  facts_of(fault.verb).name);
    }
  }
  return {};
}

Result<off_t> size_of_each_disk(std::uintmax_t free_bytes, std::size_t disks) {
  constexpr std::uintmax_t kLeastMebibytes = 512;
  const std::uintmax_t mebibytes = (free_bytes >> 20U) * 9 / 10 / std::max<std::size_t>(disks, 1);
  if (mebibytes >= kLeastMebibytes)
    return static_cast<off_t>(std::min<std::uintmax_t>(mebibytes << 20U, Disk::kLargest));
  return fail(ErrorCode::kRefused,
              "cannot create {} of {} MiB: {} has only {} MiB free; make room, or set disk = false in the recipe",
              plural(disks, "disk"), kLeastMebibytes, kDataRoot, free_bytes >> 20U);
}

Status create_disks(const Cluster& cluster) {
  const Layout layout{cluster.testbed_name()};
  const std::string folder = layout.data_dir();
  std::error_code error;
  const std::uintmax_t free_bytes = std::filesystem::space(folder, error).available;
  if (error) return fail_errno(error.value(), "cannot read the free space of " + folder);
  ZQ_TRY(const off_t bytes, size_of_each_disk(free_bytes, cluster.nodes.size()));
  // The agents have slave mount namespaces, and see the new mounts after a power failure only below a shared mount.
  // Making it private first keeps them out of the machine's other namespaces.
  for (const auto flag : {MS_BIND, MS_PRIVATE, MS_SHARED}) {
    if (::mount(folder.c_str(), folder.c_str(), nullptr, static_cast<unsigned long>(flag), nullptr) != 0)
      return fail_errno(errno, "cannot make a shared mount of " + folder);
  }
  for (const Node& node : cluster.nodes) {
    const Status made = Disk(layout.node_data_dir(node.name)).create(bytes);
    if (!made) return fail(made.error().code, "{}; a recipe with disk = false needs no disks", made.error().message);
  }
  return {};
}

Status sync_disks(const Layout& layout) {
  for (const Disk& disk : Disk::all_in(layout.data_dir())) ZQ_RETURN_IF_ERROR(disk.sync());
  return {};
}

Status release_disks(const Layout& layout) {
  const std::vector<Disk> disks = Disk::all_in(layout.data_dir());
  if (disks.empty()) return {};
  // A living agent could begin a stall during the unmount. The later steps repeat these two, and report their errors.
  for (const Disk& disk : disks) (void)disk.thaw();
  (void)kill_cgroups({layout.agents_cgroup()}, std::chrono::seconds(5));
  Status first;
  for (const Disk& disk : disks) {
    const Status unmounted = disk.unmount();
    if (first) first = unmounted;
  }
  return first;
}

}  // namespace zq::testbed
