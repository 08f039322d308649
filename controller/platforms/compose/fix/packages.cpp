#include "controller/platforms/compose/fix/packages.h"

#include <gelf.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <ranges>

#include "agent/base/json.h"
#include "agent/base/list.h"
#include "agent/base/text.h"
#include "controller/systems/common/json.h"

namespace zq::compose {
namespace {

using FilePath = std::filesystem::path;

constexpr std::size_t kLongestVersion = 40;
constexpr std::size_t kLargestPackageFile = 1 << 20;   // package.json, or the list of a Go program's modules
constexpr std::size_t kLargestJarDirectory = 8 << 20;  // the names of an archive's files are at its end

struct FoundPackage {
  std::string version;
  bool is_loaded = false;
  std::ptrdiff_t place_in_path = 0;  // packages of different names may provide one Python module
};

// The text comes from the container, and goes to the terminal.
std::string version_at_start(std::string_view text) {
  const auto end = std::ranges::find_if_not(text, [](char c) { return is_name_character(c) || c == '+'; });
  return std::string(text.begin(), end).substr(0, kLongestVersion);
}

// Finds "42.7.3" in "lib/postgresql-42.7.3.jar", and in "lib/org.postgresql.postgresql-42.7.3.jar".
std::optional<std::string> version_of_jar(std::string_view paths, const std::string& name) {
  for (std::size_t at = paths.find(name + "-"); at != std::string_view::npos; at = paths.find(name + "-", at + 1)) {
    const std::string rest = version_at_start(paths.substr(at + name.size() + 1, kLongestVersion));
    if (at > 0 && (paths[at - 1] == '/' || paths[at - 1] == '.') && rest.contains(".jar") && is_digit(rest.front()))
      return rest.substr(0, rest.find(".jar"));
  }
  return std::nullopt;
}

// Returns the section in which Go's linker lists the modules of a program, or nothing.
std::string go_build_info(const UniqueFd& executable) {
  if (!executable || ::elf_version(EV_CURRENT) == EV_NONE) return "";
  const std::unique_ptr<Elf, int (*)(Elf*)> elf(::elf_begin(executable.get(), ELF_C_READ, nullptr), ::elf_end);
  std::size_t names = 0;
  if (!elf || ::elf_getshdrstrndx(elf.get(), &names) != 0) return "";
  for (Elf_Scn* section = nullptr; (section = ::elf_nextscn(elf.get(), section)) != nullptr;) {
    GElf_Shdr header{};
    if (::gelf_getshdr(section, &header) == nullptr || header.sh_size > kLargestPackageFile) continue;
    const char* const name = ::elf_strptr(elf.get(), names, header.sh_name);
    if (name == nullptr || std::string_view(name) != ".go.buildinfo") continue;
    const Elf_Data* const data = ::elf_rawdata(section, nullptr);
    if (data != nullptr && data->d_buf != nullptr) return {static_cast<const char*>(data->d_buf), data->d_size};
  }
  return "";
}

// Python's packages are the same with any case, and with '-' for '_'.
std::string name_in_python(std::string_view name) {
  std::string plain = lower_case(name);
  std::ranges::replace(plain, '-', '_');
  return plain;
}

class PackageSearch {
 public:
  explicit PackageSearch(const ProcessFiles& process) : process_(process), used_(process.used_files()) {
    const std::string program = process.executable().filename();
    for (const FilePath& file : used_) {
      if (file.extension() == ".jar") jars_ += file.string() + "\n";
    }
    for (const std::string& argument : process.arguments()) {
      if (argument.ends_with(".jar") || argument.ends_with(".war"))
        jars_ += process.end_of(argument, kLargestJarDirectory);
    }
    go_modules_ = go_build_info(process.open(process.executable()));
    if (program.starts_with("node") || program == "bun" || program == "deno") find_node_folders();
    if (program.starts_with("python") || uses_file_like("libpython")) find_python_folders();
  }

  [[nodiscard]] std::optional<FoundPackage> find(const PackageName& package) const {
    const auto loaded = [](std::string version) { return FoundPackage{std::move(version), true}; };
    switch (package.kind) {
      case PackageKind::kJar:
        return version_of_jar(jars_, package.name).transform(loaded);
      case PackageKind::kGo:
        return version_of_go_module(package.name).transform(loaded);
      case PackageKind::kNpm:
        return find_in_node(package.name);
      case PackageKind::kPypi:
        return find_in_python(name_in_python(package.name));
      case PackageKind::kSharedObject:
        // Python's wheels have a hash in the name. The number after ".so" is no version that people know.
        if (uses_file_like(package.name + ".so") || uses_file_like(package.name + "-")) return loaded("");
    }
    return std::nullopt;
  }

 private:
  [[nodiscard]] bool uses_file_like(const std::string& start) const {
    return std::ranges::any_of(used_, [&](const FilePath& file) {
      const std::string name = file.filename();
      return name.starts_with(start) && name.contains(".so");
    });
  }

  // A line is "dep\tgithub.com/jackc/pgx/v5\tv5.7.1\tHASH".
  [[nodiscard]] std::optional<std::string> version_of_go_module(const std::string& name) const {
    for (const std::string_view line : lines_of(go_modules_)) {
      const std::vector<std::string_view> fields = split(line, '\t');
      if (fields.size() < 3 || fields[0] != "dep" || !fields[1].starts_with(name) || fields[2].empty()) continue;
      const std::string_view major = fields[1].substr(name.size());
      if (major.empty() || (major.starts_with("/v") && parse_integer<unsigned>(major.substr(2))))
        return version_at_start(fields[2].substr(1));
    }
    return std::nullopt;
  }

  // A program that sets its title has no script among its arguments any more, but mostly runs in its own folder.
  void find_node_folders() {
    std::vector<FilePath> starts;
    for (const std::string& argument : process_.arguments()) starts.push_back(process_.real_path(argument));
    starts.push_back(process_.working_folder());
    for (FilePath folder : starts) {
      for (bool is_top = folder.empty(); !is_top; folder = folder.parent_path()) {
        add_once(node_folders_, folder / "node_modules");
        add_once(node_folders_, folder / "node_modules/.pnpm/node_modules");
        is_top = folder == folder.parent_path();
      }
    }
    node_folders_.append_range(process_.folders_in("NODE_PATH"));
    std::erase_if(node_folders_, [this](const FilePath& folder) { return process_.real_path(folder).empty(); });
  }

  [[nodiscard]] std::optional<FoundPackage> find_in_node(const std::string& name) const {
    for (const FilePath& folder : node_folders_) {
      const std::string manifest = process_.end_of(folder / name / "package.json", kLargestPackageFile);
      if (!manifest.empty()) return FoundPackage{version_at_start(text_at(parse_json(manifest), {"version"}))};
    }
    return std::nullopt;
  }

  // The folders from which it has loaded compiled modules come first, as they are certainly on its path.
  void find_python_folders() {
    python_folders_ = process_.folders_in("PYTHONPATH");
    for (const FilePath& file : used_) {
      for (FilePath folder = file; folder != folder.parent_path(); folder = folder.parent_path()) {
        if (folder.string().ends_with("-packages")) add_once(python_folders_, folder);
      }
    }
    std::vector<FilePath> prefixes = process_.folders_in("VIRTUAL_ENV");
    for (const FilePath program : process_.arguments()) {
      if (program.parent_path().filename() == "bin") prefixes.push_back(program.parent_path().parent_path());
    }
    prefixes.insert(prefixes.end(), {process_.executable().parent_path().parent_path(), "/usr/local"});
    for (const FilePath& prefix : prefixes) {
      for (const std::string& name : process_.names_in(prefix / "lib")) {
        if (!name.starts_with("python3")) continue;
        for (const char* const last : {"site-packages", "dist-packages"})
          add_once(python_folders_, prefix / "lib" / name / last);
      }
    }
  }

  [[nodiscard]] std::optional<FoundPackage> find_in_python(const std::string& name) const {
    for (const auto& [place, folder] : std::views::enumerate(python_folders_)) {
      for (const FilePath entry : process_.names_in(folder)) {
        const std::string stem = entry.stem();
        const std::size_t dash = stem.find('-');
        if ((entry.extension() != ".dist-info" && entry.extension() != ".egg-info") || dash == std::string::npos ||
            name_in_python(stem.substr(0, dash)) != name)
          continue;
        const auto is_its_module = [&](const FilePath& file) {
          return contains(file, FilePath(name)) || contains(file, FilePath(name + ".libs"));
        };
        return FoundPackage{version_at_start(split(stem, '-')[1]), std::ranges::any_of(used_, is_its_module), place};
      }
    }
    return std::nullopt;
  }

  const ProcessFiles& process_;
  const std::vector<FilePath> used_;
  std::string jars_;  // the paths of the open ones, and the directories of those that it was started with
  std::string go_modules_;
  std::vector<FilePath> node_folders_, python_folders_;
};

}  // namespace

std::vector<UsedLibrary> libraries_of_process(const ProcessFiles& process, std::span<const LibrarySpec> known) {
  const PackageSearch search(process);
  std::vector<UsedLibrary> libraries;
  for (const LibrarySpec& library : known) {
    std::optional<FoundPackage> best;
    for (const PackageName& package : library.packages) {
      const std::optional<FoundPackage> found = search.find(package);
      if (found && (!best || found->place_in_path < best->place_in_path)) best = found;
    }
    if (best)
      libraries.push_back(
          {.node = {}, .service = {}, .version = best->version, .is_loaded = best->is_loaded, .spec = library});
  }
  return libraries;
}

}  // namespace zq::compose
