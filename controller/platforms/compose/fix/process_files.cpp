#include "controller/platforms/compose/fix/process_files.h"

#include <fcntl.h>
#include <linux/openat2.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <set>

#include "agent/base/text.h"

namespace zq::compose {
namespace {

std::string path_of_descriptor(const UniqueFd& file) { return fmt::format("/proc/self/fd/{}", file.get()); }

std::vector<std::string> names_in_folder(const std::filesystem::path& folder) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(folder, error); !error && entry != std::filesystem::end(entry);
       entry.increment(error))
    names.push_back(entry->path().filename());
  std::ranges::sort(names);
  return names;
}

}  // namespace

ProcessFiles::ProcessFiles(std::filesystem::path folder)
    : folder_(std::move(folder)), root_(::open((folder_ / "root").c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC)) {}

std::filesystem::path ProcessFiles::link_in_proc(const std::filesystem::path& name) const {
  std::error_code gone;
  return std::filesystem::read_symlink(folder_ / name, gone);
}

std::vector<std::string> ProcessFiles::list_in_proc(const char* name) const {
  const std::string text = read_file(folder_ / name).value_or("");
  std::vector<std::string> items;
  for (const std::string_view item : split(text, '\0')) {
    if (!item.empty()) items.emplace_back(item);
  }
  return items;
}

std::vector<std::filesystem::path> ProcessFiles::folders_in(const std::string& variable) const {
  std::vector<std::filesystem::path> folders;
  for (const std::string& entry : list_in_proc("environ")) {
    if (!entry.starts_with(variable + "=")) continue;
    for (const std::string_view folder : split(std::string_view(entry).substr(variable.size() + 1), ':'))
      folders.push_back(working_folder() / folder);
  }
  return folders;
}

std::vector<std::filesystem::path> ProcessFiles::used_files() const {
  std::set<std::filesystem::path> files;
  const std::string maps = read_file(folder_ / "maps").value_or("");
  for (const std::string_view line : lines_of(maps)) {
    if (const std::size_t start = line.find('/'); start != std::string_view::npos) files.emplace(line.substr(start));
  }
  for (const std::string& number : names_in_folder(folder_ / "fd")) {
    if (std::filesystem::path file = link_in_proc("fd/" + number); file.is_absolute()) files.insert(std::move(file));
  }
  return {files.begin(), files.end()};
}

UniqueFd ProcessFiles::locate(const std::filesystem::path& path) const {
  const std::filesystem::path whole = path.is_absolute() ? path : working_folder() / path;
  open_how how{.flags = O_PATH | O_CLOEXEC, .mode = 0, .resolve = RESOLVE_IN_ROOT | RESOLVE_NO_MAGICLINKS};
  return UniqueFd(static_cast<int>(::syscall(SYS_openat2, root_.get(), whole.c_str(), &how, sizeof how)));
}

std::filesystem::path ProcessFiles::real_path(const std::filesystem::path& path) const {
  const UniqueFd found = locate(path);
  if (!found) return {};
  std::error_code gone;
  const std::filesystem::path root = std::filesystem::read_symlink(path_of_descriptor(root_), gone);
  return ("/" / std::filesystem::read_symlink(path_of_descriptor(found), gone).lexically_relative(root))
      .lexically_normal();
}

std::vector<std::string> ProcessFiles::names_in(const std::filesystem::path& folder) const {
  const UniqueFd found = locate(folder);
  return found ? names_in_folder(path_of_descriptor(found)) : std::vector<std::string>();
}

UniqueFd ProcessFiles::open(const std::filesystem::path& file) const {
  const UniqueFd found = locate(file);
  struct stat status{};
  if (!found || ::fstat(found.get(), &status) != 0 || !S_ISREG(status.st_mode)) return {};
  return UniqueFd(::open(path_of_descriptor(found).c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
}

std::string ProcessFiles::end_of(const std::filesystem::path& file, std::size_t most_bytes) const {
  const UniqueFd opened = open(file);
  const off_t size = opened ? ::lseek(opened.get(), 0, SEEK_END) : 0;
  if (size <= 0) return "";
  std::string text(std::min(static_cast<std::size_t>(size), most_bytes), '\0');
  const ssize_t read = ::pread(opened.get(), text.data(), text.size(), size - std::ssize(text));
  text.resize(static_cast<std::size_t>(std::max<ssize_t>(read, 0)));
  return text;
}

}  // namespace zq::compose
