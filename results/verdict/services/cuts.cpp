#include "results/verdict/services/cuts.h"

#include <algorithm>
#include <tuple>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"
#include "results/records/rounded.h"
#include "results/store/recorded_run.h"

namespace zq {
namespace {

using CutOutcome = MessageCut::Outcome;

constexpr std::size_t kMissesNamed = 3;

// Returns "the reply to COMMIT is lost (exchange 3 of 3 with db)".
std::string describe_loss_of_message(const MessageCut& cut, const std::string& store) {
  const std::string request = cut.words.empty() ? "a request" : cut.words;
  const std::string place = cut.outcome == CutOutcome::kStray ? "one like exchange" : "exchange";
  return fmt::format("{}{} is lost{} ({} {} of {} with {})", cut.choice.loses_reply ? "the reply to " : "", request,
                     cut.choice.is_silent ? " in silence" : "", place, cut.choice.exchange, cut.exchanges, store);
}

const char* words_of_write_flaw(WriteFlaw flaw) {
  switch (flaw) {
    case WriteFlaw::kLost:
    case WriteFlaw::kOutOfReach:
      return "is acknowledged but missing";
    case WriteFlaw::kDoubled:
      return "takes effect twice";
    case WriteFlaw::kUnwanted:
      return "is refused but takes effect";
    case WriteFlaw::kRepeated:
      return "gets the value of another";
    case WriteFlaw::kPartlyFound:
      return "shows in only some reads";
    case WriteFlaw::kWrongData:
      break;
  }
  return "shows wrong data";
}

Check check_of_cuts(const RecordedRun& recorded, const PlannedService& service) {
  Check check = Check::of(CheckKind::kService, service.name, Question::kCuts);
  check.title = fmt::format("{} served again after each lost message", service.name);
  check.definition = "each exchange of a journey with the store is cut, and the next journey succeeds in time";
  std::vector<MessageCut> cuts = recorded.cuts;
  std::erase_if(cuts, [&](const MessageCut& cut) { return cut.service != service.name; });
  const auto landed = static_cast<std::size_t>(std::ranges::count(cuts, CutOutcome::kLanded, &MessageCut::outcome));
  if (const auto stop = std::ranges::find_if(cuts, &MessageCut::has_stopped); stop != cuts.end()) {
    check.decide(VerdictCode::kObjectiveMissed);
    check.needed_cpu = {stop->from, stop->watched_until};
    check.evidence = fmt::format("no journey succeeds within {} if {}; that was cut number {}",
                                 rounded(service.objective.recover_within),
                                 describe_loss_of_message(*stop, stop->store), std::max<std::size_t>(landed, 1));
    return check;
  }
  std::vector<std::string> missed;
  for (const MessageCut& cut : cuts) {
    if (cut.outcome == CutOutcome::kMissed) missed.push_back(cut.choice.to_string());
  }
  check.evidence = cuts.empty() ? "no message was cut"
                                : fmt::format("{} landed on the {} of a journey with {}", plural(landed, "cut"),
                                              plural(cuts.front().exchanges, "exchange"), cuts.front().store);
  if (!missed.empty())
    check.evidence += fmt::format(", but not {}; its messages vary too much, or others look the same",
                                  join_and(missed, kMissesNamed));
  // A journey that sends the store nothing has no message to lose. But once a service stops, the others get no turn.
  const bool had_no_message = contains(recorded.findings().codes(), FindingCode::kNoExchange) &&
                              std::ranges::none_of(recorded.cuts, &MessageCut::has_stopped);
  const bool is_complete = cuts.empty() ? had_no_message : missed.empty();
  check.decide(is_complete ? VerdictCode::kHeld : VerdictCode::kNoData);
  return check;
}

}  // namespace

std::vector<Check> check_cuts(const RecordedRun& recorded) {
  std::vector<Check> checks;
  for (const PlannedService& service : recorded.plan.services) {
    if (service.checks_writes) checks.push_back(check_of_cuts(recorded, service));
  }
  return checks;
}

std::string HarmfulCut::text(const std::string& store) const {
  const std::string harm =
      flaw ? fmt::format("a write of {} {}", cut.service, words_of_write_flaw(*flaw)) : cut.service + " stops serving";
  return fmt::format("{} if {}", harm, describe_loss_of_message(cut, store));
}

std::vector<HarmfulCut> harmful_cuts(const RecordedRun& recorded) {
  std::vector<HarmfulCut> harmful;
  for (const MessageCut& cut : recorded.cuts) {
    const auto result = std::ranges::find(recorded.result.services, cut.service,
                                          [](const ServiceResult& each) { return each.service.name; });
    if (result == recorded.result.services.end() || cut.outcome > CutOutcome::kStray) continue;
    std::optional<WriteFlaw> gravest;
    for (const WrongWrite& wrong : result->writes.wrong) {
      const auto is_it = [&](const ServiceWrite& write) {
        const MonoTime sent = mono_from_ns(write.from_mono_ns);
        return sent >= cut.from && sent <= cut.until && write.unique == wrong.unique && write.step == wrong.step;
      };
      if (std::ranges::any_of(recorded.service_writes, is_it))
        gravest = std::min(gravest.value_or(wrong.flaw), wrong.flaw);
    }
    if (gravest || cut.has_stopped) harmful.push_back({cut, gravest});
  }
  std::ranges::stable_sort(harmful, {},
                           [](const HarmfulCut& each) { return std::tuple(!each.flaw, each.flaw, each.cut.outcome); });
  return harmful;
}

}  // namespace zq
