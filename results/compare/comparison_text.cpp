#include "results/compare/comparison_text.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <set>
#include <span>
#include <tuple>

#include "agent/base/text.h"
#include "results/report/table.h"

namespace zq::comparison {
namespace {

// Formats the numbers of one row to three digits of its largest median; a few runs give no more precision.
class Numbers {
 public:
  explicit Numbers(const ComparedQuantity& compared) {
    double largest = 0;
    for (const Summary& summary : compared.summaries) {
      largest = std::max(largest, std::abs(summary.median.value_or(0)));
    }
    if (largest == 0) return;
    decimals_ = std::clamp(2 - static_cast<int>(std::floor(std::log10(largest))), 0, 3);
  }

  [[nodiscard]] std::string text(double value) const {
    const double scale = std::pow(10, decimals_);
    return short_number(std::round(value * scale) / scale + 0.0);  // not "-0"
  }
  [[nodiscard]] std::string difference(double value) const {
    const std::string number = text(value);
    return value > 0 && number != "0" ? "+" + number : number;
  }

 private:
  int decimals_ = 2;
};

std::string with_unit(const std::string& number, const Quantity& quantity) {
  return quantity.unit.empty() ? number : number + " " + quantity.unit;
}

Style style_of(DifferenceClass word) {
  if (word == DifferenceClass::kRegression) return Style::kBad;
  if (word == DifferenceClass::kSame) return Style::kPlain;
  return word == DifferenceClass::kImprovement ? Style::kGood : Style::kFaint;
}

// Returns the row's most important difference. Regressions come first, and a series is the same only if
// all its steps are.
const Difference& most_important(const ComparedQuantity& compared) {
  return *std::ranges::min_element(compared.differences, {}, [](const Difference& difference) {
    return std::tuple(difference.word == DifferenceClass::kSame, difference.word, -difference.within);
  });
}

std::string shown_word(const Difference& difference, const Quantity& quantity) {
  if (difference.word == DifferenceClass::kSame)
    return "the same\nwithin " + with_unit(short_number(difference.within), quantity);
  std::string text(to_string(difference.word));
  if (difference.word == DifferenceClass::kTooFewRuns) {
    text += fmt::format(",\n{} more per side", difference.more_runs);
  }
  return text;
}

// Returns a table row's result, such as "regression". With more than two groups of runs, it also says which differ.
std::string shown_words(const ComparedQuantity& compared) {
  if (compared.differences.size() == 1) return shown_word(compared.differences.front(), compared.quantity);
  std::vector<std::string> lines;
  for (const Difference& difference : compared.differences) {
    if (!difference.is_significant()) continue;
    const std::string where =
        difference.trend ? "trend" : fmt::format("{} to {}", letter(difference.from), letter(difference.to));
    lines.push_back(fmt::format("{}: {}", where, to_string(difference.word)));
  }
  if (lines.empty()) return shown_word(most_important(compared), compared.quantity);
  return fmt::format("{}", fmt::join(lines, "\n"));
}

bool rests_on_limit(const ComparedQuantity& compared, const Summary& summary) {
  return compared.limit && summary.median && *summary.median >= *compared.limit;
}

// Formats the table cell of one group of runs: median, range, and the number of runs without the timed event.
std::string shown_side(const ComparedQuantity& compared, const Summary& summary) {
  const Numbers numbers(compared);
  std::vector<std::string> lines;
  if (summary.median && !rests_on_limit(compared, summary)) {
    lines.push_back(with_unit(numbers.text(*summary.median), compared.quantity));
    if (summary.not_within > 0) {
      lines.push_back(fmt::format("{} and more", numbers.text(*summary.least)));
    } else if (*summary.least != *summary.most) {
      lines.push_back(fmt::format("{} to {}", numbers.text(*summary.least), numbers.text(*summary.most)));
    }
  }
  if (summary.not_within > 0) {
    lines.push_back(fmt::format("{} of {} not within {}", summary.not_within, summary.runs,
                                with_unit(numbers.text(*compared.limit), compared.quantity)));
  }
  if (summary.unended > 0) lines.push_back(fmt::format("{} not ended", summary.unended));
  if (summary.unknown > 0) lines.push_back(fmt::format("{} unknown", summary.unknown));
  return fmt::format("{}", fmt::join(lines, "\n"));
}

std::string shown_difference(const ComparedQuantity& compared) {
  const Difference& difference = most_important(compared);
  const Summary &from = compared.summaries[difference.from], &to = compared.summaries[difference.to];
  if (rests_on_limit(compared, from) && rests_on_limit(compared, to)) return "";
  const bool series = compared.differences.size() > 1;
  if (series && !difference.is_significant()) return "";
  const auto number = [numbers = Numbers(compared)](double value, bool at_least) {
    return (!at_least ? "" : value < 0 ? "at most " : "at least ") + numbers.difference(value);
  };
  const Shift& shift = difference.shift;
  std::string text = with_unit(number(shift.median, difference.at_least.median), compared.quantity);
  const std::string low = number(shift.low, difference.at_least.low),
                    high = number(shift.high, difference.at_least.high);
  if (low != high) text += fmt::format("\n{} to {}", low, high);
  if (shift.low != shift.high && shift.level < 0.95) {
    text += fmt::format("\n({:.0f} % confidence)", shift.level * 100);
  }
  if (series) text += fmt::format("\n({} to {})", letter(difference.from), letter(difference.to));
  return text;
}

bool is_constant(const ComparedQuantity& compared) {
  if (compared.is_lost()) return false;
  std::set<double> values;
  for (const Summary& summary : compared.summaries) {
    if (compared.quantity.yes_or_no && summary.unknown > 0) return false;
    if (summary.median) values.merge(std::set{*summary.least, *summary.most});
  }
  return values.size() <= 1;
}

std::vector<Table::Cell> row_of(const ComparedQuantity& compared, const std::string& title,
                                const std::vector<std::string>& sides) {
  std::vector<Table::Cell> row{{title, compared.quantity.title}};
  for (std::size_t side = 0; side < sides.size(); ++side) row.emplace_back(letter(side), sides[side]);
  return row;
}

// Wraps the text with a hanging indent like hanging(), and styles each line.
std::string paragraph(const std::string& text, std::size_t width, Style style, bool color,
                      const std::string& head = "  ") {
  std::string result;
  for (const std::string& line : wrap(text, width - std::min(width, length(head)))) {
    result += result.empty() ? head : std::string(length(head), ' ');
    result += styled(line, style, color) + "\n";
  }
  return result;
}

// Formats a cell as a list item that begins with its column's title.
std::string listed(const Table::Cell& cell, std::size_t width, bool color) {
  std::vector<std::string_view> parts;
  for (std::string_view line : lines_of(cell.text)) {
    if (line.ends_with(',')) line.remove_suffix(1);
    parts.push_back(line);
  }
  const std::string head = "    " + (cell.title.empty() ? "" : cell.title + "  ");
  return paragraph(fmt::format("{}", fmt::join(parts, ", ")), width, cell.style, color, head);
}

// Renders the rows as a table, or as a list with a line per group of runs if the table would be too wide.
std::string render_rows(const std::vector<std::vector<Table::Cell>>& rows, std::size_t width, bool color) {
  Table table;
  for (const std::vector<Table::Cell>& row : rows) table.add(row);
  if (table.fits(width)) return table.render(width, color);
  std::string text = paragraph(rows.front().front().title, width, Style::kStrong, color);
  for (const std::vector<Table::Cell>& row : rows) {
    text += "\n" + paragraph(row.front().text, width, Style::kPlain, color);
    for (const Table::Cell& cell : std::span(row).subspan(1)) {
      if (!cell.text.empty()) text += listed(cell, width, color);
    }
  }
  return text;
}

std::string render_expectations(const ComparedExperiment& experiment, std::size_t width, bool color) {
  std::vector<std::vector<Table::Cell>> rows;
  std::size_t alike = 0;
  for (const ComparedQuantity& compared : experiment.quantities) {
    if (!compared.quantity.yes_or_no) continue;
    if (compared.differences.empty() && !compared.is_lost()) continue;
    if (is_constant(compared)) {
      ++alike;
      continue;
    }
    std::vector<std::string> sides;
    for (const Summary& summary : compared.summaries) {
      const auto refuted =
          static_cast<std::size_t>(std::ranges::count(compared.sides[sides.size()], std::optional(1.0), &Value::value));
      std::string side = summary.runs == 0 ? "" : fmt::format("{} of {}", summary.runs - refuted, summary.runs);
      if (summary.unknown > 0) {
        side += fmt::format("{}{} unknown", side.empty() ? "" : ",\n", summary.unknown);
      }
      sides.push_back(std::move(side));
    }
    std::vector<Table::Cell> row = row_of(compared, "Runs in which it held", sides);
    if (compared.differences.empty()) {
      row.emplace_back("Significance", "");
      row.emplace_back("", "cannot be compared", Style::kWarning);
    } else {
      const Difference& difference = most_important(compared);
      row.emplace_back("Significance", fmt::format("p = {:.2g}", difference.probability.either()));
      row.emplace_back("", shown_words(compared), style_of(difference.word));
    }
    rows.push_back(std::move(row));
  }
  std::string text = render_rows(rows, width, color);
  if (alike > 0) {
    text += paragraph(
        fmt::format("{}{} had the same result in all runs.", text.empty() ? "" : "... and ",
                    alike == 1 ? "1 expectation or invariant" : fmt::format("{} expectations and invariants", alike)),
        width, Style::kFaint, color);
  }
  return text.empty() ? text : "\n" + text;
}

std::string render_quantities(const ComparedExperiment& experiment, std::size_t width, bool color) {
  std::vector<const ComparedQuantity*> varying;
  std::size_t constant = 0;
  for (const ComparedQuantity& compared : experiment.quantities) {
    if (compared.quantity.yes_or_no || compared.differences.empty()) continue;
    if (is_constant(compared)) {
      ++constant;
    } else {
      varying.push_back(&compared);
    }
  }
  std::ranges::stable_sort(varying, {},
                           [](const ComparedQuantity* quantity) { return most_important(*quantity).word; });
  std::vector<std::vector<Table::Cell>> rows;
  for (const ComparedQuantity* const compared : varying) {
    std::vector<std::string> sides;
    for (const Summary& summary : compared->summaries) {
      sides.push_back(shown_side(*compared, summary));
    }
    std::vector<Table::Cell> row = row_of(*compared, "Measured", sides);
    row.emplace_back("Difference", shown_difference(*compared));
    row.emplace_back("", shown_words(*compared), style_of(most_important(*compared).word));
    rows.push_back(std::move(row));
  }
  std::string text = render_rows(rows, width, color);
  if (constant > 0) {
    text += paragraph(fmt::format("{}{} the same in all runs.", text.empty() ? "" : "... and ",
                                  constant == 1 ? "1 quantity is" : fmt::format("{} quantities are", constant)),
                      width, Style::kFaint, color);
  }
  return text.empty() ? text : "\n" + text;
}

// Returns the software versions of the runs in `side`, except those that all compared runs share or `argument` names.
std::vector<std::string> own_versions(const ComparedExperiment& experiment, const Side& side,
                                      const std::string& argument) {
  std::map<std::string, std::set<std::string>> all, own;
  for (const Side& any : experiment.sides) {
    for (const RunRecord& run : any.runs) {
      for (const auto& [name, version] : run.versions) all[name].insert(version);
    }
  }
  for (const RunRecord& run : side.runs) {
    for (const auto& [name, version] : run.versions) own[name].insert(version);
  }
  std::vector<std::string> texts;
  for (const auto& [name, versions] : own) {
    const bool said = argument.find(name + "=") != std::string::npos;
    if (all[name].size() < 2 || said) continue;
    texts.push_back(fmt::format("{} {}", name, fmt::join(versions, "+")));
  }
  return texts;
}

std::string render_side(const Comparison& comparison, const ComparedExperiment& experiment, std::size_t index,
                        std::size_t width) {
  const Side& side = experiment.sides[index];
  std::map<std::string_view, std::size_t> verdicts;
  for (const RunRecord& run : side.runs) ++verdicts[verdict_word(run.verdict, run.reason)];
  std::vector<std::string> parts{plural(side.runs.size(), "run")};
  for (const auto& [verdict, runs] : verdicts) parts.push_back(fmt::format("{} {}", runs, verdict));
  std::string text = fmt::format("{}: {}", comparison.arguments[index], fmt::join(parts, ", "));
  if (const auto versions = own_versions(experiment, side, comparison.arguments[index]); !versions.empty()) {
    text += fmt::format("; {}", fmt::join(versions, ", "));
  }
  std::vector<std::string> left_out;
  for (const ExcludedRuns& omitted : side.left_out) {
    left_out.push_back(fmt::format("{} {}", omitted.runs.size(), omitted.why));
  }
  if (!left_out.empty()) text += fmt::format("; excluded: {}", fmt::join(left_out, ", "));
  std::set<std::string> hashes;
  for (const RunRecord& run : side.runs) hashes.insert(run.setup_hash);
  hashes.erase("");
  if (!hashes.empty()) text += fmt::format("; setup {}", fmt::join(hashes, " and "));
  if (!side.setup_differences.empty()) text += fmt::format(" with {}", fmt::join(side.setup_differences, ", "));
  return hanging(fmt::format("  {:<3}", letter(index)), text, width);
}

std::string heading(const std::string& title, std::size_t width, bool color) {
  return paragraph(title, width, Style::kStrong, color, "");
}

std::string render_failure(const Failure& failure, std::size_t width, bool color) {
  return paragraph(fmt::format("{} of {}, as in run {}: {}", failure.runs.size(), plural(failure.of, "run"),
                               failure.runs.front(), failure.text),
                   width, failure.fails_run ? Style::kBad : Style::kWarning, color,
                   failure.fails_run ? "  FAIL  " : "  !     ");
}

// Lists what fails in the compared experiments on each side, the last side first.
std::string render_failures(const Comparison& comparison, std::size_t width, bool color) {
  if (std::ranges::none_of(comparison.failures, &Failure::is_compared)) return "";
  const bool several = comparison.experiments.size() + comparison.not_compared.size() > 1;
  std::string text;
  for (std::size_t side = comparison.arguments.size(); side-- > 0;) {
    std::string experiment, listed;
    std::size_t count = 0;
    for (const Failure& failure : comparison.failures) {
      if (failure.side != side || !failure.is_compared) continue;
      if (several && std::exchange(experiment, failure.experiment) != failure.experiment)
        listed += hanging("  ", experiment, width);
      listed += render_failure(failure, width, color);
      if (failure.fails_run) ++count;
    }
    text += paragraph(fmt::format("{} ({}): {}", letter(side), comparison.arguments[side],
                                  count == 0 ? "no failure found" : plural(count, "failure")),
                      width, Style::kStrong, color, "") +
            listed;
  }
  return text + "\n";
}

// Counts the differences by class, and names the regressions.
std::string render_summary(const Comparison& comparison, std::size_t width, bool color) {
  std::map<DifferenceClass, std::size_t> counts;
  std::string worse;
  for (const ComparedExperiment& experiment : comparison.experiments) {
    for (const ComparedQuantity& compared : experiment.quantities) {
      if (compared.differences.empty() || is_constant(compared)) continue;
      const Difference& main = most_important(compared);
      for (const Difference& difference : compared.differences) {
        if (difference.is_significant() || &difference == &main) ++counts[difference.word];
      }
      if (main.word != DifferenceClass::kRegression) continue;
      const std::string size = compared.quantity.yes_or_no ? "held less often" : shown_difference(compared);
      const std::string where = comparison.experiments.size() > 1 ? " (" + experiment.title + ")" : "";
      worse += paragraph(fmt::format("{}: {}{}", compared.quantity.title, first_line(size), where), width, Style::kBad,
                         color, "  worse: ");
    }
  }
  std::string line = fmt::format("{}, {}", plural(counts[DifferenceClass::kRegression], "regression"),
                                 plural(counts[DifferenceClass::kImprovement], "improvement"));
  for (const auto& [word, text] : {std::pair{DifferenceClass::kSame, "the same"},
                                   {DifferenceClass::kNoEvidence, "without evidence"},
                                   {DifferenceClass::kTooFewRuns, "with too few runs"}}) {
    if (counts[word] > 0) line += fmt::format(", {} {}", counts[word], text);
  }
  return paragraph(line, width, Style::kStrong, color, "") + worse + "\n";
}

}  // namespace

std::string render_comparison(const Comparison& comparison, std::size_t width, bool color) {
  std::string text = render_failures(comparison, width, color);
  if (!comparison.experiments.empty()) text += render_summary(comparison, width, color);
  for (const ComparedExperiment& experiment : comparison.experiments) {
    text += heading(experiment.title, width, color);
    for (std::size_t side = 0; side < experiment.sides.size(); ++side) {
      text += render_side(comparison, experiment, side, width);
    }
    text += render_expectations(experiment, width, color);
    text += render_quantities(experiment, width, color);
    for (const std::string& warning : experiment.warnings) {
      text += "\n" + paragraph(warning, width, Style::kWarning, color);
    }
    text += "\n";
  }
  for (const SkippedExperiment& skipped : comparison.not_compared) {
    text += heading(skipped.title, width, color);
    text += paragraph(fmt::format("Not compared: {}.", skipped.why), width, Style::kWarning, color);
    for (const Failure& failure : comparison.failures) {
      if (!failure.is_compared && failure.experiment == skipped.title) text += render_failure(failure, width, color);
    }
    text += "\n";
  }
  if (comparison.experiments.empty()) return text + "Nothing could be compared.\n";
  if (const std::vector<std::string> doubts = comparison.doubts(); !doubts.empty()) {
    text += styled("A regression may have been missed:", Style::kWarning, color) + "\n";
    for (const std::string& doubt : doubts) text += paragraph(doubt, width, Style::kPlain, color);
    text += "\n";
  }
  const std::string legend =
      "A side shows its median and range. A difference is the median over all pairs of runs, with "
      "its 95 % confidence interval. ";
  return text + hanging("", legend + describe_family(comparison.family), width);
}

}  // namespace zq::comparison
