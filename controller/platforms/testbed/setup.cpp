#include "controller/platforms/testbed/setup.h"

#include <absl/strings/str_split.h>
#include <fcntl.h>
#include <glob.h>
#include <openssl/evp.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <memory>

#include "agent/os/file.h"
#include "controller/platforms/testbed/disks.h"
#include "controller/platforms/testbed/network.h"
#include "controller/platforms/testbed/program.h"

namespace zq::testbed {
namespace {

// Equals digest_of() the content, without holding a large program in memory.
Result<std::string> digest_of_file(const std::string& path) {
  ZQ_TRY(const UniqueFd file, open_file(path, O_RDONLY));
  const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> hash(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  bool works = hash && EVP_DigestInit(hash.get(), EVP_sha256()) == 1;
  std::vector<unsigned char> buffer(std::size_t{1} << 16U);
  while (const ssize_t size = ::read(file.get(), buffer.data(), buffer.size())) {
    if (size < 0) return fail_errno(errno, "cannot read " + path);
    works = works && EVP_DigestUpdate(hash.get(), buffer.data(), static_cast<std::size_t>(size)) == 1;
  }
  if (!works || EVP_DigestFinal(hash.get(), buffer.data(), nullptr) != 1)
    return fail(ErrorCode::kInternal, "cannot compute the SHA-256 of {}", path);
  buffer.resize(sizeof(std::uint64_t));
  return fmt::format("{:02x}", fmt::join(buffer, ""));
}

// Adds a path, and what its wildcards match.
void add_matches(const std::string& pattern, std::set<std::string>& paths) {
  paths.insert(pattern);
  glob_t found{};
  const std::unique_ptr<glob_t, decltype(&::globfree)> owner(&found, ::globfree);
  if (::glob(pattern.c_str(), 0, nullptr, &found) == 0) paths.insert(found.gl_pathv, found.gl_pathv + found.gl_pathc);
}

// Adds the paths in an argument, a script or a configuration file: absolute ones, and relative ones after a `cd`.
void add_named_paths(const std::string& text, std::set<std::string>& paths) {
  // These hold the state of the machine or of a testbed, and no input.
  constexpr std::array kState{"/proc/",           "/sys/",  "/run/", "/var/run/", "/var/log/", "/etc/hosts",
                              "/etc/resolv.conf", kDataRoot};
  const std::vector<std::string> words = absl::StrSplit(text, absl::ByAnyChar(" \t\n\"'=:;,()<"), absl::SkipEmpty());
  std::filesystem::path directory;
  bool follows_cd = false;
  for (const std::string& word : words) {
    const std::string path = directory / word;
    if (follows_cd) directory = path;
    follows_cd = word == "cd";
    const bool is_state = std::ranges::any_of(kState, [&](const char* prefix) { return path.starts_with(prefix); });
    if (path.starts_with('/') && !is_state) add_matches(path, paths);
  }
}

// A program of the directory may be a script that starts its neighbour. The system's directories are too large.
void add_programs_in(const std::string& bin_dir, std::set<std::string>& paths) {
  std::error_code ignored;
  for (const char* const system : {"/usr/bin", "/usr/sbin"}) {
    if (std::filesystem::equivalent(bin_dir, system, ignored)) return;
  }
  for (const auto& entry : std::filesystem::directory_iterator(bin_dir, ignored)) {
    const std::filesystem::path& file = entry.path();
    if (::access(file.c_str(), X_OK) == 0 || file.extension() == ".jar") paths.insert(file);
  }
}

}  // namespace

Result<SetupPart> identify_file(const std::string& path) {
  ZQ_TRY(std::string digest, digest_of_file(path));
  const SetupKind kind = ::access(path.c_str(), X_OK) == 0 ? SetupKind::kProgram : SetupKind::kFile;
  return SetupPart{kind, std::filesystem::path(path).filename(), std::move(digest)};
}

Result<RunSetup> setup_of(const Recipe& recipe, TemplateContext context) {
  std::set<std::string> programs;
  context.programs = &programs;
  ZQ_RETURN_IF_ERROR(check_steps(recipe, context));
  ZQ_TRY(const std::vector<Launch> launches, plan_launches(recipe, context));
  for (const auto& [file, package] : recipe.needs) programs.insert(file);

  std::set<std::string> paths{context.agent_binary};
  paths.insert(std::filesystem::path(context.agent_binary).replace_filename("zonequake-load"));
  add_programs_in(context.bin_dir, paths);
  for (const std::string& program : programs) paths.insert(find_program(program, context.bin_dir).value_or(""));
  for (const Launch& launch : launches) {
    for (const std::string& argument : launch.request.argv) add_named_paths(argument, paths);
    for (const std::string& variable : launch.request.env) add_named_paths(variable, paths);
    for (const auto& [path, content] : launch.files) add_named_paths(content, paths);
  }
  for (const auto* steps : {&recipe.before_start, &recipe.steps, &recipe.before_run}) {
    for (const StepRecipe& step : *steps) {
      for (const TemplateText& argument : step.command) add_named_paths(argument.value, paths);
    }
  }

  RunSetup setup = recipe.sources;
  if (recipe.has_disk) setup.merge(disk_setup());
  for (const auto& [name, value] : recipe.sysctls) {
    if (sysctl_exists(name)) setup.insert({SetupKind::kSysctl, name, value});
  }
  for (const std::string& path : paths) {
    if (std::error_code missing; !std::filesystem::is_regular_file(path, missing)) continue;
    ZQ_TRY(SetupPart part, identify_file(path));
    setup.insert(std::move(part));
  }
  return setup;
}

}  // namespace zq::testbed
