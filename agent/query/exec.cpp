#include "agent/query/exec.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <optional>
#include <utility>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/template.h"
#include "agent/os/file.h"
#include "agent/os/subprocess.h"
#include "agent/os/unique_fd.h"
#include "agent/query/login.h"
#include "agent/query/tcp.h"

namespace zq {
namespace {

using zonequake::Observation;

constexpr std::size_t kMaxOutput = std::size_t{1} << 20;
constexpr std::size_t kMaxErrorText = 4096;  // bytes of stderr kept for error messages

class ExecAttempt : public Attempt {
 public:
  ExecAttempt(const SubprocessOptions& options, Subprocess child, UniqueFd out, UniqueFd errors)
      : program_(options.argv.front()),
        unprivileged_(options.unprivileged),
        child_(std::move(child)),
        out_(std::move(out)),
        errors_(std::move(errors)) {}

  void collect(std::vector<DescriptorWait>& waits) const override {
    waits.push_back({.fd = child_.handle()});
    if (out_) waits.push_back({.fd = out_.get()});
    if (errors_) waits.push_back({.fd = errors_.get()});
  }

  std::optional<QueryResult> advance() override {
    // Check for the exit before reading, so that all output written before the exit is read.
    const bool ended = child_.has_ended();
    drain(out_, output_, kMaxOutput + 1);
    drain(errors_, error_text_, kMaxErrorText);
    if (output_.size() > kMaxOutput)
      return failed_result(fmt::format("the output is larger than {} MiB", kMaxOutput >> 20));
    if (!ended) return std::nullopt;
    return result();
  }

  QueryResult time_out() override {
    return {.outcome = Observation::TIMED_OUT, .error = "the command did not end in time"};
  }

 private:
  QueryResult result() {
    child_.kill_group();
    QueryResult result{.outcome = Observation::ANSWER, .body = std::move(output_)};
    result.status = child_.wait();
    if (unprivileged_ && result.status == kCannotStart)
      return failed_result(fmt::format("cannot run {} without privileges: {}", program_, error_text_));
    if (result.status != 0) result.error = std::move(error_text_);
    if (child_.killed_by() != 0) result.error = fmt::format("killed by signal {}", child_.killed_by());
    return result;
  }

  const std::string program_;
  const bool unprivileged_;
  Subprocess child_;
  UniqueFd out_;
  UniqueFd errors_;
  std::string output_;
  std::string error_text_;
};

Result<std::unique_ptr<Attempt>> spawn_command(SubprocessOptions options) {
  if (options.argv.empty() || options.argv.front().empty()) return fail(ErrorCode::kInput, "the query has no command");
  ZQ_TRY(const UniqueFd input, open_file("/dev/null", O_RDONLY));
  ZQ_TRY(Pipe out, pipe_from_child());
  ZQ_TRY(Pipe errors, pipe_from_child());
  options.stdio = {input.get(), out.write.get(), errors.write.get()};
  options.group = SubprocessOptions::Group::kNew;
  ZQ_TRY(Subprocess child, Subprocess::start(options));
  return std::make_unique<ExecAttempt>(options, std::move(child), std::move(out.read), std::move(errors.read));
}

// The child gets the agent's user and environment.
SubprocessOptions privileged_child(const std::vector<std::string>& command_line) {
  SubprocessOptions options{.argv = command_line, .env = std::vector<std::string>()};
  for (char** variable = environ; *variable != nullptr; ++variable) options.env->emplace_back(*variable);
  return options;
}

std::unique_ptr<Attempt> run_command(const zonequake::ExecQuery& query) {
  const std::vector<std::string> command_line{query.argv().begin(), query.argv().end()};
  SubprocessOptions options = query.unprivileged() ? unprivileged_child(command_line) : privileged_child(command_line);
  const Result<std::vector<UniqueFd>> certificates = pass_login(query.login(), options);
  return certificates ? start_command(std::move(options)) : start_known(failed_result(certificates.error().message));
}

std::unique_ptr<Attempt> run_command_at(zonequake::ExecQuery query, const IpAddress& address) {
  const PlaceholderValues values{{"address", address.to_string()}};
  for (std::string& word : *query.mutable_argv()) word = expand_template(word, values, TemplatePass::kPartial);
  return run_command(query);
}

// Runs the command with the first of the host's addresses that accepts a connection. If none does, it uses the first
// address, so that the command reports its own error.
class ExecAtHost : public Attempt {
 public:
  ExecAtHost(const zonequake::ExecQuery& query, IpAddress first, const PinnedNames& names)
      : query_(query), first_(first), dial_(query.host(), query.port(), std::nullopt, names) {}

  void collect(std::vector<DescriptorWait>& waits) const override {
    command_ ? command_->collect(waits) : dial_.collect(waits);
  }
  [[nodiscard]] MonoTime wake_at() const override { return command_ ? command_->wake_at() : dial_.wake_at(); }
  std::optional<QueryResult> advance() override {
    if (!command_) {
      if (!dial_.advance()) return std::nullopt;
      command_ = run_command_at(query_, dial_.peer().value_or(first_));
    }
    return command_->advance();
  }
  QueryResult time_out() override { return command_ ? command_->time_out() : dial_.time_out(); }

 private:
  const zonequake::ExecQuery query_;
  const IpAddress first_;
  TcpExchange dial_;
  std::unique_ptr<Attempt> command_;
};

}  // namespace

std::unique_ptr<Attempt> start_command(SubprocessOptions options) {
  auto attempt = spawn_command(std::move(options));
  return attempt ? std::move(*attempt) : start_known(failed_result(attempt.error().message));
}

std::unique_ptr<Attempt> start_exec(const zonequake::ExecQuery& query, const PinnedNames& names) {
  if (query.host().empty()) return run_command(query);
  const std::vector<IpAddress> addresses = names.addresses_of(query.host());
  if (addresses.size() == 1) return run_command_at(query, addresses.front());
  if (addresses.size() > 1) return std::make_unique<ExecAtHost>(query, addresses.front(), names);
  // The host has no address. TcpExchange fails with a suitable message.
  return std::make_unique<TcpExchange>(query.host(), query.port(), std::nullopt, names);
}

}  // namespace zq
