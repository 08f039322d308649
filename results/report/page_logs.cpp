#include "results/report/page_logs.h"

#include <algorithm>
#include <functional>
#include <nlohmann/json.hpp>
#include <utility>

namespace zq {
namespace {

constexpr std::size_t kPatternsOnPage = 50;
constexpr std::size_t kExcerptsOnPage = 30;
constexpr std::size_t kMessageOnPage = 160;  // bytes; about one row of the timeline

// One pattern on all nodes that have it.
struct PagePattern {
  const LogPattern* example = nullptr;
  bool is_quoted = false;
  std::set<std::string> nodes = {};
  std::int64_t first_mono_ns = 0;
  std::vector<std::uint64_t> counts = {};
  std::uint64_t total = 0;
};

bool is_quoted_by_suspect(const LogPattern& pattern, std::span<const Diagnosis> diagnoses) {
  const auto quotes = [&](const Suspect& suspect) {
    return suspect.log && suspect.log->node == pattern.node && suspect.log->example == pattern.example;
  };
  return std::ranges::any_of(
      diagnoses, [&](const Diagnosis& diagnosis) { return std::ranges::any_of(diagnosis.suspects, quotes); });
}

PagePattern summed_for_page(const std::vector<const LogPattern*>& same, std::span<const Diagnosis> diagnoses) {
  const LogPattern* const earliest = std::ranges::min(same, {}, &LogPattern::first_mono_ns);
  PagePattern sum{.example = earliest, .first_mono_ns = earliest->first_mono_ns};
  for (const LogPattern* const pattern : same) {
    if (is_quoted_by_suspect(*pattern, diagnoses)) {
      sum.example = pattern;
      sum.is_quoted = true;
    }
    sum.nodes.insert(pattern->node);
    sum.total += pattern->count();
    const auto later = std::chrono::round<std::chrono::seconds>(Nanos{pattern->first_mono_ns - sum.first_mono_ns});
    const auto offset = static_cast<std::size_t>(later.count());
    sum.counts.resize(std::max(sum.counts.size(), offset + pattern->counts.size()));
    for (std::size_t i = 0; i < pattern->counts.size(); ++i) sum.counts[offset + i] += pattern->counts[i];
  }
  return sum;
}

std::vector<PagePattern> patterns_for_page(const RecordedLogs& logs, std::span<const Diagnosis> diagnoses) {
  std::map<std::pair<std::string, std::string>, std::vector<const LogPattern*>> groups;
  for (const LogPattern& pattern : logs.patterns) groups[{pattern.subject, pattern.pattern}].push_back(&pattern);
  std::vector<PagePattern> patterns;
  for (const auto& [key, same] : groups) patterns.push_back(summed_for_page(same, diagnoses));
  std::ranges::stable_sort(patterns, std::greater(),
                           [](const PagePattern& pattern) { return std::pair(pattern.is_quoted, pattern.total); });
  return patterns;
}

nlohmann::json excerpts_for_page(const RecordedLogs& logs, const std::vector<PagePattern>& patterns, LogDetail detail) {
  std::multimap<std::ptrdiff_t, const LogExcerpt*> ranked;
  for (const LogExcerpt& excerpt : logs.excerpts) {
    if (detail == LogDetail::kMasked && excerpt.error.empty()) continue;
    const auto first = std::ranges::find_if(patterns, [&](const PagePattern& pattern) {
      return pattern.example->node == excerpt.node && pattern.example->source == excerpt.source;
    });
    ranked.emplace(first - patterns.begin(), &excerpt);
  }
  nlohmann::json shown = nlohmann::json::array();
  for (const auto& [rank, excerpt] : ranked) {
    if (shown.size() == kExcerptsOnPage) break;
    shown.push_back({{"node", excerpt->node},
                     {"source", excerpt->source},
                     {"lines", excerpt->lines},
                     {"skipped_bytes", excerpt->skipped_bytes},
                     {"error", excerpt->error}});
  }
  return shown;
}

}  // namespace

nlohmann::json logs_for_page(const RecordedLogs& logs, std::span<const Diagnosis> diagnoses, LogDetail detail) {
  std::vector<PagePattern> patterns = patterns_for_page(logs, diagnoses);
  const bool is_shortened = patterns.size() > kPatternsOnPage || logs.excerpts.size() > kExcerptsOnPage;
  patterns.resize(std::min(patterns.size(), kPatternsOnPage));
  nlohmann::json shown = nlohmann::json::array();
  for (const PagePattern& pattern : patterns) {
    shown.push_back({{"node", pattern.example->node},
                     {"nodes", pattern.nodes.size()},
                     {"source", pattern.example->source},
                     {"example", pattern.example->example},
                     {"message", short_log_quote(pattern.example->example, kMessageOnPage)},
                     {"quoted", pattern.is_quoted},
                     {"first_mono_ns", pattern.first_mono_ns},
                     {"counts", pattern.counts}});
  }
  return {{"patterns", std::move(shown)},
          {"excerpts", excerpts_for_page(logs, patterns, detail)},
          {"is_shortened", is_shortened},
          {"is_masked", detail == LogDetail::kMasked}};
}

}  // namespace zq
