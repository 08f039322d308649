#include "controller/cli/result_files.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>

#include "agent/base/text.h"
#include "agent/os/file.h"
#include "agent/os/unique_fd.h"
#include "controller/site/files.h"
#include "results/report/junit.h"
#include "results/report/services/survival.h"
#include "results/store/redact.h"

namespace zq {
namespace {

// Refuses to overwrite an SQLite database, so that a mistyped file name cannot destroy results.
Status spare_databases(const std::string& path) {
  constexpr std::string_view kMagic = "SQLite format 3";
  std::error_code error;
  if (!std::filesystem::is_regular_file(path, error)) return {};
  std::string head(kMagic.size(), ' ');
  std::ifstream(path, std::ios::binary).read(head.data(), static_cast<std::streamsize>(head.size()));
  if (head != kMagic) return {};
  return fail(ErrorCode::kInput, "cannot overwrite {}: it is a database and may contain results; choose another name",
              path);
}

// Checks that `path` may be overwritten, and creates its directory.
Status prepare(const std::string& path) {
  ZQ_RETURN_IF_ERROR(spare_databases(path));
  const std::filesystem::path folder = std::filesystem::absolute(path).parent_path();
  std::vector<std::string> missing;
  for (std::filesystem::path each = folder; !testbed::path_exists(each); each = each.parent_path())
    missing.insert(missing.begin(), each);
  const Status made = testbed::make_directories(folder);
  std::ranges::for_each(missing, give_to_caller);
  if (made) return {};
  return fail(ErrorCode::kInput, "cannot write {}: {}", path, made.error().message);
}

Status write_file(const std::string& path, std::ios::openmode mode, const std::string& text) {
  std::error_code missing;
  ZQ_RETURN_IF_ERROR(std::filesystem::exists(path, missing) ? prepare(path) : write_results(path, ""));
  std::ofstream file(path, std::ios::binary | mode);
  file << text;
  file.close();
  if (file) return {};
  return fail(ErrorCode::kInput, "cannot write {}: {}", path, std::strerror(errno));
}

// Symbolic links do not count as plain files: one may be /dev/stdout, which has other writers.
bool is_plain_file(const std::string& path) {
  std::error_code error;
  return std::filesystem::is_regular_file(std::filesystem::symlink_status(path, error));
}

// Removes the suffix `end` from a file, unless another process has appended to it since.
void take_back(const std::string& path, const std::string& end) {
  if (end.empty()) return;
  std::error_code error;
  const std::uintmax_t size = std::filesystem::file_size(path, error);
  if (error || size < end.size()) return;
  std::string found(end.size(), ' ');
  std::ifstream(path, std::ios::binary)
      .seekg(static_cast<std::streamoff>(size - end.size()))
      .read(found.data(), static_cast<std::streamsize>(found.size()));
  if (found == end) std::filesystem::resize_file(path, size - end.size(), error);
}

// Returns the number in an environment variable such as SUDO_UID, or `otherwise` if it is unset or invalid.
unsigned number_in(const char* variable, unsigned otherwise) {
  const std::string_view text = std::getenv(variable) != nullptr ? std::getenv(variable) : "";
  return parse_integer<unsigned>(text).value_or(otherwise);
}

int write_through(const std::string& path, std::string_view text) {
  const UniqueFd file(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
  return file ? write_fully(file.get(), text) : errno;
}

// Replaces a file atomically, with the owner and mode of `like`. Returns 0 or errno.
int replace_with(const std::string& path, std::string_view text, const struct stat& like) {
  const std::string draft = fmt::format("{}.{}.tmp", path, ::getpid());
  ::unlink(draft.c_str());  // an earlier process with the same PID may have left this file
  const UniqueFd file(::open(draft.c_str(), O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0600));
  if (!file) return errno;
  int error = 0;
  // An unprivileged user cannot change the owner (EPERM); the new file then stays owned by that user.
  if (::fchown(file.get(), like.st_uid, like.st_gid) != 0 && errno != EPERM) error = errno;
  if (error == 0 && ::fchmod(file.get(), like.st_mode & 0777) != 0) error = errno;
  if (error == 0) error = write_fully(file.get(), text);
  if (error == 0 && std::rename(draft.c_str(), path.c_str()) != 0) error = errno;
  if (error != 0) ::unlink(draft.c_str());
  return error;
}

int write_to(const std::string& path, std::string_view text) {
  // Let the kernel follow symbolic links, so that its protection against symlink attacks applies.
  UniqueFd found(::open(path.c_str(), O_PATH | O_CLOEXEC));
  if (!found && errno != ENOENT) return errno;
  struct stat status{};
  if (found) {
    if (::fstat(found.get(), &status) != 0) return errno;
    if (!S_ISREG(status.st_mode)) return write_through(path, text);
  } else {
    status.st_uid = number_in("SUDO_UID", ::geteuid());
    status.st_gid = number_in("SUDO_GID", ::getegid());
    status.st_mode = 0600;
  }
  std::error_code error;
  if (!found && std::filesystem::is_symlink(path, error)) {  // dangling link
    found.reset(::open(path.c_str(), O_CREAT | O_WRONLY | O_CLOEXEC, 0600));
    if (!found) return errno;
  }
  if (!found) return replace_with(path, text, status);
  const auto real = std::filesystem::read_symlink(fmt::format("/proc/self/fd/{}", found.get()), error);
  return error ? error.value() : replace_with(real, text, status);
}

}  // namespace

Status write_results(const std::string& path, std::string_view text) {
  ZQ_RETURN_IF_ERROR(prepare(path));
  const int error = write_to(path, text);
  if (error == 0) return {};
  return fail(ErrorCode::kInput, "cannot write {}: {}", path, std::strerror(error));
}

CLI::Option* add_logs_option(CLI::App& command, LogDetail& detail, std::string_view where) {
  return command.add_flag_callback(
      "--logs", [&detail] { detail = LogDetail::kWhole; },
      fmt::format("Include unmasked log excerpts, which may be private, in {}", where));
}

void ResultFiles::add_options(CLI::App& command) {
  command.add_option("--junit", junit_, "Write the results as JUnit XML, for CI test reports")->option_text("FILE");
  command.add_option("--markdown", markdown_, "Append a Markdown summary to this file, such as $GITHUB_STEP_SUMMARY")
      ->option_text("FILE");
}

Status ResultFiles::check() const {
  std::error_code ignored;
  const bool is_file = !std::filesystem::exists(junit_, ignored) || std::filesystem::is_regular_file(junit_, ignored);
  if (!junit_.empty() && is_file && (junit_ == markdown_ || std::filesystem::equivalent(junit_, markdown_, ignored))) {
    return fail(ErrorCode::kInput, "--junit and --markdown name the same file, {}", junit_);
  }
  for (const auto& [path, mode] : {std::pair(junit_, std::ios::trunc), {markdown_, std::ios::app}}) {
    std::error_code error;
    // Do not open and close a FIFO here: its reader would see end of file.
    if (path.empty() || std::filesystem::is_fifo(path, error)) continue;
    ZQ_RETURN_IF_ERROR(write_file(path, mode, ""));
  }
  return {};
}

Status ResultFiles::add(const Store& store, RunId run) {
  if (junit_.empty() && markdown_.empty()) return {};
  ZQ_TRY(const RunReport report, RunReport::load(store, run));
  run_suites_[run] = {suites_.size(), junit_classes_};
  suites_.push_back(junit_suite(report, &junit_classes_));
  run_sections_[run] = sections_.size();
  sections_.push_back(markdown_section(report));
  return {};
}

void ResultFiles::add(const Error& error) {
  // Redact secrets, because CI pipelines publish these files.
  const Error published{error.code, redact_line(error.message), error.refusal};
  suites_.push_back(junit_suite(published, &junit_classes_));
  sections_.push_back({render_markdown(published)});
}

Status ResultFiles::add(const Survival& survival, const Store& store) {
  for (const SurvivalRun& run : survival.runs) {
    if (!run_suites_.contains(run.id)) continue;
    ZQ_TRY(const RunReport report, RunReport::load(store, run.id));
    sections_[run_sections_.at(run.id)] = markdown_section(report, &survival);
    if (run.accepted.empty()) continue;
    auto [index, classes] = run_suites_.at(run.id);
    suites_[index] = junit_suite(report, &classes);
  }
  suites_.push_back(junit_suite(survival));
  head_ = render_markdown(survival);
  return {};
}

void ResultFiles::add_comparison(RunVerdict verdict, const std::string& text) {
  suites_.push_back(junit_comparison(verdict, text));
  // Unlike a fenced code block, an indented one cannot be ended by its content.
  sections_.push_back(
      {fmt::format("### Comparison: {}\n\n    {}\n", to_string(verdict), fmt::join(lines_of(text), "\n    "))});
}

void ResultFiles::write_so_far() {
  ResultFiles unfinished = *this;
  if (!is_plain_file(junit_)) unfinished.junit_.clear();
  if (!is_plain_file(markdown_)) unfinished.markdown_.clear();
  unfinished.add(Error{ErrorCode::kCancelled, "zonequake was killed before its last run ended, or is still running"});
  if (unfinished.write() && !unfinished.markdown_.empty()) so_far_ = markdown_document(unfinished.sections_);
}

Result<int> ResultFiles::finish(Result<int> code) {
  if (!code) add(code.error());
  const Status written = write();
  if (code) ZQ_RETURN_IF_ERROR(written);
  return code;
}

Status ResultFiles::write() const {
  if (!junit_.empty()) ZQ_RETURN_IF_ERROR(write_file(junit_, std::ios::trunc, junit_document(suites_)));
  if (!markdown_.empty()) {
    take_back(markdown_, so_far_);
    ZQ_RETURN_IF_ERROR(write_file(markdown_, std::ios::app, head_ + markdown_document(sections_)));
  }
  return {};
}

}  // namespace zq
