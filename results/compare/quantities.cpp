#include "results/compare/quantities.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <functional>
#include <ranges>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "results/compare/own_signals.h"
#include "results/report/verdict_text.h"

namespace zq::comparison {
namespace {

using Sides = std::span<const std::vector<MeasuredRun>>;

// Times are rounded to milliseconds, so that times that differ only by clock noise rank as equal.
constexpr double kTicksPerSecond = 1000;

enum class How {
  kUntil,  // seconds until the condition holds and stays true for kSettled
  kFor,    // seconds for which the condition holds
  kLost,   // acknowledged writes that are missing at the end
};
enum class During { kFault, kHealed, kBoth };  // measured from the heal (kHealed) or the fault

constexpr Nanos kSettled = std::chrono::seconds(3);

struct Recipe {
  const char* id;
  const char* title;
  How how;
  During during = During::kBoth;
  // The selection `isolated` stands for the zones that the faults partition, and for their nodes.
  const char* condition = "";
};

// A higher value is worse for all. Times count from the fault or the heal.
constexpr std::array kRecipes{
    Recipe{"members-unreachable", "the affected nodes were no longer active", How::kUntil, During::kFault,
           "max(known member.state{zone=isolated, seen_by!=isolated}) == 0"},
    Recipe{"master-elected", "a master in another zone became leader", How::kUntil, During::kFault,
           "count(master.leads{zone!=isolated} == 1) == 1"},
    Recipe{"scheduler-elected", "a scheduler in another zone became leader", How::kUntil, During::kFault,
           "count(scheduler.leads{zone!=isolated} == 1) == 1"},
    Recipe{"coordinator-elected", "another zone's coordinator became leader", How::kUntil, During::kFault,
           "count(coordinator.leads{zone!=isolated} == 1) == 1"},
    Recipe{"apps-rescheduled", "all apps ran in other zones", How::kUntil, During::kFault,
           "sum(app.answers{zone!=isolated}) >= replicas"},
    Recipe{"members-returned", "all members rejoined after the heal", How::kUntil, During::kHealed,
           "min(known member.state) == 1"},
    Recipe{"master-silent", "no master served", How::kFor, During::kBoth, "max(master.serves) == 0"},
    Recipe{"scheduler-silent", "no scheduler accepted test updates", How::kFor, During::kBoth,
           "max(scheduler.accepts) == 0"},
    Recipe{"coordinator-silent", "no coordinator served", How::kFor, During::kBoth, "max(coordinator.serves) == 0"},
    Recipe{"apps-missing", "fewer apps answered than requested", How::kFor, During::kBoth,
           "sum(app.answers) < replicas"},
    Recipe{"master-leaderless", "no master led after the heal", How::kFor, During::kHealed, "max(master.leads) == 0"},
    Recipe{"scheduler-leaderless", "no scheduler led after the heal", How::kFor, During::kHealed,
           "max(scheduler.leads) == 0"},
    Recipe{"coordinator-leaderless", "no coordinator led after the heal", How::kFor, During::kHealed,
           "max(coordinator.leads) == 0"},
    Recipe{"two-masters", "two masters led", How::kFor, During::kBoth, "count(master.leads == 1) > 1"},
    Recipe{"two-schedulers", "two schedulers led", How::kFor, During::kBoth, "count(scheduler.leads == 1) > 1"},
    Recipe{"two-coordinators", "two coordinators led", How::kFor, During::kBoth, "count(coordinator.leads == 1) > 1"},
    // During a partition, the scheduler is supposed to start replacements, so duplicates count only after the heal.
    Recipe{"duplicates", "too many replicas ran after the heal", How::kFor, During::kHealed,
           "sum(app.answers) > replicas"},
    Recipe{"lost-writes", "acknowledged writes were lost", How::kLost},
};

Quantity quantity_of(const Recipe& recipe) {
  Quantity quantity{.id = recipe.id, .title = recipe.title, .unit = "s", .definition = {}};
  const char* const since = recipe.during == During::kHealed ? "the heal" : "the fault";
  switch (recipe.how) {
    case How::kUntil:
      quantity.definition =
          fmt::format("seconds from {} until {} for {}", since, recipe.condition, format_duration(kSettled));
      break;
    case How::kFor:
      quantity.definition = fmt::format("seconds since {} in which {}", since, recipe.condition);
      break;
    case How::kLost:
      quantity.unit = "";
      quantity.definition = "sum(write.lost) after all writes have been read back";
      return quantity;
  }
  quantity.relative = kRelative;
  quantity.absolute = kLeastSeconds;
  return quantity;
}

double round_to_clock(double seconds) { return std::round(seconds * kTicksPerSecond) / kTicksPerSecond; }

Expression condition_of(std::string_view text) { return Expression::parse_condition(text, {}).value_or(Expression()); }

Value seconds_until(const Recipe& recipe, const PhaseWindow& phase, const JudgeContext& context,
                    std::span<const Series> series) {
  if (recipe.during == During::kFault) {
    // If the fault never broke the condition, an election after the heal must not look like a slow failover.
    const MonoTime heal = context.phases.back().from;
    const auto held = time_held(condition_of(recipe.condition), context, series, phase.from, heal);
    if (held && heal > phase.from && held->surely >= heal - phase.from) return {.value = 0};
  }
  const auto length = std::chrono::floor<std::chrono::milliseconds>(context.phases.back().until - phase.from);
  Expectation expectation;
  expectation.during = phase.name;
  expectation.through = context.phases.back().name;
  expectation.temporal = Temporal::kOnce;
  expectation.condition = condition_of(recipe.condition);
  expectation.within = Expression::parse_number(fmt::format("{}ms", length.count()), {}).value_or(Expression());
  expectation.hold = kSettled;
  const Verdict verdict = judge_expectation(expectation, context, series);
  if (verdict.measured) return {.value = round_to_clock(*verdict.measured)};
  if (verdict.code == VerdictCode::kAlreadyTrue) return {.value = 0};
  if (verdict.kind != VerdictKind::kRefuted) return {};
  return {.not_within = to_seconds(length)};
}

Value lost_writes(std::span<const Series> series) {
  double lost = 0;
  bool requested = false;
  for (const Series& time_series : series) {
    const bool read_back = time_series.signal == signals::kWriteReadBack;
    if ((!read_back && time_series.signal != signals::kWriteLost) || time_series.segments.empty()) continue;
    const std::optional<double> last = time_series.segments.back().value;
    if (!last || (read_back && *last != 1)) return {};
    if (read_back) {
      requested = true;
    } else {
      lost += *last;
    }
  }
  return requested ? Value{.value = lost} : Value{};
}

Value measure_recipe(const Recipe& recipe, const JudgeContext& context, std::span<const Series> series) {
  if (recipe.how == How::kLost) return lost_writes(series);
  if (context.phases.size() < 2) return {};
  // The first phase is the baseline, the last one the recovery.
  const PhaseWindow& last = context.phases.back();
  const PhaseWindow& phase = recipe.during == During::kHealed ? last : context.phases[1];
  if (recipe.how == How::kUntil) return seconds_until(recipe, phase, context, series);
  return seconds_in_which(recipe.condition, context, series, phase.from, last.until);
}

// Returns whether `holds` is true for the values of all runs.
bool all_of_values(const QuantityValues& quantity, const std::function<bool(const Value&)>& holds) {
  return std::ranges::all_of(std::views::join(quantity.sides), holds);
}

bool says_nothing(const QuantityValues& quantity) {
  return all_of_values(quantity, [](const Value& value) { return value == Value{}; });
}

// Collects one value from each run of each compared group of runs.
QuantityValues collect_from_runs(Quantity quantity, Sides sides,
                                 const std::function<Value(const MeasuredRun&)>& value_of) {
  QuantityValues result{.quantity = std::move(quantity), .sides = {}};
  for (const std::vector<MeasuredRun>& side : sides) {
    std::ranges::transform(side, std::back_inserter(result.sides.emplace_back()), value_of);
  }
  return result;
}

using OfVerdict = std::function<Value(const Check&)>;

// Collects an expectation's value from all runs. It is unknown in runs that lack the expectation.
QuantityValues collect(Quantity quantity, Sides sides, const std::string& expectation, const OfVerdict& value_of) {
  return collect_from_runs(std::move(quantity), sides, [&](const MeasuredRun& run) {
    const auto verdict = std::ranges::find(run.verdicts, expectation, &Check::expectation);
    return verdict == run.verdicts.end() ? Value{} : value_of(*verdict);
  });
}

Value came_true(const Check& verdict) {
  if (verdict.is_confirmed()) return {.value = 0};
  if (verdict.did_not_hold()) return {.value = 1};
  return {};
}

Value time_of(const Check& verdict) {
  if (verdict.measured) return {.value = round_to_clock(*verdict.measured)};
  if (verdict.did_not_hold()) {
    return {.not_within = verdict.bound};
  }
  const bool ended = verdict.watched && verdict.bound && *verdict.watched < *verdict.bound;
  if (!ended) return {};
  return {.not_within = verdict.watched, .record_ended = true};
}

// Returns the worst observed values of an `always` or `never` expectation. They are comparable only if all runs had the
// same bound, and if some value differs from that bound, which shows the worse direction.
std::optional<QuantityValues> worst_values(const Check& example, Sides sides) {
  std::optional<double> bound;
  bool same_bound = true, more_is_worse = false, less_is_worse = false;
  const auto value_of = [&](const Check& verdict) -> Value {
    if (!verdict.measured || !verdict.bound || !verdict.margin) return {};
    same_bound = same_bound && (!bound || *bound == *verdict.bound);
    bound = verdict.bound;
    const double outside = (*verdict.measured - *verdict.bound) * *verdict.margin;
    more_is_worse = more_is_worse || outside < 0;
    less_is_worse = less_is_worse || outside > 0;
    return {.value = verdict.measured};
  };
  Quantity quantity{.id = "worst." + example.expectation,
                    .title = example.title + ": worst value",
                    .unit = unit_of_amounts(example),
                    .definition = "worst observed value of: " + example.definition,
                    .relative = kRelative};
  QuantityValues worst = collect(std::move(quantity), sides, example.expectation, value_of);
  if (!same_bound || more_is_worse == less_is_worse) return std::nullopt;
  worst.quantity.more_is_worse = more_is_worse;
  return worst;
}

// Returns whether the expectation only checks that zonequake's clients, queries and faults worked.
bool measures_zonequake(const Check& verdict) {
  const std::vector<std::string> signals = condition_of(verdict.condition).signals();
  return !signals.empty() && std::ranges::all_of(signals, [](const std::string& signal) {
    return signal == signals::kWriteAttempted || signal == signals::kWriteReadBack || signal == signals::kCpuWait ||
           signal == signals::kProbeLatency || signals::kNetFamily.has(signal);
  });
}

void add_invariant(Invariant code, Sides sides, std::vector<QuantityValues>& quantities) {
  const InvariantType& type = type_of(code);
  const Quantity quantity{.id = fmt::format("invariant.{}", type.name),
                          .title = std::string(type.holds),
                          .unit = "",
                          .definition = fmt::format("invariant {}", type.name),
                          .yes_or_no = true,
                          .is_invariant = true};
  QuantityValues values = collect_from_runs(quantity, sides, [&](const MeasuredRun& run) -> Value {
    if (type.of == InvariantClass::kNote && !contains(run.expected_invariants, code)) return {};
    if (run.invariants.find(code) != nullptr) return {.value = 1};
    return run.invariants.held.contains(code) ? Value{.value = 0} : Value{};
  });
  if (!says_nothing(values)) quantities.push_back(std::move(values));
}

void add_expectation(const Check& example, Sides sides, std::vector<QuantityValues>& quantities) {
  if (example.verdict == VerdictKind::kFound) return;  // a search cannot fail
  quantities.push_back(collect({.id = "expectation." + example.expectation,
                                .title = example.title,
                                .unit = "",
                                .definition = example.definition,
                                .yes_or_no = true},
                               sides, example.expectation, came_true));
  if (measures_zonequake(example)) return;
  if (example.unit == "s") {
    quantities.push_back(collect({.id = "time." + example.expectation,
                                  .title = example.title,
                                  .unit = "s",
                                  .definition = "seconds until: " + example.definition,
                                  .relative = kRelative,
                                  .absolute = kLeastSeconds},
                                 sides, example.expectation, time_of));
  } else if (auto worst = worst_values(example, sides)) {
    quantities.push_back(std::move(*worst));
  }
}

// Returns one verdict per expectation, preferring one that was evaluated and so has a unit.
std::vector<Check> one_of_each(Sides sides) {
  std::vector<Check> examples;
  for (const MeasuredRun& run : std::views::join(sides)) {
    for (const Check& verdict : run.verdicts) {
      const auto known = std::ranges::find(examples, verdict.expectation, &Check::expectation);
      if (known == examples.end()) {
        examples.push_back(verdict);
      } else if (known->unit.empty() && !verdict.unit.empty()) {
        *known = verdict;
      }
    }
  }
  return examples;
}

bool is_judged_alike(const Check& example, Sides sides) {
  for (const MeasuredRun& run : std::views::join(sides)) {
    const auto other = std::ranges::find(run.verdicts, example.expectation, &Check::expectation);
    if (other == run.verdicts.end()) continue;
    // Verdicts stored by older versions of zonequake do not name their phase (`during`).
    const bool has_phases = !other->during.empty() && !example.during.empty();
    if (other->definition != example.definition || (has_phases && other->during != example.during)) return false;
  }
  return true;
}

// Returns whether a higher value of the signal is worse, or nothing if no cluster file says so or two disagree.
std::optional<bool> direction_of(const std::string& signal, Sides sides) {
  std::set<bool> said;
  for (const MeasuredRun& run : std::views::join(sides)) {
    const auto found = run.more_is_worse.find(signal);
    if (found != run.more_is_worse.end()) said.insert(found->second);
  }
  return said.size() == 1 ? std::optional(*said.begin()) : std::nullopt;
}

void add_own_signals(Sides sides, std::vector<QuantityValues>& quantities) {
  std::set<std::string> signals;
  for (const MeasuredRun& run : std::views::join(sides)) {
    for (const auto& [signal, values] : run.own) signals.insert(signal);
  }
  for (const std::string& signal : signals) {
    std::size_t place = 0;
    for (Quantity& quantity : own_quantities(signal, direction_of(signal, sides))) {
      QuantityValues own = collect_from_runs(std::move(quantity), sides, [&](const MeasuredRun& run) {
        const auto found = run.own.find(signal);
        return found == run.own.end() ? Value{} : found->second[place];
      });
      ++place;
      if (!says_nothing(own)) quantities.push_back(std::move(own));
    }
  }
}

void add_failed_requests(Sides sides, std::vector<QuantityValues>& quantities) {
  constexpr double kStrayFailures = 4;  // so few do not miss an objective either
  std::set<std::pair<std::string, bool>> keys;
  for (const MeasuredRun& run : std::views::join(sides)) {
    for (const auto& [key, value] : run.failed_requests) keys.insert(key);
  }
  for (const auto& key : keys) {
    const auto& [service, has_fault] = key;
    const char* const when = has_fault ? "during the fault" : "after the heal";
    const Quantity quantity{.id = fmt::format("failed.{}.{}", service, has_fault ? "during-fault" : "after-heal"),
                            .title = fmt::format("failed requests to {} {}", service, when),
                            .unit = "",
                            .definition = fmt::format("failed requests of the clients that count {}", when),
                            .relative = kRelative,
                            .absolute = kStrayFailures};
    QuantityValues failed = collect_from_runs(quantity, sides, [&key](const MeasuredRun& run) {
      return run.failed_requests.contains(key) ? run.failed_requests.at(key) : Value{};
    });
    if (!says_nothing(failed)) quantities.push_back(std::move(failed));
  }
}

// Returns whether a built-in measurement, such as the time to a new leader, adds information to the expectations. It
// does not if its event is missing in some run, because only an expectation says whether the event should happen.
bool says_more(const QuantityValues& time, std::span<const QuantityValues> expectation_quantities) {
  return all_of_values(time, [](const Value& value) { return !value.not_within; }) &&
         !all_of_values(time, [](const Value& value) { return value.value.value_or(0) == 0; }) &&
         std::ranges::none_of(expectation_quantities, [&](const QuantityValues& other) {
           return other.quantity.unit == time.quantity.unit && other.sides == time.sides;
         });
}

// Puts "etcd member" for "coordinator" into the title, if the runs have only one system of that class.
Quantity with_system_name(Quantity quantity, Sides sides) {
  std::set<std::string> names;
  for (const MeasuredRun& run : std::views::join(sides)) names.insert(run.coordinators.begin(), run.coordinators.end());
  if (names.size() == 1) replace_all(quantity.title, "coordinator", *names.begin() + " member");
  return quantity;
}

}  // namespace

std::span<const Quantity> general_quantities() {
  static const std::vector<Quantity> kQuantities = [] {
    std::vector<Quantity> quantities;
    for (const Recipe& recipe : kRecipes) quantities.push_back(quantity_of(recipe));
    return quantities;
  }();
  return kQuantities;
}

Value seconds_in_which(std::string_view condition, const JudgeContext& context, std::span<const Series> series,
                       MonoTime from, MonoTime until) {
  const auto time = time_held(condition_of(condition), context, series, from, until);
  if (!time) return {};
  const double seconds = to_seconds(time->surely);
  // Report no value if data is missing for too long, because the condition may have held during the gaps.
  if (to_seconds(time->perhaps) > std::max(kLeastSeconds, kRelative * seconds)) return {};
  return {.value = round_to_clock(seconds), .record_ended = time->to_the_end && until == context.phases.back().until};
}

std::vector<std::string> general_signals() {
  std::vector<std::string> signals{signals::kCpuWait, signals::kWriteLost, signals::kWriteReadBack};
  for (const Recipe& recipe : kRecipes) {
    for (const std::string& signal : condition_of(recipe.condition).signals()) add_once(signals, signal);
  }
  return signals;
}

MeasuredRun measure_run(JudgeContext context, const std::set<std::string>& zones_cut, std::span<const NodeRecord> nodes,
                        std::span<const Series> series) {
  MeasuredRun run;
  context.selected_zones["isolated"] = zones_cut;
  for (const NodeRecord& node : nodes) {
    if (zones_cut.contains(node.zone)) context.selected_nodes["isolated"].insert(node.name);
  }
  for (const Recipe& recipe : kRecipes) {
    run.general.push_back(measure_recipe(recipe, context, series));
  }
  for (const Series& time_series : series) {
    if (time_series.signal == signals::kCoordinatorLeads && time_series.labels.contains("system"))
      run.coordinators.insert(time_series.labels.at("system"));
  }
  run.own = measure_own(context, series);
  return run;
}

void count_failed_requests(std::span<const ServiceResult> services, MeasuredRun& run) {
  for (const ServiceResult& of : services) {
    for (const StageResult& result : of.stages) {
      if (result.stage.is_undisturbed) continue;
      const std::pair key(of.service.name, result.stage.has_fault);
      std::optional<double>& sum = run.failed_requests.try_emplace(key, Value{.value = 0}).first->second.value;
      if (result.is_doubtful()) sum.reset();
      if (sum) *sum += static_cast<double>(result.failed);
    }
  }
}

void leave_out_totals(MeasuredRun& run) {
  std::erase_if(run.failed_requests, [](const auto& entry) { return entry.first.second; });
  std::vector<Value>& general = run.general;
  for (auto& [signal, values] : run.own) {
    for (const std::size_t place : kOwnTotals) values[place] = {};
  }
  for (std::size_t i = 0; i < general.size(); ++i) {
    const auto& [id, title, how, during, condition] = kRecipes[i];
    if (how == How::kLost || (how == How::kFor && during != During::kHealed)) general[i] = {};
    // The timed event, such as an election, might have happened if the fault had not been ended early.
    if (how == How::kUntil && during == During::kFault && general[i].not_within) {
      general[i].record_ended = true;
    }
  }
}

std::vector<std::string> judged_differently(Sides sides) {
  std::vector<std::string> titles;
  for (const Check& example : one_of_each(sides)) {
    if (!is_judged_alike(example, sides)) titles.push_back(example.title);
  }
  return titles;
}

std::vector<QuantityValues> quantities_of(Sides sides) {
  std::vector<QuantityValues> quantities;
  for (const Check& example : one_of_each(sides)) {
    if (is_judged_alike(example, sides)) add_expectation(example, sides, quantities);
  }
  add_failed_requests(sides, quantities);
  for (std::size_t i = 0; i < invariant_types().size(); ++i)
    add_invariant(static_cast<Invariant>(i), sides, quantities);
  for (std::size_t i = 0; i < kRecipes.size(); ++i) {
    QuantityValues general = collect_from_runs(with_system_name(general_quantities()[i], sides), sides,
                                               [&](const MeasuredRun& run) { return run.general[i]; });
    if (says_nothing(general)) continue;
    if (kRecipes[i].how == How::kUntil && !says_more(general, quantities)) continue;
    // An expectation about lost writes has their number as its worst value.
    std::erase_if(quantities, [&](const QuantityValues& other) {
      return kRecipes[i].how == How::kLost && other.quantity.id.starts_with("worst.") && other.sides == general.sides;
    });
    quantities.push_back(std::move(general));
  }
  add_own_signals(sides, quantities);
  return quantities;
}

}  // namespace zq::comparison
