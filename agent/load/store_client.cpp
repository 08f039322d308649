#include "agent/load/store_client.h"

#include <algorithm>

#include "agent/os/clocks.h"

namespace zq {

void StoreClient::run(const Script& script) {
  for (MonoTime next = mono_now(); pause(next - mono_now()); next = std::max(next, mono_now())) next += script(*this);
}

void StoreClient::start(Script script) {
  thread_ = Thread([this, turn = std::move(script)] {
    if (connect()) run(turn);
    disconnect();
  });
}

bool StoreClient::connect() {
  std::unique_ptr<WriteTarget> fresh = context.connect(kind_);
  if (!fresh) return false;
  target_ = std::move(fresh);
  return true;
}

Operation StoreClient::perform(Operation operation) {
  operation.client = kind_;
  context.history.record(operation, [&] { return exchange(operation); });
  return operation;
}

Result<Operation> StoreClient::send(Operation operation) {
  operation.client = kind_;
  ZQ_RETURN_IF_ERROR(exchange(operation));
  return operation;
}

Status StoreClient::exchange(Operation& operation) {
  Status done = target_->perform(operation);
  if (!done) context.note_result(kind_, done);
  return done;
}

Status StoreClient::expect(const std::string& key, const std::optional<std::string>& wanted) {
  ZQ_TRY(const Operation read, send({.kind = OperationKind::kRead, .key = key}));
  if (read.value == wanted) return {};
  return fail(ErrorCode::kInput, "a read returned {:.100}, not {}", read.value.value_or("null"),
              wanted.value_or("null"));
}

bool StoreClient::note_test(const Status& tested) {
  context.note_result(kind_, tested);
  is_tested_ = tested.has_value();
  return is_tested_;
}

bool StoreClient::pause(Nanos time) { return sleep_unless_stopped(time, stop_.get_token()); }

}  // namespace zq
