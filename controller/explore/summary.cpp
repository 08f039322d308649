#include "controller/explore/summary.h"

#include <fmt/ranges.h>

#include <nlohmann/json.hpp>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "results/compare/statistics.h"
#include "results/report/table.h"
#include "results/report/verdict_text.h"

namespace zq::explore {
namespace {

std::vector<std::string> gaps_of(const Summary& summary) {
  std::vector<std::string> gaps;
  if (!summary.unhealthy.empty()) {
    gaps.push_back(fmt::format(
        "The cluster was not healthy in run {}, and no finding explains that; the trial before may have damaged it",
        fmt::join(summary.unhealthy, ", ")));
  }
  if (const std::size_t steps = summary.subject.zone_steps.size(); summary.zone_steps.size() < steps) {
    gaps.push_back(fmt::format("{} of the {} tests of `survive --fault all` were not tried",
                               steps - summary.zone_steps.size(), steps));
  }
  if (const auto untried = std::ranges::count(summary.cells, 0U, &CoverageCell::trials); untried > 0)
    gaps.push_back(
        fmt::format("{} of {} combinations of shape and kind were not tried", untried, summary.cells.size()));
  gaps.push_back(fmt::format("Sequences of faults were sampled with {}", plural(summary.sequences, "trial")));
  std::vector<std::string_view> unchecked;
  for (const InvariantType& type : invariant_types()) {
    if (type.of != InvariantClass::kNote && !summary.checked.contains(*find_invariant(type.name)))
      unchecked.push_back(type.name);
  }
  if (!unchecked.empty()) gaps.push_back(fmt::format("No trial could check {}", fmt::join(unchecked, ", ")));
  gaps.emplace_back("The search runs most trials once, so it can miss a defect that depends on timing");
  if (!summary.subject.has_disks)
    gaps.emplace_back(
        "It stalled no disk and discarded no unsynced write, which needs a system on a testbed with disks");
  gaps.emplace_back("It injects no faults of clocks or memory, fills no disk, and changes no membership");
  return gaps;
}

comparison::Shift interval_of(const Rate& rate) { return comparison::share_interval({rate.shown, rate.usable}); }

std::string describe_rate(const Rate& rate) {
  return fmt::format("{} of {} runs (95% interval: {:.0f} to {:.0f}%)", rate.shown, rate.usable,
                     100 * interval_of(rate).low, 100 * interval_of(rate).high);
}

std::string describe_finding(const Subject& subject, const Discovery& finding, const std::string& folder,
                             std::size_t width) {
  const auto line = [width](const std::string& text) { return hanging("    ", text, width); };
  std::string text = line(fmt::format("{} (run {}).", finding.violation.full_text(), finding.run));
  if (subject.is_services() && finding.seen_in.size() > 1)
    text += line(fmt::format("Seen in {}.", fmt::join(finding.seen_in, ", ")));
  for (const std::string& sentence : finding.new_in_logs) text += line(sentence);
  if (const auto& tried = finding.confirmation) {
    text += line(fmt::format("Repeated: {} of {} with the fault, {} of {} without (p = {:.2g}).", tried->faulty.shown,
                             tried->faulty.usable, tried->control.shown, tried->control.usable, tried->p()));
  }
  if (const auto trial = parse_trial(subject, finding.reproducer)) {
    text += line(fmt::format("{} showed it in {}:", title_of(subject, *trial), describe_rate(finding.rate)));
    text += fmt::format("    {}/{}.toml\n", folder, finding.signature);
  }
  return text;
}

// Returns the table of the kinds that act on nodes, or of the others. One for all would not fit a terminal.
// It has only the shapes that were tried, and is empty if there are none.
std::string coverage_map(const Summary& summary, bool on_nodes, bool color) {
  std::vector<std::string_view> kinds;
  for (const StepKind& kind : kKinds) {
    if (kind.node_fault.empty() != on_nodes) kinds.push_back(kind.name);
  }
  std::string rows;
  for (const Shape& shape : shapes_of(summary.subject)) {
    std::string row;
    std::size_t trials = 0;
    for (const std::string_view kind : kinds) {
      const auto cell = std::ranges::find_if(summary.cells, [&](const auto& candidate) {
        return candidate.shape == shape.name && candidate.kind == kind;
      });
      if (cell == summary.cells.end()) break;  // the kinds that need the most come last
      trials += cell->trials;
      const bool found = !cell->signatures.empty();
      const std::string mark = cell->trials == 0 ? "-" : fmt::format("{}{}", found ? "!" : "", cell->trials);
      row += styled(fmt::format(" {:>{}}", mark, kind.size()), found ? Style::kBad : Style::kPlain, color);
    }
    if (trials > 0) rows += fmt::format("  {:19}{}\n", shape.name, row);
  }
  return rows.empty() ? "" : fmt::format("\n  {:19} {}\n{}", "", fmt::join(kinds, " "), rows);
}

nlohmann::json finding_json(const Summary& summary, const Discovery& finding) {
  nlohmann::json object = violation_json(finding.violation);
  object.update({{"signature", finding.signature},
                 {"faults", finding.faults},
                 {"status", to_string(finding.certainty)},
                 {"first",
                  {{"run", finding.run},
                   {"trial", finding.seen_in.empty() ? "none" : finding.seen_in.front()},
                   {"number", finding.number},
                   {"seconds", to_seconds(finding.after)}}},
                 {"seen_in", finding.seen_in},
                 {"new_in_logs", finding.new_in_logs},
                 {"confirmation", nullptr},
                 {"reproducer", nullptr}});
  if (const auto& tried = finding.confirmation) {
    object["confirmation"] = {{"k", tried->faulty.shown},
                              {"n", tried->faulty.usable},
                              {"control_k", tried->control.shown},
                              {"control_n", tried->control.usable},
                              {"p", tried->p()}};
  }
  if (const auto trial = parse_trial(summary.subject, finding.reproducer)) {
    object["reproducer"] = {{"trial", finding.reproducer},
                            {"title", title_of(summary.subject, *trial)},
                            {"steps", trial->size()},
                            {"k", finding.rate.shown},
                            {"n", finding.rate.usable},
                            {"low", interval_of(finding.rate).low},
                            {"high", interval_of(finding.rate).high},
                            {"file", finding.signature + ".toml"},
                            {"text", summary.reproducer_file(finding)}};
  }
  return object;
}

}  // namespace

Summary summarise(const Subject& subject, std::span<const TrialRecord> records) {
  Summary summary{.subject = subject, .findings = findings_of(records), .trials = records.size()};
  take_ports(summary.subject, records);
  for (const Shape& shape : shapes_of(summary.subject)) {
    for (const std::string& kind : names_of(kKinds)) {
      if (applies(subject, shape, kind)) summary.cells.push_back({shape.name, kind});
    }
  }
  for (const TrialRecord& record : records) {
    summary.took += record.took;
    if (!record.damage.empty() && record.violations.empty()) summary.unhealthy.push_back(record.run);
    for (const auto& [symptom, violation] : record.violations) summary.checked.insert(violation.code);
    if (!record.unusable.empty()) {
      ++summary.unusable;
      continue;
    }
    summary.checked.insert(record.held.begin(), record.held.end());
    if (record.key.purpose == Purpose::kControl) ++summary.controls;
    if (record.key.purpose != Purpose::kSearch) continue;
    const Trial trial = parse_trial(subject, record.key.trial).value_or(Trial());
    if (find_zone_step(subject, trial) != nullptr) {
      summary.zone_steps.insert(record.key.trial);
      continue;
    }
    if (trial.size() > 1) ++summary.sequences;
    for (CoverageCell& cell : summary.cells) {
      if (trial.empty() || trial.back().shape != cell.shape || trial.back().kind != cell.kind) continue;
      ++cell.trials;
      for (const Discovery& finding : summary.findings) {
        if (contains(finding.seen_in, record.key.trial)) cell.signatures.insert(finding.signature);
      }
    }
  }
  summary.not_covered = gaps_of(summary);
  return summary;
}

RunVerdict Summary::verdict(std::span<const std::string> only) const {
  const bool needs_faults = only.empty() || std::ranges::count(only, name_of(Trial())) < std::ssize(only);
  bool is_undecided = trials == unusable + (needs_faults ? controls : 0) || !unhealthy.empty();
  for (const Discovery& finding : findings) {
    if (finding.is_known() || finding.certainty == Certainty::kNotReproduced) continue;
    if (finding.certainty <= Certainty::kConfirmed && finding.violation.assumptions.empty()) return RunVerdict::kFailed;
    is_undecided = true;
  }
  return is_undecided ? RunVerdict::kInconclusive : RunVerdict::kPassed;
}

std::string Summary::reproducer_file(const Discovery& finding) const {
  const auto trial = parse_trial(subject, finding.reproducer);
  if (!trial) return "";
  constexpr std::size_t kCommentWidth = 98;
  const std::string comment =
      fmt::format("Found by zonequake explore ({}): {}. This experiment showed it in {}.", to_string(finding.certainty),
                  finding.violation.full_text(), describe_rate(finding.rate));
  std::string head;
  for (const std::string& line : wrap(to_plain_text(first_line(comment)), kCommentWidth)) head += "# " + line + "\n";
  return head + trial_file(subject, *trial, finding.violation.code);
}

std::string Summary::text(const std::string& folder, std::size_t width, bool color) const {
  std::string text = hanging("",
                             fmt::format("{} in {} of {} in {} ({} without a fault, {} unusable)",
                                         findings.empty() ? "No finding" : plural(findings.size(), "finding"),
                                         plural(trials, "trial"), subject.system, rounded(took), controls, unusable),
                             width);
  for (const Discovery& finding : findings) {
    const bool is_defect = finding.certainty <= Certainty::kWithoutFault && !finding.is_known();
    text +=
        fmt::format("\n  {} ({}, {})\n", styled(finding.signature, is_defect ? Style::kBad : Style::kWarning, color),
                    to_string(type_of(finding.violation.code).of), to_string(finding.certainty));
    text += describe_finding(subject, finding, folder, width);
  }
  const std::string tables =
      coverage_map(*this, /*on_nodes=*/false, color) + coverage_map(*this, /*on_nodes=*/true, color);
  if (!tables.empty()) text += "\nTrials of the search, by their last fault (! finding, - not tried)" + tables;
  text += "\nNot covered\n";
  for (const std::string& gap : not_covered) text += hanging("  - ", gap + ".", width);
  return text;
}

nlohmann::json Summary::json() const {
  using Json = nlohmann::json;
  Json found = Json::array(), shapes = Json::array(), covered = Json::array(), codes = Json::array();
  for (const Discovery& finding : findings) found.push_back(finding_json(*this, finding));
  for (const Shape& shape : shapes_of(subject)) shapes.push_back({{"name", shape.name}, {"title", shape.title}});
  for (const CoverageCell& cell : cells)
    covered.push_back(
        {{"shape", cell.shape}, {"kind", cell.kind}, {"trials", cell.trials}, {"signatures", cell.signatures}});
  for (const Invariant code : checked) codes.push_back(to_string(code));
  return {{"format", "zonequake-exploration"},
          {"seconds", to_seconds(took)},
          {"trials", trials},
          {"controls", controls},
          {"unusable", unusable},
          {"sequences", sequences},
          {"findings", found},
          {"coverage", {{"shapes", shapes}, {"kinds", names_of(kKinds)}, {"cells", covered}}},
          {"checked", codes},
          {"not_covered", not_covered}};
}

}  // namespace zq::explore
