#include "controller/cli/live/texts.h"

#include <fmt/format.h>

#include <algorithm>

#include "agent/base/text.h"

namespace zq {
namespace {

double elapsed(const LiveMoment& moment, MonoTime now) {
  return to_seconds(std::clamp(now - moment.phase_from, Nanos{0}, moment.phase_planned));
}

std::string label_text(std::string value) {
  replace_all(value, "\\", "\\\\");
  replace_all(value, "\"", "\\\"");
  replace_all(value, "\n", "\\n");
  return value;
}

// Builds the exposition text of one metric: its HELP and TYPE lines and its samples.
class Metric {
 public:
  Metric(std::string_view name, std::string_view type, std::string_view help)
      : name_(name), text_(fmt::format("# HELP {0} {2}\n# TYPE {0} {1}\n", name, type, help)) {}

  void add(const Labels& labels, double value) {
    text_ += name_;
    char before = '{';
    for (const auto& [key, label] : labels) {
      text_ += fmt::format("{}{}=\"{}\"", before, key, label_text(label));
      before = ',';
    }
    text_ += fmt::format("{} {}\n", labels.empty() ? "" : "}", value);
  }
  [[nodiscard]] const std::string& text() const { return text_; }

 private:
  std::string name_;
  std::string text_;
};

}  // namespace

std::string live_metrics(std::span<const LiveView> views, MonoTime now) {
  Metric info("zonequake_run_info", "gauge", "1 for each run in progress, labelled with its phase.");
  Metric passed("zonequake_run_phase_elapsed_seconds", "gauge", "Time since the phase began.");
  Metric planned("zonequake_run_phase_planned_seconds", "gauge", "Planned length of the phase.");
  Metric faults("zonequake_run_phase_faults", "gauge", "Number of faults in the current phase.");
  Metric expectations("zonequake_run_expectations", "gauge",
                      "Number of expectations by their status so far in the run.");
  Metric signal("zonequake_signal", "gauge",
                "Latest value of each signal; see 'zonequake help signals' for their meaning.");
  Metric ended("zonequake_runs_ended_total", "counter", "Number of finished runs of this command, by verdict.");
  std::map<std::string, double> verdicts;
  for (const LiveView& view : views) {
    const LiveMoment& moment = *view.moment;
    if (moment.outcome) {
      ++verdicts[std::string(to_string(moment.outcome->verdict))];
      continue;
    }
    const Labels run{{"run", std::to_string(moment.run)}};
    Labels about = run;
    about.insert({{"title", moment.experiment->title},
                  {"caveat", moment.experiment->caveat},
                  {"cluster", moment.cluster},
                  {"phase", moment.phase}});
    info.add(about, 1);
    passed.add(run, elapsed(moment, now));
    planned.add(run, to_seconds(moment.phase_planned));
    faults.add(run, static_cast<double>(moment.faults));
    std::map<std::string, double> standings;
    for (const Standing standing : view.standings) ++standings[std::string(to_string(standing))];
    for (const auto& [standing, count] : standings) {
      expectations.add({{"run", run.at("run")}, {"standing", standing}}, count);
    }
    for (const Series& series : moment.series) {
      const std::optional<double> value = series.at(moment.at);
      if (!value) continue;
      Labels labels = series.labels;
      labels["run"] = run.at("run");
      labels["signal"] = series.signal;
      signal.add(labels, *value);
    }
  }
  for (const auto& [verdict, count] : verdicts) ended.add({{"verdict", verdict}}, count);
  std::string text;
  for (const Metric* const metric : {&info, &passed, &planned, &faults, &expectations, &signal, &ended}) {
    text += metric->text();
  }
  return text;
}

}  // namespace zq
