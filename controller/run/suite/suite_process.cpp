#include "controller/run/suite/suite_process.h"

#include <fcntl.h>
#include <fmt/ranges.h>

#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "agent/base/text.h"
#include "agent/os/file.h"
#include "agent/os/netns.h"
#include "controller/run/clock.h"
#include "controller/run/suite/junit_file.h"
#include "experiments/format/plain_words.h"
#include "results/store/redact.h"
#include "results/verdict/services/suite.h"

namespace zq {
namespace {

constexpr Nanos kLongestSuite = std::chrono::minutes(30);
constexpr std::uintmax_t kLargestJunitFile = std::uintmax_t{64} << 20;
constexpr std::size_t kLinesOfSuiteShown = 12, kLongestTestName = 200;
constexpr std::streamoff kEndOfOutput = 4096;

}  // namespace

void SuiteProcess::RemoveFolder::operator()(std::string* path) const {
  const std::unique_ptr<std::string> owner(path);
  std::error_code ignored;
  std::filesystem::remove_all(*path, ignored);
}

Result<SuiteProcess> SuiteProcess::start(const std::string& command, const ClientPlace& place, bool is_offline) {
  std::error_code error;
  std::string path = std::filesystem::temp_directory_path(error) / "zonequake-suite-XXXXXX";
  if (::mkdtemp(path.data()) == nullptr) return fail_errno(errno, "cannot create a folder for the test suite");
  Folder folder(std::make_unique<std::string>(path).release());
  ZQ_TRY(const UniqueFd input, open_file("/dev/null", O_RDONLY));
  ZQ_TRY(const UniqueFd output, open_file(path + "/output", O_WRONLY | O_CREAT | O_APPEND));
  ZQ_TRY(const UniqueFd network, place.netns.empty() ? UniqueFd() : open_netns(place.netns));
  std::string script = command;
  replace_all(script, "{junit}", shell_word(path + "/junit.xml"));
  ZQ_TRY(Subprocess child, Subprocess::start({.argv = {"/bin/sh", "-c", script},
                                              .stdio = {input.get(), output.get(), output.get()},
                                              .group = SubprocessOptions::Group::kNew,
                                              .netns = network.get(),
                                              .etc = place.etc,
                                              .death_signal = SIGKILL,
                                              .is_offline = is_offline}));
  return SuiteProcess(std::move(folder), std::move(child));
}

SuiteRun SuiteProcess::finish() {
  const bool is_done = has_ended();
  child_.kill_group();  // also the browsers that it has left
  const int exit_code = child_.wait();
  if (!is_done) return {};
  SuiteRun run{.exit_code = exit_code};
  const std::string junit = *folder_ + "/junit.xml";
  if (std::error_code missing; std::filesystem::file_size(junit, missing) > kLargestJunitFile) return run;
  for (const std::string& name : failed_tests_in(read_file(junit).value_or("")))
    run.broken.push_back(to_plain_text(first_line(redact_line(name)).substr(0, kLongestTestName)));
  return run;
}

std::string SuiteProcess::last_lines() const {
  std::ifstream output(*folder_ + "/output", std::ios::binary | std::ios::ate);
  const std::streamoff from = output.tellg() - kEndOfOutput;
  output.seekg(std::max<std::streamoff>(0, from));
  // Half of a secret would not be recognised.
  if (from > 0) output.ignore(kEndOfOutput, '\n');
  const std::string end = to_plain_text(redact_line(std::string(std::istreambuf_iterator<char>(output), {})));
  const std::vector<std::string_view> lines = parts_between(end, "\r\n");
  std::string text;
  for (const std::string_view line : std::span(lines).last(std::min(lines.size(), kLinesOfSuiteShown)))
    text += fmt::format("\n  {}", line);
  return text;
}

Result<SuiteProof> prove_suite(const std::string& command, const ClientPlace& place,
                               const std::function<void(const std::string&)>& announce,
                               const std::function<Status()>& pause) {
  const auto await = [&](const SuiteProcess& process, Nanos time) -> Status {
    for (const MonoTime deadline = real_clock.now() + time; !process.has_ended() && real_clock.now() < deadline;)
      ZQ_RETURN_IF_ERROR(pause());
    return {};
  };
  announce("running the test suite without a fault");
  const MonoTime began = real_clock.now();
  ZQ_TRY(SuiteProcess usual, SuiteProcess::start(command, place));
  ZQ_RETURN_IF_ERROR(await(usual, kLongestSuite));
  const SuiteRun run = usual.finish();
  if (!run.exit_code)
    return SuiteProof{fmt::format("it did not end within {}; choose fewer tests", format_duration(kLongestSuite))};
  if (run.has_failed())
    return SuiteProof{fmt::format("it fails without any fault: {}{}", describe_suite_failure(run), usual.last_lines())};

  SuiteProof proof{.took = real_clock.now() - began};
  announce("running it again while it cannot reach anything, to see that it can fail");
  ZQ_TRY(SuiteProcess offline, SuiteProcess::start(command, place, /*is_offline=*/true));
  ZQ_RETURN_IF_ERROR(await(offline, proof.time_allowed()));
  if (const SuiteRun cut_off = offline.finish(); cut_off.exit_code && !cut_off.has_failed())
    proof.problem = "it succeeds even when it cannot reach anything; make it fail then, as k6 does with thresholds";
  return proof;
}

}  // namespace zq
