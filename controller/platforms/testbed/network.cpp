#include "controller/platforms/testbed/network.h"

#include <fcntl.h>
#include <net/if.h>
#include <sched.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <future>
#include <set>

#include "agent/os/file.h"
#include "agent/os/netns.h"
#include "agent/os/unique_fd.h"
#include "controller/platforms/testbed/netlink.h"
#include "controller/site/files.h"

namespace zq::testbed {
namespace {

constexpr const char* kNetnsDir = "/run/netns";
// This file exists if a testbed made /run/netns a mount point.
constexpr const char* kNetnsMarker = "/run/zonequake/netns-mount";
constexpr const char* kBridge = "br0";
constexpr const char* kBridgeUplink = "core";
constexpr const char* kNodeDevice = "eth0";

using Sysctls = std::vector<std::pair<std::string, std::string>>;

// Serialises mounting and unmounting of /run/netns. Otherwise two starting testbeds could both mount it, or one that
// stops could unmount it under one that starts. Hold the lock until the mount contains a namespace, or is removed.
Result<UniqueFd> lock_netns_directory() {
  // Lock /run, because /run/netns may not exist and cannot be unmounted while it is open.
  UniqueFd lock(::open("/run", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!lock || ::flock(lock.get(), LOCK_EX) != 0) return fail_errno(errno, "locking /run");
  return lock;
}

// Makes /run/netns a shared mount. Otherwise every new mount namespace would keep a private copy of its mounts, and so
// keep deleted network namespaces alive.
Status prepare_netns_directory() {
  ZQ_RETURN_IF_ERROR(make_directories(kNetnsDir));
  if (::mount("", kNetnsDir, "none", MS_SHARED | MS_REC, nullptr) == 0) return {};
  if (errno != EINVAL) return fail_errno(errno, fmt::format("sharing {}", kNetnsDir));
  // Write in place, because a temporary file would be left behind if the process died now.
  std::ofstream(kNetnsMarker).close();
  if (::mount(kNetnsDir, kNetnsDir, "none", MS_BIND | MS_REC, nullptr) != 0) {
    return fail_errno(errno, fmt::format("bind-mounting {}", kNetnsDir));
  }
  if (::mount("", kNetnsDir, "none", MS_SHARED | MS_REC, nullptr) != 0) {
    return fail_errno(errno, fmt::format("sharing {}", kNetnsDir));
  }
  return {};
}

std::string sysctl_path(std::string name) {
  std::ranges::replace(name, '.', '/');
  return "/proc/sys/" + name;
}

// Sets a sysctl such as "net.ipv4.ip_forward" in the calling thread's namespace. Returns false if it does not exist.
Result<bool> set_sysctl(const std::string& name, const std::string& value) {
  const UniqueFd fd(::open(sysctl_path(name).c_str(), O_WRONLY | O_CLOEXEC));
  if (!fd && errno == ENOENT) return false;
  if (!fd || ::write(fd.get(), value.data(), value.size()) < 0) {
    return fail_errno(errno, fmt::format("setting {} to {}", name, value));
  }
  return true;
}

Status in_named(const std::string& name, const std::function<Status(Netlink&)>& work) {
  ZQ_TRY(const UniqueFd netns, open_netns(name));
  const auto with_netlink = [&]() -> Status {
    ZQ_TRY(Netlink netlink, Netlink::connect());
    return work(netlink);
  };
  return in_netns(netns.get(), with_netlink).transform_error([&](Error error) {
    return std::move(error).with_context(name);
  });
}

// Creates a named network namespace, applies the sysctls and brings its loopback interface up.
Status create_netns(const std::string& name, const Sysctls& sysctls, std::set<std::string>& missing) {
  const std::string path = std::string(kNetnsDir) + "/" + name;
  const UniqueFd file(::open(path.c_str(), O_RDONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0444));
  if (!file) return fail_errno(errno, fmt::format("creating {}", path));
  std::future<Status> made = std::async(std::launch::async, [&]() -> Status {
    if (::unshare(CLONE_NEWNET) != 0 ||
        ::mount("/proc/thread-self/ns/net", path.c_str(), "none", MS_BIND, nullptr) != 0) {
      return fail_errno(errno, fmt::format("creating the network namespace {}", name));
    }
    return {};
  });
  ZQ_RETURN_IF_ERROR(made.get());
  return in_named(name, [&](Netlink& netlink) -> Status {
    for (const auto& [key, value] : sysctls) {
      ZQ_TRY(const bool known, set_sysctl(key, value));
      if (!known) missing.insert(key);
    }
    return netlink.set_up("lo");
  });
}

// Adds sysctls that disable IPv6 autoconfiguration. Apply them before creating devices, which inherit the defaults.
Sysctls with_ipv6_quiet(const Sysctls& more) {
  Sysctls all{{"net.ipv6.conf.default.accept_dad", "0"},
              {"net.ipv6.conf.default.dad_transmits", "0"},
              {"net.ipv6.conf.default.accept_ra", "0"},
              {"net.ipv6.conf.default.router_solicitations", "0"}};
  all.insert(all.end(), more.begin(), more.end());
  return all;
}

class NetworkBuilder {
 public:
  NetworkBuilder(const Layout& layout, const std::vector<ZoneAddresses>& zones, const Sysctls& node_sysctls)
      : layout_(layout), zones_(zones), node_sysctls_(with_ipv6_quiet(node_sysctls)) {}

  Status core() {
    const Sysctls sysctls = with_ipv6_quiet({{"net.ipv4.ip_forward", "1"}, {"net.ipv6.conf.all.forwarding", "1"}});
    return create_netns(layout_.core_netns(), sysctls, missing_);
  }

  Status zone(const ZoneAddresses& zone, std::size_t index) {
    const std::string netns = layout_.zone_netns(zone.zone);
    // The bridge only forwards frames, so it needs no IPv6 addresses, neighbour discovery or firewall.
    const Sysctls sysctls{{"net.ipv6.conf.default.disable_ipv6", "1"},
                          {"net.bridge.bridge-nf-call-iptables", "0"},
                          {"net.bridge.bridge-nf-call-ip6tables", "0"}};
    ZQ_RETURN_IF_ERROR(create_netns(netns, sysctls, missing_));
    ZQ_TRY(const UniqueFd zone_fd, open_netns(netns));
    const auto add_gateway = [&](Netlink& netlink) -> Status {
      const std::string device = core_device(index);
      ZQ_RETURN_IF_ERROR(netlink.add_veth(device, kBridgeUplink, zone_fd.get()));
      ZQ_RETURN_IF_ERROR(netlink.set_up(device));
      for (const Subnet& subnet : zone.subnets) {
        ZQ_RETURN_IF_ERROR(netlink.add_address(device, subnet.gateway, subnet_length(subnet.gateway)));
      }
      return {};
    };
    ZQ_RETURN_IF_ERROR(in_named(layout_.core_netns(), add_gateway));
    const auto add_bridge = [](Netlink& netlink) -> Status {
      ZQ_RETURN_IF_ERROR(netlink.add_bridge(kBridge));
      ZQ_RETURN_IF_ERROR(netlink.set_up(kBridge));
      return netlink.set_up(kBridgeUplink, kBridge);
    };
    ZQ_RETURN_IF_ERROR(in_named(netns, add_bridge));
    for (std::size_t i = 0; i < zone.nodes.size(); ++i) ZQ_RETURN_IF_ERROR(node(zone, i));
    return {};
  }

  [[nodiscard]] const std::set<std::string>& missing() const { return missing_; }

 private:
  Status node(const ZoneAddresses& zone, std::size_t index) {
    const NodeAddresses& node = zone.nodes[index];
    const std::string netns = layout_.node_netns(node.node);
    ZQ_RETURN_IF_ERROR(create_netns(netns, node_sysctls_, missing_));
    ZQ_TRY(const UniqueFd node_fd, open_netns(netns));
    const auto connect = [&](Netlink& netlink) -> Status {
      const std::string device = fmt::format("n{}", index + 1);
      ZQ_RETURN_IF_ERROR(netlink.add_veth(device, kNodeDevice, node_fd.get()));
      return netlink.set_up(device, kBridge);
    };
    ZQ_RETURN_IF_ERROR(in_named(layout_.zone_netns(zone.zone), connect));
    return in_named(netns, [&](Netlink& netlink) -> Status {
      ZQ_RETURN_IF_ERROR(netlink.set_up(kNodeDevice));
      for (const IpAddress& address : node.addresses) {
        ZQ_RETURN_IF_ERROR(netlink.add_address(kNodeDevice, address, subnet_length(address)));
      }
      for (const Subnet& subnet : zone.subnets) {
        const bool v4 = subnet.address.is_v4();
        if (std::ranges::count(node.addresses, v4, &IpAddress::is_v4) == 0) continue;
        ZQ_RETURN_IF_ERROR(add_routes(netlink, subnet));
      }
      return {};
    });
  }

  // The first network gets the default route. Other networks get routes only to their own subnets, so the kernel picks
  // the node's address in that network as the source.
  Status add_routes(Netlink& netlink, const Subnet& own) {
    const bool v4 = own.address.is_v4();
    if (own.network <= 1) {
      const IpAddress any = v4 ? IpAddress::from_v4(0) : IpAddress();
      return netlink.add_route(kNodeDevice, any, 0, own.gateway);
    }
    for (const ZoneAddresses& other : zones_) {
      const Subnet* there = other.subnet(own.network, v4);
      if (there == nullptr || there->address == own.address) continue;
      ZQ_RETURN_IF_ERROR(netlink.add_route(kNodeDevice, there->address, subnet_length(there->address), own.gateway));
    }
    return {};
  }

  const Layout& layout_;
  const std::vector<ZoneAddresses>& zones_;
  const Sysctls node_sysctls_;
  std::set<std::string> missing_;
};

}  // namespace

std::vector<std::string> netns_names(const Layout& layout, const std::vector<ZoneAddresses>& zones) {
  std::vector<std::string> names{layout.core_netns()};
  for (const ZoneAddresses& zone : zones) {
    names.push_back(layout.zone_netns(zone.zone));
    for (const NodeAddresses& node : zone.nodes) names.push_back(layout.node_netns(node.node));
  }
  return names;
}

std::string core_device(std::size_t zone) { return fmt::format("z{}", zone + 1); }

bool netns_exists(const std::string& name) { return path_exists(std::string(kNetnsDir) + "/" + name); }

bool sysctl_exists(const std::string& name) { return path_exists(sysctl_path(name)); }

Status build_network(const Layout& layout, const std::vector<ZoneAddresses>& zones,
                     const std::map<std::string, std::string>& node_sysctls,
                     const std::function<void(const std::string&)>& progress) {
  NetworkBuilder builder(layout, zones, Sysctls(node_sysctls.begin(), node_sysctls.end()));
  {
    ZQ_TRY(const UniqueFd lock, lock_netns_directory());
    ZQ_RETURN_IF_ERROR(prepare_netns_directory());
    ZQ_RETURN_IF_ERROR(builder.core());
  }
  for (std::size_t i = 0; i < zones.size(); ++i) ZQ_RETURN_IF_ERROR(builder.zone(zones[i], i));
  for (const auto& [name, value] : node_sysctls) {
    if (progress && builder.missing().contains(name)) {
      progress(fmt::format("this kernel has no {}; the nodes run without it", name));
    }
  }
  return {};
}

Status name_netns(const std::string& name, int pid) {
  ZQ_TRY(const UniqueFd lock, lock_netns_directory());
  ZQ_RETURN_IF_ERROR(prepare_netns_directory());
  const std::string path = std::string(kNetnsDir) + "/" + name;
  ZQ_RETURN_IF_ERROR(open_file(path, O_RDONLY | O_CREAT | O_EXCL));
  if (::mount(fmt::format("/proc/{}/ns/net", pid).c_str(), path.c_str(), "none", MS_BIND, nullptr) == 0) return {};
  return fail_errno(errno, "mounting " + path);
}

Status send_single_packets(const std::string& netns) {
  return in_named(netns, [](Netlink& netlink) -> Status {
    const std::unique_ptr<struct if_nameindex, FreedBy<if_freenameindex>> devices(::if_nameindex());
    if (!devices) return fail_errno(errno, "listing the network devices");
    for (const struct if_nameindex* device = devices.get(); device->if_index != 0; ++device) {
      if (std::string_view(device->if_name) != "lo") ZQ_RETURN_IF_ERROR(netlink.send_single_packets(device->if_name));
    }
    // A socket reads the limit whenever it looks its route up.
    for (const char* const flush : {"net.ipv4.route.flush", "net.ipv6.route.flush"})
      ZQ_RETURN_IF_ERROR(set_sysctl(flush, "0"));
    return {};
  });
}

Status remove_netns(const std::string& name) {
  const std::string path = std::string(kNetnsDir) + "/" + name;
  // EINVAL: the network namespace's file was created, but the namespace was not yet mounted on it.
  if (::umount2(path.c_str(), MNT_DETACH) != 0 && errno != ENOENT && errno != EINVAL) {
    return fail_errno(errno, fmt::format("unmounting {}", path));
  }
  if (::unlink(path.c_str()) != 0 && errno != ENOENT) {
    return fail_errno(errno, fmt::format("removing {}", path));
  }
  return {};
}

void release_netns_directory() {
  const auto lock = lock_netns_directory();
  if (!lock || !path_exists(kNetnsMarker)) return;
  std::error_code ignored;
  if (path_exists(kNetnsDir)) {
    if (!std::filesystem::is_empty(kNetnsDir, ignored)) return;
    // The kernel refuses to unmount while another program has a namespace mounted there.
    if (::umount2(kNetnsDir, 0) != 0 && errno != EINVAL) return;
  }
  ::unlink(kNetnsMarker);
}

}  // namespace zq::testbed
