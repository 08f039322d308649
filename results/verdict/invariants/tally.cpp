#include "results/verdict/invariants/tally.h"

#include <algorithm>
#include <iterator>
#include <optional>

#include "results/verdict/expectations/sweep.h"

namespace zq {
namespace {

Tally tally_of(std::optional<double> value) {
  if (!value) return {.unknown = 1};
  return {.positive = *value > 0 ? 1 : 0, .zero = *value > 0 ? 0 : 1, .sum = *value};
}

void add_tally(Tally& to, const Tally& more, int sign) {
  to.positive += sign * more.positive;
  to.zero += sign * more.zero;
  to.unknown += sign * more.unknown;
  to.sum += sign * more.sum;
}

}  // namespace

Nanos total(const Stretches& stretches) {
  Nanos sum{};
  for (const Stretch& stretch : stretches) sum += stretch.until - stretch.from;
  return sum;
}

Stretches without(const Stretches& stretches, Stretch gap) {
  Stretches rest;
  for (const Stretch& stretch : stretches) {
    if (stretch.from < gap.from) rest.push_back({stretch.from, std::min(stretch.until, gap.from)});
    if (stretch.until > gap.until) rest.push_back({std::max(stretch.from, gap.until), stretch.until});
  }
  return rest;
}

TallyLine::TallyLine(const std::vector<const Series*>& group, bool zero_lasts) : group_(group) {
  // The map first holds what changes at each instant, and then the running total.
  for (const Series* series : group) {
    Tally now;
    const auto change = [&](MonoTime time, std::optional<double> value) {
      if (!value && zero_lasts && now.zero > 0) return;
      add_tally(steps_[time], now, -1);
      now = tally_of(value);
      add_tally(steps_[time], now, 1);
    };
    for (std::size_t i = 0; i < series->segments.size(); ++i) {
      change(series->segments[i].from, series->segments[i].value);
      change(segment_end(*series, i), std::nullopt);
    }
  }
  Tally running;
  for (auto& step : steps_) {
    add_tally(running, step.second, 1);
    step.second = running;
  }
}

Tally TallyLine::at(MonoTime time) const {
  const auto next = steps_.upper_bound(time);
  return next == steps_.begin() ? Tally{} : std::prev(next)->second;
}

Stretches TallyLine::where(const std::function<bool(const Tally&)>& test, Stretch within, Nanos shortest) const {
  Stretches found;
  for (MonoTime from = within.from; from < within.until;) {
    const auto next = steps_.upper_bound(from);
    const MonoTime until = next == steps_.end() ? within.until : std::min(next->first, within.until);
    if (test(at(from))) {
      if (found.empty() || found.back().until != from) found.push_back({from, until});
      found.back().until = until;
    }
    from = until;
  }
  std::erase_if(found, [&](const Stretch& stretch) { return stretch.until - stretch.from <= shortest; });
  return found;
}

// Counts a value as unknown unless a query confirmed it after all other values had been seen.
Tally TallyLine::certain_at(MonoTime time, Nanos uncertainty) const {
  std::vector<const Segment*> known;
  for (const Series* series : group_) {
    if (!series->at(time)) continue;
    known.push_back(&*std::prev(std::ranges::upper_bound(series->segments, time, {}, &Segment::from)));
  }
  Tally tally = at(time);
  if (known.size() < 2) return tally;
  std::ranges::partial_sort(known, known.begin() + 2, std::greater{}, &Segment::from);
  for (const Segment* segment : known) {
    const Segment* const newest_other = known[segment == known[0] ? 1 : 0];
    if (segment->queried_since(newest_other->from + uncertainty)) continue;
    add_tally(tally, tally_of(segment->value), -1);
    ++tally.unknown;
  }
  return tally;
}

Stretches TallyLine::where_certain(const std::function<bool(const Tally&)>& test, Stretch within, Nanos shortest,
                                   Nanos uncertainty) const {
  const auto is_certain = [&](MonoTime time) { return test(certain_at(time, uncertainty)); };
  Stretches found = where(test, within, shortest);
  std::erase_if(found, [&](const Stretch& stretch) {
    return !is_certain(stretch.from) &&
           std::none_of(steps_.upper_bound(stretch.from), steps_.lower_bound(stretch.until),
                        [&](const auto& step) { return is_certain(step.first); });
  });
  return found;
}

bool is_up(const Tally& now) { return now.positive > 0; }
bool is_down(const Tally& now) { return now.zero > 0; }

Stretches where(const Series& series, bool (*test)(const Tally&), Stretch within) {
  return TallyLine({&series}, false).where(test, within, {});
}

std::vector<MonoTime> rises(const Series& series) {
  std::vector<MonoTime> all;
  std::optional<double> last;
  for (const Segment& segment : series.segments) {
    if (last && segment.value > last) all.push_back(segment.from);
    last = std::max(last, segment.value);
  }
  return all;
}

}  // namespace zq
