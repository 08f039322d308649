#include "controller/systems/registry.h"

#include <filesystem>

#include "agent/base/list.h"
#include "agent/base/mutex.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "controller/systems/described/system_file.h"
#include "controller/systems/files.h"
#include "controller/systems/in_pods.h"
#include "controller/systems/topology_labels.h"
#include "controller/systems/trusted_files.h"

// One line per system, sorted by name. Each names a folder in this directory that defines zq::FOLDER::kKind.
#define ZQ_SYSTEMS(SYSTEM) \
  SYSTEM(kubernetes)       \
  SYSTEM(marathon)         \
  SYSTEM(mesos)            \
  SYSTEM(swarm)            \
  SYSTEM(zookeeper)

namespace zq {

#define ZQ_DECLARE(folder)       \
  namespace folder {             \
  extern const SystemKind kKind; \
  }
ZQ_SYSTEMS(ZQ_DECLARE)
#undef ZQ_DECLARE

namespace {

class Registry {
 public:
  using Kinds = std::map<std::string, Result<const SystemKind*>, std::less<>>;

  Registry() {
#define ZQ_ADD(folder) kinds_.emplace(folder::kKind.name, &folder::kKind);
    ZQ_SYSTEMS(ZQ_ADD)
#undef ZQ_ADD
    for (const auto& [name, path] : shipped_files("systems")) (void)add(path, /*is_of_user=*/false);
  }

  Result<const SystemKind*> add(const std::string& path, bool is_of_user) {
    const auto file = read_trusted_file(path).and_then(
        [&](std::string text) { return described::parse_system_file(std::move(text), path, is_of_user); });
    const MutexLock lock(mutex_);
    if (file) files_.push_back(*file);
    return kinds_[std::filesystem::path(path).stem()] =
               file.transform([](const auto& parsed) { return &parsed->kind; });
  }

  Kinds kinds() {
    const MutexLock lock(mutex_);
    return kinds_;
  }

 private:
  Mutex mutex_;
  Kinds kinds_ ZQ_GUARDED_BY(mutex_);
  std::vector<std::shared_ptr<const described::SystemFile>> files_ ZQ_GUARDED_BY(mutex_);  // also the replaced ones
};

Registry& registry() {
  static Registry all;
  return all;
}

}  // namespace

Result<const SystemKind*> add_system_file(const std::string& path) { return registry().add(path, /*is_of_user=*/true); }

Status add_system_folder(const std::string& folder) {
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(folder, error)) {
    if (has_extension(entry.path().string(), ".toml")) (void)add_system_file(entry.path().lexically_normal());
  }
  if (!error) return {};
  return fail(ErrorCode::kInput, "cannot read the folder of system files {}: {}", folder, error.message());
}

std::vector<const SystemKind*> system_kinds() {
  std::vector<const SystemKind*> all;
  for (const auto& [name, kind] : registry().kinds()) {
    if (kind) all.push_back(*kind);
  }
  return all;
}

const SystemKind* find_kind(std::string_view name) { return require_kind(name).value_or(nullptr); }

Result<const SystemKind*> require_kind(std::string_view name) {
  const Registry::Kinds kinds = registry().kinds();
  if (const auto found = kinds.find(name); found != kinds.end()) return found->second;
  return fail(ErrorCode::kInput, "unknown kind of system '{}'{}", name,
              nearest_hint(name, names_of(known_kinds()), "known kinds"));
}

KnownKinds known_kinds() {
  KnownKinds known;
  for (const auto& [name, kind] : registry().kinds()) {
    SystemTraits& traits = known[name] = kind ? (*kind)->traits : kAnyTraits;
    if (!kind) continue;
    traits.writes = (*kind)->write_clients != nullptr;
    traits.launches = (*kind)->make_launches != nullptr;
    traits.endpoint = (*kind)->endpoint;
    traits.ports = (*kind)->ports;
  }
  return known;
}

Result<std::unique_ptr<Adapter>> make_adapter(const Cluster& cluster, const SystemSpec& system) {
  auto kind = require_kind(system.kind);
  if (!kind) {
    return std::unexpected<Error>(
        std::move(kind).error().with_context(fmt::format("{}: system '{}'", system.position.to_string(), system.name)));
  }
  ZQ_TRY(const Options options, Options::of(system));
  ZQ_RETURN_IF_ERROR(check_zone_names(cluster, system));
  if (system.members.empty()) return (*kind)->make_adapter(cluster, system, options);
  MemberView view(cluster, system);
  ZQ_TRY(std::unique_ptr<Adapter> adapter, (*kind)->make_adapter(view.cluster(), view.system(), options));
  return observe_in_pods(cluster, std::move(view), std::move(adapter));
}

}  // namespace zq
