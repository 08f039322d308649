#include "controller/systems/registry.h"

#include <algorithm>
#include <array>

#include "agent/toml/hint.h"
#include "controller/systems/topology_labels.h"

// One line per system, sorted by name. Each names a folder in this directory that defines zq::FOLDER::kKind.
#define ZQ_SYSTEMS(SYSTEM) \
  SYSTEM(dcos)             \
  SYSTEM(etcd)             \
  SYSTEM(kubernetes)       \
  SYSTEM(marathon)         \
  SYSTEM(mesos)            \
  SYSTEM(pacemaker)        \
  SYSTEM(patroni)          \
  SYSTEM(redis_sentinel)   \
  SYSTEM(slurm)            \
  SYSTEM(swarm)            \
  SYSTEM(zookeeper)

namespace zq {

#define ZQ_DECLARE(folder)       \
  namespace folder {             \
  extern const SystemKind kKind; \
  }
ZQ_SYSTEMS(ZQ_DECLARE)
#undef ZQ_DECLARE

std::span<const SystemKind* const> system_kinds() {
#define ZQ_ADDRESS(folder) &folder::kKind,
  static const std::array kKinds{ZQ_SYSTEMS(ZQ_ADDRESS)};
#undef ZQ_ADDRESS
  return kKinds;
}

const SystemKind* find_kind(std::string_view name) {
  const auto kinds = system_kinds();
  const auto found = std::ranges::find(kinds, name, &SystemKind::name);
  return found == kinds.end() ? nullptr : *found;
}

Result<const SystemKind*> require_kind(std::string_view name) {
  if (const SystemKind* const kind = find_kind(name)) return kind;
  return fail(ErrorCode::kInput, "unknown kind of system '{}'{}", name,
              nearest_hint(name, names_of(known_kinds()), "known kinds"));
}

const KnownKinds& known_kinds() {
  static const KnownKinds kKnown = [] {
    KnownKinds known;
    for (const SystemKind* const kind : system_kinds()) {
      SystemTraits& traits = known[std::string(kind->name)] = kind->traits;
      traits.writes = kind->write_servers != nullptr;
      traits.launches = kind->make_launches != nullptr;
      traits.endpoint = kind->endpoint;
    }
    return known;
  }();
  return kKnown;
}

Result<std::unique_ptr<Adapter>> make_adapter(const Cluster& cluster, const SystemSpec& system) {
  auto kind = require_kind(system.kind);
  if (!kind) {
    return tl::unexpected<Error>(std::move(kind).error().with_context(
        fmt::format("{}: system '{}'", system.position.to_string(), system.name)));
  }
  ZQ_TRY(const Options options, Options::of(system));
  ZQ_CHECK(check_zone_names(cluster, system));
  return (*kind)->make_adapter(cluster, system, options);
}

}  // namespace zq
