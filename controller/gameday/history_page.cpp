#include "controller/gameday/history_page.h"

#include <fmt/format.h>

#include <filesystem>

#include "agent/base/text.h"
#include "controller/gameday/history_text.h"
#include "controller/gameday/summary.h"
#include "results/report/html.h"
#include "results/report/html_template.h"
#include "results/report/report.h"
#include "results/report/table.h"
#include "results/report/verdict_text.h"

namespace zq {
namespace {

// Escapes untrusted text for HTML and removes local paths from it.
std::string shown(std::string_view text) { return escape_markup(without_machine_paths(text)); }

std::string_view class_of(Style style) {
  return style == Style::kGood ? "good" : style == Style::kBad ? "bad" : "other";
}

std::string_view sign_of(RunVerdict verdict) {
  if (verdict == RunVerdict::kPassed) return "✓";
  if (verdict == RunVerdict::kFailed) return "✗";
  return to_string(verdict);
}

// Returns a table of verdicts with a row for each experiment and a column for each game day, oldest first.
std::string trials_table(const GameDayHistory& history) {
  std::string head = "<tr><th></th>";
  std::string year;
  for (auto day = history.days.rbegin(); day != history.days.rend(); ++day) {
    const LocalMoment at = local_moment(day->timezone, day->started_wall_ns);
    head += fmt::format("<th>{} {}{}</th>", at.day, at.month, at.year == year ? "" : "<br>" + at.year);
    year = at.year;
  }
  std::string rows;
  for (const ExperimentHistory& experiment : history.experiments) {
    rows += fmt::format(R"(<tr><td class="long">{}</td>)", shown(experiment.title));
    for (auto day = history.days.rbegin(); day != history.days.rend(); ++day) {
      rows += "<td>";
      const GameDayExperimentRecord* const record = record_of(*day, experiment);
      if (record != nullptr && record->verdict) {
        rows += fmt::format(R"(<span class="{}" title="{}">{}</span>)", class_of(style_of(*record->verdict)),
                            to_string(*record->verdict), sign_of(*record->verdict));
      }
      rows += "</td>";
    }
    rows += "</tr>\n";
  }
  return fmt::format("<div class=\"scroll\"><table class=\"rows trials\">\n{}</tr>\n{}</table></div>\n", head, rows);
}

std::string experiment_part(const GameDayHistory& history, const ExperimentHistory& experiment) {
  std::string facts;
  const auto add = [&facts](std::string_view name, const std::string& text) {
    if (!text.empty()) facts += fmt::format("<dt>{}</dt><dd>{}</dd>", name, text);
  };
  if (experiment.overdue) add("overdue", "no valid run for too long");
  std::string changed;
  for (const std::string& change : experiment.changed) {
    changed += (changed.empty() ? "" : "<br>") + shown(change);
  }
  add("changed", changed);
  add("expected", shown(experiment.hypothesis));
  const std::string where = where_to_write(history, experiment);
  add("learned", where.empty() ? shown(experiment.learned) : "no notes yet: " + escape_markup(where));
  if (facts.empty()) return "";
  return fmt::format("<h3>{}{}</h3>\n<dl>{}</dl>\n", shown(experiment.title),
                     experiment.caveat.empty() ? "" : fmt::format(" ({})", escape_markup(experiment.caveat)), facts);
}

std::string day_part(const Store& store, const GameDayRecord& day, bool open) {
  std::string rows;
  for (const Happening& happening : happenings(store, day)) {
    std::string what = shown(happening.what);
    for (const std::string& why : happening.why) what += "<br>" + shown(why);
    rows +=
        fmt::format(R"(<tr><td><time>{}</time></td><td class="{}">{}</td><td class="long">{}</td></tr>)"
                    "\n",
                    happening.at_wall_ns ? escape_markup(local_moment(day.timezone, *happening.at_wall_ns).time) : "",
                    class_of(happening.style), happening.verdict, what);
  }
  const std::string took = day.ended_wall_ns ? " in " + rounded(Nanos{*day.ended_wall_ns - day.started_wall_ns}) : "";
  return fmt::format(
      "<details{}><summary>{}: <span class=\"{}\">{}</span> on {}{}</summary>\n<p>{}</p>\n"
      "<table class=\"rows\">\n{}</table></details>\n",
      open ? " open" : "", escape_markup(local_moment(day.timezone, day.started_wall_ns).whole),
      class_of(style_of(day)), describe_end(day), escape_markup(day.cluster_name), took, shown(day.reason), rows);
}

std::string history_part(const Store& store, const GameDayHistory& history) {
  std::string text = fmt::format("<h1>{}</h1>\n<p class=\"meta\">{}, time zone {}</p>\n", escape_markup(history.title),
                                 escape_markup(std::filesystem::path(history.path).filename().string()),
                                 escape_markup(history.timezone));
  text += "<h2>Experiments over time</h2>\n" + trials_table(history);
  for (const ExperimentHistory& experiment : history.experiments) text += experiment_part(history, experiment);
  text += "<h2>What happened</h2>\n";
  for (const GameDayRecord& day : history.days) {
    text += day_part(store, day, &day == &history.days.front());
  }
  return text;
}

}  // namespace

std::string histories_page(const Store& store, const std::vector<GameDayHistory>& histories) {
  std::string main;
  for (const GameDayHistory& history : histories) main += history_part(store, history);
  const std::string title = histories.size() == 1 ? escape_markup(histories.front().title) : "Game days";
  // Fill {{main}} first: {{title}} precedes it in the page, so a placeholder inside inserted text is never replaced.
  return fill_page(fill_page(kHistoryHtml, "{{main}}", main), "{{title}}", title);
}

}  // namespace zq
