#include "agent/load/service/journey/program_steps.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <atomic>
#include <cstdlib>
#include <system_error>

#include "agent/base/store_url.h"
#include "agent/os/thread.h"
#include "agent/query/exec.h"
#include "agent/query/login.h"

namespace zq {
namespace {

using zonequake::Observation;

// All runs share it, so that PostgreSQL is left with one empty table.
constexpr const char* kStorePrefix = "/zonequake/service/writes/";
// A driver gets this much longer than its step, whose deadline does not count the client's own stalls.
constexpr Nanos kDriverGrace = std::chrono::milliseconds(500);

class ProgramRequest : public Attempt {
 public:
  explicit ProgramRequest(UserSession& session) : session_(session) { session_.is_program_busy = true; }
  ~ProgramRequest() override { session_.is_program_busy = false; }

  void collect(std::vector<DescriptorWait>& waits) const override {
    for (const pollfd& wait : session_.program->waits()) {
      if (wait.fd >= 0) waits.push_back({.fd = wait.fd, .writable = wait.events == POLLOUT});
    }
  }

  std::optional<QueryResult> advance() override {
    const Result<std::optional<ClientReply>> received = session_.program->receive();
    if (!received)
      return QueryResult{.outcome = Observation::CLIENT_ERROR,
                         .error = "the client program " + received.error().message};
    const std::optional<ClientReply>& reply = *received;
    if (!reply) return std::nullopt;
    const int status = reply->saw_wrong_data ? kWrongDataStatus : reply->outcome == OperationOutcome::kOk ? 0 : 1;
    return QueryResult{.outcome = Observation::ANSWER,
                       .status = status,
                       .body = reply->found ? std::to_string(*reply->found) : "",
                       .error = reply->error};
  }

  QueryResult time_out() override {
    return {.outcome = Observation::TIMED_OUT, .error = "the client program did not reply in time"};
  }

  // A restart would repair the very connections that the program is meant to test.
  [[nodiscard]] Remainder give_up() override { return Remainder::kWork; }

 private:
  UserSession& session_;
};

// One operation on a store. Its thread shares it, and may outlive the attempt.
struct StoreCall {
  UniqueFd wake{::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
  std::atomic<bool> is_done{false};  // the other members belong to the thread until then
  std::unique_ptr<WriteTarget> target;
  std::shared_ptr<RedisSlotMap> slots;
  QueryResult result;

  Status connect(const std::string& address, Nanos timeout) {
    const StoreUrl url = StoreUrl::parse(address).value_or(StoreUrl());
    WriteTargetOptions options{
        .endpoint = address, .prefix = kStorePrefix, .timeout = timeout, .stop = {}, .slots = slots};
    std::string problem = address;
    for (const HostPort& server : url.servers) {
      const FoundName found = look_up_name(server.host);
      if (found.addresses.empty()) problem = fmt::format("{}: {}", server.host, found.error);
      for (const IpAddress& each : found.addresses) result.addresses.insert(each.to_string());
      if (!found.addresses.empty()) options.names.pin(server.host, found.addresses);
    }
    if (result.addresses.empty()) {
      result.cause = zonequake::ServiceReport::NAME;
      return fail(ErrorCode::kUnavailable, "cannot resolve {}", problem);
    }
    ZQ_TRY(target, store_of_protocol(url.protocol).open(options));
    return {};
  }

  void perform(const std::string& address, Nanos timeout, Operation operation) {
    Status status = target ? Status() : connect(address, timeout);
    if (status) status = target->perform(operation);
    result.outcome = status ? Observation::ANSWER : Observation::CLIENT_ERROR;
    result.body = operation.kind != OperationKind::kRead ? "" : operation.value == operation.key ? "1" : "0";
    if (!status) {
      // The driver has sent nothing, so the store is not to blame.
      if (status.error().code == ErrorCode::kInput) result.outcome = Observation::FAILED;
      result.error = status.error().message;
      target.reset();  // the next one resolves the name again
    }
    is_done = true;
    (void)::eventfd_write(wake.get(), 1);
  }
};

class StoreRequest : public Attempt {
 public:
  StoreRequest(std::shared_ptr<StoreCall> call, UserSession& session, bool& has_succeeded)
      : call_(std::move(call)), session_(session), has_succeeded_(has_succeeded) {}

  [[nodiscard]] std::set<std::string> addresses() const override {
    return call_->is_done ? call_->result.addresses : std::set<std::string>();
  }
  void collect(std::vector<DescriptorWait>& waits) const override { waits.push_back({.fd = call_->wake.get()}); }
  std::optional<QueryResult> advance() override {
    if (!call_->is_done) return std::nullopt;
    has_succeeded_ = has_succeeded_ || call_->target;
    session_.store = std::move(call_->target);
    return call_->result;
  }
  QueryResult time_out() override {
    return {.outcome = Observation::TIMED_OUT, .error = "the store did not answer in time"};
  }

 private:
  const std::shared_ptr<StoreCall> call_;
  UserSession& session_;
  bool& has_succeeded_;
};

}  // namespace

std::unique_ptr<Attempt> start_program_step(const zonequake::Query& query, const JourneyStep& step,
                                            UserSession& session, const std::string& unique) {
  const std::vector<std::string> command(query.exec().argv().begin(), query.exec().argv().end());
  if (query.service().protocol() != zonequake::ServiceClient::PROGRAM) {
    SubprocessOptions child = client_child(command);
    child.env = {"ZONEQUAKE_OP=" + step.operation(), "ZONEQUAKE_UNIQUE=" + unique};
    for (char** variable = environ; *variable != nullptr; ++variable) child.env->emplace_back(*variable);
    child.is_offline = session.is_offline;
    return start_command(std::move(child));
  }
  if (session.is_program_busy)
    return start_known(
        failed_result("the client programs cannot carry this rate; lower 'rate', or send from more nodes"));
  if (!session.program) session.program.emplace(command, session.is_offline);
  const Status sent = session.program->send({{"op", step.operation()}, {kUniqueValue, unique}},
                                            std::chrono::milliseconds(step.timeout_ms()));
  if (!sent) return start_known(failed_result("the client program " + sent.error().message));
  return std::make_unique<ProgramRequest>(session);
}

StoreSteps::StoreSteps(const zonequake::Journey& journey) {
  if (journey.steps().empty() || journey.steps(0).kind() != JourneyStep::STORE) return;
  const StoreUrl url = StoreUrl::parse(journey.steps(0).http().url()).value_or(StoreUrl());
  if (url.protocol == StoreProtocol::kRedis && !url.user.empty()) ::setenv(kUserVariable, url.user.c_str(), 1);
  if (journey.secrets().contains("password")) ::setenv(kPasswordVariable, journey.secrets().at("password").c_str(), 1);
}

std::unique_ptr<Attempt> StoreSteps::start(const JourneyStep& step, UserSession& session, const std::string& unique) {
  // With kWrites, each new connection to PostgreSQL would create the table, and concurrent ones would make that fail.
  Operation operation{.key = unique, .client = has_table_ ? ClientKind::kChanges : ClientKind::kWrites};
  if (step.operation() == kRequestOperation) {
    operation.value = unique;
  } else {
    operation.kind = step.operation() == kReadBackOperation ? OperationKind::kRead : OperationKind::kDelete;
  }
  auto call = std::make_shared<StoreCall>();
  if (!call->wake) return start_known(failed_result("cannot start a request: too many files are open"));
  call->target = std::move(session.store);
  call->slots = slots_;
  try {
    const Nanos timeout = std::chrono::milliseconds(step.timeout_ms()) + kDriverGrace;
    Thread([call, url = step.http().url(), timeout, operation] { call->perform(url, timeout, operation); }).detach();
  } catch (const std::system_error& error) {
    return start_known(failed_result(fmt::format("cannot start a request: {}", error.what())));
  }
  return std::make_unique<StoreRequest>(std::move(call), session, has_table_);
}

}  // namespace zq
