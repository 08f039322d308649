#include "results/store/stored_scope.h"

#include <algorithm>

#include "results/store/database.h"
#include "results/store/member_json.h"
#include "results/store/redact.h"

namespace zq {

ZQ_MEMBERS(ScopeFacts, nodes, externals, subnets, faults, has_outside, paths, hosts, containers)
ZQ_MEMBERS(DeclaredPlace, name, zone, addresses, has_agent, is_covered, roles, kind, backends)
ZQ_MEMBERS(FaultReach, packets, processes, is_restart, sides, targets, lost)
ZQ_MEMBERS(ServicePaths, used, name_servers, exemptions, entries, address_map, programs_at_controller)
ZQ_MEMBERS(UsedAddress, address, port, user, is_entry, from_controller, has_answered, is_needed, external)
ZQ_MEMBERS(EntryTraffic, service, address, requests, packets)
ZQ_MEMBERS(GatedPrefix, prefix, has_agent)
ZQ_MEMBERS(SchedulerHosts, all, unit, is_complete, must_replace)
ZQ_MEMBERS(SchedulerHost, name, zone, node, is_ready, apps, servers)
ZQ_MEMBERS(ProjectContainers, running, not_nodes, volumes, libraries)
ZQ_MEMBERS(UsedLibrary, node, service, version, is_loaded, spec)
ZQ_MEMBERS(LibrarySpec, name, title, packages, ports, wraps, urls, remedies, useless)
ZQ_MEMBERS(PackageName, kind, name)
ZQ_MEMBERS(LibraryRemedy, repairs, parameters, variables, change, code, cost, below, with, if_logged)
ZQ_MEMBERS(UselessSetting, against, text)
ZQ_MEMBERS(SharedVolume, name, nodes, with_socket, is_written)

// It leaves out the position in the file.
static void copy_members(MemberJson& json, UsedExemption& use) {  // NOLINT(misc-use-anonymous-namespace): found by ADL
  Exemption& exemption = use.exemption;
  json.members("prefix, protocol, port, why, nodes", exemption.prefix, exemption.protocol, exemption.port,
               exemption.why, use.nodes);
}

namespace {

// The rules use these numbers as indices.
bool refers_only_to_its_places(const ScopeFacts& facts) {
  const auto has_all = [&](const NodeSet& nodes) { return nodes.empty() || *nodes.rbegin() < facts.nodes.size(); };
  const auto is_sound_fault = [&](const FaultReach& fault) {
    return std::ranges::all_of(fault.sides, has_all) && std::ranges::all_of(fault.targets, has_all);
  };
  const auto is_sound_external = [&](const DeclaredPlace& place) {
    return !place.backends || has_all(*place.backends);
  };
  const auto is_sound_use = [&](const UsedAddress& use) {
    return !use.external || *use.external < facts.externals.size();
  };
  const auto is_sound_host = [&](const SchedulerHost& host) { return !host.node || *host.node < facts.nodes.size(); };
  return std::ranges::all_of(facts.faults, is_sound_fault) && std::ranges::all_of(facts.externals, is_sound_external) &&
         (!facts.paths || std::ranges::all_of(facts.paths->used, is_sound_use)) &&
         (!facts.hosts || std::ranges::all_of(facts.hosts->all, is_sound_host));
}

}  // namespace

Status put_scope(Store& store, RunId run, ScopeFacts facts) {
  if (facts.containers) {
    for (SharedVolume& volume : facts.containers->volumes) volume.name = redact_line(volume.name);
  }
  const std::string json = MemberJson::write(facts);
  return guarded("cannot store what the faults reach", [&] {
    SQLite::Statement insert(store.database(), "INSERT OR REPLACE INTO scopes (run, json) VALUES (?, ?)");
    execute(insert, run, json);
    return Status();
  });
}

Result<std::optional<ScopeFacts>> stored_scope(const Store& store, RunId run) {
  return guarded("cannot read what the faults reached", [&]() -> Result<std::optional<ScopeFacts>> {
    SQLite::Statement select(store.database(), "SELECT json FROM scopes WHERE run = ?");
    if (!bind_all(select, run).executeStep()) return std::nullopt;
    std::optional<ScopeFacts> facts = MemberJson::read<ScopeFacts>(select.getColumn(0).getString());
    return facts && refers_only_to_its_places(*facts) ? facts : std::nullopt;
  });
}

}  // namespace zq
