#include "experiments/format/cluster/cluster_parts.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <utility>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "agent/toml/names.h"
#include "experiments/format/cluster/secret_reference.h"
#include "experiments/format/experiment/impairment_parse.h"
#include "experiments/format/expression/toml_language.h"

namespace zq {

namespace {

// Reads the two zones or regions that a [[testbed.link]] joins. Returns false after reporting an error.
bool read_ends(TomlTable& table, const Cluster& cluster, TestbedLink& link) {
  TomlReport& report = table.report();
  const auto ends = table.strings("between");
  if (!table.has("between")) {
    table.add_missing("between", "two zones or two regions, like [\"a\", \"b\"]");
    return false;
  }
  const Position& place = table.value_position("between");
  if (ends.size() != 2 || ends[0].value == ends[1].value) {
    report.add(place, "a link is between two different zones or regions, like between = [\"a\", \"b\"]");
    return false;
  }
  const std::vector<std::string> zones = names_of(cluster.zones);
  std::vector<std::string> names = cluster.regions;
  names.insert(names.end(), zones.begin(), zones.end());
  bool known = true;
  for (const TomlString& end : ends) {
    if (contains(names, end.value)) continue;
    report.add(end.position, "no zone or region has the name '{}'{}", end.value,
               nearest_hint(end.value, names, "there are"));
    known = false;
  }
  if (!known) return false;
  link.a = ends[0].value;
  link.b = ends[1].value;
  // If a zone and a region share a name, it means the zone.
  const auto both_in = [&](const std::vector<std::string>& kind) {
    return contains(kind, link.a) && contains(kind, link.b);
  };
  if (both_in(zones) || both_in(cluster.regions)) return true;
  report.add(place,
             "one of '{}' and '{}' is a zone, the other a region; a link joins two zones or two "
             "regions",
             link.a, link.b);
  return false;
}

// Reads `each`, and the keys of a hook that runs for zones.
void read_zone_keys(TomlTable& table, HookSpec& hook) {
  TomlReport& report = table.report();
  const auto each = table.string("each");
  hook.is_for_zones = each && check_choice(*each, {"node", "zone"}, "value", report) && each->value == "zone";
  if (!hook.is_for_zones) {
    for (const char* const key : {"covers", "after"}) table.refuse(key, "'{}' needs each = \"zone\"", key);
    return;
  }
  if (!table.has("witness"))
    table.add_missing("witness", "a command that succeeds once the hook has taken effect in the zone");
  for (const TomlString& text : table.strings("covers")) {
    if (const auto kind = find_external_kind(text.value)) {
      hook.covered_kinds.push_back(*kind);
    } else if (const auto prefix = IpPrefix::parse(text.value)) {
      hook.covered_addresses.push_back(*prefix);
    } else {
      report.add(text.position, "'{}' is no address or prefix, nor one of {}", text.value,
                 fmt::join(kExternalKindNames, ", "));
    }
  }
  if (table.lacks("covers")) {
    hook.after = table.duration("after").value_or(Nanos{});
  } else {
    table.refuse("after", "a hook with 'covers' is part of the zone's loss, and cannot wait; remove 'after'");
  }
}

// Reads the environment variables of a hook.
std::map<std::string, std::string> read_environment(TomlTable& hook, const std::vector<std::string>& placeholders) {
  std::map<std::string, std::string> environment;
  auto table = hook.table("env");
  if (!table) return environment;
  for (const TomlNamedString& entry : table->named_strings()) {
    if (entry.name.value.empty() || entry.name.value.find('=') != std::string::npos) {
      hook.report().add(entry.name.position, "'{}' is not a valid environment variable name", entry.name.value);
    }
    check_placeholders(entry.value, placeholders, hook.report());
    environment.emplace(entry.name.value, entry.value.value);
  }
  return environment;
}

std::string checked_namespace(const TomlString& name, TomlReport& report) {
  if (!is_namespace_name(name.value))
    report.add(name.position, "'{}' is not a namespace; expected lower-case letters, digits and '-'", name.value);
  return name.value;
}

}  // namespace

std::vector<TestbedLink> read_links(TomlTable& testbed, const Cluster& cluster) {
  std::vector<TestbedLink> links;
  std::map<std::pair<std::string, std::string>, Position> seen;
  for (TomlTable& table : testbed.tables("link")) {
    TestbedLink link;
    link.position = table.position();
    bool valid = read_ends(table, cluster, link);
    if (valid) {
      const Position& place = table.value_position("between");
      const auto [first, added] = seen.try_emplace(std::minmax(link.a, link.b), place);
      if (!added) {
        table.report().add(place, "there is another link between '{}' and '{}' on line {}", link.a, link.b,
                           first->second.line);
      }
      valid = added;
    }
    const auto impairment = read_impairment(table, ImpairmentOf::kLink);
    table.finish();
    if (!impairment || !valid) continue;
    link.impairment = impairment->impairments.front();
    links.push_back(std::move(link));
  }
  return links;
}

std::optional<Selector> read_fixed_nodes(const TomlString& text, const Cluster& cluster, bool nodes_known,
                                         std::string_view whose, TomlReport& report) {
  auto selector = Selector::parse(text.value, text.position);
  if (!selector) {
    report.add_inside(text, selector.error());
    return std::nullopt;
  }
  if (!selector->referenced_systems().empty()) {
    report.add(text.position,
               "the nodes of {} cannot depend on a system; use zones, regions, roles and nodes in this selector, not a "
               "system's leader, majority or minority",
               whose);
    return std::nullopt;
  }
  if (!nodes_known) return std::move(*selector);
  const auto resolved = selector->resolve(cluster, {}, nullptr);
  if (!resolved) {
    report.add_inside(text, resolved.error());
  } else if (resolved->empty()) {
    report.add(text.position, "'{}' selects no node for {}", text.value, whose);
  }
  return std::move(*selector);
}

std::vector<std::string> read_command(TomlTable& table, std::string_view key, const std::filesystem::path& folder,
                                      const std::vector<std::string>& placeholders) {
  std::vector<std::string> command;
  for (const TomlString& word : table.strings(key)) {
    if (!placeholders.empty()) check_placeholders(word, placeholders, table.report());
    command.push_back(word.value);
  }
  if (table.has(key) && (command.empty() || command.front().empty())) {
    table.report().add(table.value_position(key),
                       "'{}' names no program; expected a command and its arguments, like "
                       "[\"/usr/local/sbin/power\", \"off\"]",
                       key);
  } else if (!command.empty() && command.front().starts_with(".")) {
    std::error_code error;
    const auto whole = std::filesystem::absolute(folder / command.front(), error);
    if (!error) command.front() = whole.lexically_normal().string();
  }
  return command;
}

std::vector<HookSpec> read_hooks(TomlTable& root, const std::filesystem::path& folder) {
  std::vector<HookSpec> hooks;
  UniqueNames names("hook");
  for (TomlTable& table : root.tables("hook")) {
    HookSpec hook;
    hook.position = table.position();
    hook.name = read_name(table, "name", NameRule::kPlain, "hook", names);
    read_zone_keys(table, hook);
    const auto placeholders = hook.is_for_zones ? std::vector<std::string>{"zone", "cluster"}
                                                : std::vector<std::string>{"name", "ip", "zone", "cluster"};
    hook.run = read_command(table, "run", folder, placeholders);
    if (!table.has("run")) table.add_missing("run", "a program with its arguments");
    hook.undo = read_command(table, "undo", folder, placeholders);
    hook.witness = read_command(table, "witness", folder, placeholders);
    hook.env = read_environment(table, placeholders);
    if (const auto timeout = table.duration("timeout")) {
      hook.timeout = *timeout;
      if (*timeout <= Nanos{0}) {
        table.report().add(table.value_position("timeout"), "'timeout' is {}; expected more than 0s",
                           format_duration(*timeout));
      }
    }
    table.finish();
    hooks.push_back(std::move(hook));
  }
  return hooks;
}

void check_unit(TomlReport& report, const TomlString& unit) {
  // systemd.unit(5) allows letters, digits and these characters, followed by a type suffix.
  const bool plain = std::all_of(unit.value.begin(), unit.value.end(), [](unsigned char letter) {
    return std::isalnum(letter) != 0 ||
           std::string_view(":-_.\\@").find(static_cast<char>(letter)) != std::string_view::npos;
  });
  if (!plain || !unit.value.ends_with(".service") || unit.value.size() <= 8) {
    report.add(unit.position, "'{}' is not a systemd service unit; expected one like web.service", unit.value);
  }
}

void check_role(TomlReport& report, const TomlString& role, const Cluster& cluster) {
  const std::vector<std::string> known = cluster.roles();
  if (contains(known, role.value)) return;
  report.add(role.position, "no node has the role '{}'{}", role.value, nearest_hint(role.value, known, "there are"));
}

void read_units(TomlTable& table, const Cluster& cluster, SystemSpec& system) {
  const TomlValue* const unit = table.raw("unit");
  if (unit == nullptr) return;
  std::vector<TomlNamedString> units;
  if (!std::holds_alternative<TomlEntries>(unit->data)) {
    if (auto unit_name = table.string("unit")) units.push_back({{}, std::move(*unit_name)});
  } else if (auto by_role = table.table("unit")) {
    units = by_role->named_strings();
    for (const auto& [role, name] : units) check_role(table.report(), role, cluster);
  }
  // A process fault acts on one unit per node, so it would miss a second one.
  for (const Node& node : cluster.nodes) {
    const auto named = std::count_if(units.begin(), units.end(),
                                     [&](const TomlNamedString& entry) { return node.has_role(entry.name.value); });
    if (named < 2) continue;
    table.report().add(
        table.value_position("unit"),
        "node '{}' has several of these roles, but a fault acts on only one unit per node; "
        "remove 'unit' and use a [[hook]] (your own command) that acts on all of the node's systemd units",
        node.name);
    break;
  }
  for (const auto& [role, name] : units) {
    check_unit(table.report(), name);
    system.units.emplace(role.value, name.value);
  }
}

void read_pods_of_system(TomlTable& table, SystemSpec& system) {
  if (!table.has("selector") && (!table.has("namespace") || !system.traits.coordinator)) return;
  system.selector = table.required_text("selector", "the pods' labels, like \"app=store\"");
  system.name_space = table.required_text("namespace", "the namespace of the pods");
  system.nodes = Selector::parse("all", table.position()).value();
  if (!system.traits.coordinator) {
    table.report().add(table.key_position("selector"),
                       "cannot select pods for a system of kind {}: it is not a replicated store; use 'nodes'",
                       system.kind);
  }
  if (const auto nodes = table.string("nodes"); nodes && nodes->value != "all")
    table.report().add(nodes->position, "the pods of 'selector' decide where the system runs; remove 'nodes'");
  for (const char* const key : {"unit", "cgroup", "logs"}) {
    if (table.has(key)) table.report().add(table.key_position(key), "'{}' does not apply to pods; remove it", key);
  }
}

void read_process_names(TomlTable& table, const Cluster& cluster, SystemSpec& system) {
  TomlReport& report = table.report();
  read_units(table, cluster, system);
  if (const auto cgroup = table.string("cgroup")) {
    system.cgroup = cgroup->value;
    const std::string path = "/" + cgroup->value + "/";
    if (path.find("//") != std::string::npos || path.find("/../") != std::string::npos ||
        path.find("/./") != std::string::npos) {
      report.add(cgroup->position,
                 "'{}' is not a path relative to the cgroup v2 root; expected one like "
                 "system.slice/web",
                 cgroup->value);
    }
  }
  if (table.has("unit") && table.has("cgroup")) {
    report.add(table.key_position("cgroup"), "'unit' and 'cgroup' in one [[system]]; expected at most one of them");
  }
}

std::vector<std::string> read_log_names(TomlTable& table) {
  std::vector<std::string> names;
  for (const TomlString& name : table.strings("logs")) {
    if (name.value.starts_with('/')) {
      check_placeholders(name, {"name"}, table.report());
    } else if (name.value.ends_with(".service")) {
      check_unit(table.report(), name);
    } else {
      table.report().add(name.position, "'{}' is not a log; expected an absolute path, or a unit like web.service",
                         name.value);
    }
    names.push_back(name.value);
  }
  return names;
}

namespace {

// Servers other than those of AWS expect this one.
std::string read_region(TomlTable& table) {
  const std::optional<TomlString> region = table.string("region");
  if (region && (region->value.empty() || !std::ranges::all_of(region->value, is_name_character)))
    table.report().add(region->position, "'{}' is not a region; expected one like eu-west-1", region->value);
  return region ? region->value : "us-east-1";
}

}  // namespace

void read_access(TomlTable& table, AccessSpec& access) {
  TomlReport& report = table.report();
  constexpr std::string_view kFile = "file:";
  if (const auto credentials = table.string("credentials")) {
    access.credentials = credentials->value;
    if (!is_secret_reference(credentials->value)) {
      report.add(credentials->position,
                 "'credentials' must refer to a secret, like \"file:/etc/zonequake/web\" or "
                 "\"env:WEB_CREDENTIALS\"; inline secrets are not allowed");
    }
  }
  if (const auto auth = table.string("auth")) {
    access.auth = auth->value;
    const bool known = check_choice(*auth, {"basic", "bearer", "dcos", AccessSpec::kSignedForS3}, "'auth'", report);
    if (access.auth == AccessSpec::kSignedForS3) access.region = read_region(table);
    if (known && !table.has("credentials")) {
      report.add(auth->position, "'auth' requires 'credentials'");
    }
  }
  if (const auto ca = table.string("ca")) {
    if (ca->value.starts_with("file:/")) {
      access.ca = ca->value.substr(kFile.size());
    } else if (secret_key_in(ca->value)) {
      access.ca = ca->value;
    } else {
      report.add(ca->position, "'{}' is not a file reference; expected one like file:/etc/zonequake/ca.pem", ca->value);
    }
  }
  const auto read_pem = [&](std::string_view name, std::string_view partner) -> std::string {
    const auto where = table.string(name);
    if (!where) return "";
    if (!is_secret_reference(where->value)) {
      report.add(where->position,
                 "'{0}' must refer to the PEM text, like \"file:/etc/zonequake/client.{0}\"; "
                 "inline secrets are not allowed",
                 name);
    } else if (!table.has(partner)) {
      report.add(where->position, "'{}' without '{}'; a client certificate needs both", name, partner);
    }
    return where->value;
  };
  access.cert = read_pem("cert", "key");
  access.key = read_pem("key", "cert");
  if (const auto verify = table.boolean("tls_verify")) access.tls_verify = *verify;
  if (!access.tls_verify && table.has("ca")) {
    report.add(table.key_position("tls_verify"),
               "'tls_verify = false' disables verification, so 'ca' has no effect; remove one of "
               "them");
  }
}

void read_kubeconfig(TomlTable& table, const std::filesystem::path& cluster_file, AccessSpec& access) {
  access.kubeconfig = kDefaultKubeconfig;
  if (const auto context = table.string("context")) access.context = context->value;
  const auto path = table.string("kubeconfig");
  if (!path) return;
  check_placeholders(*path, {"cluster_data"}, table.report());
  access.kubeconfig = path->value.starts_with('{') ? path->value : (cluster_file.parent_path() / path->value).string();
}

bool is_namespace_name(std::string_view name) { return is_name(name, NameRule::kHost) && !contains(name, '.'); }

std::vector<std::string> read_namespaces(TomlTable& table) {
  std::vector<std::string> names;
  for (const TomlString& name : table.strings("namespaces")) add_once(names, checked_namespace(name, table.report()));
  return names;
}

void read_pods_of_app(TomlTable& table, const SystemSpec& system, AppSpec& app) {
  if (!table.has("selector") && !table.has("owner") && !table.has("namespace")) {
    app.options = table.scalars("options");
    app.name_space = system.options.contains("namespace") ? system.options.at("namespace") : kOwnNamespace;
    return;
  }
  if (const auto name_space = table.required_string("namespace", "the namespace of the pods"))
    app.name_space = checked_namespace(*name_space, table.report());
  const auto owner = table.string("owner");
  if (!owner) {
    app.selector = table.required_text("selector", "the pods' labels, like \"app=shop\", or 'owner' instead");
    return;
  }
  table.refuse("selector", "'owner' and 'selector' in one [[app]]; expected one of them");
  const std::vector<std::string_view> parts = split(owner->value, '/');
  if (parts.size() != 2 || parts[0].empty() || parts[1].empty())
    return table.report().add(owner->position, "'{}' is not KIND/NAME, like Deployment/shop", owner->value);
  app.owner = {std::string(parts[0]), std::string(parts[1])};
}

std::optional<std::string> parse_group_path(std::string_view text) {
  constexpr std::string_view kLetters = "abcdefghijklmnopqrstuvwxyz0123456789.-/";
  if (text.empty() || text.find_first_not_of(kLetters) != std::string_view::npos) return std::nullopt;
  std::string path;
  for (const std::string_view part : split(text, '/')) {
    if (!part.empty()) path += "/" + std::string(part);
  }
  return path.empty() ? "/" : path;
}

std::vector<std::string> read_workload_groups(TomlTable& table) {
  std::vector<std::string> groups;
  for (const TomlString& text : table.strings("workload_groups")) {
    if (const auto path = parse_group_path(text.value)) {
      add_once(groups, *path);
    } else {
      table.report().add(text.position, "'{}' is not the path of a group, like /shop", text.value);
    }
  }
  return groups;
}

AppOwner read_owner_in_group(TomlTable& table) {
  const auto text = table.string("owner");
  if (!text) return {};
  const std::string kind = text->value.substr(0, text->value.find('/'));
  const std::string path = parse_group_path(text->value.substr(kind.size())).value_or("/");
  if (path == "/" || (kind != AppOwner::kGroupApp && kind != AppOwner::kGroupPod))
    table.report().add(text->position, "'{}' is not app/PATH or pod/PATH, like app/shop/web", text->value);
  return {kind, path};
}

}  // namespace zq
