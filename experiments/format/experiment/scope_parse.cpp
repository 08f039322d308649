#include "experiments/format/experiment/scope_parse.h"

#include <netinet/in.h>

#include <algorithm>

#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "agent/toml/value_reader.h"

namespace zq {

namespace {

class ScopeReader {
 public:
  ScopeReader(TomlTable& table, std::size_t sides) : table_(table), report_(table.report()), sides_(sides) {}

  Scope read() {
    read_protocol();
    if (const auto ports = table_.string("ports")) scope_.ports = read_ports(*ports);
    read_side_ports();
    scope_.network = static_cast<std::uint8_t>(table_.integer("network", {1, kMaxNetworks}).value_or(0));
    const auto size = table_.integer("larger_than", {kLeastSizeLimit, kGreatestSizeLimit});
    scope_.larger_than = static_cast<std::uint16_t>(size.value_or(0));
    const std::size_t ranges = scope_.ports.size() + scope_.source_ports.size() + scope_.destination_ports.size();
    if (ranges > kMaxPortRanges) {
      report_.add(ports_position(), "the fault names {} ranges of ports; expected at most {}", ranges, kMaxPortRanges);
    }
    if (ranges > 0 && scope_.protocol != 0 && !has_ports(scope_.protocol)) {
      report_.add(ports_position(), "ports need a protocol such as tcp or udp, but the fault's protocol has no ports");
    }
    return scope_;
  }

 private:
  [[nodiscard]] const Position& ports_position() const {
    return table_.value_position(table_.has("ports") ? "ports" : "side_ports");
  }

  void read_protocol() {
    const TomlValue* value = table_.raw("protocol");
    if (value == nullptr) return;
    if (const auto* number = std::get_if<std::int64_t>(&value->data)) {
      if (*number < 1 || *number > 255) {
        return report_.add(value->position, "'protocol' is {}; expected 1 to 255", *number);
      }
      if (*number == IPPROTO_ICMPV6) {
        return report_.add(value->position, "'protocol' is 58; use \"icmp\", which matches both ICMP and ICMPv6");
      }
      scope_.protocol = static_cast<std::uint8_t>(*number);
      return;
    }
    const auto name = table_.string("protocol");
    if (!name) return;
    if (name->value == "tcp") {
      scope_.protocol = IPPROTO_TCP;
    } else if (name->value == "udp") {
      scope_.protocol = IPPROTO_UDP;
    } else if (name->value == "icmp") {
      scope_.protocol = IPPROTO_ICMP;
    } else {
      static const std::vector<std::string> kNames{"tcp", "udp", "icmp"};
      report_.add(name->position, "'{}' is neither a protocol name nor a number{}", name->value,
                  nearest_hint(name->value, kNames, "known protocols"));
    }
  }

  void read_side_ports() {
    const auto sides = table_.strings("side_ports");
    if (!table_.has("side_ports")) return;
    if (sides_ > 2) {
      return report_.add(table_.key_position("side_ports"),
                         "'side_ports' needs two sides, but the fault has {}; use 'ports', or "
                         "one fault for each pair of sides",
                         sides_);
    }
    if (sides.size() != 2) {
      return report_.add(table_.value_position("side_ports"),
                         "'side_ports' is a list of {}; expected one for each side, like "
                         "[\"5050\", \"\"]",
                         sides.size());
    }
    if (sides[0].value.empty() && sides[1].value.empty()) {
      return report_.add(table_.value_position("side_ports"),
                         "'side_ports' names no port; omit it to affect all ports");
    }
    if (!sides[0].value.empty()) scope_.source_ports = read_ports(sides[0]);
    if (!sides[1].value.empty()) scope_.destination_ports = read_ports(sides[1]);
  }

  // Returns sorted and merged ranges, so that equal sets of ports compare equal.
  std::vector<PortRange> read_ports(const TomlString& text) {
    std::vector<PortRange> ranges;
    for (const std::string_view part : split(text.value, ',')) {
      const auto range = parse_port_range(part);
      if (!range || range->first > range->last) {
        report_.add_in(text, static_cast<std::size_t>(part.data() - text.value.data()),
                       "'{}' is not a port range; expected PORT or FIRST-LAST between 1 and 65535", part);
        return {};
      }
      ranges.push_back(*range);
    }
    std::sort(ranges.begin(), ranges.end());
    std::vector<PortRange> merged;
    for (const PortRange& range : ranges) {
      if (!merged.empty() && range.first <= merged.back().last + 1) {
        merged.back().last = std::max(merged.back().last, range.last);
      } else {
        merged.push_back(range);
      }
    }
    return merged;
  }

  TomlTable& table_;
  TomlReport& report_;
  std::size_t sides_;
  Scope scope_;
};

}  // namespace

const std::vector<std::string>& scope_keys() {
  static const std::vector<std::string> kKeys{"protocol", "ports", "side_ports", "network", "larger_than"};
  return kKeys;
}

Scope read_scope(TomlTable& table, std::size_t sides) { return ScopeReader(table, sides).read(); }

}  // namespace zq
