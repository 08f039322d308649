#include "controller/confirm/inquiry_text.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "results/records/rounded.h"
#include "results/report/table.h"

namespace zq {
namespace {

const char* sparing_code(SparingOutcome outcome) {
  switch (outcome) {
    case SparingOutcome::kConfirmed:
      return "confirmed";
    case SparingOutcome::kNotEnough:
      return "not-enough";
    case SparingOutcome::kNotRecurred:
      return "not-recurred";
    case SparingOutcome::kNotTestable:
      return "not-testable";
    case SparingOutcome::kOpen:
      break;
  }
  return "undecided";
}

// Returns the state of the set that removed the failure if the suspect is in it, and otherwise that of the suspect.
SparingState state_of_suspect(const Inquiry& inquiry, std::size_t suspect) {
  if (!inquiry.why_not_testable(suspect).empty()) return {.outcome = SparingOutcome::kNotTestable};
  SparingState whole = inquiry.state();
  if (whole.spared && !whole.spared->failed && whole.spared->spared.contains(suspect)) return whole;
  return assess_sparing(SuspectSet{suspect}, inquiry.repeats());
}

std::string describe_repeat(const Inquiry& inquiry, const RepeatResult& repeat) {
  return fmt::format("with {}{} spared, {} of {} requests failed (run {})", repeat.spared.empty() ? "" : "only ",
                     inquiry.destinations(repeat.spared), grouped(repeat.requests.failed),
                     grouped(repeat.requests.requests), repeat.run);
}

// Returns an empty text while no repeat counts.
std::string describe_sparing(const Inquiry& inquiry, const SparingState& state) {
  if (!state.spared) return "";
  const std::string spared = describe_repeat(inquiry, *state.spared);
  if (state.outcome == SparingOutcome::kNotEnough) return fmt::format("Not enough: {}.", spared);
  if (!state.control) return fmt::format("Not yet confirmed: {}, but a run with nothing spared is missing.", spared);
  const std::string both = spared + "; " + describe_repeat(inquiry, *state.control);
  if (state.outcome == SparingOutcome::kConfirmed)
    return fmt::format("Confirmed: {}. So this path matters, for one of the programs that use it.", both);
  return fmt::format("Not confirmed, as {}: {}.",
                     state.control->failed ? "the failure recurred with other suspects" : "the failure did not recur",
                     both);
}

std::string suspect_paragraph(const Inquiry& inquiry, std::size_t suspect, std::size_t width) {
  const SuspectText& words = inquiry.failure().suspects[suspect];
  const std::string obstacle = inquiry.why_not_testable(suspect);
  const std::string tested = obstacle.empty() ? describe_sparing(inquiry, state_of_suspect(inquiry, suspect))
                                              : "Not testable: " + obstacle + ".";
  const Suspect& found = inquiry.failure().diagnosis.suspects[suspect];
  const std::string help = found.is_weak ? "" : fmt::format("See: zonequake help {}", to_string(found.kind));
  std::string text = hanging(fmt::format("  {}. ", suspect + 1), words.finding, width);
  const bool is_unexplained = words.remedy.empty() && !found.is_weak;
  for (const std::string& line :
       {words.library, tested, is_unexplained ? "The cause of that is unknown." : words.remedy}) {
    if (!line.empty()) text += hanging("     ", line, width);
  }
  text += indented_code(words.code, "         ");
  return help.empty() ? text : text + hanging("     ", help, width);
}

}  // namespace

std::string inquiry_text(const Inquiry& inquiry, std::size_t width, bool color) {
  const ExplainedFailure& failure = inquiry.failure();
  std::string text;
  for (const std::string& line : wrap(failure.title, width)) text += styled(line, Style::kStrong, color) + "\n";
  if (!failure.story.empty()) text += "\n";
  for (const auto& [time, event] : failure.story) text += hanging(fmt::format("  {:>7}  ", time), event, width);
  for (std::size_t i = 0; i < failure.suspects.size(); ++i) text += "\n" + suspect_paragraph(inquiry, i, width);

  std::vector<std::string> notes = failure.notes;
  const SparingState state = inquiry.state();
  if (state.outcome == SparingOutcome::kNotEnough && inquiry.candidates().size() > 1)
    notes.push_back(describe_sparing(inquiry, state));
  if (!inquiry.repeats().empty() && !inquiry.repeats().back().doubt.empty()) {
    const RepeatResult& last = inquiry.repeats().back();
    notes.push_back(fmt::format("Run {}, with {} spared, does not count: {}.", last.run,
                                inquiry.destinations(last.spared), last.doubt));
  }
  if (!notes.empty()) text += "\n";
  for (const std::string& note : notes) text += hanging("  ", note, width);
  return text;
}

nlohmann::json inquiry_json(const Inquiry& inquiry) {
  nlohmann::json document = diagnosis_json(inquiry.failure());
  for (std::size_t i = 0; i < inquiry.failure().suspects.size(); ++i)
    document["suspects"][i]["confirmation"] = sparing_code(state_of_suspect(inquiry, i).outcome);
  document["confirmation"] = sparing_code(inquiry.state().outcome);
  document["repeats"] = nlohmann::json::array();
  for (const RepeatResult& repeat : inquiry.repeats()) {
    document["repeats"].push_back({{"run", repeat.run},
                                   {"spared", repeat.spared},
                                   {"requests", repeat.requests.requests},
                                   {"failed", repeat.requests.failed},
                                   {"doubt", repeat.doubt}});
  }
  return document;
}

}  // namespace zq
