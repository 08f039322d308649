#include "controller/cli/terminal.h"

#include <unistd.h>

#include <map>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "results/report/services/service_summary.h"
#include "results/report/table.h"

namespace zq {
namespace {

// Without a terminal, an unchanged status is repeated every 10 s, or less often to keep a phase to 60 lines.
constexpr Nanos kPlainInterval = std::chrono::seconds(10);
constexpr int kPlainLines = 60;
// More health checks do not fit a line.
constexpr std::size_t kChecksListed = 3;

// A summary of the latest signal values, for progress output.
struct SignalCounts {
  struct Count {
    double sum = 0;
    bool unknown = false;  // some time series lack data, so `sum` is a lower bound
  };
  std::map<std::string, std::map<std::string, Count>> instances;  // by "answering" or "running", and by zone
  std::map<std::string, std::vector<std::string>> leaders;        // "a1 in ZONE", by system
  std::map<std::string, double> written, launched;                // by zone
  // For each user-defined *.ok signal: how many of its time series are healthy, and how many it has.
  std::map<std::string, std::pair<int, int>> own;
};

struct Summary {
  std::string state;  // what rarely changes: "answering a=1 b=2; zookeeper led by m1"
  std::string all;    // `state` plus health checks and counters: "...; acknowledged a=12 b=12"
};

// The clients in a lost zone fail anyway, so half of them suffice.
std::string summarise_checks(const SignalCounts& counts) {
  std::vector<std::string> failing;
  for (const auto& [signal, count] : counts.own) {
    if (2 * count.first < count.second) failing.emplace_back(own_signal(signal).value_or(signal));
  }
  return fmt::format("{} of {} ok{}", counts.own.size() - failing.size(), counts.own.size(),
                     failing.empty() ? "" : ", but not " + some_names(failing));
}

Summary summarise(const SignalCounts& counts) {
  std::vector<std::string> parts;
  const auto together = [&] { return fmt::format("{}", fmt::join(parts, "; ")); };
  for (const auto& [state, zones] : counts.instances) {
    std::string part = state;
    for (const auto& [zone, count] : zones) {
      part += fmt::format(" {}={}{}", zone, count.sum, count.unknown ? "?" : "");
    }
    parts.push_back(part);
  }
  for (const auto& [system, nodes] : counts.leaders) {
    parts.push_back(fmt::format("{} led by {}", system, fmt::join(nodes, " and ")));
  }
  Summary summary{.state = together(), .all = {}};
  for (const auto& [signal, count] : counts.own) {
    if (counts.own.size() <= kChecksListed)
      parts.push_back(fmt::format("{} for {} of {}", signal, count.first, count.second));
  }
  if (counts.own.size() > kChecksListed) parts.push_back(summarise_checks(counts));
  for (const auto& [what, totals] : {std::pair("acknowledged", &counts.written), {"launched", &counts.launched}}) {
    if (totals->empty()) continue;
    std::string part = what;
    for (const auto& [zone, count] : *totals) part += fmt::format(" {}={}", zone, count);
    parts.push_back(std::move(part));
  }
  summary.all = together();
  return summary;
}

SignalCounts count_signals(const std::vector<Series>& series, MonoTime now) {
  // Listing a system's leading scheduler beside its leading master would look like a split brain.
  std::vector<std::string> with_masters;
  for (const Series& time_series : series) {
    if (time_series.signal == signals::kMasterLeads) add_once(with_masters, label_of(time_series, "system"));
  }
  SignalCounts counts;
  for (const Series& time_series : series) {
    if (time_series.signal == signals::kSchedulerLeads && contains(with_masters, label_of(time_series, "system")))
      continue;
    const auto value = time_series.at(now);
    if (time_series.signal == signals::kAppAnswers) {
      // An instance with a source is only listed there, and is not queried.
      const char* const state = time_series.labels.contains("source") ? "running" : "answering";
      SignalCounts::Count& count = counts.instances[state][label_of(time_series, "zone")];
      count.sum += value.value_or(0);
      count.unknown = count.unknown || !value;
    } else if (signals::is_leadership(time_series.signal) && value.value_or(0) > 0) {
      add_once(counts.leaders[label_of(time_series, "system")],
               fmt::format("{} in {}", label_of(time_series, "node"), label_of(time_series, "zone")));
    } else if (time_series.signal == signals::kWriteAcknowledged && value) {
      counts.written[label_of(time_series, "zone")] += *value;
    } else if (time_series.signal == signals::kLaunchStarted && value) {
      counts.launched[label_of(time_series, "zone")] += *value;
    } else if (signals::is_health_check(time_series.signal)) {
      auto& [good, all] = counts.own[time_series.signal];
      good += value == 1 ? 1 : 0;
      ++all;
    }
  }
  return counts;
}

}  // namespace

void print_now(std::FILE* out, const std::string& text) {
  std::fputs(text.c_str(), out);
  std::fflush(out);
}

void print_paragraph(const std::string& text) { fmt::print("{}", hanging("", text, terminal_width())); }

TerminalListener::TerminalListener(std::FILE* out, std::string title)
    : out_(out), title_(std::move(title)), live_(::isatty(::fileno(out)) == 1), color_(wants_color(::fileno(out))) {}

TerminalListener::~TerminalListener() { clear_status(); }

void TerminalListener::clear_status() {
  if (!status_shown_) return;
  std::fputs("\r\x1b[K", out_);
  status_shown_ = false;
}

void TerminalListener::line(const std::string& text) {
  clear_status();
  print_now(out_, text + "\n");
}

void TerminalListener::run_started(RunId run) { line(fmt::format("run {}: {}", run, title_)); }

void TerminalListener::step(const std::string& text) { line("  " + text); }

void TerminalListener::planned(const Plan& plan) {
  const BlastRadius& blast = plan.blast;
  if (blast.nodes_impaired.empty()) {
    line("  plan: no node is impaired");
    return;
  }
  line(fmt::format("  plan: {} impaired, {} of {} node pairs{}{}", plural(blast.nodes_impaired.size(), "node"),
                   blast.pairs_impaired, blast.pairs_total,
                   blast.zones_cut.empty()   ? ""
                   : !plan.processes.empty() ? ", affects "
                                             : ", partitions ",
                   fmt::join(blast.zones_cut, " and ")));
}

void TerminalListener::phase(const std::string& name, Nanos planned) {
  line(fmt::format("{} for {}", styled(name, Style::kStrong, color_), format_duration(planned)));
  last_state_.clear();
  last_printed_ = Nanos{};
}

void TerminalListener::tick(const std::string& phase, Nanos elapsed, Nanos planned, const std::vector<Series>& series) {
  const auto [state, all] = summarise(count_signals(series, mono_now()));
  const auto whole = [](Nanos time) { return std::chrono::floor<std::chrono::seconds>(time); };
  std::string text = fmt::format("  {} {:>3}s/{}s  {}", phase, whole(elapsed).count(), whole(planned).count(), all);
  if (live_) {
    const std::size_t width = terminal_width(::fileno(out_));
    if (text.size() >= width) text.resize(width - 1);
    print_now(out_, "\r\x1b[K" + text);
    status_shown_ = true;
    return;
  }
  const Nanos interval = std::max(kPlainInterval, planned / kPlainLines);
  if (state == last_state_ && elapsed - last_printed_ < interval) return;
  last_state_ = state;
  last_printed_ = elapsed;
  line(text);
}

void TerminalListener::trouble(const std::string& text) { line("  " + styled(text, Style::kBad, color_)); }

}  // namespace zq
