#include "agent/dataplane/gate/gate_object.h"

#include <arpa/inet.h>
#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <linux/pkt_cls.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <numeric>
#include <string>

#include "agent/dataplane/gate/kernel_address_map.h"
#include "agent/dataplane/gate/kernel_map.h"
#include "agent/dataplane/gate/skeleton.h"
#include "agent/dataplane/netlink/links.h"
#include "agent/dataplane/netlink/sockets.h"
#include "agent/os/proc.h"
#include "gate.skel.h"

namespace zq {
namespace {

constexpr std::uint32_t kMaxTransitZones = 1000;
// Spare map entries for the new ports of containers and VMs that restart while the gate is attached.
constexpr std::size_t kLaterUplinks = 1000;

static_assert(kMaxExemptions == ZQ_MAX_EXEMPTIONS);
static_assert(static_cast<int>(Direction::kEgress) == ZQ_EGRESS && static_cast<int>(Direction::kIngress) == ZQ_INGRESS);

zq_exemption to_kernel(const GateExemption& exemption) {
  zq_exemption result{};
  result.any_address = exemption.any_address ? 1 : 0;
  result.v4 = exemption.prefix.is_v4() ? 1 : 0;
  result.protocol = exemption.protocol;
  result.port = htons(exemption.port);
  result.address = to_kernel(exemption.prefix.address());
  const unsigned bits = exemption.prefix.mapped_length();
  for (unsigned i = 0; i < 4; ++i) {
    const unsigned of_word = bits <= i * 32 ? 0 : std::min(32U, bits - i * 32);
    result.mask.word[i] = of_word == 0 ? 0 : htonl(~0U << (32 - of_word));
  }
  return result;
}

// Returns a map size with spare room for hosts that are added while the gate is attached.
std::size_t with_room(std::size_t hosts) { return hosts + hosts / 4 + 1000; }

void set_size(bpf_map* map, std::size_t entries) {
  bpf_map__set_max_entries(map, static_cast<std::uint32_t>(std::max<std::size_t>(entries, 1)));
}

template <class Key>
Status fill_part(const bpf_map* map, const AddressMapPart<Key>& part) {
  return fill_map(bpf_map__fd(map), bpf_map__name(map), part.keys, part.places);
}

Status replace_pods(int map, const PodAddresses& before, const PodAddresses& after) {
  for (const auto& [address, sets] : before) {
    const zq_address key = to_kernel(address);
    if (!after.contains(address)) ZQ_RETURN_IF_ERROR(remove_from_map(map, "zq_pods", &key));
  }
  std::vector<zq_address> keys;
  std::vector<std::uint8_t> values;
  for (const auto& [address, sets] : after) {
    keys.push_back(to_kernel(address));
    values.push_back(sets);
  }
  return fill_map(map, "zq_pods", keys, values);
}

Status check_transit(const GateConfig& config) {
  const GateTransit& transit = config.transit;
  if (transit.zones > kMaxTransitZones || transit.groups.size() != std::size_t{transit.zones} * transit.zones) {
    return fail(ErrorCode::kInput,
                "invalid packet filter settings: {} groups for the pairs of {} zones; on a router, the filter needs "
                "one traffic group for each (source zone, destination zone), and supports at most {} zones",
                transit.groups.size(), transit.zones, kMaxTransitZones);
  }
  for (const std::uint32_t group : transit.groups) {
    if (group == kNoGroup || group < config.groups) continue;
    return fail(ErrorCode::kInput,
                "invalid packet filter settings: the traffic between two zones is assigned to group {}, but there are "
                "{} groups",
                group, config.groups);
  }
  return {};
}

Status fill_transit(const ::gate& skeleton, const GateTransit& transit) {
  std::vector<std::uint32_t> pairs(transit.groups.size());
  std::iota(pairs.begin(), pairs.end(), 0);
  return fill_map(bpf_map__fd(skeleton.maps.zq_transit), "zq_transit", pairs, transit.groups);
}

Status fill_tails(const ::gate& skeleton) {
  const std::vector<std::uint32_t> places = {ZQ_EGRESS, ZQ_INGRESS, ZQ_ENTER_SHAPER};
  const std::vector<int> programs = {bpf_program__fd(skeleton.progs.zq_gate_egress),
                                     bpf_program__fd(skeleton.progs.zq_gate_ingress),
                                     bpf_program__fd(skeleton.progs.zq_enter_shaper)};
  for (std::size_t i = 0; i < places.size(); ++i) {
    if (bpf_map_update_elem(bpf_map__fd(skeleton.maps.zq_tails), &places[i], &programs[i], BPF_ANY) != 0) {
      return fail_errno(errno, "cannot store the packet filter's BPF programs in its tail call map");
    }
  }
  return {};
}

Status set_role(const ::gate& skeleton, const Uplink& device, zq_role role) {
  return fill_map(bpf_map__fd(skeleton.maps.zq_roles), "zq_roles", std::vector{device.index},
                  std::vector<std::uint32_t>{role});
}

Status begin_counts(const ::gate& skeleton, const Uplink& device) {
  ZQ_TRY(const std::size_t cpus, possible_cpus());
  return fill_map(bpf_map__fd(skeleton.maps.zq_unattributed), "zq_unattributed", std::vector{device.index},
                  std::vector<zq_unattributed>(cpus));
}

// Sums the per-CPU counters.
UnattributedPackets sum_up(const std::vector<zq_unattributed>& values) {
  UnattributedPackets sum{};
  for (const zq_unattributed& value : values) {
    sum.unreadable_packets += value.unreadable_packets;
    sum.unreadable_protocol = std::max(sum.unreadable_protocol, value.unreadable_protocol);
    sum.group_packets += value.group_packets;
    sum.routable_group_packets += value.routable_group_packets;
    sum.undeclared_packets += value.undeclared_packets;
    sum.tunnelled_packets += value.tunnelled_packets;
    sum.hidden_packets += value.hidden_packets;
    sum.hidden_protocol = std::max(sum.hidden_protocol, value.hidden_protocol);
  }
  return sum;
}

std::vector<std::uint64_t> fingerprints_of(const zq_talk& talk, std::size_t direction) {
  const auto& slots = talk.fingerprints[direction];
  std::vector<std::uint64_t> fingerprints(std::begin(slots), std::end(slots));
  std::erase(fingerprints, std::uint64_t{0});
  return fingerprints;
}

// Returns the indexes of the uplinks that have no link-layer header.
Result<std::vector<unsigned>> list_bare(const std::vector<Uplink>& uplinks) {
  std::vector<unsigned> bare;
  if (uplinks.empty()) return bare;
  ZQ_TRY(auto socket, NetlinkSocket::open());
  ZQ_TRY(const auto links, list_links(socket));
  for (const Uplink& uplink : uplinks) {
    const Link* link = find_link(links, uplink.index);
    if (link != nullptr && link->framing == LinkFraming::kBare) bare.push_back(uplink.index);
  }
  return bare;
}

}  // namespace

void GateObject::Destroy::operator()(::gate* skeleton) const { gate__destroy(skeleton); }
GateObject::GateObject(::gate* skeleton) : skeleton_(skeleton) {}

Result<GateObject> GateObject::load(const GateConfig& config) {
  constexpr std::uint32_t kMaxGroups = ZQ_GROUP_MASK;
  if (config.groups == 0 || config.groups > kMaxGroups || config.own_group >= config.groups) {
    return fail(ErrorCode::kInput,
                "invalid packet filter settings: this node is in group {} of {} groups of nodes (numbered from 0; 1 to "
                "{} groups are allowed)",
                config.own_group, config.groups, kMaxGroups);
  }
  if (config.exempt.size() > kMaxExemptions) {
    return fail(
        ErrorCode::kInput,
        "{} exemptions (rules for traffic that faults do not affect), but the packet filter supports at most {}",
        config.exempt.size(), kMaxExemptions);
  }
  ZQ_RETURN_IF_ERROR(check_transit(config));
  ZQ_TRY(KernelAddressMap address_map,
         sort_address_map(config.address_map, config.transit.zones != 0 ? config.transit.zones : config.groups));
  ZQ_TRY(const std::vector<unsigned> bare, list_bare(config.uplinks));
  ZQ_TRY(const std::uint64_t netns, current_netns_inode());

  ZQ_TRY(::gate* const skeleton, open_skeleton());
  GateObject object(skeleton);
  skeleton->rodata->own_group = config.own_group;
  skeleton->rodata->first_external_group = config.external.first;
  skeleton->rodata->outside_group = config.external.outside;
  skeleton->rodata->forwarded_group = config.external.forwarded;
  skeleton->rodata->flow_seed = config.flow_seed;
  skeleton->rodata->transit_zones = config.transit.zones;
  skeleton->rodata->has_prefixes6 = address_map.prefixes6.keys.empty() ? 0 : 1;
  skeleton->rodata->exemptions = static_cast<std::uint32_t>(config.exempt.size());
  for (std::size_t i = 0; i < config.exempt.size(); ++i) {
    skeleton->rodata->exemption[i] = to_kernel(config.exempt[i]);
  }
  skeleton->rodata->has_container_ports = std::ranges::any_of(config.uplinks, &Uplink::is_container_port) ? 1 : 0;
  skeleton->rodata->knows_ipsec = knows_ipsec() ? 1 : 0;
  skeleton->rodata->knows_cgroups = knows_cgroups() ? 1 : 0;
  // tc_index survives a move between namespaces, so derive the stamp from this namespace's inode.
  skeleton->rodata->seen_here = static_cast<std::uint16_t>(ZQ_STAMP_SEEN | (netns & std::uint64_t{ZQ_CLASS_MASK}));
  const PortRange clients = client_ports();
  skeleton->rodata->first_client_port = clients.first;
  skeleton->rodata->last_client_port = clients.last;
  for (std::size_t i = 0; i < std::min<std::size_t>(bare.size(), ZQ_MAX_UPLINKS); ++i) {
    skeleton->rodata->bare_uplink[i] = bare[i];
  }
  const std::size_t nodes = AddressTree::nodes_for(address_map.v4);
  set_size(skeleton->maps.zq_addresses4, nodes);
  set_size(skeleton->maps.zq_hosts6, with_room(address_map.hosts6.keys.size()));
  set_size(skeleton->maps.zq_prefixes6, address_map.prefixes6.keys.size());
  set_size(skeleton->maps.zq_transit, config.transit.groups.size());
  set_size(skeleton->maps.zq_counters, std::size_t{config.groups} * ZQ_DIRECTIONS);
  set_size(skeleton->maps.zq_unattributed, config.uplinks.size() + kLaterUplinks);
  set_size(skeleton->maps.zq_roles, config.uplinks.size() + kLaterUplinks);
  ZQ_RETURN_IF_ERROR(load_skeleton(*skeleton));
  ZQ_TRY(object.addresses4_,
         AddressTree::fill(bpf_map__fd(skeleton->maps.zq_addresses4), nodes, std::move(address_map.v4)));
  ZQ_RETURN_IF_ERROR(fill_part(skeleton->maps.zq_hosts6, address_map.hosts6));
  ZQ_RETURN_IF_ERROR(fill_part(skeleton->maps.zq_prefixes6, address_map.prefixes6));
  ZQ_RETURN_IF_ERROR(fill_transit(*skeleton, config.transit));
  ZQ_RETURN_IF_ERROR(fill_tails(*skeleton));
  for (std::size_t i = 0; i < config.uplinks.size(); ++i) {
    ZQ_RETURN_IF_ERROR(object.add_uplink(config.uplinks[i], i));
  }
  object.groups_ = config.groups;
  return object;
}

Status GateObject::change_address_map(const AddressMapChange& change) {
  const auto refuse = [](const IpPrefix& prefix) {
    return fail(
        ErrorCode::kInput,
        "cannot change the address map: {} is not a host address, and only single addresses can change during a run",
        prefix.to_string());
  };
  for (const MappedPrefix& entry : change.put) {
    if (!entry.prefix.is_host()) return refuse(entry.prefix);
  }
  ZQ_TRY(const KernelAddressMap put, sort_address_map(change.put, groups_));
  const bpf_map* const hosts6 = skeleton_->maps.zq_hosts6;
  for (const IpPrefix& prefix : change.gone) {
    if (!prefix.is_host()) return refuse(prefix);
    const zq_address address = to_kernel(prefix.address());
    ZQ_RETURN_IF_ERROR(prefix.is_v4() ? addresses4_.remove(ntohl(address.word[3]))
                                      : remove_from_map(bpf_map__fd(hosts6), "zq_hosts6", &address));
  }
  for (const AddressTree::Entry& host : put.v4) ZQ_RETURN_IF_ERROR(addresses4_.put(host));
  ZQ_RETURN_IF_ERROR(fill_part(hosts6, put.hosts6));
  ZQ_RETURN_IF_ERROR(replace_pods(bpf_map__fd(skeleton_->maps.zq_pods), pods_, change.pods));
  pods_ = change.pods;
  return {};
}

Result<std::vector<IpAddress>> GateObject::late_pods() const {
  std::vector<IpAddress> late;
  if (pods_.empty()) return late;
  std::vector<zq_address> addresses(ZQ_MAX_SPARED);
  std::vector<std::uint8_t> spared(addresses.size());
  ZQ_TRY(const std::size_t count, read_map(bpf_map__fd(skeleton_->maps.zq_spared), "zq_spared", addresses.data(),
                                           spared.data(), addresses.size()));
  for (std::size_t i = 0; i < count; ++i) {
    const auto pod = pods_.find(from_kernel(addresses[i]));
    if (pod != pods_.end() && (pod->second == 0 || (pod->second & spared[i]) != 0)) late.push_back(pod->first);
  }
  return late;
}

Status GateObject::add_uplink(const Uplink& uplink, std::size_t slot) const {
  if (slot < ZQ_MAX_UPLINKS) skeleton_->bss->uplink_slot[slot] = uplink.index;
  if (uplink.from_outside) ZQ_RETURN_IF_ERROR(set_role(*skeleton_, uplink, ZQ_FROM_OUTSIDE));
  return begin_counts(*skeleton_, uplink);
}

Status GateObject::add_backstop(const Backstop& backstop) const {
  const zq_role role = backstop.is_loopback ? ZQ_LOOPBACK : backstop.is_probed ? ZQ_PROBED_BACKSTOP : ZQ_BACKSTOP;
  ZQ_RETURN_IF_ERROR(set_role(*skeleton_, backstop.tunnel, role));
  skeleton_->bss->has_backstops = 1;
  return begin_counts(*skeleton_, backstop.tunnel);
}

int GateObject::program_fd(Direction direction) const {
  return bpf_program__fd(direction == Direction::kEgress ? skeleton_->progs.zq_gate_egress
                                                         : skeleton_->progs.zq_gate_ingress);
}

Result<UniqueFd> GateObject::make_front(Direction direction) const {
  const bpf_insn code[] = {
      {BPF_LD | BPF_DW | BPF_IMM, BPF_REG_2, BPF_PSEUDO_MAP_FD, 0, tails_fd()},
      {},
      {BPF_ALU64 | BPF_MOV | BPF_K, BPF_REG_3, 0, 0, static_cast<int>(direction)},
      {BPF_JMP | BPF_CALL, 0, 0, 0, BPF_FUNC_tail_call},
      {BPF_ALU64 | BPF_MOV | BPF_K, BPF_REG_0, 0, 0, TC_ACT_UNSPEC},
      {BPF_JMP | BPF_EXIT, 0, 0, 0, 0},
  };
  const char* name = bpf_program__name(direction == Direction::kEgress ? skeleton_->progs.zq_gate_egress
                                                                       : skeleton_->progs.zq_gate_ingress);
  UniqueFd fd(bpf_prog_load(BPF_PROG_TYPE_SCHED_CLS, name, "Dual BSD/GPL", code, std::size(code), nullptr));
  if (!fd)
    return fail_errno(
        errno, "cannot load the helper BPF program that moves the packet filter back in front of other tcx programs");
  return fd;
}

int GateObject::tails_fd() const { return bpf_map__fd(skeleton_->maps.zq_tails); }

KernelSchedule::Maps GateObject::schedule_maps() const {
  return {.schedules_fd = bpf_map__fd(skeleton_->maps.zq_schedule),
          .evidences_fd = bpf_map__fd(skeleton_->maps.zq_evidences),
          .loss_models_fd = bpf_map__fd(skeleton_->maps.zq_loss_models),
          .scheduled = skeleton_->bss->scheduled};
}

int GateObject::rejects_fd() const { return bpf_map__fd(skeleton_->maps.zq_rejects); }

std::uint64_t GateObject::rejects_unheard() const { return skeleton_->bss->rejects_unheard; }

ShaperPrograms GateObject::shaper_programs() const {
  return {.class_fd = bpf_program__fd(skeleton_->progs.zq_class),
          .leave_fd = bpf_program__fd(skeleton_->progs.zq_leave_shaper),
          .shaping_devices_map_fd = bpf_map__fd(skeleton_->maps.zq_shaping_devs),
          .jitters_map_fd = bpf_map__fd(skeleton_->maps.zq_jitters),
          .liveness_map_fd = bpf_map__fd(skeleton_->maps.zq_line)};
}

void GateObject::set_faults(MonoTime from, MonoTime until) const {
  skeleton_->bss->faults_until_ns = 0;
  skeleton_->bss->faults_from_ns = static_cast<std::uint64_t>(to_ns(from));
  skeleton_->bss->faults_until_ns = static_cast<std::uint64_t>(to_ns(until));
}

Result<zq_renewal> GateObject::run_lease(std::uint64_t length_ns) const {
  std::array<std::uint8_t, ZQ_REQUEST_OFFSET + sizeof length_ns> packet{};
  std::memcpy(packet.data() + ZQ_REQUEST_OFFSET, &length_ns, sizeof length_ns);
  bpf_test_run_opts options{};
  options.sz = sizeof options;
  options.data_in = packet.data();
  options.data_size_in = packet.size();
  options.repeat = 1;
  if (bpf_prog_test_run_opts(bpf_program__fd(skeleton_->progs.zq_lease_renew), &options) != 0) {
    return fail_errno(errno, "cannot renew the lease; faults end when it expires");
  }
  if (options.retval != ZQ_RENEWED && options.retval != ZQ_LAPSED) {
    return fail(ErrorCode::kInternal, "the BPF program that renews the lease returned the unexpected value {}",
                options.retval);
  }
  return static_cast<zq_renewal>(options.retval);
}

Result<zq_lease> GateObject::lease() const {
  const std::uint32_t key = 0;
  zq_lease value{};
  ZQ_RETURN_IF_ERROR(lookup_map(bpf_map__fd(skeleton_->maps.zq_lease), &key, &value));
  return value;
}

Result<std::vector<GateCounter>> GateObject::counters() const {
  std::vector<GateCounter> counters;
  const int fd = bpf_map__fd(skeleton_->maps.zq_counters);
  for (std::uint32_t index = 0; index < groups_ * ZQ_DIRECTIONS; ++index) {
    ZQ_TRY(const auto values, read_per_cpu<zq_counter>(fd, index));
    GateCounter& sum = counters.emplace_back();
    sum.direction = static_cast<Direction>(index % ZQ_DIRECTIONS);
    sum.group = index / ZQ_DIRECTIONS;
    for (const zq_counter& value : values) {
#define ZQ_SUM(name) sum.name += value.name;
      ZQ_COUNTER_FIELDS(ZQ_SUM)
#undef ZQ_SUM
    }
  }
  return counters;
}

Result<std::vector<UnattributedPackets>> GateObject::unattributed(const std::vector<Uplink>& uplinks) const {
  const bpf_map* const map = skeleton_->maps.zq_undeclared;
  std::vector<zq_undeclared_peer> undeclared_peers(bpf_map__max_entries(map));
  std::vector<zq_talk> talks(undeclared_peers.size());
  ZQ_TRY(const std::size_t count,
         read_map(bpf_map__fd(map), "zq_undeclared", undeclared_peers.data(), talks.data(), undeclared_peers.size()));
  std::vector<UnattributedPackets> of_uplinks;
  for (const Uplink& uplink : uplinks) {
    ZQ_TRY(const auto values,
           read_per_cpu<zq_unattributed>(bpf_map__fd(skeleton_->maps.zq_unattributed), uplink.index));
    UnattributedPackets& traffic = of_uplinks.emplace_back(sum_up(values));
    traffic.device = uplink.device;
    for (std::size_t i = 0; i < count; ++i) {
      if (undeclared_peers[i].ifindex != uplink.index) continue;
      traffic.undeclared_peers.push_back({.address = from_kernel(undeclared_peers[i].address),
                                          .packets = talks[i].packets,
                                          .sent = fingerprints_of(talks[i], ZQ_EGRESS),
                                          .received = fingerprints_of(talks[i], ZQ_INGRESS),
                                          .only_sent_to_nodes = talks[i].unfiltered == 0});
    }
    const auto shown = std::min(traffic.undeclared_peers.size(), UnattributedPackets::kUndeclaredPeersNamed);
    std::ranges::partial_sort(traffic.undeclared_peers,
                              traffic.undeclared_peers.begin() + static_cast<std::ptrdiff_t>(shown),
                              std::ranges::greater{}, &UnattributedPackets::UndeclaredPeer::packets);
    traffic.undeclared_peers.resize(shown);
  }
  return of_uplinks;
}

Result<std::vector<Sighting>> GateObject::sightings() const {
  if (skeleton_->bss->has_sightings == 0) return std::vector<Sighting>();
  std::vector<zq_address> addresses(ZQ_MAX_SIGHTINGS);
  std::vector<zq_sighting> values(addresses.size());
  ZQ_TRY(const std::size_t count, read_map(bpf_map__fd(skeleton_->maps.zq_sightings), "zq_sightings", addresses.data(),
                                           values.data(), addresses.size()));
  std::vector<Sighting> sightings;
  for (std::size_t i = 0; i < count; ++i) {
    sightings.push_back({.address = from_kernel(addresses[i]),
                         .at = mono_from_ns(static_cast<std::int64_t>(values[i].at_ns)),
                         .from = values[i].from});
  }
  return sightings;
}

Result<OutgoingFlows> GateObject::outgoing_flows() const {
  return OutgoingFlows::open(bpf_map__fd(skeleton_->maps.zq_outgoing));
}

Result<std::vector<zq_exempted>> GateObject::exempted() const {
  std::vector<zq_exempted> exempted(skeleton_->rodata->exemptions);
  const int fd = bpf_map__fd(skeleton_->maps.zq_exempted);
  for (std::uint32_t index = 0; index < exempted.size(); ++index) {
    ZQ_TRY(const auto values, read_per_cpu<zq_exempted>(fd, index));
    for (const zq_exempted& value : values) {
      exempted[index].packets += value.packets;
      exempted[index].bytes += value.bytes;
    }
  }
  return exempted;
}

void GateObject::count_probes(std::uint16_t port) const { skeleton_->bss->probe_port = htons(port); }

Result<std::vector<ProbeCount>> GateObject::probe_counts() const {
  const int fd = bpf_map__fd(skeleton_->maps.zq_probes);
  std::vector<ProbeCount> counts;
  zq_probe_key key{};
  const zq_probe_key* last = nullptr;
  for (; bpf_map_get_next_key(fd, last, &key) == 0; last = &key) {
    zq_probe_count value{};
    ZQ_RETURN_IF_ERROR(lookup_map(fd, &key, &value));
    counts.push_back({.device = key.ifindex,
                      .direction = static_cast<Direction>(key.direction),
                      .peer = from_kernel(key.peer),
                      .seen = value.seen,
                      .veiled = value.veiled});
  }
  if (errno != ENOENT) return fail_errno(errno, "cannot read the packet filter's counters of node-to-node probes");
  return counts;
}

}  // namespace zq
