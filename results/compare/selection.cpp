#include "results/compare/selection.h"

#include <algorithm>
#include <functional>
#include <limits>
#include <optional>
#include <set>
#include <utility>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "agent/toml/hint.h"

namespace zq::comparison {
namespace {

using Chooses = std::function<bool(const RunRecord&)>;

constexpr std::size_t kNamesShown = 8;
constexpr std::string_view kRange = "..";

std::optional<std::int64_t> whole_number(std::string_view text) {
  const auto number = parse_integer<std::int64_t>(text);
  return number >= 0 ? number : std::nullopt;
}

// Parses "12" or "12..21" as a range of run ids.
std::optional<std::pair<RunId, RunId>> numbers(std::string_view text) {
  const std::size_t middle = text.find(kRange);
  const auto first = whole_number(text.substr(0, middle));
  const auto last = middle == std::string_view::npos ? first : whole_number(text.substr(middle + kRange.size()));
  if (!first || !last) return std::nullopt;
  return std::pair{*first, *last};
}

// Parses a day, minute or second in UTC, and returns its first and last nanosecond.
std::optional<std::pair<std::int64_t, std::int64_t>> moment(std::string_view text) {
  using namespace std::chrono;
  if (text.ends_with('Z')) text.remove_suffix(1);
  const auto number = [&](std::size_t at, std::size_t length) {
    return at + length <= text.size() ? whole_number(text.substr(at, length)) : std::nullopt;
  };
  const auto has = [&](std::size_t at, char mark) { return text.size() > at && text[at] == mark; };
  const auto year = number(0, 4), month = number(5, 2), day = number(8, 2);
  if (!year || !month || !day || !has(4, '-') || !has(7, '-')) return std::nullopt;
  const year_month_day date{std::chrono::year(static_cast<int>(*year)),
                            std::chrono::month(static_cast<unsigned>(*month)),
                            std::chrono::day(static_cast<unsigned>(*day))};
  if (!date.ok()) return std::nullopt;
  Nanos from = sys_days(date).time_since_epoch(), lasts = hours(24);
  if (text.size() > 10) {
    const auto hour = number(11, 2), minute = number(14, 2);
    if (!hour || !minute || !has(10, 'T') || !has(13, ':')) return std::nullopt;
    from += hours(*hour) + minutes(*minute);
    lasts = minutes(1);
  }
  if (text.size() > 16) {
    const auto second = number(17, 2);
    if (!second || !has(16, ':') || text.size() != 19) return std::nullopt;
    from += seconds(*second);
    lasts = seconds(1);
  }
  return std::pair{from.count(), (from + lasts).count() - 1};
}

std::optional<Chooses> by_time(std::string_view text) {
  const std::size_t middle = text.find(kRange);
  const std::string_view begin = text.substr(0, middle);
  const std::string_view end = middle == std::string_view::npos ? begin : text.substr(middle + kRange.size());
  std::int64_t first = 0, last = std::numeric_limits<std::int64_t>::max();
  if (begin.empty() && end.empty()) return std::nullopt;
  if (!begin.empty()) {
    const auto from = moment(begin);
    if (!from) return std::nullopt;
    first = from->first;
  }
  if (!end.empty()) {
    const auto until = moment(end);
    if (!until) return std::nullopt;
    last = until->second;
  }
  return [first, last](const RunRecord& run) { return run.started_wall_ns >= first && run.started_wall_ns <= last; };
}

std::optional<Chooses> by_number(std::string_view text) {
  std::vector<std::pair<RunId, RunId>> ranges;
  for (const std::string_view part : split(text, ',')) {
    const auto range = numbers(trim(part));
    if (!range) return std::nullopt;
    ranges.push_back(*range);
  }
  return [ranges](const RunRecord& run) {
    return std::ranges::any_of(ranges,
                               [&](const auto& range) { return run.id >= range.first && run.id <= range.second; });
  };
}

// Returns the value of the run's label `name` and the version of its system or agent `name`, where they exist. For
// "cluster", it also returns the cluster's name.
std::vector<std::string> values_of(const RunRecord& run, const std::string& name) {
  std::vector<std::string> values;
  for (const auto* const map : {&run.labels, &run.versions}) {
    if (const auto found = map->find(name); found != map->end()) values.push_back(found->second);
  }
  if (name == "cluster") values.push_back(run.cluster_name);
  return values;
}

// Parses "last" or "last:10" and returns the count.
std::optional<std::int64_t> newest(std::string_view text) {
  constexpr std::string_view kLast = "last", kSeveral = "last:";
  if (text == kLast) return 1;
  return text.starts_with(kSeveral) ? whole_number(text.substr(kSeveral.size())) : std::nullopt;
}

std::pair<std::int64_t, RunId> by_start(const RunRecord& run) { return {run.started_wall_ns, run.id}; }

using Pair = std::pair<std::string, std::string>;

Result<std::vector<Pair>> pairs(std::string_view text) {
  std::vector<Pair> result;
  for (const std::string_view part : split(text, ',')) {
    // The pages print a version with a space.
    const std::size_t equals = part.find(part.contains('=') || !result.empty() ? '=' : ' ');
    if (equals == std::string_view::npos && !result.empty()) {  // the comma is part of a value
      result.back().second += fmt::format(",{}", part);
      continue;
    }
    if (equals == 0 || equals == std::string_view::npos) {
      return fail(ErrorCode::kInput,
                  "cannot parse the run selector '{}': write NAME=VALUE for a label or a version, ids "
                  "like 12..21, last:10, or days like 2026-12-01..2026-12-07",
                  text);
    }
    result.emplace_back(trim(part.substr(0, equals)), trim(part.substr(equals + 1)));
  }
  return result;
}

// Returns a hint for a selector that matches no run: the label's known values, or else the known label names.
std::string instead(const std::vector<Pair>& wanted, std::span<const RunRecord> all) {
  for (const auto& [name, value] : wanted) {
    std::set<std::string> names, values;
    for (const RunRecord& run : all) {
      for (const auto* const map : {&run.labels, &run.versions}) {
        for (const auto& [known, ignored] : *map) names.insert(known);
      }
      for (const std::string& known : values_of(run, name)) values.insert(known);
    }
    if (values.contains(value)) continue;
    const std::vector<std::string> known_names(names.begin(), names.end());
    if (values.empty()) {
      return fmt::format("; no run has a label or a version '{}'{}", name,
                         nearest_hint(name, known_names, "there are"));
    }
    return fmt::format("; the values of {} are {}", name, join_first({values.begin(), values.end()}, kNamesShown));
  }
  return "; no run matches all of these at once";
}

}  // namespace

Result<std::vector<RunRecord>> select_runs(std::string_view text, std::span<const RunRecord> all) {
  text = trim(text);
  std::vector<RunRecord> chosen;
  std::string hint = "; `zonequake runs` lists the runs";
  std::optional<Chooses> chooses = by_number(text);
  if (!chooses) chooses = by_time(text);
  if (chooses) {
    std::ranges::copy_if(all, std::back_inserter(chosen), *chooses);
  } else if (const auto count = newest(text)) {
    chosen.assign(all.begin(), all.end());
    std::ranges::sort(chosen, std::greater{}, by_start);
    chosen.resize(std::min(chosen.size(), static_cast<std::size_t>(*count)));
  } else {
    ZQ_TRY(const std::vector<Pair> wanted, pairs(text));
    std::ranges::copy_if(all, std::back_inserter(chosen), [&](const RunRecord& run) {
      return std::ranges::all_of(wanted,
                                 [&](const Pair& pair) { return contains(values_of(run, pair.first), pair.second); });
    });
    if (chosen.empty()) hint = instead(wanted, all);
  }
  if (chosen.empty()) return fail(ErrorCode::kInput, "no run matches '{}'{}", text, hint);
  std::ranges::sort(chosen, {}, by_start);
  return chosen;
}

Result<std::vector<RunRecord>> select_any(std::span<const std::string> selections, std::vector<RunRecord> runs) {
  std::set<RunId> ids;
  for (const std::string& text : selections) {
    ZQ_TRY(const std::vector<RunRecord> some, select_runs(text, runs));
    for (const RunRecord& run : some) ids.insert(run.id);
  }
  std::erase_if(runs, [&](const RunRecord& run) { return !ids.contains(run.id); });
  return runs;
}

}  // namespace zq::comparison
