#include "experiments/format/cluster/external_parse.h"

#include "agent/base/list.h"
#include "agent/toml/names.h"
#include "experiments/format/cluster/address_check.h"
#include "experiments/format/expression/toml_language.h"

namespace zq {

std::vector<IpPrefix> ExternalReader::read_prefixes(TomlTable& table, std::string_view key) {
  std::vector<IpPrefix> prefixes;
  for (const TomlString& text : table.strings(key)) {
    const auto prefix = IpPrefix::parse(text.value);
    if (!prefix) {
      table.report().add_inside(text, prefix.error());
      continue;
    }
    check_address_usable(*prefix, text.position, table.report());
    if (const auto [first, is_new] = listed_.emplace(*prefix, text.position); !is_new) {
      table.report().add(text.position, "{} is already listed on line {}; list it once", prefix->to_string(),
                         first->second.line);
    }
    prefixes.push_back(*prefix);
  }
  return prefixes;
}

std::vector<External> ExternalReader::read_externals(TomlTable& root, const Cluster& cluster) {
  std::vector<External> externals;
  UniqueNames names("external");
  for (TomlTable& table : root.tables("external")) {
    External& external = externals.emplace_back();
    external.name = read_name(table, "name", NameRule::kPlain, "external", names);
    external.addresses = read_prefixes(table, "addresses");
    if (table.lacks("addresses")) {
      table.add_missing("addresses", "at least one address or prefix, like [\"10.0.0.1\"]");
    }
    if (const auto zone = table.string("zone")) {
      check_choice(*zone, names_of(cluster.zones), "zone", root.report());
      external.zone = zone->value;
    }
    table.finish();
  }
  for (const Node& node : cluster.nodes) {
    for (const IpPrefix& address : node.addresses) {
      const auto same = listed_.find(address);
      if (same == listed_.end()) continue;
      root.report().add(same->second, "{} is an address of node '{}'; list it once", address.to_string(), node.name);
    }
  }
  return externals;
}

}  // namespace zq
