#include "controller/platforms/compose/sandbox/host_paths.h"

#include <algorithm>
#include <filesystem>
#include <set>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/os/file.h"
#include "agent/os/proc.h"
#include "controller/platforms/compose/containers.h"
#include "controller/platforms/compose/own_container.h"

namespace zq::compose {
namespace {

// A testbed keeps the changes of its overlays here, and the kernel refuses an overlay that contains its own.
constexpr const char* kOverlayStorage = "/var/lib/zonequake";

struct MountedPath {
  nlohmann::json::json_pointer place;  // of its source in the model
  std::string path;                    // without symbolic links
  bool may_change = false;             // a container or Docker itself can write there
  bool is_lacking = false;             // it does not exist, and Docker does not create it
};

bool is_missing_path(const std::string& path) {
  std::error_code error;
  return std::filesystem::status(path, error).type() == std::filesystem::file_type::not_found;
}

std::string resolved_path(const std::string& source) {
  std::error_code error;
  const std::filesystem::path path = std::filesystem::weakly_canonical(source, error);
  if (error) return source;
  return path.has_filename() ? path : path.parent_path();
}

// Returns a path under which this process finds what the engine would mount. The first process has the files of the
// engine's machine.
std::string path_as_engine_has_it(const std::string& path) {
  return is_shared_with_engine(path) ? path : "/proc/1/root" + path;
}

std::vector<MountedPath> mounted_paths(const nlohmann::json& model) {
  std::vector<MountedPath> paths;
  const nlohmann::json::json_pointer root;
  const auto add = [&](const nlohmann::json::json_pointer& place, bool may_change) {
    paths.push_back({place, resolved_path(text_at(model.at(place), {})), may_change, false});
  };
  for (const auto& service : members_at(model, {"services"}).items()) {
    const nlohmann::json& mounts = json_list(service.value(), {"volumes"});
    for (std::size_t i = 0; i < mounts.size(); ++i) {
      const auto source = json_string(mounts[i], {"source"});
      if (!source || text_at(mounts[i], {"type"}) != "bind") continue;
      add(root / "services" / service.key() / "volumes" / i / "source",
          !json_bool(mounts[i], {"read_only"}).value_or(false) ||
              (is_shared_with_engine(resolved_path(*source)) && is_missing_path(*source)));
    }
  }
  for (const auto& volume : members_at(model, {"volumes"}).items()) {
    if (is_bound_folder(volume.value())) add(root / "volumes" / volume.key() / "driver_opts" / "device", true);
  }
  for (const char* const kind : {"configs", "secrets"}) {
    for (const auto& mounted : members_at(model, {kind}).items()) {
      if (!json_string(mounted.value(), {"file"})) continue;
      add(root / kind / mounted.key() / "file", false);
      paths.back().is_lacking = is_missing_path(path_as_engine_has_it(paths.back().path));
    }
  }
  return paths;
}

// It is false for /proc and /sys.
bool is_on_storage(const std::string& path) {
  std::error_code error;
  return std::filesystem::space(path, error).capacity > 0 && !error;
}

// Returns whether a path is known to have only stored files. A read-only mount protects no socket, pipe or device.
bool has_only_files(const std::string& path) {
  namespace fs = std::filesystem;
  constexpr int kMostEntries = 200'000;
  std::error_code error;
  if (!is_on_storage(path)) return false;
  if (!fs::is_directory(path, error)) return fs::is_regular_file(path, error);
  if (is_inside_path(path, "/usr")) return true;  // it is static, and too large to search
  // Programs create their sockets in these at any time.
  if (path == "/run" || (fs::status(path, error).permissions() & fs::perms::sticky_bit) != fs::perms::none)
    return false;
  int entries = 0;
  for (fs::recursive_directory_iterator entry(path, error), end; !error && entry != end; entry.increment(error)) {
    if (++entries > kMostEntries || (!entry->is_symlink(error) && entry->is_other(error))) return false;
  }
  return !error;
}

// An overlay leads to no socket. One that is open directly in a folder is what a project mounts that folder for.
bool has_open_socket(const std::string& folder) {
  const std::string sockets = read_file("/proc/net/unix").value_or("");
  return std::ranges::any_of(lines_of(sockets), [&](std::string_view line) {
    const std::size_t before = line.find(" /");
    std::error_code error;
    if (before == std::string_view::npos) return false;
    const std::filesystem::path socket = line.substr(before + 1);
    return std::filesystem::equivalent(socket.parent_path(), folder, error) &&
           std::filesystem::is_socket(socket, error);
  });
}

bool can_overlay(const std::string& path) {
  std::error_code error;
  if (is_missing_path(path)) return path.starts_with('/');
  if (!is_on_storage(path)) return false;
  if (!std::filesystem::is_directory(path, error)) return std::filesystem::is_regular_file(path, error);
  if (path == "/run" || is_inside_path(path, "/dev") || is_inside_path(resolved_path(kOverlayStorage), path))
    return false;
  const auto is_special = [&](const Mount& mount) {
    return is_inside_path(mount.point, path) && !is_on_storage(mount.point);
  };
  return std::ranges::none_of(read_mounts(), is_special) && !has_open_socket(path);
}

bool is_inside_any(const std::string& path, const std::vector<std::string>& tops) {
  return std::ranges::any_of(tops, [&](const std::string& top) { return is_inside_path(path, top); });
}

}  // namespace

bool is_inside_path(const std::string& path, const std::string& top) {
  return top == "/" || path == top || path.starts_with(top + "/");
}

bool is_bound_folder(const nlohmann::json& volume) {
  const std::string text = text_at(volume, {"driver_opts", "o"});
  const std::vector<std::string_view> options = split(text, ',');
  return json_string(volume, {"driver"}).value_or("local") == "local" && !is_external(volume) &&
         text_at(volume, {"driver_opts", "device"}).starts_with('/') &&
         (contains(options, "bind") || contains(options, "rbind"));
}

HostPaths survey_host_paths(const nlohmann::json& model) {
  std::set<std::string> all, changing;
  for (const MountedPath& mounted : mounted_paths(model)) {
    if (mounted.is_lacking) continue;
    all.insert(mounted.path);
    if (mounted.may_change) changing.insert(mounted.path);
  }
  HostPaths paths;
  for (const std::string& path : all) {  // a folder comes before what is in it
    std::error_code error;
    if (!is_shared_with_engine(path)) {  // it cannot get an overlay
      if (changing.contains(path) || !has_only_files(path_as_engine_has_it(path))) paths.shared.push_back(path);
      continue;
    }
    // The overlay around a socket or a device would hide it.
    if (is_inside_any(path, paths.overlaid) && !std::filesystem::is_other(path, error)) continue;
    const auto is_inside = [&](const std::string& other) { return is_inside_path(other, path); };
    if (std::ranges::any_of(changing, is_inside) && can_overlay(path)) {
      paths.overlaid.push_back(path);
    } else if (changing.contains(path) || !has_only_files(path)) {
      paths.shared.push_back(path);
    }
  }
  return paths;
}

std::vector<std::string> lacking_files(const nlohmann::json& model) {
  std::vector<std::string> files;
  for (const MountedPath& mounted : mounted_paths(model)) {
    if (mounted.is_lacking) add_once(files, mounted.path);
  }
  return files;
}

nlohmann::json with_paths_below(const std::string& view, const std::vector<std::string>& overlaid,
                                nlohmann::json model) {
  for (const MountedPath& mounted : mounted_paths(model)) {
    std::error_code error;
    if (is_inside_any(mounted.path, overlaid) && !std::filesystem::is_other(mounted.path, error))
      model[mounted.place] = view + mounted.path;
  }
  return model;
}

}  // namespace zq::compose
