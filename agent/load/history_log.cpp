#include "agent/load/history_log.h"

#include <nlohmann/json.hpp>

#include "agent/base/json.h"

namespace zq {
namespace {

// These keep a report below the agent's limit of 1 MiB.
constexpr std::size_t kReportedBytes = 500'000, kLongestText = 700;

OperationOutcome outcome_of(const Status& done) {
  if (done) return OperationOutcome::kOk;
  return done.error().code == ErrorCode::kRefused ? OperationOutcome::kFail : OperationOutcome::kUnknown;
}

}  // namespace

void HistoryLog::record(Operation& operation, const std::function<Status()>& perform) {
  {
    const MutexLock lock(mutex_);
    operation.sequence = next_sequence_++;
    if (operation.start_mono_ns == 0) operation.start_mono_ns = to_ns(mono_now());
    unreported_[operation.sequence] = operation;
  }
  const Status done = perform();
  operation.end_mono_ns = to_ns(mono_now());
  operation.outcome = outcome_of(done);
  if (operation.value) operation.value = operation.value->substr(0, kLongestText);
  if (!done) operation.error = done.error().message.substr(0, kLongestText);
  const MutexLock lock(mutex_);
  unreported_[operation.sequence] = operation;
}

nlohmann::json HistoryLog::take_report() {
  using nlohmann::json;
  const MutexLock lock(mutex_);
  json report = json::array();
  std::size_t bytes = 0;
  for (auto next = unreported_.begin(); next != unreported_.end() && bytes < kReportedBytes;) {
    report.push_back(report_operation(next->second));
    if (next->second.client == ClientKind::kWrites) report.back()["key"] = prefix_ + next->second.key;
    bytes += json_line(report.back()).size();
    next = next->second.end_mono_ns ? unreported_.erase(next) : std::next(next);
  }
  return report;
}

bool HistoryLog::empty() const {
  const MutexLock lock(mutex_);
  return unreported_.empty();
}

}  // namespace zq
