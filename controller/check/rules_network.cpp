#include "controller/check/rules_network.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "controller/check/rules.h"
#include "experiments/format/experiment/presets.h"

namespace zq::rules {
namespace {

constexpr double kLoss = 0.001;  // highest packet loss for a link to pass the check
// Probe packets that may be in flight when the agents read their packet counters. They do not count as lost.
constexpr double kSlackProbes = 2;
// Tolerances on the RTT and bandwidth limits. A link that is exactly at its limit measures slightly worse: the hosts
// add to the RTT, and headers take their share of the bandwidth.
constexpr double kMeasuringShare = 0.1;
constexpr double kMeasuringMs = 0.5;
// Above this RTT, TCP does not reach the link's bandwidth during the few seconds of a measurement.
constexpr double kSlowStartRttMs = 200;
constexpr std::uint64_t kFewProbes = 50;

const char* link_between(const Node& a, const Node& b) {
  if (a.region != b.region) return "inter-region";
  return a.zone != b.zone ? "inter-zone" : "intra-zone";
}

double preset_ms(const char* name) {
  const Preset* const preset = find_preset(name);
  return preset == nullptr ? 0 : to_seconds(preset->rtt) * 1e3;
}

double preset_mbps(const char* name) {
  const Preset* const preset = find_preset(name);
  return preset == nullptr ? 0 : static_cast<double>(preset->bandwidth_bps) / 1e6;
}

std::string ends(const CheckInput& input, NodeId from, NodeId to) {
  return fmt::format("{} -> {}", input.cluster.nodes[from].name, input.cluster.nodes[to].name);
}

void judge_path(const CheckInput& input, CheckResult& result, const PathFacts& path) {
  const Node& from = input.cluster.nodes[path.from];
  const Node& to = input.cluster.nodes[path.to];
  const std::string name = fmt::format("{} ({})", ends(input, path.from, path.to), path.address);
  const bool one_region = from.region == to.region;
  const double limit = preset_ms(one_region ? "inter-zone" : "inter-region");
  const double missing = static_cast<double>(path.sent) - static_cast<double>(path.received);
  if (path.sent < kFewProbes) {
    result.unknown.push_back(fmt::format("{}: {} probes are too few", name, path.sent));
    return;
  }
  if (missing > kSlackProbes + kLoss * static_cast<double>(path.sent)) {
    blame(result, fmt::format("{}: {} of {} probes were not answered, {:.3g}% (at most 0.1% may be lost)", name,
                              path.sent - path.received, path.sent, 100 * missing / static_cast<double>(path.sent)));
  }
  if (!path.rtt_p99_ms) {
    if (path.received > 0) {
      result.unknown.push_back(fmt::format("{}: no RTT was reported", name));
    }
    return;
  }
  if (*path.rtt_p99_ms > limit * (1 + kMeasuringShare) + kMeasuringMs) {
    blame(result, fmt::format("{}: RTT p50 {:.2f} ms, p99 {:.2f} ms, above the limit of {:g} ms "
                              "for {}",
                              name, path.rtt_p50_ms.value_or(*path.rtt_p99_ms), *path.rtt_p99_ms, limit,
                              one_region ? "a region" : "links between regions"));
  }
}

class AddressCheck {
 public:
  AddressCheck(const CheckInput& input, CheckResult& result) : input_(input), result_(result) {}

  void run() {
    const Cluster& cluster = input_.cluster;
    for (const Node& node : cluster.nodes) {
      for (const IpPrefix& prefix : node.addresses) {
        if (prefix.is_host()) add(prefix.address(), node.name);
      }
    }
    // Ignore interface addresses that the cluster file does not list: a bridge may have the same one on many nodes.
    for (const auto& [node, addresses] : input_.facts.held) {
      for (const IpAddress& address : addresses) {
        if (owners_.contains(address)) add(address, cluster.nodes[node].name);
      }
    }
    for (const VoterFacts& voter : input_.facts.voters) {
      advertised(voter.system, voter.node, cluster.nodes[voter.node].name, voter.advertised);
    }
    for (const MemberFacts& member : input_.facts.members) {
      const std::string name = member.node ? cluster.nodes[*member.node].name : member.hostname;
      advertised(member.system, member.node, name, member.advertised);
    }
    for (const AppFacts& app : input_.facts.apps) {
      for (const IpAddress& address : app.addresses) {
        if (is_unroutable(address)) {
          blame(result_, fmt::format("{} has an instance at {}, an address which other nodes cannot reach", app.id,
                                     address.to_string()));
        }
        instances_[address].push_back("an instance of " + app.id);
      }
    }
    report_duplicates();
    report_overlaps();
  }

 private:
  void add(const IpAddress& address, const std::string& owner) { owners_[address].insert(owner); }

  void advertised(const std::string& system, std::optional<NodeId> node, const std::string& name,
                  const std::vector<IpAddress>& addresses) {
    for (const IpAddress& address : addresses) {
      add(address, name);
      if (is_unroutable(address)) {
        blame(result_,
              fmt::format("{}: {} advertises {}, which other nodes cannot reach", system, name, address.to_string()));
        continue;
      }
      if (!node) continue;
      const Node& known = input_.cluster.nodes[*node];
      const bool own =
          std::ranges::any_of(known.addresses, [&](const IpPrefix& prefix) { return prefix.contains(address); });
      if (own) continue;
      blame(result_, fmt::format("{}: {} advertises {}, but is reached at {}: it seems to be behind "
                                 "address translation",
                                 system, name, address.to_string(), known.addresses.front().to_string()));
    }
  }

  void report_overlaps() {
    std::multimap<IpPrefix, std::string> subnets;  // sorted, so a subnet directly precedes one that it contains
    for (const MemberFacts& member : input_.facts.members) {
      for (const IpPrefix& subnet : member.subnets) subnets.emplace(subnet, member.hostname);
    }
    for (auto subnet = subnets.begin(); subnet != subnets.end(); ++subnet) {
      const auto next = std::next(subnet);
      if (next == subnets.end() || !subnet->first.overlaps(next->first)) continue;
      blame(result_, fmt::format("the subnet {} of {} overlaps {} of {}", subnet->first.to_string(), subnet->second,
                                 next->first.to_string(), next->second));
    }
  }

  void report_duplicates() {
    for (const auto& [address, owners] : owners_) {
      if (owners.size() > 1) {
        blame(result_, fmt::format("{} is the address of {}", address.to_string(), fmt::join(owners, " and of ")));
      }
    }
    // An instance's address must not be shared with a node or another instance.
    for (const auto& [address, names] : instances_) {
      const auto node = owners_.find(address);
      if (node != owners_.end()) {
        blame(result_, fmt::format("{} is the address of {} and of {}", address.to_string(), *node->second.begin(),
                                   names.front()));
      } else if (names.size() > 1) {
        blame(result_, fmt::format("{} is the address of {}", address.to_string(), fmt::join(names, " and of ")));
      }
    }
    result_.seen.push_back(fmt::format("{} addresses of nodes and app instances were checked for duplicates",
                                       owners_.size() + instances_.size()));
  }

  const CheckInput& input_;
  CheckResult& result_;
  std::map<IpAddress, std::set<std::string>> owners_;
  std::map<IpAddress, std::vector<std::string>> instances_;
};

void ports(const CheckInput& input, CheckResult& result) {
  if (input.facts.unchecked.size() == input.cluster.nodes.size())
    return result.unknown.push_back("no connection was tried: no agent answers");
  std::size_t open = 0, answered = 0;
  std::set<std::pair<NodeId, NodeId>> reached;
  std::set<std::string> instances;
  for (const PortFacts& port : input.facts.ports) {
    if (!port.to) {
      instances.insert(port.address);
    } else if (port.connects || port.refused) {
      reached.insert({port.from, *port.to});
    }
  }
  for (const PortFacts& port : input.facts.ports) {
    if (port.connects) {
      ++open;
    } else if (port.refused) {
      ++answered;
    } else if (!port.to) {
      blame(result, fmt::format("{} -> an instance of {} at {}: port {} cannot be reached: {}",
                                input.cluster.nodes[port.from].name, port.app, port.address, port.port, port.error));
    } else {
      const bool back = reached.contains({*port.to, port.from});
      const bool there = reached.contains({port.from, *port.to});
      blame(result,
            fmt::format("{}: port {} cannot be reached: {}{}", ends(input, port.from, *port.to), port.port, port.error,
                        back && !there ? "; the reverse direction works, which suggests "
                                         "NAT or a firewall in between"
                                       : ""));
    }
  }
  result.seen.push_back(fmt::format("{} of {} connections succeeded, {} were refused by a closed port", open,
                                    input.facts.ports.size(), answered));
  if (!instances.empty()) {
    result.seen.push_back(fmt::format(
        "app connections were tried from every zone to {} instances with addresses of their own", instances.size()));
  }
  if (input.facts.ports.empty() && !input.cluster.systems.empty()) {
    result.unknown.push_back(
        "no connection was tried: the cluster file has no masters, or zonequake knows the ports of no [[system]] in "
        "it");
  }
  for (const auto& [node, why] : input.facts.unchecked) {
    result.unknown.push_back(fmt::format("{} was not checked: {}", input.cluster.nodes[node].name, why));
  }
}

void measured_bandwidth(const CheckInput& input, CheckResult& result) {
  std::map<std::pair<std::string, std::string>, double> best;  // Mbit/s by pair of zones
  for (const PathFacts& path : input.facts.paths) {
    if (!path.throughput_mbps) continue;
    const Node& from = input.cluster.nodes[path.from];
    const Node& to = input.cluster.nodes[path.to];
    if (from.zone == to.zone) continue;
    const char* const link = link_between(from, to);
    const double least = preset_mbps(link);
    const std::string line =
        fmt::format("{} ({} -> {}): {:.0f} Mbit/s, the DC/OS guide expects at least {:.0f} for {} links",
                    ends(input, path.from, path.to), from.zone, to.zone, *path.throughput_mbps, least, link);
    const bool suffices = *path.throughput_mbps >= least * (1 - kMeasuringShare);
    const bool is_far = std::ranges::any_of(input.facts.paths, [&](const PathFacts& other) {
      return input.cluster.nodes[other.from].region == from.region &&
             input.cluster.nodes[other.to].region == to.region && from.region != to.region &&
             other.rtt_p50_ms > kSlowStartRttMs;
    });
    if (!suffices && is_far) {
      result.unknown.push_back(line + ", but at this RTT the measurement is too short for TCP to leave slow start");
    } else {
      expect(result, suffices, line);
    }
    double& known = best[{from.zone, to.zone}];
    known = std::max(known, *path.throughput_mbps);
  }
  if (best.empty()) {
    result.unknown.push_back(input.throughput_requested ? "no throughput between zones could be measured"
                                                        : "throughput was not measured; pass --throughput");
    return;
  }
  // A rejoining ZooKeeper follower must download the whole snapshot within initLimit.
  double slowest = best.begin()->second;
  for (const auto& [zones, mbps] : best) slowest = std::min(slowest, mbps);
  for (const auto& [system, bytes] : input.facts.snapshot_bytes) {
    const auto limit = input.facts.bounds.find({system, "init_limit_time"});
    if (limit == input.facts.bounds.end() || slowest <= 0) continue;
    const double takes = bytes * 8 / (slowest * 1e6);
    const std::string line = fmt::format(
        "{}: a snapshot of at most {:.0f} bytes takes {:.3g}s over the slowest link; "
        "the setting initLimit allows {:g}s",
        system, bytes, takes, limit->second);
    expect(result, takes < limit->second, line);
  }
}

}  // namespace

void latency(const CheckInput& input, CheckResult& result) {
  std::map<std::string, std::pair<double, double>> worst;  // p50 and p99 RTT by kind of link
  std::size_t measured = 0;
  for (const PathFacts& path : input.facts.paths) {
    if (path.sent == 0) continue;  // throughput only
    const Node& from = input.cluster.nodes[path.from];
    const Node& to = input.cluster.nodes[path.to];
    if (!coordinates_others(from) || !coordinates_others(to)) continue;
    ++measured;
    judge_path(input, result, path);
    auto& [p50, p99] = worst[link_between(from, to)];
    p50 = std::max(p50, path.rtt_p50_ms.value_or(0));
    p99 = std::max(p99, path.rtt_p99_ms.value_or(0));
  }
  for (const auto& [link, rtt] : worst) {
    result.seen.push_back(fmt::format("{}: worst RTT p50 {:.2f} ms, p99 {:.2f} ms", link, rtt.first, rtt.second));
  }
  const auto coordinating = std::ranges::count_if(input.cluster.nodes, coordinates_others);
  if (measured == 0) {
    report_missing_input(input, result, coordinating > 1, "no network path could be measured",
                         "no two masters, schedulers or coordinators to measure latency between");
  } else {
    result.seen.push_back(fmt::format("measured {} paths between masters, schedulers and coordinators", measured));
  }
  for (const auto& [node, why] : input.facts.unchecked) {
    if (!coordinates_others(input.cluster.nodes[node])) continue;
    result.unknown.push_back(fmt::format("{} was not checked: {}", input.cluster.nodes[node].name, why));
  }
}

void addresses(const CheckInput& input, CheckResult& result) {
  AddressCheck(input, result).run();
  ports(input, result);
}

void bandwidth(const CheckInput& input, CheckResult& result) {
  const bool regions = input.topology == Topology::kT3;
  for (const AppFacts& app : input.facts.apps) {
    if (!app.io_intensive) continue;
    const std::set<std::string> places = places_of(input, app, regions);
    const std::string line = fmt::format("{} is data-intensive and runs in {} {}", app.id, regions ? "region" : "zone",
                                         fmt::join(places, ", "));
    expect(result, places.size() <= 1, line);
  }
  measured_bandwidth(input, result);
}

void dedicated_links(const CheckInput& input, CheckResult& result) {
  std::map<std::string, std::set<std::string>> declared;  // region -> nodes' `link` labels
  for (const Node& node : input.cluster.nodes) {
    const auto label = node.labels.find("link");
    declared[node.region].insert(label == node.labels.end() ? "" : label->second);
  }
  for (const auto& [region, kinds] : declared) {
    if (kinds == std::set<std::string>{"dedicated"}) {
      result.seen.push_back(fmt::format("region {}: links declared as dedicated", region));
    } else if (kinds == std::set<std::string>{""}) {
      // The DC/OS guide requires dedicated links only where masters span regions.
      if (input.topology != Topology::kT4) continue;
      result.unknown.push_back(
          fmt::format("region {}: its nodes do not declare the kind of their links to other regions (the label 'link' "
                      "in the cluster file)",
                      region));
    } else {
      std::set<std::string> shown;
      for (const std::string& kind : kinds) shown.insert(kind.empty() ? "nothing" : kind);
      blame(result, fmt::format("region {}: links declared as {}", region, fmt::join(shown, ", ")));
    }
  }
  for (const PathFacts& path : input.facts.paths) {
    const Node& from = input.cluster.nodes[path.from];
    const Node& to = input.cluster.nodes[path.to];
    if (from.region != to.region && path.sent > 0) judge_path(input, result, path);
  }
  std::map<std::string, std::map<std::string, std::vector<std::string>>> regions;  // by system
  for (const VoterFacts& voter : input.facts.voters) {
    if (voter.region) {
      regions[voter.system][*voter.region].push_back(input.cluster.nodes[voter.node].name);
    }
  }
  for (const auto& [system, reported] : regions) {
    result.seen.push_back(fmt::format("{}: masters' own regions: {}", system, zones_text(reported)));
    if (reported.size() > 1) {
      blame(result, fmt::format("{}: the masters' fault domains name different regions, which "
                                "makes masters exit",
                                system));
    }
  }
}

}  // namespace zq::rules
