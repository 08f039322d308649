#include "results/compare/own_signals.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <set>
#include <utility>

#include "agent/toml/toml_reader.h"

namespace zq::comparison {
namespace {

constexpr double kLeastMilliseconds = 1;  // smaller latency differences between runs are ignored

std::string latency_of(const std::string& signal) { return signal + signals::kOwnLatency; }

std::string number_of(const std::string& signal) { return signal + signals::kOwnValue; }

std::string unhealthy_in_fault(const std::string& signal) {
  return fmt::format("min({}.ok{{zone!=isolated}}) == 0", signal);
}

std::string unhealthy_after_heal(const std::string& signal) { return fmt::format("min({}.ok) == 0", signal); }

using Lasting = std::vector<std::pair<double, Nanos>>;  // values and their durations

Lasting values_over_time(std::span<const Series> series, const std::string& signal, MonoTime from, MonoTime until) {
  Lasting values;
  for (const Series& time_series : series) {
    if (time_series.signal != signal) continue;
    for (std::size_t i = 0; i < time_series.segments.size(); ++i) {
      const Segment& segment = time_series.segments[i];
      const MonoTime next =
          i + 1 < time_series.segments.size() ? time_series.segments[i + 1].from : std::max(until, segment.last);
      const MonoTime end = std::min(until, segment.last + std::min(time_series.stale_after, next - segment.last));
      const Nanos lasted = end - std::max(from, segment.from);
      if (!segment.value || lasted <= Nanos{}) continue;
      values.emplace_back(*segment.value, lasted);
    }
  }
  return values;
}

// Returns the time-weighted median.
Value median_over_time(Lasting values) {
  Nanos left{};
  for (const auto& [value, lasted] : values) left += lasted;
  left /= 2;
  std::ranges::sort(values);
  for (const auto& [value, lasted] : values) {
    left -= lasted;
    if (left <= Nanos{}) return {.value = value};
  }
  return {};
}

// Returns the time-weighted mean. A median would miss errors in the first few seconds.
Value mean_over_time(const Lasting& values) {
  if (values.empty()) return {};
  double sum = 0, seconds = 0;
  for (const auto& [value, lasted] : values) {
    sum += value * to_seconds(lasted);
    seconds += to_seconds(lasted);
  }
  // Round, so that equal values do not differ by floating-point error.
  constexpr double kSteps = 1e6;
  return {.value = std::round(sum / seconds * kSteps) / kSteps};
}

}  // namespace

std::map<std::string, bool> own_directions(std::string_view cluster_text) {
  std::map<std::string, bool> directions;
  const auto file = parse_toml(cluster_text, "");
  if (!file) return directions;
  TomlReport ignored(cluster_text);
  for (TomlTable& signal : TomlTable(*file, "", ignored).tables("signal")) {
    const bool has_most = signal.has("at_most");
    if (has_most != signal.has("at_least")) directions[signal.optional_text("name", "")] = has_most;
  }
  return directions;
}

std::vector<Quantity> own_quantities(const std::string& signal, std::optional<bool> more_is_worse) {
  const auto quantity = [&](const char* id, std::string title, std::string definition) {
    return Quantity{.id = fmt::format("signal.{}.{}", signal, id),
                    .title = std::move(title),
                    .unit = "s",
                    .definition = std::move(definition),
                    .relative = kRelative,
                    .absolute = kLeastSeconds};
  };
  std::vector<Quantity> quantities{
      quantity("unhealthy-in-fault", signal + " was unhealthy outside the isolated zones during the fault",
               fmt::format("seconds from the fault to the heal in which {}", unhealthy_in_fault(signal))),
      quantity("unhealthy-after-heal", signal + " was unhealthy after the heal",
               fmt::format("seconds since the heal in which {}", unhealthy_after_heal(signal))),
      quantity("latency", signal + " latency during the fault, median",
               fmt::format("median of {} from the fault to the heal", latency_of(signal)))};
  quantities.back().unit = "ms";
  quantities.back().absolute = kLeastMilliseconds;
  const auto add_number = [&](const char* id, const char* when) {
    quantities.push_back(
        {.id = fmt::format("signal.{}.{}", signal, id),
         .title = fmt::format("{} {}, mean{}", signal, when, more_is_worse ? "" : " (any change counts)"),
         .unit = "",
         .definition = fmt::format("mean over time of {} {}", number_of(signal), when),
         .more_is_worse = more_is_worse.value_or(true),
         .less_is_worse_too = !more_is_worse,
         .relative = kRelative});
  };
  add_number("value-in-fault", "during the fault");
  add_number("value-after-heal", "after the heal");
  return quantities;
}

std::map<std::string, std::vector<Value>> measure_own(const JudgeContext& context, std::span<const Series> series) {
  std::map<std::string, std::vector<Value>> measured;
  if (context.phases.size() < 2) return measured;
  // The first phase is the baseline, the last one the recovery.
  const MonoTime fault = context.phases[1].from, heal = context.phases.back().from, end = context.phases.back().until;
  std::set<std::string> signals;
  for (const Series& time_series : series) {
    if (const auto own = own_signal(time_series.signal)) signals.emplace(*own);
  }
  for (const std::string& signal : signals) {
    const auto for_how_long = [&](const std::string& condition, MonoTime from, MonoTime until) {
      return from < until ? seconds_in_which(condition, context, series, from, until) : Value{};
    };
    measured[signal] = {for_how_long(unhealthy_in_fault(signal), fault, heal),
                        for_how_long(unhealthy_after_heal(signal), heal, end),
                        median_over_time(values_over_time(series, latency_of(signal), fault, heal)),
                        mean_over_time(values_over_time(series, number_of(signal), fault, heal)),
                        mean_over_time(values_over_time(series, number_of(signal), heal, end))};
  }
  return measured;
}

}  // namespace zq::comparison
