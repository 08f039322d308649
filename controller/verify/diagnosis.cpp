#include "controller/verify/diagnosis.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <sstream>
#include <utility>

#include "agent/api/address_map_codec.h"
#include "agent/api/identity.h"
#include "agent/api/protocol.h"
#include "agent/base/capability.h"
#include "agent/base/json.h"
#include "agent/base/text.h"
#include "results/records/digest.h"

namespace zq {
namespace {

constexpr std::string_view kRoot = "ffff:ffff";  // TC_H_ROOT as it appears in dumps
constexpr const char* kOffloadNote =
    "faults that drop, duplicate, reorder or corrupt packets act on them before they are split for the wire, when they "
    "can be up "
    "to 64 KiB with segmentation offload; a run is inconclusive if this distorts its packet loss";

std::vector<std::string> texts(const google::protobuf::RepeatedPtrField<std::string>& list) {
  return {list.begin(), list.end()};
}

// Renders a node's report without its name and agent address, so that equal reports can be grouped.
std::string body_of(const NodeDiagnosis& node) {
  if (node.address.empty()) return "  no agent; the agents of its peers inject its network faults\n";
  if (!node.error.empty()) return fmt::format("  UNREACHABLE  {}\n", node.error);
  const zonequake::DescribeReply& reply = node.reply;
  std::string text = fmt::format("  agent {} on {}\n", reply.version(), reply.kernel());
  for (const std::string& missing : reply.missing()) text += "  MISSING      " + missing + "\n";
  for (const zonequake::Capability& capability : reply.capabilities()) {
    if (node.needs_only_survive && !capability.present() && !node.needs(capability.name())) continue;
    text += fmt::format("  {:<8}     {}{}{}\n", capability.present() ? "ok" : "MISSING", capability.name(),
                        capability.text().empty() ? "" : ": ", capability.text());
  }
  for (const std::string& port : node.blocked_ports) text += "  PORT         " + port + "\n";
  for (const std::string& ahead : reply.ahead()) text += "  AHEAD        " + ahead + "\n";
  for (const std::string& program : reply.xdp()) {
    text += "  note         " + program +
            " runs before zonequake's packet filter: packets that it answers or redirects bypass faults\n";
  }
  if (!reply.holder().empty()) text += "  HELD         by run " + reply.holder() + "\n";
  if (!reply.halted().empty()) text += "  HALTED       " + reply.halted() + "\n";
  if (reply.has_certificate_days() && reply.certificate_days() < kFewDays) {
    text += fmt::format(
        "  note         its certificate expires in {} days; renew it with 'zonequake agents pki issue agent {}'\n",
        reply.certificate_days(), node.node);
  }
  for (const std::string& root : root_qdiscs(reply.dump())) {
    text += "  root qdisc   " + root + " (zonequake does not change it)\n";
  }
  return text;
}

std::string render_by_node(const std::vector<NodeDiagnosis>& nodes) {
  std::vector<std::pair<std::string, std::vector<std::string>>> alike;  // text -> nodes
  for (const NodeDiagnosis& node : nodes) {
    const std::string body = body_of(node);
    auto known = std::ranges::find_if(alike, [&](const auto& entry) { return entry.first == body; });
    if (known == alike.end()) known = alike.insert(alike.end(), {body, {}});
    known->second.push_back(node.node);
  }
  std::string text;
  for (const auto& [body, names] : alike) text += fmt::format("{}\n{}", fmt::join(names, " "), body);
  return text;
}

// Renders each line once, under the nodes that have it. The outliers come last, where they stay on the screen.
std::string render_by_line(const std::vector<NodeDiagnosis>& nodes, const Digest& digest) {
  std::vector<NodeMessage> lines;
  for (const NodeDiagnosis& node : nodes) {
    const std::string body = body_of(node);
    std::string versions = node.reply.version() + node.reply.kernel();  // of the first line
    for (const std::string_view line : lines_of(body))
      lines.push_back({std::string(line), node.node, std::exchange(versions, {})});
  }
  std::map<std::pair<std::size_t, std::vector<std::string>>, std::string> bodies;
  for (const auto& [indexes, names] : digest.group(lines)) {
    const std::string& line = lines[indexes.front()].text;
    const bool equal = std::ranges::all_of(indexes, [&](std::size_t i) { return lines[i].text == line; });
    bodies[{nodes.size() - names.size(), names}] += line + (equal ? "\n" : " (or similar)\n");
  }
  std::string text;
  for (const auto& [key, body] : bodies) text += digest.list(key.second, " ") + "\n" + body;
  return text;
}

}  // namespace

bool NodeDiagnosis::needs(const std::string& name) const {
  return needs_only_survive ? name == capability::kGate || name == capability::kLoadProgram : name != capability::kTcx;
}

std::vector<std::string> NodeDiagnosis::obstacles() const {
  if (address.empty()) return {};
  if (!error.empty()) return {error};
  std::vector<std::string> obstacles;
  if (!reply.holder().empty()) {
    obstacles.push_back(
        fmt::format("{} is held by run {}; wait until that run ends, or times out if its "
                    "controller has exited",
                    node, reply.holder()));
  }
  if (!reply.halted().empty()) {
    obstacles.push_back(fmt::format("{} is {}; 'zonequake halt --lift' allows runs again", node, reply.halted()));
  }
  for (const std::string& ahead : reply.ahead()) {
    obstacles.push_back(fmt::format("{}: {} runs before zonequake's packet filter and could bypass it; {}", node, ahead,
                                    kWithoutTcxAdvice));
  }
  for (const std::string& missing : reply.missing()) {
    obstacles.push_back(fmt::format("{}: {}", node, missing));
  }
  return obstacles;
}

std::vector<std::string> common_obstacles(const std::vector<NodeDiagnosis>& nodes) {
  std::vector<NodeMessage> all;
  for (const NodeDiagnosis& node : nodes) {
    for (const std::string& text : node.obstacles()) {
      const auto& halt = node.reply.last_halt();
      all.push_back({text, node.node, node.reply.holder_run() + halt.by() + halt.why()});
    }
  }
  const Digest digest(nodes, &NodeDiagnosis::node);
  if (digest.is_large()) return digest.texts(all);
  std::vector<std::string> texts;
  for (const auto& [indexes, names] : digest.group(all)) {
    const std::string others =
        names.size() == 1 ? "" : fmt::format(" (also on {})", plural(names.size() - 1, "other node"));
    for (const std::size_t index : indexes) {
      if (all[index].node == names.front()) texts.push_back(all[index].text + others);
    }
  }
  return texts;
}

std::vector<std::string> NodeDiagnosis::problems() const {
  std::vector<std::string> problems = obstacles();
  if (address.empty() || !error.empty()) return problems;
  problems.insert(problems.end(), blocked_ports.begin(), blocked_ports.end());
  for (const zonequake::Capability& offered : reply.capabilities()) {
    if (!offered.present() && needs(offered.name())) {
      problems.push_back(offered.text().empty() ? offered.name() : offered.name() + ": " + offered.text());
    }
  }
  return problems;
}

std::vector<NodeDiagnosis> diagnose(const Cluster& cluster, const std::vector<std::string>& addresses,
                                    std::vector<Result<zonequake::DescribeReply>> replies) {
  std::vector<NodeDiagnosis> nodes;
  for (std::size_t i = 0; i < cluster.nodes.size(); ++i) {
    NodeDiagnosis& node = nodes.emplace_back();
    node.node = cluster.nodes[i].name;
    node.zone = cluster.nodes[i].zone;
    node.address = addresses[i];
    if (node.address.empty()) continue;
    if (!replies[i]) {
      node.error = replies[i].error().message;
      node.timed_out = replies[i].error().code == ErrorCode::kTimeout;
      node.is_silent = node.timed_out || replies[i].error().code == ErrorCode::kUnavailable;
      continue;
    }
    node.reply = std::move(*replies[i]);
    if (node.reply.protocol() != kProtocol) {
      node.error = fmt::format("{}: its agent {} uses protocol {}, but this controller uses {}; upgrade the {}",
                               node.node, node.reply.version(), node.reply.protocol(), kProtocol,
                               node.reply.protocol() < kProtocol ? "agent" : "controller");
    } else if (node.reply.node() != node.node) {
      node.error =
          fmt::format("the agent at {} belongs to node {}, not {}", node.address, node.reply.node(), node.node);
    }
  }
  return nodes;
}

Inventories reported_inventories(const std::vector<NodeDiagnosis>& nodes) {
  Inventories inventories(nodes.size());
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (!nodes[i].error.empty() || !nodes[i].reply.has_inventory()) continue;
    if (auto inventory = read_inventory(nodes[i].reply.inventory())) {
      inventories[i] = std::make_shared<const Inventory>(std::move(*inventory));
    }
  }
  return inventories;
}

std::vector<std::string> root_qdiscs(const std::string& dump) {
  // "qdisc DEVICE KIND handle H parent PARENT options ..."
  std::vector<std::string> roots;
  std::istringstream lines(dump);
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line);
    std::string what, device, kind, word, handle, parent;
    words >> what >> device >> kind >> word >> handle >> word >> parent;
    if (what == "qdisc" && parent == kRoot) roots.push_back(fmt::format("{}: {}", device, kind));
  }
  return roots;
}

std::string render_diagnosis(const std::vector<NodeDiagnosis>& nodes, const std::vector<std::string>& of_cluster) {
  const Digest digest(nodes, &NodeDiagnosis::node);
  std::string text = digest.is_large() ? render_by_line(nodes, digest) : render_by_node(nodes);
  if (!of_cluster.empty())
    text += fmt::format("the cluster\n  MISSING      {}\n", fmt::join(of_cluster, "\n  MISSING      "));
  text += fmt::format("note: {}\n", kOffloadNote);
  const auto troubled =
      std::ranges::count_if(nodes, [](const NodeDiagnosis& node) { return !node.problems().empty(); });
  if (troubled == 0 && !of_cluster.empty()) return text + "the nodes are ready, but the cluster is not\n";
  if (troubled == 0)
    return text + (std::ranges::any_of(nodes, &NodeDiagnosis::needs_only_survive) ? "survive" : "every experiment") +
           " can run\n";
  return text + fmt::format("{} of {} nodes have problems; experiments that they affect inject no fault\n", troubled,
                            nodes.size());
}

std::string diagnosis_json(const std::vector<NodeDiagnosis>& nodes, const std::vector<std::string>& of_cluster) {
  using nlohmann::json;
  json list = json::array();
  bool complete = of_cluster.empty();
  for (const NodeDiagnosis& node : nodes) {
    json capabilities = json::array();
    for (const zonequake::Capability& capability : node.reply.capabilities()) {
      capabilities.push_back(
          {{"name", capability.name()}, {"present", capability.present()}, {"text", capability.text()}});
    }
    json uplinks = json::array();
    for (const zonequake::Uplink& uplink : node.reply.uplinks()) uplinks.push_back(uplink.device());
    complete = complete && node.problems().empty();
    list.push_back({{"node", node.node},
                    {"agent", node.address},
                    {"agentless", node.address.empty()},
                    {"error", node.error},
                    {"version", node.reply.version()},
                    {"kernel", node.reply.kernel()},
                    {"holder", node.reply.holder()},
                    {"halted", node.reply.halted()},
                    {"uplinks", std::move(uplinks)},
                    {"root_qdiscs", root_qdiscs(node.reply.dump())},
                    {"ahead", texts(node.reply.ahead())},
                    {"missing", texts(node.reply.missing())},
                    {"capabilities", std::move(capabilities)},
                    {"blocked_ports", node.blocked_ports},
                    {"problems", node.problems()}});
  }
  const json document = {{"complete", complete}, {"note", kOffloadNote}, {"nodes", list}, {"problems", of_cluster}};
  return json_indented(document) + "\n";
}

}  // namespace zq
