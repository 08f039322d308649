#include "controller/explore/capacity.h"

#include <fmt/ranges.h>

#include <cmath>
#include <nlohmann/json.hpp>

#include "agent/api/protocol.h"
#include "agent/base/list.h"
#include "agent/toml/hint.h"
#include "controller/campaign/catalogue.h"
#include "controller/explore/draft.h"
#include "controller/plan/services.h"
#include "results/records/enum_names.h"
#include "results/report/table.h"

namespace zq::explore {
namespace {

constexpr double kSmallestStep = 1.05, kLargestStep = 2;  // factors between two rates
constexpr double kRateResolution = 1.06;                  // a little more than that step, which is rounded
// A service that fails at this share of the expected rate lacks more than capacity.
constexpr double kLeastShare = 0.25;
// An overload by 1/30 fills a queue until requests time out in this many timeouts.
constexpr int kTimeoutsToShowOverload = 30;

std::string unit_of(const PlannedService& service) { return service.has_steps ? "journeys" : "requests"; }

std::string file_without_fault(std::string_view title, Nanos length) {
  return fmt::format(R"toml(title = "{}"
phase = [{{ name = "baseline", lasts = "3s" }}, {{ name = "recovery", lasts = "{}" }}]
)toml",
                     title, format_duration(length));
}

// Returns the next rate to try: further in the same direction until the result changes, and then in the middle.
std::optional<double> next_rate(const Capacity& capacity, double step, double least, double most) {
  const std::optional<double> low = capacity.sustained();
  const LadderPoint* const high = capacity.excess();
  if (high == nullptr) return low < most ? std::optional(std::min(to_three_digits(*low * step), most)) : std::nullopt;
  if (!low) return high->value > least ? std::optional(to_three_digits(high->value / step)) : std::nullopt;
  if (high->value / *low <= kRateResolution) return std::nullopt;
  return to_three_digits(std::sqrt(*low * high->value));
}

// The backlog of an overload would fail the next rate too, so the service must first serve its usual one again.
Status await_usual_service(const Subject& subject, Lab& lab, const PlannedService& service, double rate) {
  const std::string file = file_without_fault("The usual rate", std::chrono::seconds(3)) + steady_table(subject);
  Status ran = lab.run({Purpose::kControl}, file, /*brisk=*/false);
  if (lab.records().back().damage.empty()) return ran;
  return fail(
      ErrorCode::kUnavailable,
      "{} has not recovered from {:g} {} a second: {}; restart it, and repeat the command with a lower --max-rate",
      service.name, rate, unit_of(service), lab.records().back().damage);
}

struct Climb {
  std::string file;
  double first, step, most;
};

Status find_capacity(const Subject& subject, Lab& lab, const PlannedService& service, Climb climb, Capacity& capacity) {
  for (std::optional<double> rate = climb.first; rate;) {
    const auto run = [&](const TrialKey& key) -> Status {
      ZQ_RETURN_IF_ERROR(lab.run_at({service.name, *rate}, key, climb.file));
      return lab.records().back().met == true ? Status() : await_usual_service(subject, lab, service, *rate);
    };
    ZQ_RETURN_IF_ERROR(measure_point(lab, capacity.ladder, *rate, /*agreeing=*/1, run));
    rate = next_rate(capacity, climb.step, kLeastShare * climb.first, climb.most);
    climb.step = std::min(climb.step * climb.step, kLargestStep);
  }
  return {};
}

Capacity empty_capacity(const PlannedService& service, const std::string& without, const std::string& level) {
  const std::string state = without.empty() ? "with all " + level + "s" : "without " + without;
  return {without,
          {{.name = fmt::format("{} {}", kRateDimension, state),
            .unit = unit_of(service) + "/s",
            .key = "",
            .suffix = "",
            .rungs = {0},
            .resolution = kRateResolution}}};
}

// Returns "47", "at least 200", or words if no rate was served.
std::string describe_sustained(const Capacity& capacity) {
  const std::optional<double> rate = capacity.sustained();
  const bool is_known = capacity.limit() == Capacity::Limit::kObjective;
  if (!rate) return is_known ? "no rate that was tried" : "an unknown rate";
  return fmt::format("{}{:g}", is_known ? "" : "at least ", *rate);
}

std::string describe_limit(const Capacity& capacity) {
  if (capacity.excess() == nullptr) return "nothing higher was tried";
  const Capacity::Limit limit = capacity.limit();
  return fmt::format("{} at {:g}",
                     limit == Capacity::Limit::kObjective ? "the objective was missed"
                     : limit == Capacity::Limit::kCpu     ? "this machine's CPU was the limit"
                                                          : "the runs were inconclusive",
                     capacity.excess()->value);
}

}  // namespace

std::optional<double> Capacity::sustained() const {
  std::optional<double> highest;
  for (const LadderPoint& point : ladder.points) {
    if (point.serves() != true) break;
    highest = point.value;
  }
  return highest;
}

const LadderPoint* Capacity::excess() const {
  const auto first =
      std::ranges::find_if(ladder.points, [](const LadderPoint& point) { return point.serves() != true; });
  return first == ladder.points.end() ? nullptr : &*first;
}

Capacity::Limit Capacity::limit() const {
  const LadderPoint* const point = excess();
  if (point == nullptr) return Limit::kMaximum;
  if (point->serves().has_value()) return Limit::kObjective;
  return point->was_starved ? Limit::kCpu : Limit::kUndecided;
}

Result<CapacitySearch> CapacitySearch::plan(const Cluster& cluster, const std::string& service,
                                            std::optional<double> most, bool regions) {
  std::vector<PlannedService> services = plan_services(cluster, {});
  const std::vector<std::string> names = names_of(services);
  if (names.empty()) return fail(ErrorCode::kInput, "cannot raise a rate: {} has no [[service]]", cluster.name);
  if (!service.empty() || names.size() > 1)
    std::erase_if(services, [&](const PlannedService& other) { return other.name != service; });
  if (services.empty())
    return fail(ErrorCode::kInput, "cannot tell whose rate to raise; choose {} with --system", join_or(names));
  if (cluster.is_real() && !most) {
    return fail(ErrorCode::kInput,
                "cannot raise the rate of {} without --max-rate: that overloads it, also for its customers",
                services.front().name);
  }
  const SurviveSpec spec{.regions = regions};
  ZQ_TRY(std::vector<SurviveStep> losses, survive_steps(cluster, spec));
  for (const SurviveStep& loss : losses) ZQ_RETURN_IF_ERROR(plan_entry(loss.experiment, cluster));
  return CapacitySearch{std::move(services.front()), most.value_or(kMostRequestRate), spec.level(), std::move(losses)};
}

std::string CapacitySearch::intent() const {
  std::vector<std::string> places;
  for (const SurviveStep& loss : losses) places.push_back(loss.place);
  return fmt::format(
      "The search raises the rate of {} up to {:g} {} a second, until it is overloaded. It does so with all {}s, and "
      "then during the loss of {} {}, one at a time and several times each.\n",
      service.name, most, unit_of(service), level, level, join_and(places));
}

Status CapacitySearch::run(const Subject& subject, Lab& lab) {
  found = {empty_capacity(service, "", level)};
  const std::string file = file_without_fault("A higher rate", kTimeoutsToShowOverload * service.objective.timeout);
  const double usual = std::min(to_three_digits(service.rate()), most);
  ZQ_RETURN_IF_ERROR(find_capacity(subject, lab, service, {file, usual, kLargestStep, most}, found.front()));
  const std::optional<double> whole = found.front().sustained();
  if (!whole) return {};
  // Zones are usually alike, so the first is expected to take its share along, and each other to repeat the last.
  const auto places = static_cast<double>(losses.size());
  const bool has_limit = found.front().limit() == Capacity::Limit::kObjective;
  double expected = has_limit && places > 1 ? to_three_digits(*whole * (places - 1) / places) : *whole;
  for (const SurviveStep& loss : losses) {
    Capacity& capacity = found.emplace_back(empty_capacity(service, level + " " + loss.place, level));
    ZQ_RETURN_IF_ERROR(
        find_capacity(subject, lab, service, {step_file(subject, loss), expected, kSmallestStep, *whole}, capacity));
    expected = capacity.sustained().value_or(expected);
  }
  return {};
}

std::string CapacitySearch::sentence() const {
  if (found.empty() || !found.front().sustained()) {
    const bool has_failed = !found.empty() && found.front().limit() == Capacity::Limit::kObjective;
    return has_failed ? service.name + " sustained no rate that was tried"
                      : "no rate of " + service.name + " was decided";
  }
  std::string text = fmt::format("{} sustains {} {} a second with all {}s", service.name,
                                 describe_sustained(found.front()), unit_of(service), level);
  if (found.size() < 2) return text;
  // An unknown rate must not hide one that was measured.
  const auto rank = [](const Capacity& capacity) {
    return std::pair(!capacity.sustained() && capacity.limit() != Capacity::Limit::kObjective, capacity.sustained());
  };
  const Capacity& least = *std::ranges::min_element(found.begin() + 1, found.end(), {}, rank);
  text += fmt::format(", and {} without {}", describe_sustained(least), least.without);
  if (least.limit() != Capacity::Limit::kObjective || least.sustained() >= service.rate()) return text;
  return fmt::format("{}, which is less than its rate of {:g}", text, service.rate());
}

std::string CapacitySearch::text(std::size_t width, bool color) const {
  Table table;
  for (const Capacity& capacity : found) {
    table.add({{"without", capacity.without.empty() ? "-" : capacity.without},
               {"sustains", describe_sustained(capacity)},
               {"limit", describe_limit(capacity),
                capacity.limit() == Capacity::Limit::kObjective ? Style::kPlain : Style::kWarning}});
  }
  return hanging("rate: ", sentence() + ".", width) + table.render(width, color);
}

nlohmann::json CapacitySearch::json() const {
  using Json = nlohmann::json;
  Json rates = Json::array();
  for (const Capacity& capacity : found) {
    const std::optional<double> sustained = capacity.sustained();
    rates.push_back({{"without", capacity.without},
                     {"sustained", sustained ? Json(*sustained) : Json()},
                     {"limit", enum_name(capacity.limit())},
                     {"text", describe_limit(capacity)}});
  }
  return {{"service", service.name}, {"text", sentence()}, {"rates", std::move(rates)}};
}

}  // namespace zq::explore
