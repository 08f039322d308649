#include "agent/session/describe.h"

#include <sys/utsname.h>

#include <algorithm>
#include <atomic>
#include <cerrno>

#include "agent/api/address_codec.h"
#include "agent/api/address_map_codec.h"
#include "agent/base/capability.h"
#include "agent/base/mutex.h"
#include "agent/base/time.h"
#include "agent/dataplane/gate/capability_report.h"
#include "agent/dataplane/gate/container_ports.h"
#include "agent/dataplane/gate/dump.h"
#include "agent/dataplane/gate/hooks.h"
#include "agent/dataplane/gate/uplink.h"
#include "agent/dataplane/netlink/conntrack.h"
#include "agent/os/cgroup.h"
#include "agent/os/names.h"
#include "agent/os/proc.h"
#include "agent/processes/listening_service.h"
#include "agent/processes/pods.h"
#include "agent/processes/units.h"
#include "agent/query/client_process.h"
#include "agent/session/inventory.h"
#include "agent/session/neighbours.h"
#include "agent/session/replies.h"

namespace zq {
namespace {

constexpr Nanos kTryAgainAfter = std::chrono::seconds(10);
constexpr int kMostUnitQueries = 64;  // for one request, which even an observer may send

// `tried` describes the capability or why it is missing. `loss` is the consequence if it is missing.
Capability capability_of(const char* name, const Result<std::string>& tried, std::string_view loss) {
  if (tried) return {name, true, *tried};
  return {name, false, fmt::format("{}: {}", tried.error().message, loss)};
}

struct Abilities {
  std::vector<Capability> capabilities;  // every name of agent/base/capability.h, in its order
  std::vector<std::string> missing;      // kernel features that the packet filter lacks
};

Abilities try_all(const std::string& load_program) {
  // Most nodes lack some capability for good, such as systemd. That is no reason to create test devices again.
  static std::vector<Capability> of_kernel;  // guarded by the mutex of abilities()
  if (of_kernel.empty() || !std::ranges::all_of(of_kernel, &Capability::present)) of_kernel = capability_report();
  Abilities tried{of_kernel, missing_capabilities()};
  std::vector<Capability>& all = tried.capabilities;
  all.push_back(
      capability_of(capability::kLoadProgram, try_load_program(load_program).transform([&] {
        return load_program + ": service, write, launch and bulk clients";
      }),
                    "this node cannot run clients (requests, test writes, task launches or bulk TCP traffic)"));
  all.push_back(capability_of(capability::kFreezer,
                              try_freezer().transform([] { return std::string("cgroup 2: processes can be paused"); }),
                              "processes of this node cannot be paused"));
  auto units = Units::connect();
  const auto version = units ? units->version() : std::unexpected(units.error());
  all.push_back(capability_of(capability::kSystemd, version.transform([](const std::string& number) {
    return fmt::format("systemd {}: units", number);
  }),
                              "process faults on this node can target cgroups, but not systemd units"));
  all.push_back(capability_of(capability::kPodNetwork, list_translated_connections().transform([](const auto&) {
    return std::string("network faults can select pods");
  }),
                              "network faults cannot select pods"));
  all.push_back(capability_of(capability::kPodProcesses, check_guardian_survives().and_then(try_freezer).transform([] {
    return std::string("pods can be killed, stopped and paused");
  }),
                              "pods cannot be killed, stopped or paused"));
  all.push_back(capability_of(capability::kHost,
                              check_on_host().transform([] { return std::string("the agent does not run in a pod"); }),
                              "it cannot act on the kubelet, the container runtime or the whole node"));
  return tried;
}

std::atomic<MonoTime> next_capability_test;

// Caches the result, as testing capabilities starts a program and creates devices. Retests only while one is missing:
// a kernel module or a package may have been added since.
Abilities abilities(const std::string& load_program) {
  static Mutex mutex;
  static Abilities known ZQ_GUARDED_BY(mutex);
  const MutexLock lock(mutex);
  const bool complete = std::ranges::all_of(known.capabilities, &Capability::present);
  if (known.capabilities.empty() || (!complete && mono_now() > next_capability_test.load())) {
    known = try_all(load_program);
    postpone_capability_tests();
  }
  return known;
}

// A VM has no network namespace here from which to read its addresses. If it is a peer, it responds to queries.
Status add_virtual_machines(const std::vector<Uplink>& uplinks, const std::vector<IpAddress>& peers,
                            Inventory& inventory) {
  ZQ_TRY(const auto nodes, find_container_nodes(uplinks, peers));
  for (const auto& [address, container_port] : nodes) {
    const bool known = std::ranges::any_of(inventory.containers, [&](const Container& container) {
      return std::ranges::count(container.addresses, address, &LocalAddress::address) > 0;
    });
    if (!known) inventory.containers.push_back({.netns = 0, .addresses = {{address, container_port.device}}});
  }
  std::ranges::sort(inventory.containers);
  return {};
}

}  // namespace

void postpone_capability_tests() { next_capability_test = mono_now() + kTryAgainAfter; }

Result<zonequake::DescribeReply> describe_node(const std::vector<IpAddress>& peers, const std::string& load_program,
                                               Nanos listen, const std::set<std::uint32_t>& exempt_ports) {
  zonequake::DescribeReply reply;
  utsname name{};
  if (::uname(&name) != 0) return fail_errno(errno, "uname");
  reply.set_version(ZQ_VERSION);
  reply.set_kernel(fmt::format("{} {}", name.sysname, name.release));
  reply.set_boot_id(current_boot_id().value_or(""));
  for (const IpAddress& server : own_name_servers()) reply.add_name_servers(server.to_string());
  const Abilities able = abilities(load_program);
  for (const auto& capability : able.capabilities) {
    zonequake::Capability& message = *reply.add_capabilities();
    message.set_name(capability.name);
    message.set_present(capability.present);
    message.set_text(capability.text);
  }
  reply.mutable_missing()->Add(able.missing.begin(), able.missing.end());
  std::vector<Uplink> uplinks;
  if (!peers.empty()) {
    ZQ_TRY(uplinks, resolve_uplinks(peers));
  }
  for (const auto& uplink : uplinks) *reply.add_uplinks() = to_wire(uplink);
  ZQ_TRY(const auto ahead, list_obstacles(uplinks));
  reply.mutable_ahead()->Add(ahead.begin(), ahead.end());
  ZQ_TRY(const auto xdp, list_xdp(uplinks));
  reply.mutable_xdp()->Add(xdp.begin(), xdp.end());
  ZQ_TRY(*reply.mutable_dump(), dump_network(uplinks));
  ZQ_TRY(const auto keeper, InventoryKeeper::open());
  ZQ_TRY(const auto local, keeper->poll());
  Inventory inventory = *local;
  ZQ_RETURN_IF_ERROR(add_virtual_machines(uplinks, peers, inventory));
  *reply.mutable_inventory() = to_wire(inventory);
  reply.mutable_inventory()->clear_revision();
  if (listen > Nanos{0}) {
    ZQ_TRY(const auto far_ends, listen_for_far_ends(uplinks, listen, exempt_ports));
    for (const IpAddress& address : far_ends) reply.add_talks_to(to_wire(address));
  }
  reply.set_mono_ns(to_ns(mono_now()));
  return reply;
}

void describe_units(const zonequake::DescribeRequest& request, zonequake::DescribeReply& reply) {
  if (request.units().empty() && request.socket().empty()) return;
  auto units = Units::connect();
  if (!units) return;
  if (!request.socket().empty()) reply.set_service(find_listening_service(*units, request.socket()));
  for (int i = 0; i < std::min(request.units_size(), kMostUnitQueries); ++i) {
    const std::string& name = request.units(i);
    const Result<bool> starts = units->starts_at_boot(name);
    if (!starts) continue;
    zonequake::UnitAtBoot& unit = *reply.add_units();
    unit.set_name(name);
    unit.set_starts(*starts);
  }
}

}  // namespace zq
