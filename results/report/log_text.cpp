#include "results/report/log_text.h"

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "agent/base/text.h"
#include "results/diagnosis/log_clues.h"
#include "results/verdict/expectations/judge.h"

namespace zq {
namespace {

constexpr std::size_t kLogPatternsShown = 3;
constexpr std::size_t kPatternQuoteBytes = 100;  // the sentence then takes about two lines

// One pattern of a system, on all of its nodes.
struct PatternTotal {
  const LogPattern* earliest = nullptr;
  std::uint64_t lines = 0;
  std::set<std::string> nodes = {};
};

std::string describe_pattern_total(const RunReport& report, const PatternTotal& total) {
  const LogPattern& pattern = *total.earliest;
  const std::string line =
      report.log_detail == LogDetail::kWhole ? pattern.example : LogMask(report).apply(pattern.example);
  return fmt::format("New in the log of {} on {}, {}: {}", pattern.subject,
                     total.nodes.size() == 1 ? pattern.node : plural(total.nodes.size(), "node"),
                     total.lines == 1 ? "once" : plural(total.lines, "time"),
                     short_log_quote(line, kPatternQuoteBytes));
}

}  // namespace

std::vector<std::string> describe_new_patterns(const RunReport& report, const std::string& system, MonoTime from,
                                               MonoTime until) {
  std::map<std::pair<std::string, std::string>, PatternTotal> totals;
  for (const LogPattern& pattern : report.logs.patterns) {
    const std::uint64_t lines = pattern.count(from, until);
    if (lines == 0 || (!system.empty() && pattern.subject != system)) continue;
    PatternTotal& total = totals[{pattern.subject, pattern.pattern}];
    if (total.earliest == nullptr || pattern.first_mono_ns < total.earliest->first_mono_ns) total.earliest = &pattern;
    total.lines += lines;
    total.nodes.insert(pattern.node);
  }
  std::multimap<std::pair<LogSeverity, std::uint64_t>, const PatternTotal*, std::greater<>> ranked;
  for (const auto& [key, total] : totals) ranked.emplace(std::pair(log_severity(key.second), total.lines), &total);
  std::vector<std::string> sentences;
  for (const auto& [rank, total] : ranked) {
    if (sentences.size() < kLogPatternsShown) sentences.push_back(describe_pattern_total(report, *total));
  }
  return sentences;
}

std::vector<std::string> describe_patterns_of_failures(const RunReport& report) {
  MonoTime from = MonoTime::max(), until = MonoTime::min();
  for (const Check& verdict : report.verdicts) {
    if (!verdict.is_refuted() || verdict.is_objective()) continue;
    for (const PhaseRecord& phase : report.phases) {
      const bool is_judged = verdict.during.empty() || phase.name == verdict.during || phase.name == verdict.through;
      if (!is_judged || !phase.from_mono_ns || !phase.until_mono_ns) continue;
      from = std::min(from, mono_from_ns(*phase.from_mono_ns));
      until = std::max(until, mono_from_ns(*phase.until_mono_ns));
    }
  }
  return describe_new_patterns(report, "", from, until);
}

std::string describe_unread_logs(const RecordedLogs& logs) {
  const auto is_unread = [](const LogExcerpt& log) { return !log.error.empty(); };
  const auto first = std::ranges::find_if(logs.excerpts, is_unread);
  if (first == logs.excerpts.end()) return "";
  const auto others = std::ranges::count_if(logs.excerpts, is_unread) - 1;
  if (first->node.empty()) return fmt::format("cannot read {}: {}", first->source, first->error);
  return fmt::format("cannot read the log {} on {}{}: {}", first->source, first->node,
                     others == 0 ? "" : fmt::format(" and {} more", others), first->error);
}

}  // namespace zq
