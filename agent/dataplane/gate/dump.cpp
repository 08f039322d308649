#include "agent/dataplane/gate/dump.h"

#include <arpa/inet.h>
#include <fmt/ranges.h>
#include <linux/pkt_cls.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <net/if.h>

#include <algorithm>
#include <cstddef>
#include <cstring>
#include <functional>
#include <set>
#include <span>

#include "agent/base/list.h"
#include "agent/dataplane/netlink/tcx.h"
#include "agent/dataplane/queues/shaping_devices.h"

namespace zq {
namespace {

using Bytes = std::span<const std::uint8_t>;

std::string hex(Bytes bytes) { return bytes.empty() ? "-" : fmt::format("{:02x}", fmt::join(bytes, "")); }

std::string handle_text(std::uint32_t handle) {
  return fmt::format("{:x}:{:x}", TC_H_MAJ(handle) >> 16, TC_H_MIN(handle));
}

struct Attribute {
  int type = 0;
  Bytes payload;
};

// Splits a nested netlink attribute into its children. Returns an empty list if the bytes are malformed.
std::vector<Attribute> split(Bytes bytes) {
  std::vector<Attribute> attributes;
  while (bytes.size() >= sizeof(nlattr)) {
    nlattr header{};
    std::memcpy(&header, bytes.data(), sizeof header);
    if (header.nla_len < sizeof header || header.nla_len > bytes.size()) return {};
    attributes.push_back(
        {header.nla_type & NLA_TYPE_MASK, bytes.subspan(sizeof header, header.nla_len - sizeof header)});
    bytes = bytes.subspan(std::min<std::size_t>(NLA_ALIGN(header.nla_len), bytes.size()));
  }
  return attributes;
}

// Lists a classifier's attributes that change on their own, such as counters, and the attribute with its actions.
struct FilterKind {
  std::string_view kind;
  std::vector<int> volatile_types;
  int actions = 0;
};

const FilterKind* filter_kind(std::string_view kind) {
  static const FilterKind kKinds[] = {
      {"bpf", {}, TCA_BPF_ACT},
      {"u32", {TCA_U32_PCNT}, TCA_U32_ACT},
      {"flower", {TCA_FLOWER_IN_HW_COUNT}, TCA_FLOWER_ACT},
      {"matchall", {TCA_MATCHALL_PCNT}, TCA_MATCHALL_ACT},
      {"basic", {TCA_BASIC_PCNT}, TCA_BASIC_ACT},
      {"fw", {}, TCA_FW_ACT},
      {"route", {}, TCA_ROUTE4_ACT},
      {"flow", {}, TCA_FLOW_ACT},
      {"cgroup", {}, TCA_CGROUP_ACT},
  };
  const auto* found = std::ranges::find(kKinds, kind, &FilterKind::kind);
  return found == std::end(kKinds) ? nullptr : found;
}

// Formats an action without its install, last-use and expiry times (struct tcf_t).
std::string canonical_action(Bytes action) {
  constexpr int kTimes = 1;  // TCA_GACT_TM, TCA_MIRRED_TM, ...
  std::vector<std::string> parts;
  std::string kind;
  for (const Attribute& attribute : split(action)) {
    if (attribute.type == TCA_ACT_KIND) {
      kind.assign(attribute.payload.begin(), attribute.payload.end());
      kind.resize(std::strlen(kind.c_str()));
    }
    if (attribute.type != TCA_ACT_OPTIONS) continue;
    for (const Attribute& option : split(attribute.payload)) {
      const int times = kind == "police" ? TCA_POLICE_TM : kTimes;
      if (option.type == times && option.payload.size() == sizeof(tcf_t)) continue;
      parts.push_back(fmt::format("{}={}", option.type, hex(option.payload)));
    }
  }
  return fmt::format("{}({})", kind, fmt::join(parts, " "));
}

std::string filter_options(const TcObject& filter) {
  const FilterKind* kind = filter_kind(filter.kind);
  if (kind == nullptr) return hex(filter.options);
  const bool ours = is_own_filter(filter);
  std::vector<std::string> parts;
  for (const Attribute& attribute : split(filter.options)) {
    if (contains(kind->volatile_types, attribute.type)) continue;
    // The gate's program ids change every time it is attached.
    if (ours && (attribute.type == TCA_BPF_ID || attribute.type == TCA_BPF_TAG)) continue;
    if (attribute.type == kind->actions) {
      for (const Attribute& action : split(attribute.payload)) {
        parts.push_back("action=" + canonical_action(action.payload));
      }
      continue;
    }
    if (filter.kind == "bpf" && attribute.type == TCA_BPF_NAME) {
      std::string name(attribute.payload.begin(), attribute.payload.end());
      name.resize(std::strlen(name.c_str()));
      std::ranges::replace(name, ' ', '_');
      parts.push_back("name=" + name);
      continue;
    }
    parts.push_back(fmt::format("{}={}", attribute.type, hex(attribute.payload)));
  }
  return parts.empty() ? "-" : fmt::format("{}", fmt::join(parts, " "));
}

// Formats HTB's options without the counter of unclassified packets that they contain.
std::string htb_options(Bytes options) {
  std::vector<std::string> parts;
  for (const Attribute& attribute : split(options)) {
    std::vector<std::uint8_t> payload(attribute.payload.begin(), attribute.payload.end());
    if (attribute.type == TCA_HTB_INIT && payload.size() == sizeof(tc_htb_glob)) {
      std::memset(payload.data() + offsetof(tc_htb_glob, direct_pkts), 0, sizeof(tc_htb_glob::direct_pkts));
    }
    parts.push_back(fmt::format("{}={}", attribute.type, hex(payload)));
  }
  return fmt::format("{}", fmt::join(parts, " "));
}

// Formats a device without the flags that change on their own or under tcpdump, such as carrier and promiscuous mode.
std::string canonical_link(const Link& link) {
  constexpr unsigned kPassing =
      IFF_RUNNING | IFF_PROMISC | IFF_ALLMULTI | 0x10000 /* LOWER_UP */ | 0x20000 /* DORMANT */ | 0x40000 /* ECHO */;
  return fmt::format("link {} index {} mtu {} flags {:#x} master {} kind {} xdp {}", link.name, link.index, link.mtu,
                     link.flags & ~kPassing, link.master, link.kind.empty() ? "-" : link.kind,
                     link.xdp_programs.empty() ? "-" : fmt::format("{}", fmt::join(link.xdp_programs, ",")));
}

std::string canonical_qdisc(const TcObject& qdisc, const std::string& device) {
  return fmt::format("qdisc {} {} handle {} parent {} options {}", device, qdisc.kind, handle_text(qdisc.handle),
                     handle_text(qdisc.parent), qdisc.kind == "htb" ? htb_options(qdisc.options) : hex(qdisc.options));
}

std::string canonical_class(const TcObject& tc_class, const std::string& device) {
  // tcm_info is the handle of the leaf qdisc.
  return fmt::format("class {} {} handle {} parent {} leaf {} options {}", device, tc_class.kind,
                     handle_text(tc_class.handle), handle_text(tc_class.parent), handle_text(tc_class.info),
                     hex(tc_class.options));
}

// Returns whether a qdisc kind lists flows as classes. Such classes depend on traffic, not on configuration.
bool has_flow_classes(std::string_view kind) {
  static constexpr std::string_view kKinds[] = {"fq_codel", "sfq", "sfb", "fq_pie", "cake"};
  return contains(kKinds, kind);
}

// Returns every parent handle that may have filters: each qdisc, and the two hooks of clsact.
std::set<std::uint32_t> filter_parents(const std::vector<TcObject>& qdiscs, unsigned index) {
  std::set<std::uint32_t> parents;
  for (const TcObject& qdisc : qdiscs) {
    if (qdisc.index != index) continue;
    if (qdisc.parent == TC_H_CLSACT) {
      for (const Direction direction : kHooks) parents.insert(hook_parent(direction));
    } else if (qdisc.handle != 0) {
      parents.insert(qdisc.handle);
    }
  }
  return parents;
}

Status dump_device(NetlinkSocket& socket, const Link& link, const std::vector<TcObject>& qdiscs,
                   std::vector<std::string>& lines) {
  lines.push_back(canonical_link(link));
  ZQ_TRY(const auto queues, queue_lines(socket, link.index, link.name, qdiscs));
  lines.insert(lines.end(), queues.begin(), queues.end());
  for (const Direction direction : kHooks) {
    ZQ_TRY(const auto programs, tcx_programs(link.index, direction));
    for (const std::uint32_t id : programs) {
      lines.push_back(fmt::format("hook {} {} tcx {}", link.name, to_string(direction), describe_program(id)));
    }
  }
  return {};
}

Result<std::string> dump(const std::function<bool(const Link&)>& wanted) {
  ZQ_TRY(auto socket, NetlinkSocket::open());
  ZQ_TRY(const auto links, list_links(socket));
  ZQ_TRY(const auto qdiscs, list_qdiscs(socket));
  std::vector<std::string> lines;
  for (const Link& link : links) {
    if (wanted(link)) ZQ_RETURN_IF_ERROR(dump_device(socket, link, qdiscs, lines));
  }
  std::ranges::sort(lines);
  std::string text;
  for (const std::string& line : lines) text += line + "\n";
  return text;
}

}  // namespace

std::string canonical_filter(const TcObject& filter, const std::string& device) {
  return fmt::format("filter {} parent {} pref {} protocol {:#06x} chain {} {} handle {:#x} options {}", device,
                     handle_text(filter.parent), filter.priority(),
                     ntohs(static_cast<std::uint16_t>(filter.info & 0xffff)), filter.chain, filter.kind, filter.handle,
                     filter_options(filter));
}

Result<std::vector<std::string>> queue_lines(NetlinkSocket& socket, unsigned index, const std::string& device,
                                             const std::vector<TcObject>& qdiscs) {
  std::vector<std::string> lines;
  for (const TcObject& qdisc : qdiscs) {
    if (qdisc.index == index) lines.push_back(canonical_qdisc(qdisc, device));
  }
  ZQ_TRY(const auto classes, list_classes(socket, index));
  for (const TcObject& tc_class : classes) {
    if (!has_flow_classes(tc_class.kind)) lines.push_back(canonical_class(tc_class, device));
  }
  for (const std::uint32_t parent : filter_parents(qdiscs, index)) {
    ZQ_TRY(auto filters, list_filters(socket, index, parent));
    for (TcObject& filter : filters) {
      filter.parent = parent;  // the kernel omits it for shared filter blocks
      lines.push_back(canonical_filter(filter, device));
    }
  }
  return lines;
}

Result<std::string> dump_network(const std::vector<Uplink>& uplinks) {
  return dump([&](const Link& link) {
    return is_shaping_device(link) || std::ranges::find(uplinks, link.index, &Uplink::index) != uplinks.end();
  });
}

Result<std::string> dump_everything() {
  return dump([](const Link&) { return true; });
}

}  // namespace zq
