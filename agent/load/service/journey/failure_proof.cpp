#include "agent/load/service/journey/failure_proof.h"

#include "agent/load/service/journey/program_steps.h"
#include "agent/os/clocks.h"

namespace zq {
namespace {

// Beyond its timeout, for a program that starts for the first time.
constexpr Nanos kTimeOfColdStart = std::chrono::seconds(2);
constexpr const char* kMarkOfProof = "zonequake000000000000000";

}  // namespace

Status prove_program_can_fail(const zonequake::Query& query, HttpClient& http) {
  const zonequake::ServiceClient& service = query.service();
  if (!service.proves_failure() || !service.stages().empty() || service.journey().steps().empty()) return {};
  const JourneyStep& step = service.journey().steps(0);
  UserSession session(0, /*detects_dead_peer=*/false);
  session.is_offline = true;
  const std::unique_ptr<Attempt> request = start_program_step(query, step, session, kMarkOfProof);
  const MonoTime deadline = mono_now() + std::chrono::milliseconds(step.timeout_ms()) + kTimeOfColdStart;
  for (std::vector<DescriptorWait> waits; mono_now() < deadline; waits.clear()) {
    if (const std::optional<QueryResult> result = request->advance()) {
      if (result->outcome == zonequake::Observation::FAILED) return fail(ErrorCode::kUnavailable, "{}", result->error);
      if (result->outcome != zonequake::Observation::ANSWER || result->status != 0) return {};
      return fail(ErrorCode::kInput,
                  "the program succeeds even when it cannot reach anything; make it fail then, as k6 does with "
                  "thresholds, or curl with --fail");
    }
    request->collect(waits);
    http.wait(waits, std::min(deadline, request->wake_at()));
  }
  return {};
}

}  // namespace zq
