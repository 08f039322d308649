#include "tests/vm/places/topologies.h"

#include <tuple>

namespace zq::test {
namespace {

// ---- NICs

void one_nic(Place& place) {
  place.connect_nics(place.a, place.b, "up0");
  configure(place.a, "addr add 10.66.0.1/24 dev up0");
  configure(place.b, "addr add 10.66.0.2/24 dev up0");
  place.from = {&place.a, "up0", "10.66.0.1"};
  place.to = {&place.b, "up0", "10.66.0.2"};
  place.addresses_a = {"10.66.0.1"};
  place.addresses_b = {"10.66.0.2"};
}

void add_second_nic(Place& place) {
  one_nic(place);
  place.connect_nics(place.a, place.b, "up1");
  configure(place.b, "addr add 10.67.0.2/24 dev up1");
  place.addresses_a.emplace_back("10.67.0.1");
  place.addresses_b.emplace_back("10.67.0.2");
}

void source_routing(Place& place) {
  add_second_nic(place);
  configure(place.a,
            "addr add 10.67.0.1/24 dev up1\n"
            "rule add from 10.67.0.1 table 100\n"
            "route add 10.66.0.2 via 10.67.0.2 dev up1 table 100");
  place.from = {&place.a, "up1", "10.67.0.1"};
  place.to.device = "up1";  // where it arrives, whatever its address
}

void vrf(Place& place) {
  add_second_nic(place);
  configure(place.a,
            "link add blue type vrf table 100\n"
            "link set blue up\n"
            "link set up1 master blue\n"
            "addr add 10.67.0.1/24 dev up1");
  place.from = {&place.a, "blue", "10.67.0.1", true};
  place.to = {&place.b, "up1", "10.67.0.2"};
}

// Two NICs that are one, and what stands on it: `top`, made by `stack`.
void bond_under(Place& place, const std::string& top, std::string_view stack) {
  for (const char* nic : {"up0", "up1"}) place.connect_nics(place.a, place.b, nic);
  configure(place.a, "link add bond0 type bond mode active-backup miimon 50");
  configure(place.b, "link add bond0 type bridge");
  for (const auto& [node, number] : {std::tuple(&place.a, 1), std::tuple(&place.b, 2)}) {
    configure(*node, fmt::format("link set up0 down\n"
                                 "link set up1 down\n"
                                 "link set up0 master bond0\n"
                                 "link set up1 master bond0\n"
                                 "link set up0 up\n"
                                 "link set up1 up\n"
                                 "link set bond0 up\n"
                                 "{}\n"
                                 "addr add 10.66.0.{}/24 dev {}",
                                 stack, number, top));
  }
  place.from = {&place.a, top, "10.66.0.1"};
  place.to = {&place.b, top, "10.66.0.2"};
  place.addresses_a = {"10.66.0.1"};
  place.addresses_b = {"10.66.0.2"};
}

void bond(Place& place) { bond_under(place, "bond0", ""); }
void vlan_on_bond(Place& place) {
  bond_under(place, "tagged", "link add link bond0 name tagged type vlan id 5\nlink set tagged up");
}

// ---- containers

struct Side {
  const TestNetns* node;
  const TestNetns* container;
  int number, other;
  End* end;
  std::vector<std::string>* addresses;
};
// A container on each node.
std::vector<Side> add_containers(Place& place) {
  one_nic(place);
  return {{&place.a, &place.add(), 1, 2, &place.from, &place.addresses_a},
          {&place.b, &place.add(), 2, 1, &place.to, &place.addresses_b}};
}

void bridge_with_containers(Place& place) {
  for (const Side& side : add_containers(place)) {
    connect_veth(*side.node, "port0", *side.container, "eth0");
    configure(*side.node, fmt::format("addr flush dev up0\n"
                                      "link add br0 type bridge\n"
                                      "link set up0 master br0\n"
                                      "link set port0 master br0\n"
                                      "link set br0 up\n"
                                      "addr add 10.66.0.{}/24 dev br0",
                                      side.number));
    const std::string address = fmt::format("10.66.0.1{}", side.number);
    configure(*side.container, fmt::format("addr add {}/24 dev eth0", address));
    *side.end = {side.container, "eth0", address};
    side.addresses->push_back(address);
  }
}

// A container of node a with a device on its NIC.
void container_on_nic(Place& place, std::string_view kind) {
  one_nic(place);
  const TestNetns& container = place.add();
  configure(place.a, fmt::format("link add link up0 name eth0 netns {} type {}", container.name(), kind));
  configure(container, "link set eth0 up\naddr add 10.66.0.11/24 dev eth0");
  place.from = {&container, "eth0", "10.66.0.11"};
  place.addresses_a.emplace_back("10.66.0.11");
}
void macvlan(Place& place) { container_on_nic(place, "macvlan mode bridge"); }
void ipvlan(Place& place) { container_on_nic(place, "ipvlan mode l2"); }

void routed_pods(Place& place) {
  for (const Side& side : add_containers(place)) {
    connect_veth(*side.node, "cali0", *side.container, "eth0");
    set_sysctl(*side.node, "net.ipv4.ip_forward=1");
    configure(*side.node, fmt::format("addr add 10.80.{0}.1/24 dev cali0\n"
                                      "route add 10.80.{1}.0/24 via 10.66.0.{1}",
                                      side.number, side.other));
    configure(*side.container, fmt::format("addr add 10.80.{0}.2/24 dev eth0\n"
                                           "route add default via 10.80.{0}.1",
                                           side.number));
    *side.end = {side.container, "eth0", fmt::format("10.80.{}.2", side.number)};
    side.addresses->push_back(fmt::format("10.80.{}.0/24", side.number));
  }
}

void masqueraded_container(Place& place) {
  one_nic(place);
  const TestNetns& container = place.add();
  connect_veth(place.a, "port0", container, "eth0");
  set_sysctl(place.a, "net.ipv4.ip_forward=1");
  configure(place.a,
            "link add docker0 type bridge\n"
            "link set port0 master docker0\n"
            "link set docker0 up\n"
            "addr add 10.88.0.1/24 dev docker0");
  configure(container, "addr add 10.88.0.2/24 dev eth0\nroute add default via 10.88.0.1");
  (void)output_of(place.a, "iptables -t nat -A POSTROUTING -s 10.88.0.0/24 -o up0 -j MASQUERADE");
  place.from = {&container, "eth0", "10.88.0.2"};  // which no other node ever sees
}

// The machine around it bridges its NIC.
void agent_in_container(Place& place) {
  const TestNetns& machine = place.add();
  place.connect_nics(machine, place.b, "up0");
  connect_veth(machine, "port0", place.a, "eth0");
  configure(machine,
            "link add br0 type bridge\n"
            "link set up0 master br0\n"
            "link set port0 master br0\n"
            "link set br0 up");
  configure(place.a, "addr add 10.66.0.1/24 dev eth0");
  configure(place.b, "addr add 10.66.0.2/24 dev up0");
  place.from = {&place.a, "eth0", "10.66.0.1"};
  place.to = {&place.b, "up0", "10.66.0.2"};
  place.addresses_a = {"10.66.0.1"};
  place.addresses_b = {"10.66.0.2"};
}

// ---- tunnels

// The ends are those of a tunnel, whose addresses the nodes have too.
void enter_tunnel(Place& place, const std::string& device) {
  place.from = {&place.a, device, "10.67.0.1"};
  place.to = {&place.b, device, "10.67.0.2"};
  place.addresses_a.emplace_back("10.67.0.1");
  place.addresses_b.emplace_back("10.67.0.2");
}

void tunnel(Place& place, std::string_view options) {
  one_nic(place);
  for (const auto& [node, own, other] : {std::tuple(&place.a, 1, 2), std::tuple(&place.b, 2, 1)}) {
    configure(*node, fmt::format("link add t0 type {} local 10.66.0.{} remote 10.66.0.{}\n"
                                 "link set t0 up\n"
                                 "addr add 10.67.0.{}/24 dev t0",
                                 options, own, other, own));
  }
  enter_tunnel(place, "t0");
}
void vxlan(Place& place) { tunnel(place, "vxlan id 42 dstport 4789"); }
void gre(Place& place) { tunnel(place, "gre"); }
void gretap(Place& place) { tunnel(place, "gretap"); }
void ipip(Place& place) { tunnel(place, "ipip"); }

// The NIC carries it all the same, with the nodes' addresses outside.
void tunnel_in_container(Place& place) {
  vxlan(place);
  const TestNetns& container = place.add();
  configure(place.a, "link set t0 netns " + container.name());
  configure(container, "link set t0 up\naddr add 10.67.0.1/24 dev t0");
  place.from.where = &container;
}

// A program on each node carries the packets of a tun device in datagrams.
void user_space_vpn(Place& place) {
  one_nic(place);
  for (const auto& [node, own, other] : {std::tuple(&place.a, 1, 2), std::tuple(&place.b, 2, 1)}) {
    // In real time, or packets would wait in the tunnel while the agents have the only processor.
    place.start(*node,
                {"chrt", "--fifo", "20", "socat", fmt::format("TUN:10.67.0.{}/24,tun-name=tun0,iff-no-pi,up", own),
                 fmt::format("UDP4-DATAGRAM:10.66.0.{}:1194,bind=10.66.0.{}:1194", other, own)});
  }
  for (const TestNetns* node : {&place.a, &place.b}) {
    if (!wait_until([&] { return node->device_index("tun0") != 0; })) {
      throw std::runtime_error("socat made no tun0");
    }
    configure(*node, "link set tun0 mtu 1400 up");
  }
  enter_tunnel(place, "tun0");
}

struct WireguardEnd {
  const TestNetns* node;
  std::string address;  // inner, with its length
  std::string peers;    // for wg(8); {0} is the public key of the first end, and so on
};

void add_wireguard(const std::vector<WireguardEnd>& ends) {
  const TempDir keys;
  const auto key_file = [&](std::size_t end) { return fmt::format("{}/{}", keys.path(), end); };
  std::vector<std::string> known;
  for (std::size_t i = 0; i < ends.size(); ++i) {
    known.push_back(output_of(*ends[i].node, fmt::format("umask 077; wg genkey | tee {} | wg pubkey", key_file(i))));
    known.back().pop_back();  // the end of its line
  }
  for (std::size_t i = 0; i < ends.size(); ++i) {
    configure(*ends[i].node, fmt::format("link add wg0 type wireguard\naddr add {} dev wg0", ends[i].address));
    (void)output_of(*ends[i].node, fmt::format("wg set wg0 listen-port 51820 private-key {} ", key_file(i)) +
                                       fmt::format(fmt::runtime(ends[i].peers), known[0], known[1], known.back()));
    configure(*ends[i].node, "link set wg0 up");
  }
}

void wireguard(Place& place) {
  one_nic(place);
  add_wireguard({{&place.a, "10.67.0.1/24", "peer {1} allowed-ips 10.67.0.2/32 endpoint 10.66.0.2:51820"},
                 {&place.b, "10.67.0.2/24", "peer {0} allowed-ips 10.67.0.1/32 endpoint 10.66.0.1:51820"}});
  enter_tunnel(place, "wg0");
}

// The nodes reach each other outside the tunnel too, but the tunnel leads over a machine that is none.
void wireguard_through_hub(Place& place) {
  const TestNetns& hub = place.add();
  set_sysctl(hub, "net.ipv4.ip_forward=1");
  for (const auto& [node, own, other] : {std::tuple(&place.a, 1, 2), std::tuple(&place.b, 2, 1)}) {
    const std::string nic = fmt::format("up{}", own);
    place.connect_nics(*node, hub, nic);
    configure(hub, fmt::format("addr add 10.66.{}.254/24 dev {}", own, nic));
    configure(*node, fmt::format("addr add 10.66.{0}.1/24 dev {1}\n"
                                 "route add 10.66.{2}.0/24 via 10.66.{0}.254",
                                 own, nic, other));
  }
  add_wireguard({{&place.a, "10.67.0.1/24", "peer {2} allowed-ips 10.67.0.0/24 endpoint 10.66.1.254:51820"},
                 {&place.b, "10.67.0.2/24", "peer {2} allowed-ips 10.67.0.0/24 endpoint 10.66.2.254:51820"},
                 {&hub, "10.67.0.254/24",
                  "peer {0} allowed-ips 10.67.0.1/32 endpoint 10.66.1.1:51820 "
                  "peer {1} allowed-ips 10.67.0.2/32 endpoint 10.66.2.1:51820"}});
  place.addresses_a = {"10.66.1.1"};
  place.addresses_b = {"10.66.2.1"};
  enter_tunnel(place, "wg0");
}

constexpr Topology kTopologies[] = {
    {"OneNic", "one NIC", one_nic},
    {"SourceRouting", "a second NIC, chosen by the source address", source_routing},
    {"Vrf", "a second NIC in a VRF", vrf},
    {"Bond", "bond of two NICs", bond},
    {"VlanOnBond", "VLAN on a bond", vlan_on_bond},
    {"Bridge", "containers on a bridge with the NIC", bridge_with_containers},
    {"Macvlan", "container with a macvlan", macvlan},
    {"Ipvlan", "container with an ipvlan", ipvlan},
    {"RoutedPods", "routed pods", routed_pods},
    {"Masquerade", "masqueraded container", masqueraded_container},
    {"AgentInContainer", "agent in a container", agent_in_container},
    {"Vxlan", "VXLAN", vxlan},
    {"VxlanInContainer", "VXLAN whose device is in a container", tunnel_in_container},
    {"Gre", "GRE", gre},
    {"Gretap", "gretap", gretap},
    {"Ipip", "IPIP", ipip},
    {"Tun", "VPN in user space (tun)", user_space_vpn},
    {"Wireguard", "WireGuard", wireguard, true},
    {"WireguardHub", "WireGuard through a hub that is no node", wireguard_through_hub},
};

}  // namespace

std::span<const Topology> topologies() { return kTopologies; }

}  // namespace zq::test
