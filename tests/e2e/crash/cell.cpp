#include "tests/e2e/crash/cell.h"

#include <fmt/ranges.h>

#include <map>

namespace zq::e2e {
namespace {

struct Name {
  std::string_view name, words;
};

const std::map<Blow, Name> kBlows{{Blow::kKill, {"Kill", "is killed"}},
                                  {Blow::kStop, {"Stop", "is stopped for 7 s"}},
                                  {Blow::kHungDisk, {"HungDisk", "has a disk that hangs for 7 s"}},
                                  {Blow::kFullDisk, {"FullDisk", "has a disk that is full for 7 s"}},
                                  {Blow::kNoMemory, {"NoMemory", "is killed for want of memory"}},
                                  {Blow::kReboot, {"Reboot", "loses its power, with its machine"}}};
const std::map<Victim, Name> kVictims{{Victim::kAgent, {"Agent", "an agent"}},
                                      {Victim::kGuardian, {"Guardian", "its guardian"}},
                                      {Victim::kController, {"Controller", "the controller"}}};
const std::map<Step, Name> kSteps{
    {Step::kPreflight, {"Preflight", "preflight"}}, {Step::kDescribe, {"Describe", "describe"}},
    {Step::kArming, {"Arming", "arming"}},          {Step::kBaseline, {"Baseline", "baseline"}},
    {Step::kWaiting, {"Waiting", "waiting for T"}}, {Step::kFault, {"Fault", "fault in force"}},
    {Step::kHealing, {"Healing", "healing"}},       {Step::kRecovery, {"Recovery", "recovery"}},
    {Step::kDisarm, {"Disarm", "disarm"}},          {Step::kJudging, {"Judging", "judging"}}};

using Verdicts = std::vector<std::string>;

Verdicts after_agent(const Cell& cell) {
  if (cell.step == Step::kJudging) return {"passed"};  // the agent is no longer needed
  const bool is_held = cell.step >= Step::kBaseline && cell.step <= Step::kRecovery;
  switch (cell.blow) {
    case Blow::kStop:  // a command waits for its answer, heartbeats do not
      // Without a fault the controller waits, and the agent may hear it before it lets the run go.
      if (cell.step == Step::kRecovery) return {"passed", "inconclusive", "invalid"};
      return is_held ? Verdicts{"invalid"} : Verdicts{"passed", "invalid"};
    case Blow::kFullDisk:
      return cell.step == Step::kArming ? Verdicts{"invalid"} : Verdicts{"passed", "invalid"};
    case Blow::kHungDisk:  // an agent that does not report in time leaves the result open
      return {"passed", "inconclusive", "invalid"};
    default:
      return cell.step == Step::kDisarm ? Verdicts{"passed", "invalid"} : Verdicts{"invalid"};
  }
}

Verdicts after_controller(const Cell& cell) {
  const bool has_begun = cell.step != Step::kPreflight;
  switch (cell.blow) {
    case Blow::kStop:
      if (cell.step == Step::kJudging) return {"passed"};
      return cell.step >= Step::kArming && cell.step <= Step::kRecovery ? Verdicts{"invalid"}
                                                                        : Verdicts{"passed", "invalid"};
    case Blow::kHungDisk:  // nothing is cut before the baseline is on the disk
      return cell.step <= Step::kBaseline ? Verdicts{"passed", "invalid"} : Verdicts{"passed"};
    case Blow::kFullDisk:
      return has_begun ? Verdicts{"interrupted", "invalid"} : Verdicts{"unknown", "interrupted", "invalid"};
    default:
      return has_begun ? Verdicts{"interrupted"} : Verdicts{"unknown", "interrupted"};
  }
}

// Why a cell has no meaning.
constexpr const char* kReasons[] = {
    "There is no guardian: it runs only from loading the fault schedules until disarming.",
    "The same as of its agent: they are on one machine.",
    "It needs the disk only to put processes back, once its agent is dead. The others of the row are that."};

// 0 = it has a meaning, else the reason's number.
std::size_t why_not(const Cell& cell) {
  if (cell.victim != Victim::kGuardian) return 0;
  if (cell.step < Step::kWaiting || cell.step == Step::kJudging) return 1;
  if (cell.blow == Blow::kReboot) return 2;
  const bool is_disk = cell.blow == Blow::kHungDisk || cell.blow == Blow::kFullDisk;
  return is_disk && cell.step > Step::kHealing ? 3 : 0;
}

}  // namespace

std::string_view to_string(Victim victim) { return kVictims.at(victim).words; }

std::string Cell::name() const {
  return fmt::format("{}_{}_{}", kBlows.at(blow).name, kVictims.at(victim).name, kSteps.at(step).name);
}

Verdicts Cell::verdicts() const {
  if (why_not(*this) != 0) return {};
  if (victim == Victim::kAgent) return after_agent(*this);
  if (victim == Victim::kController) return after_controller(*this);
  const bool agent_dies = blow == Blow::kHungDisk || blow == Blow::kFullDisk;
  return {agent_dies ? "invalid" : "passed"};
}

std::vector<Cell> cells() {
  std::vector<Cell> all;
  for (const auto& [victim, who] : kVictims) {
    for (const auto& [blow, what] : kBlows) {
      for (const auto& [step, when] : kSteps) {
        const Cell cell{blow, victim, step};
        if (why_not(cell) == 0) all.push_back(cell);
      }
    }
  }
  return all;
}

std::string crash_document() {
  std::string text = "| who, and what happens |", line = "|---|";
  for (const auto& [step, when] : kSteps) {
    text += fmt::format(" {} |", when.words);
    line += "---|";
  }
  text += "\n" + line + "\n";
  for (const auto& [victim, who] : kVictims) {
    for (const auto& [blow, what] : kBlows) {
      text += fmt::format("| {} {} |", who.words, what.words);
      for (const auto& [step, when] : kSteps) {
        const Cell cell{blow, victim, step};
        const std::size_t reason = why_not(cell);
        text += reason != 0 ? fmt::format(" ({}) |", reason) : fmt::format(" {} |", fmt::join(cell.verdicts(), ", "));
      }
      text += "\n";
    }
  }
  text += fmt::format("\n{} cells have a meaning. The others do not:\n\n", cells().size());
  for (std::size_t i = 0; i < std::size(kReasons); ++i) {
    text += fmt::format("- ({}) {}\n", i + 1, kReasons[i]);
  }
  return text;
}

}  // namespace zq::e2e
