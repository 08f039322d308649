#include "controller/systems/trusted_files.h"

#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>

#include "agent/base/text.h"
#include "agent/toml/toml_document.h"
#include "controller/systems/files.h"

namespace zq {
namespace {

// Many distributions give each user a Unix group of their own, so write access for that group is not a risk.
bool has_private_group(const struct stat& file) {
  const passwd* const owner = ::getpwuid(file.st_uid);
  const group* const owners = ::getgrgid(file.st_gid);
  return owner != nullptr && owners != nullptr && *owners->gr_mem == nullptr &&
         std::strcmp(owner->pw_name, owners->gr_name) == 0;
}

bool is_trusted_user(uid_t user, FileChoice choice) {
  const char* const caller = ::geteuid() == 0 ? std::getenv("SUDO_UID") : nullptr;
  if (user == 0 || user == ::geteuid() || (caller != nullptr && std::to_string(user) == caller)) return true;
  struct stat here{};
  return choice == FileChoice::kNamed && ::stat(".", &here) == 0 && here.st_uid == user;
}

// A user who can change these files can change the program as well.
bool is_part_of_zonequake(const std::string& path) {
  std::error_code error;
  std::filesystem::path own = std::filesystem::canonical(data_dir(), error);
  if (error) return false;
  if (std::filesystem::equivalent(own, ZQ_DATA_DIR, error)) own = own.parent_path();
  return (std::filesystem::canonical(path, error) / "").string().starts_with(own.string() + "/");
}

}  // namespace

Status check_trusted(const std::string& path, FileChoice choice) {
  struct stat file{};
  if (::stat(path.c_str(), &file) != 0)
    return fail(ErrorCode::kInput, "{}: cannot be read: {}", path, std::strerror(errno));
  const bool is_stream = S_ISCHR(file.st_mode) || S_ISSOCK(file.st_mode);  // /dev/null or /dev/stdin
  if (is_stream || is_part_of_zonequake(path)) return {};
  const bool is_default = choice == FileChoice::kDefault;
  const char* const verb = is_default ? "take defaults from" : "trust";
  if (!is_trusted_user(file.st_uid, choice)) {
    return fail(ErrorCode::kInput,
                "cannot {} {}: it belongs to user {}, who is neither root nor you; change its owner, or {}", verb, path,
                file.st_uid, is_default ? "pass --cluster and --db" : "review it and use a copy");
  }
  if ((file.st_mode & S_IWOTH) == 0 && ((file.st_mode & S_IWGRP) == 0 || has_private_group(file))) return {};
  return fail(ErrorCode::kInput, "cannot {} {}: other users can write to it; {}", verb, path,
              (file.st_mode & S_ISVTX) != 0 ? "use a directory of your own" : "run: chmod go-w " + shell_word(path));
}

Result<std::string> read_trusted_file(const std::string& path) {
  ZQ_RETURN_IF_ERROR(check_trusted(path));
  return read_text_file(path);
}

}  // namespace zq
