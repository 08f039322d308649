#include "results/verdict/services/wholeness.h"

#include <fmt/format.h>

#include "agent/toml/hint.h"
#include "results/records/rounded.h"
#include "results/store/recorded_run.h"
#include "results/traffic/lasting_damage.h"

namespace zq {
namespace {

using Kind = LastingDamage::Kind;

constexpr const char* kAllNodes = "cluster";
constexpr std::size_t kNodesNamed = 4;

Check undecided_check(const std::string& subject) {
  Check check = Check::of(CheckKind::kService, subject, Question::kWhole);
  check.title = fmt::format("{}{} was whole again after the heal", subject == kAllNodes ? "the " : "", subject);
  check.definition = "no survivor stays down, and each program that the requests use has its ports, peers and work";
  return check;
}

VerdictCode code_of_damage(Kind kind, Nanos waited) {
  if (kind == Kind::kProgramEnded) return VerdictCode::kNoData;
  return kind == Kind::kExited || waited >= kTimeToComeBack ? VerdictCode::kViolated : VerdictCode::kPhaseTooShort;
}

std::string describe_damage(const LastingDamage& damage, Nanos waited) {
  const std::string& program = damage.party.owner;
  if (damage.kind == Kind::kExited)
    return fmt::format("{} ended{}, and stayed down", program, damage.reason.empty() ? "" : " with " + damage.reason);
  if (damage.kind == Kind::kProgramEnded) {
    return fmt::format(
        "{} ended, and nothing took its place; if it is a worker, let it retry or restart it, and if it is a job, let "
        "the container's health check wait for it",
        program);
  }
  const std::string when = rounded(waited) + " after the heal";
  if (damage.kind == Kind::kNotListening)
    return fmt::format("{} did not listen on port {} {}", program, damage.port, when);
  if (damage.kind == Kind::kApart)
    return fmt::format("{} exchanged no data with its peers on port {} {}", program, damage.port, when);
  if (damage.kind == Kind::kOnOldPrimary)
    return fmt::format("{} still sent its writes to the old primary of {} {}", program, damage.reason, when);
  if (damage.kind == Kind::kDetached)
    return fmt::format("{} had no working connection to port {} {}, although it was busy there before", program,
                       damage.port, when);
  return fmt::format("{} got none of the requests to port {} {}, and its equals got its share", program, damage.port,
                     when);
}

}  // namespace

std::vector<Check> check_wholeness(const RecordedRun& recorded) {
  // After an early end, nothing has had time to come back.
  if (!recorded.run.fault_mono_ns || recorded.run.end_cause || recorded.run.is_cut_short()) return {};
  const MonoTime healed = mono_from_ns(recorded.healed_mono_ns()), end = mono_from_ns(recorded.end_of_phases_mono_ns());
  std::vector<Check> checks;
  std::vector<std::string> not_sampled;
  for (const LastingDamage& damage : find_lasting_damage(recorded)) {
    if (damage.kind == Kind::kNotSampled) {
      not_sampled.push_back(damage.party.node);
      continue;
    }
    Check& check = checks.emplace_back(undecided_check(damage.party.node));
    check.decide(code_of_damage(damage.kind, end - healed));
    check.evidence = describe_damage(damage, end - healed);
    check.needed_cpu = {damage.kind == Kind::kExited ? mono_from_ns(*recorded.run.fault_mono_ns) : healed, end};
  }
  if (!checks.empty() && not_sampled.empty()) return checks;
  Check& all = checks.emplace_back(undecided_check(kAllNodes));
  all.decide(not_sampled.empty() ? VerdictCode::kHeld : VerdictCode::kNoData);
  all.evidence = not_sampled.empty()
                     ? "each program that the requests use was back"
                     : fmt::format("the connections of {} were not sampled", join_and(not_sampled, kNodesNamed));
  return checks;
}

}  // namespace zq
