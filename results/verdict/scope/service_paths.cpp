#include "results/verdict/scope/service_paths.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "agent/base/list.h"
#include "agent/base/prefix_map.h"
#include "agent/base/url.h"
#include "agent/toml/hint.h"

namespace zq {
namespace {

// DHCP, NTP, syslog and DHCPv6, which carry no requests.
constexpr std::array<std::uint16_t, 6> kManagementPorts{67, 68, 123, 514, 546, 547};
constexpr std::uint16_t kSshPort = 22;
constexpr std::size_t kUsesShown = 5;
// A request takes at least one packet, but a client skips some while it waits. Health checks send far fewer.
constexpr double kLeastPacketsOfRequest = 0.5;

// An address next to a node is as private as those of RFC 1918: an IPv6 network often has no others.
bool is_public_address(const ScopeFacts& facts, const IpAddress& address) {
  for (const char* const range : {"10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "fc00::/7"}) {
    if (IpPrefix::parse(range)->contains(address)) return false;
  }
  const IpPrefix site = network_around(address, address.is_v4() ? 16 : 48);
  return std::ranges::none_of(facts.nodes, [&](const DeclaredPlace& node) {
    return std::ranges::any_of(node.addresses, [&](const IpPrefix& own) { return own.overlaps(site); });
  });
}

std::string used_endpoint(const UsedAddress& use) {
  return use.port == 0 ? use.address.to_string() : join_host_port(use.address.to_string(), use.port);
}

// Declared addresses without an agent: a node, an external, or the subnets of a zone. Only their peers enforce faults.
struct AgentlessPart {
  std::string name, zone = {};
  std::optional<NodeId> node = {};
  const DeclaredPlace* external = nullptr;
  std::vector<const UsedAddress*> uses = {};
  bool is_entry = false, is_resolver = false;
  bool is_covered = false;  // a hook takes it away with its zone

  [[nodiscard]] bool is_subnets() const { return !node && external == nullptr; }
  [[nodiscard]] bool is_used() const { return is_resolver || !uses.empty(); }
};

class PathRule {
 public:
  explicit PathRule(const ScopeFacts& facts) : facts_(facts), paths_(*facts.paths) {
    for (const GatedPrefix& entry : paths_.address_map) gated_.set(entry.prefix, &entry);
    const auto add = [this](AgentlessPart part, const DeclaredPlace& place) {
      part.zone = place.zone;
      part.is_covered = place.is_covered;
      for (const IpPrefix& prefix : place.addresses) part_at_.set(prefix, parts_.size());
      parts_.push_back(std::move(part));
    };
    for (const DeclaredPlace& external : facts.externals)  // first, so that they keep their indices
      add({.name = "external '" + external.name + "'", .external = &external}, external);
    for (NodeId id = 0; id < facts.nodes.size(); ++id) {
      if (!facts.nodes[id].has_agent) add({.name = "node " + facts.nodes[id].name, .node = id}, facts.nodes[id]);
    }
    for (const DeclaredPlace& zone : facts.subnets) add({.name = "the subnets of zone " + zone.name}, zone);
  }

  PathAssessment assess() && {
    for (const IpAddress& server : paths_.name_servers) add_resolver(server);
    for (const UsedAddress& use : paths_.used) add_use(use, paths_.name_servers);
    require_zones();
    for (const FaultReach& fault : facts_.faults) {
      if (!fault.packets) continue;
      for (const NodeSet& side : fault.targets) require_enforcers(side);
    }
    require_harmless_exemptions();
    name_never_lost();
    require_reached_entries();
    return std::move(result_);
  }

 private:
  void add_finding(FindingCode code, const std::string& text) {
    if (std::ranges::count(result_.findings.all(), text, &RunFinding::text) == 0) result_.findings.add({code, text});
  }
  void prevent_pass(const std::string& text) { add_finding(FindingCode::kServiceAroundFault, text); }

  [[nodiscard]] bool has_agent_at(const IpAddress& address) const {
    const GatedPrefix* const* const entry = gated_.find(address);
    return entry != nullptr && (*entry)->has_agent;
  }

  void add_resolver(const IpAddress& address) {
    if (has_agent_at(address)) return;
    const std::size_t* const part = part_at_.find(address);
    if (part != nullptr) parts_[*part].is_resolver = true;
    if (part == nullptr || parts_[*part].zone.empty()) resolvers_.insert(address);
  }

  void add_use(const UsedAddress& use, const std::set<IpAddress>& name_servers) {
    if (has_agent_at(use.address)) return;
    if (!use.is_entry && (use.address.is_link_local() || contains(kManagementPorts, use.port))) return;
    if (!use.is_entry && (use.port == kDnsPort || (use.port == 0 && name_servers.contains(use.address))))
      return add_resolver(use.address);
    const std::size_t* const listed = part_at_.find(use.address);
    if (const std::optional<std::size_t> part = listed != nullptr ? *listed : use.external) {
      if (!use.is_needed) return;
      parts_[*part].uses.push_back(&use);
      parts_[*part].is_entry |= use.is_entry;
    } else if (use.has_answered && !use.is_needed) {
      if (!is_public_address(facts_, use.address)) others_.emplace(use.address, &use);
    } else if (use.has_answered) {
      // Even a public entry may lead anywhere, such as to a cache.
      (use.is_entry || !is_public_address(facts_, use.address) ? undeclared_ : public_).emplace(use.address, &use);
    }
  }

  void require_zones() {
    std::vector<std::string> texts;
    for (const auto& [address, use] : undeclared_) {
      texts.push_back(fmt::format("{}, used by {}", used_endpoint(*use), use->user));
      // The controller's loopback is often a tunnel, as that of `kubectl port-forward`. No file can declare it.
      if (!address.means_this_machine()) result_.undeclared.insert(address);
    }
    if (!texts.empty())
      prevent_pass("these addresses are on no node and have no [[external]]: " + join_first(texts, kUsesShown));
  }

  // Returns whether the services may reach any address through the part.
  [[nodiscard]] bool may_forward(const AgentlessPart& part) const {
    if (part.uses.empty()) return false;
    if (part.is_subnets()) return part.is_entry;
    if (part.node) return part.is_entry || !contains(facts_.nodes[*part.node].roles, "master");
    const auto has_agent = [this](NodeId id) { return facts_.nodes[id].has_agent; };
    return !part.external->backends || !std::ranges::all_of(*part.external->backends, has_agent);
  }

  void require_enforcers(const NodeSet& side) {
    const std::set<std::string> zones = facts_.zones_of(side);
    const auto is_lost = [&](const AgentlessPart& part) {
      return part.node ? side.contains(*part.node) : zones.contains(part.zone);
    };
    for (const AgentlessPart& lost : parts_) {
      if (!is_lost(lost) || lost.is_covered) continue;
      if (std::ranges::any_of(lost.uses, &UsedAddress::from_controller))
        prevent_pass(fmt::format("the controller could still reach {}, as neither has an agent", lost.name));
      if (lost.is_entry && !lost.is_subnets()) continue;  // a balancer with an address in each zone is not its backend
      for (const std::string& service : paths_.programs_at_controller) {
        prevent_pass(
            fmt::format("the program of service '{}' at the controller could still reach {}, as neither has an agent",
                        service, lost.name));
      }
      for (const AgentlessPart& sender : parts_) {
        // Servers that the nodes call directly are alternatives, and not behind each other.
        const bool is_alternative = !sender.is_entry && !lost.is_subnets() && lost.is_used();
        if (is_lost(sender) || !may_forward(sender) || is_alternative) continue;
        prevent_pass(fmt::format("{} could still reach {}, as neither has an agent{}", sender.name, lost.name,
                                 sender.external == nullptr
                                     ? ""
                                     : "; if it calls only nodes, or nothing, set its `backends` in a cluster file"));
      }
      require_no_gateway(lost, side);
    }
  }

  // A cloud's route tables are invisible, and a gate sees only the two ends of a packet.
  void require_no_gateway(const AgentlessPart& lost, const NodeSet& side) {
    if (lost.external == nullptr || lost.is_used()) return;
    if (lost.external->kind.value_or(ExternalKind::kGateway) != ExternalKind::kGateway) return;
    if (lost.external->backends && std::ranges::includes(side, *lost.external->backends)) return;
    std::map<IpAddress, const UsedAddress*> routed = public_;
    routed.insert(undeclared_.begin(), undeclared_.end());
    for (const AgentlessPart& part : parts_) {
      if (part.zone.empty() && !part.uses.empty()) routed.emplace(part.uses.front()->address, part.uses.front());
    }
    std::erase_if(routed, [](const auto& entry) { return entry.second->is_entry; });
    if (routed.empty()) return;
    prevent_pass(fmt::format("{} may be the gateway through which other zones reach {}, and no fault reaches it; {}",
                             lost.name, routed.begin()->first.to_string(),
                             lost.external->kind ? "add a [[hook]] that covers it"
                                                 : "set its `backends` to the nodes that route through it"));
  }

  void require_harmless_exemptions() {
    // Its source address is not known, so any exemption may be for it.
    const bool controller_sends = std::ranges::any_of(paths_.used, &UsedAddress::from_controller);
    const auto is_lost = [this](const std::string& node) {
      return std::ranges::any_of(facts_.faults, [&](const FaultReach& fault) { return fault.lost.contains(node); });
    };
    for (const UsedExemption& use : paths_.exemptions) {
      const Exemption& exemption = use.exemption;
      if (contains(kManagementPorts, exemption.port)) continue;
      // An operator's login comes from outside, whereas a tunnel for requests has an end on a surviving node.
      if (exemption.port == kSshPort && std::ranges::all_of(use.nodes, is_lost)) continue;
      const auto is_covered = [&](const GatedPrefix& entry) { return exemption.prefix->overlaps(entry.prefix); };
      if (exemption.prefix && !controller_sends && std::ranges::none_of(paths_.address_map, is_covered)) continue;
      prevent_pass(fmt::format("requests may have passed through the exemption for {}", exemption.to_string()));
    }
  }

  // The nodes may answer for an external address themselves, as kube-proxy does for a load balancer's.
  void require_reached_entries() {
    for (const EntryTraffic& entry : paths_.entries) {
      if (entry.packets >= kLeastPacketsOfRequest * entry.requests) continue;
      prevent_pass(
          fmt::format("the requests of service '{}' never reached {}, as the nodes translate that address "
                      "themselves; set `from_controller`, and run zonequake outside the cluster",
                      entry.service, entry.address));
    }
  }

  void name_never_lost() {
    const auto name = [this](const std::string& text) { add_finding(FindingCode::kNeverLost, text); };
    for (const AgentlessPart& part : parts_) {
      if (!part.zone.empty() || part.uses.empty()) continue;
      const UsedAddress& first = **std::ranges::min_element(part.uses, {}, &UsedAddress::address);
      name(fmt::format("{} ({})", first.address.to_string(), part.external->name));
    }
    // The requests may need these in a way that no socket shows, as through a cache or a file.
    std::erase_if(others_, [this](const auto& other) {
      return undeclared_.contains(other.first) || resolvers_.contains(other.first);
    });
    for (std::size_t count = 0; const auto& [address, use] : others_) {
      if (++count <= kUsesShown) name(fmt::format("{} (undeclared, talks to {})", used_endpoint(*use), use->user));
    }
    if (others_.size() > kUsesShown) name("other undeclared addresses");
    for (const IpAddress& address : resolvers_) name(address.to_string() + " (resolver)");
    for (std::size_t count = 0; const auto& [address, use] : public_) {
      if (++count <= kUsesShown) name(address.to_string() + " (public)");
    }
    if (!public_.empty()) name("the route to public addresses");
  }

  const ScopeFacts& facts_;
  const ServicePaths& paths_;
  PrefixMap<const GatedPrefix*> gated_;
  std::vector<AgentlessPart> parts_;
  PrefixMap<std::size_t> part_at_;
  std::set<IpAddress> resolvers_;  // those in no zone
  std::map<IpAddress, const UsedAddress*> undeclared_, public_, others_;
  PathAssessment result_;
};

}  // namespace

PathAssessment assess_service_paths(const ScopeFacts& facts) {
  return facts.paths ? PathRule(facts).assess() : PathAssessment();
}

}  // namespace zq
