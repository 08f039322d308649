#include "agent/base/network_changes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <map>
#include <span>
#include <utility>

#include "agent/base/text.h"

namespace zq {
namespace {

// One property of a device, such as its MTU, its root qdisc or a filter.
struct Fact {
  std::string value;
  std::string detail = {};  // further settings; a change is printed only if `value` is the same
};
constexpr const char* kDevice = "";                                        // the device itself, whose value is its kind
using NetworkFacts = std::map<std::pair<std::string, std::string>, Fact>;  // by device and name

using Tokens = std::vector<std::string_view>;

Tokens tokens_of(std::string_view line) {
  Tokens tokens = split(line, ' ');
  std::erase(tokens, std::string_view());
  return tokens;
}

// Returns the token after `name`, or "-".
std::string value_after(std::span<const std::string_view> tokens, std::string_view name) {
  const auto found = std::ranges::find(tokens, name);
  return found == tokens.end() || found + 1 == tokens.end() ? "-" : std::string(*(found + 1));
}

// Returns all tokens after "options", or "-".
std::string options_of(std::span<const std::string_view> tokens) {
  const auto found = std::ranges::find(tokens, "options");
  if (found == tokens.end()) return "-";
  return fmt::format("{}", fmt::join(found + 1, tokens.end(), " "));
}

std::uint64_t number_of(std::string_view hex) {
  if (hex.starts_with("0x")) hex.remove_prefix(2);
  std::uint64_t number = 0;
  (void)std::from_chars(hex.data(), hex.data() + hex.size(), number, 16);
  return number;
}

// Translates the kernel's parent handles (linux/pkt_sched.h) to names.
std::string place_of(const std::string& parent) {
  if (parent == "ffff:ffff") return "root";
  if (parent == "ffff:fff3") return "egress";
  if (parent == "ffff:fff2") return "ingress";
  return parent;
}

void take_link(std::span<const std::string_view> tokens, const std::string& device, NetworkFacts& facts) {
  constexpr std::uint64_t kUp = 1;  // IFF_UP
  const std::uint64_t flags = number_of(value_after(tokens, "flags"));
  facts[{device, kDevice}] = {value_after(tokens, "kind")};
  facts[{device, "state"}] = {(flags & kUp) != 0 ? "up" : "down"};
  facts[{device, "flags"}] = {fmt::format("{:#x}", flags & ~kUp)};
  for (const char* const name : {"index", "mtu", "master", "xdp"}) {
    facts[{device, name}] = {value_after(tokens, name)};
  }
}

void take_qdisc(std::span<const std::string_view> tokens, const std::string& device, NetworkFacts& facts) {
  const std::string parent = value_after(tokens, "parent"), options = options_of(tokens);
  Fact fact{std::string(tokens[2]), "options " + options};
  if (fact.value.ends_with("fifo") && options.size() == 8) {  // a little-endian hex number
    std::string bytes;
    for (const std::size_t at : {6U, 4U, 2U, 0U}) bytes += options.substr(at, 2);
    fact = {fmt::format("{} limit {}", tokens[2], number_of(bytes))};
  }
  const bool hooks = parent == "ffff:fff1";
  facts[{device, hooks ? "hooks" : place_of(parent) + " qdisc"}] = std::move(fact);
}

void take_filter(std::span<const std::string_view> tokens, const std::string& device, NetworkFacts& facts) {
  const std::string options = options_of(tokens);
  const auto handle = std::ranges::find(tokens, "handle");
  const std::string_view kind = handle == tokens.begin() ? "" : *(handle - 1);
  Fact fact{"present", "options " + options};
  for (const std::string_view option : tokens) {
    if (option.starts_with("name=")) fact.value = option.substr(5);
  }
  const std::string name = fmt::format("{} filter pref {} {} {}", place_of(value_after(tokens, "parent")),
                                       value_after(tokens, "pref"), kind, value_after(tokens, "handle"));
  facts[{device, name}] = std::move(fact);
}

NetworkFacts read_facts(std::string_view dump) {
  NetworkFacts facts;
  for (const std::string_view line : lines_of(dump)) {
    const Tokens tokens = tokens_of(line);
    if (tokens.size() < 3) continue;
    const std::string device(tokens[1]);
    if (tokens[0] == "link") {
      take_link(tokens, device, facts);
    } else if (tokens[0] == "qdisc") {
      take_qdisc(tokens, device, facts);
    } else if (tokens[0] == "class") {
      facts[{device, "class " + value_after(tokens, "handle")}] = {std::string(tokens[2]),
                                                                   "options " + options_of(tokens)};
    } else if (tokens[0] == "filter") {
      take_filter(tokens, device, facts);
    } else {  // A BPF program ("hook eth0 egress ...") or a route ("way NODE ADDRESS DEVICE")
      const bool way = tokens[0] == "way";
      const std::string owner = way ? fmt::format("route to {}", device) : device;
      const std::string name(tokens[2]);
      const std::string rest = fmt::format("{}", fmt::join(tokens.begin() + 3, tokens.end(), " "));
      facts[{owner, way ? name : name + " " + rest}] = {way ? rest : "present"};
    }
  }
  return facts;
}

// Returns whether zonequake created the device, filter or program, judging by its name prefix.
bool is_own(const std::pair<std::string, std::string>& name, const Fact& fact) {
  return name.first.starts_with("zq-") || fact.value.starts_with("zonequake_") ||
         name.second.find("'zq_") != std::string::npos;
}

// Returns whether this is a clsact qdisc without foreign filters. Our packet filter adds one to a device without one.
bool is_empty_clsact(const std::pair<std::string, std::string>& name, const Fact& fact, const NetworkFacts& facts) {
  return fact.value == "clsact" && std::ranges::none_of(facts, [&](const auto& other) {
           const auto& [device, what] = other.first;
           return device == name.first && !is_own(other.first, other.second) &&
                  (what.starts_with("egress filter") || what.starts_with("ingress filter"));
         });
}

std::string text_of(const std::pair<std::string, std::string>& name, const Fact* before, const Fact* after) {
  const auto& [device, what] = name;
  if (what == kDevice && before == nullptr) {
    return fmt::format("{}: device of kind {} added", device, after->value);
  }
  if (what == kDevice && after == nullptr) return fmt::format("{}: device removed", device);
  const bool same = before != nullptr && after != nullptr && before->value == after->value;
  const auto reported = [&](const Fact* fact) {
    if (fact == nullptr) return std::string("none");
    return same ? fact->value + " " + fact->detail : fact->value;
  };
  return fmt::format("{}: {} {} -> {}", device, what == kDevice ? "kind" : what, reported(before), reported(after));
}

}  // namespace

NetworkChanges changes_between(std::string_view before, std::string_view after) {
  const NetworkFacts then = read_facts(before), now = read_facts(after);
  const auto find = [](const NetworkFacts& facts, const auto& name) {
    const auto found = facts.find(name);
    return found == facts.end() ? nullptr : &found->second;
  };
  // If a whole device was added or removed, its properties are not reported separately.
  const auto goes_with_device = [&](const auto& name, const NetworkFacts& other) {
    const std::pair<std::string, std::string> device(name.first, kDevice);
    return name.second != kDevice && (then.contains(device) || now.contains(device)) && !other.contains(device);
  };
  NetworkChanges changes;
  for (const auto& [name, fact] : now) {
    const Fact* const old = find(then, name);
    if (old != nullptr && old->value == fact.value && old->detail == fact.detail) continue;
    if (old == nullptr && goes_with_device(name, then)) continue;
    if (old == nullptr && (is_own(name, fact) || is_empty_clsact(name, fact, now))) {
      changes.left.push_back(
          fmt::format("{}: {} {}", name.first, name.second == kDevice ? "device" : name.second, fact.value));
      continue;
    }
    changes.others.push_back(text_of(name, old, &fact));
  }
  for (const auto& [name, fact] : then) {
    if (now.contains(name) || goes_with_device(name, now) || is_own(name, fact)) continue;
    changes.others.push_back(text_of(name, &fact, nullptr));
  }
  return changes;
}

}  // namespace zq
