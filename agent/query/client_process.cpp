#include "agent/query/client_process.h"

#include <fcntl.h>
#include <google/protobuf/util/json_util.h>
#include <pwd.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>

#include "agent/base/base64.h"
#include "agent/base/text.h"
#include "agent/os/file.h"
#include "agent/os/netns.h"
#include "agent/query/client_pod.h"
#include "agent/query/http.h"
#include "agent/query/login.h"

namespace zq {
namespace {

constexpr Nanos kCleanUpTime = std::chrono::seconds(5);
constexpr Nanos kTrialTime = std::chrono::seconds(3);  // trial run; the Describe RPC allows 5 s
constexpr std::size_t kMostOfLine = std::size_t{1} << 20;
constexpr std::size_t kMaxClientError = 1024;  // bytes of stderr kept for error messages

std::string home() {
  if (const char* const given = std::getenv("HOME"); given != nullptr) return given;
  const passwd* const entry = ::getpwuid(::geteuid());
  return entry == nullptr ? "" : entry->pw_dir;
}

// Copies a file into a memfd that only the client's user can read and that disappears with its process. Returns an
// invalid descriptor if the file does not exist.
Result<UniqueFd> copy_secret(const std::string& path) {
  const std::string real = path.starts_with("~/") ? home() + path.substr(1) : path;
  const auto text = read_file(real);
  if (!text && text.error().code == ErrorCode::kNotFound) return UniqueFd();
  if (!text) return std::unexpected<Error>(text.error());
  return private_file(*text);
}

std::string line_of(const google::protobuf::MessageLite& message) {
  return to_base64(message.SerializeAsString()) + '\n';
}

// Returns whether an argument makes zonequake-load take the first line of its standard input for its settings.
bool reads_settings(const std::string& argument) {
  return argument == "service" || argument == "launch" || argument.starts_with("--read-access");
}

Result<std::string> settings_of(const zonequake::Query& wanted) {
  if (wanted.has_service()) return line_of(wanted);
  const zonequake::LoadClient& load = wanted.load();
  // Even empty settings must be sent. Otherwise one of `input_lines` could name a program or a socket that the node's
  // allowlists have not seen.
  if (load.requests().empty() && !load.has_client() && std::ranges::none_of(load.arguments(), reads_settings))
    return std::string();
  zonequake::LoadClient secret;
  *secret.mutable_requests() = load.requests();
  if (load.has_client()) *secret.mutable_client() = load.client();
  std::string line;
  if (!google::protobuf::util::MessageToJsonString(secret, &line).ok())
    return fail(ErrorCode::kInput, "the client's requests are not valid UTF-8");
  return line + '\n';
}

}  // namespace

void copy_progress(const zonequake::Query& from, zonequake::Query& to) {
  *to.mutable_service()->mutable_stages() = from.service().stages();
  to.mutable_service()->clear_earlier();
  if (from.service().has_earlier()) *to.mutable_service()->mutable_earlier() = from.service().earlier();
  to.mutable_service()->set_reads_back(from.service().reads_back());
  to.mutable_service()->clear_turn();
  if (from.service().has_turn()) to.mutable_service()->set_turn(from.service().turn());
  if (from.service().has_journey())
    to.mutable_service()->mutable_journey()->set_settle_ms(from.service().journey().settle_ms());
}

Result<std::unique_ptr<ClientProcess>> ClientProcess::start(const std::string& program, const zonequake::Query& wanted,
                                                            const PinnedNames& names, const ClientPlace& place) {
  const zonequake::LoadClient& load = wanted.load();
  UniqueFd binary(::open(program.c_str(), O_RDONLY | O_CLOEXEC));
  if (!binary) {
    return fail(ErrorCode::kUnavailable,
                "{}: {}; clients need this program: install it next to zonequake-agent, or "
                "start the agent with --load-program PATH",
                program, std::strerror(errno));
  }
  ZQ_TRY(std::string settings, settings_of(wanted));
  SubprocessOptions options = unprivileged_child({"zonequake-load"});
  if (wanted.has_exec() && !wanted.exec().unprivileged()) options = {.argv = options.argv, .group = options.group};
  if (::geteuid() != 0) options.unprivileged = false;  // a controller need not be root
  options.program = binary.get();
  ZQ_TRY(const UniqueFd netns, place.netns.empty() ? UniqueFd() : open_netns(place.netns));
  const std::string& pod_name = wanted.service().pod();
  ZQ_TRY(ClientPod pod, pod_name.empty() ? ClientPod() : find_client_pod(pod_name));
  options.netns = pod.netns ? pod.netns.get() : netns.get();
  options.etc = place.etc;
  options.death_signal = SIGTERM;  // lets the client clean up if the agent dies
  for (const std::string& pin : names.texts()) options.argv.push_back("--pin=" + pin);
  options.argv.insert(options.argv.end(), load.arguments().begin(), load.arguments().end());
  if (wanted.has_service()) options.argv.emplace_back("service");
  std::map<std::string, UniqueFd> files;
  for (const auto& [variable, path] : load.secret_files()) {
    ZQ_TRY(files[variable], copy_secret(path));
  }
  const auto& command = wanted.exec().unprivileged() ? wanted.exec().argv() : load.client().command();
  if (!command.empty() && command[0].starts_with('/')) {
    ZQ_TRY(files[kClientVariable], open_file(command[0], O_PATH));
  }
  for (const auto& [variable, file] : files) {
    if (file) pass_file(variable, file, options);
  }
  ZQ_TRY(const auto certificates, pass_login(load.login(), options));
  ZQ_TRY(Pipe input, pipe_to_child());
  ZQ_TRY(Pipe output, pipe_from_child());
  ZQ_TRY(Pipe errors, pipe_from_child());
  options.stdio = {input.read.get(), output.write.get(), errors.write.get()};
  ZQ_TRY(Subprocess child, Subprocess::start(options));
  std::unique_ptr<ClientProcess> process(new ClientProcess(std::move(child), std::move(input.write),
                                                           std::move(output.read), std::move(errors.read),
                                                           std::move(settings), names));
  process->pod_ = std::move(pod.connection);
  return process;
}

ClientProcess::ClientProcess(Subprocess child, UniqueFd input, UniqueFd output, UniqueFd errors, std::string settings,
                             const PinnedNames& names)
    : child_(std::move(child)),
      input_(std::move(input)),
      output_(std::move(output)),
      errors_(std::move(errors)),
      settings_(std::move(settings)),
      pins_(names.texts()) {}

ClientProcess::~ClientProcess() {
  if (end_) return;
  request_stop();
  (void)child_.has_ended(stop_deadline_);
}

void ClientProcess::collect(std::vector<DescriptorWait>& waits) const {
  waits.push_back({.fd = child_.handle()});
  if (input_ && !settings_.empty()) waits.push_back({.fd = input_.get(), .writable = true});
  if (output_) waits.push_back({.fd = output_.get()});
  if (errors_) waits.push_back({.fd = errors_.get()});
  if (pod_) waits.push_back({.fd = pod_.get()});
}

void ClientProcess::follow(const zonequake::Query& wanted, const PinnedNames& names) {
  if (wanted.has_service()) {
    zonequake::Query update;
    copy_progress(wanted, update);
    settings_ += line_of(update);
    return;
  }
  const zonequake::LoadClient& load = wanted.load();
  if (names.texts() != pins_) {
    pins_ = names.texts();
    settings_ += kPinsLine;
    for (const std::string& pin : pins_) settings_ += ' ' + pin;
    settings_ += '\n';
  }
  while (lines_taken_ < load.input_lines_size()) settings_ += load.input_lines(lines_taken_++) + '\n';
  input_ends_ = load.read_back();
}

void ClientProcess::send_settings() {
  while (input_ && !settings_.empty()) {
    const ssize_t sent = ::write(input_.get(), settings_.data(), settings_.size());
    if (sent > 0) {
      settings_.erase(0, static_cast<std::size_t>(sent));
    } else if (errno == EAGAIN) {
      return;
    } else if (errno != EINTR) {
      input_.reset();  // the program has exited; advance() reports why
    }
  }
  if (input_ends_) input_.reset();
}

std::vector<ClientReport> ClientProcess::advance() {
  std::vector<ClientReport> reports;
  if (end_) return reports;
  // Its requests would fail without the pod's network, which says nothing about the service.
  if (char byte = 0; pod_ && (::read(pod_.get(), &byte, 1) >= 0 || errno != EAGAIN))
    end_ = "the client's pod has ended";
  // Check for the exit before reading, so that all output written before the exit is read.
  const bool ended = child_.has_ended();
  send_settings();
  drain(output_, printed_, std::string::npos);
  drain(errors_, error_text_, std::string::npos);
  if (error_text_.size() > kMaxClientError) error_text_.erase(0, error_text_.size() - kMaxClientError);
  for (std::size_t line; !end_ && (line = printed_.find('\n')) != std::string::npos;) {
    take_line(printed_.substr(0, line), reports);
    printed_.erase(0, line + 1);
  }
  if (printed_.size() >= kMostOfLine) end_ = "zonequake-load printed a line of more than 1 MiB";
  if (end_ || !ended) return reports;
  child_.kill_group();
  const int code = child_.wait(), signal = child_.killed_by();
  while (error_text_.ends_with('\n')) error_text_.pop_back();
  end_ = signal != 0 ? fmt::format("zonequake-load was killed by signal {}", signal)
                     : fmt::format("zonequake-load ended with status {}", code);
  if (!error_text_.empty()) *end_ += ": " + error_text_;
  return reports;
}

// Parses one report line, "TIME REPORT". The report is JSON, or an Observation in base64 for a service.
void ClientProcess::take_line(const std::string& line, std::vector<ClientReport>& reports) {
  const std::size_t blank = line.find(' ');
  const auto at = parse_integer<std::int64_t>(std::string_view(line).substr(0, blank));
  if (!at || blank == std::string::npos) {
    end_ = fmt::format("zonequake-load printed an invalid report: {}", line.substr(0, kMaxClientError));
    return;
  }
  reports.push_back({mono_from_ns(*at), line.substr(blank + 1)});
}

void ClientProcess::request_stop() {
  if (end_ || stop_deadline_ != MonoTime::max()) return;
  stop_deadline_ = mono_now() + kCleanUpTime;
  child_.signal(SIGTERM);
}

bool ClientProcess::finished() const { return end_ || child_.has_ended() || mono_now() >= stop_deadline_; }

Status try_load_program(const std::string& program) {
  zonequake::Query query;
  query.mutable_load()->add_arguments("version");
  ZQ_TRY(const auto process, ClientProcess::start(program, query, PinnedNames()));
  std::string version;
  const MonoTime deadline = mono_now() + kTrialTime;
  HttpClient waiter;  // only its wait() is used
  while (!process->end() && mono_now() < deadline) {
    std::vector<DescriptorWait> waits;
    process->collect(waits);
    waiter.wait(waits, deadline);
    for (ClientReport& report : process->advance()) version = std::move(report.body);
  }
  if (version == ZQ_VERSION) return {};
  if (!version.empty()) {
    return fail(ErrorCode::kUnavailable, "{} has version {}, but the agent has version {}", program, version,
                ZQ_VERSION);
  }
  return fail(ErrorCode::kUnavailable, "{}: {}", program, process->end().value_or("the version check timed out"));
}

}  // namespace zq
