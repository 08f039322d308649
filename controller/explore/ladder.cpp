#include "controller/explore/ladder.h"

#include <fmt/ranges.h>

#include <cmath>
#include <nlohmann/json.hpp>

#include "controller/explore/draft.h"
#include "experiments/format/experiment/survive_spec.h"
#include "experiments/format/expression/bound.h"
#include "results/report/table.h"

namespace zq::explore {
namespace {

constexpr int kToleratedPercent = 30;
constexpr std::size_t kMostUndecided = 2;  // runs of one point

double geometric_middle(double first, double second) { return to_three_digits(std::sqrt(first * second)); }

std::optional<double> next_rung(const Ladder& ladder, const std::set<double>& settled) {
  for (const auto& [from, to] : ladder.changes()) {
    std::vector<double> values{from.value, to.value};
    if (std::max(from.value / to.value, to.value / from.value) > ladder.dimension.resolution) {
      // The middle may stay undecided, when it is right at the limit.
      const double middle = geometric_middle(from.value, to.value);
      values.insert(values.end(), {middle, geometric_middle(from.value, middle), geometric_middle(middle, to.value)});
    }
    for (const double value : values) {
      if (!settled.contains(value)) return value;
    }
  }
  return std::nullopt;
}

std::string rung_file(const Subject& subject, const std::vector<std::string>& sides, const Dimension& dimension,
                      double value) {
  FaultDraft fault{.kind = "impair", .sides = sides};
  if (subject.is_services()) fault.externals = "reachable";
  fault.impairments[dimension.key] = fmt::format("{:g}{}", value, dimension.suffix);
  ExperimentDraft draft{.title = fmt::format("A {} of {:g} {} between {}", dimension.name, value, dimension.unit,
                                             fmt::join(sides, ", "))};
  draft.phases.push_back({.name = "impaired", .lasts = format_duration(rung_length(subject)), .faults = {fault}});
  if (!subject.is_services())
    draft.expectations.push_back({"clients-are-served", "impaired", subject.serves, kToleratedPercent});
  return experiment_file(subject, draft);
}

Status measure_rung(const Subject& subject, const std::vector<std::string>& sides, Lab& lab, Ladder& ladder,
                    double value, std::size_t agreeing) {
  const std::string file = rung_file(subject, sides, ladder.dimension, value);
  const auto run = [&](const TrialKey& key) {
    return lab.check(file).and_then([&] { return lab.run(key, file, false); });
  };
  return measure_point(lab, ladder, value, agreeing, run);
}

}  // namespace

const std::vector<Dimension>& dimensions() {
  static const std::vector<Dimension> kAll{{"latency",
                                            "ms",
                                            "rtt",
                                            "ms",
                                            {10, 30, 100, 250, 500, 1000, 2000},
                                            1.1,
                                            {{"zones", 10}, {"near regions", 100}, {"far regions", 500}}},
                                           {"loss", "%", "loss", "%", {1, 3, 10, 20, 40}, 1.5},
                                           {"bandwidth", "Mbit/s", "rate", "mbit", {100, 10, 3, 1, 0.3}, 1.5}};
  return kAll;
}

double to_three_digits(double value) {
  const double scale = std::pow(10, 2 - std::floor(std::log10(value)));
  return std::round(value * scale) / scale;
}

Status measure_point(const Lab& lab, Ladder& ladder, double value, std::size_t agreeing,
                     const std::function<Status(const TrialKey&)>& run) {
  const Dimension& dimension = ladder.dimension;
  const TrialKey key{Purpose::kRung, fmt::format("{}/{:g}{}", dimension.name, value, dimension.suffix)};
  for (Status ran;; ran = run(key)) {
    LadderPoint point{value};
    for (const TrialRecord& record : lab.records()) {
      if (record.key != key) continue;
      ++(!record.met ? point.undecided : *record.met ? point.served : point.failed);
      point.runs.push_back(record.run);
      point.was_starved |= record.was_starved;
    }
    std::erase_if(ladder.points, [value](const LadderPoint& candidate) { return candidate.value == value; });
    if (!point.runs.empty()) ladder.points.push_back(point);
    std::ranges::sort(ladder.points, {}, [&](const LadderPoint& candidate) {
      return std::abs(candidate.value - dimension.rungs.front());
    });
    ZQ_RETURN_IF_ERROR(ran);
    if (std::max(point.served, point.failed) >= agreeing || point.undecided >= kMostUndecided) return {};
  }
}

Nanos rung_length(const Subject& subject) {
  if (subject.is_services())
    return std::chrono::ceil<std::chrono::seconds>(from_seconds(subject.bounds.at(kRecoverMax)) + kTimeToMeasure);
  return std::chrono::ceil<std::chrono::seconds>(std::max<Nanos>(
      {std::chrono::seconds(10), 5 * subject.client_timeout, from_seconds(2 * subject.bounds.at("election_max"))}));
}

std::string criterion_of(const Subject& subject) {
  if (subject.is_services()) return "Clients count as served if every service meets its objective";
  const std::string what = subject.traits.writes
                               ? fmt::format("on every node at least each second write succeeds within {},",
                                             format_duration(subject.client_timeout))
                               : fmt::format("'{}' holds", subject.serves);
  return fmt::format("Clients count as served if {} for at least {}% of {}", what, 100 - kToleratedPercent,
                     format_duration(rung_length(subject)));
}

Status climb(const Subject& subject, const std::vector<std::string>& sides, Lab& lab, Ladder& ladder) {
  for (const double value : ladder.dimension.rungs)
    ZQ_RETURN_IF_ERROR(measure_rung(subject, sides, lab, ladder, value, 1));
  std::set<double> settled;
  while (const auto value = next_rung(ladder, settled)) {
    ZQ_RETURN_IF_ERROR(measure_rung(subject, sides, lab, ladder, *value, 2));
    settled.insert(*value);
  }
  return {};
}

std::vector<std::pair<LadderPoint, LadderPoint>> Ladder::changes() const {
  std::vector<std::pair<LadderPoint, LadderPoint>> all;
  const LadderPoint* last = nullptr;
  for (const LadderPoint& point : points) {
    if (!point.serves().has_value()) continue;
    if (last != nullptr && last->serves() != point.serves()) all.emplace_back(*last, point);
    last = &point;
  }
  return all;
}

std::string Ladder::sentence() const {
  std::vector<std::string> parts;
  for (const auto& [from, to] : changes())
    parts.push_back(fmt::format("{} between {:g} and {:g} {}", *to.serves() ? "resumes" : "stops", from.value, to.value,
                                dimension.unit));
  if (!parts.empty()) return fmt::format("Service {}", fmt::join(parts, ", and "));
  std::vector<LadderPoint> decided = points;
  std::erase_if(decided, [](const LadderPoint& point) { return !point.serves().has_value(); });
  if (decided.empty()) return "No run was decided";
  return fmt::format("Clients were served at {} decided point from {:g} to {:g} {}",
                     *decided.front().serves() ? "every" : "no", decided.front().value, decided.back().value,
                     dimension.unit);
}

std::string Ladder::text(std::size_t width, bool color) const {
  std::string text = hanging(fmt::format("{}: ", dimension.name), sentence() + ".", width);
  for (const LadderPoint& point : points) {
    const auto serves = point.serves();
    text += fmt::format("  {:>6g} {}  {} {} of {} served", point.value, dimension.unit,
                        styled(!serves   ? "?   "
                               : *serves ? "ok  "
                                         : "FAIL",
                               !serves   ? Style::kWarning
                               : *serves ? Style::kGood
                                         : Style::kBad,
                               color),
                        point.served, point.served + point.failed);
    if (point.undecided > 0) text += fmt::format(", {} inconclusive", point.undecided);
    for (const auto& [label, value] : dimension.guide) {
      if (value == point.value) text += "   DC/OS guide: " + label;
    }
    text += "\n";
  }
  return text;
}

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(LadderPoint, value, served, failed, undecided, runs)

nlohmann::json Ladder::json() const {
  using Json = nlohmann::json;
  Json changed = Json::array(), guide = Json::array();
  for (const auto& [from, to] : changes())
    changed.push_back({{"from", from.value}, {"to", to.value}, {"recovers", *to.serves()}});
  for (const auto& [label, value] : dimension.guide) {
    const auto point = std::ranges::find(points, value, &LadderPoint::value);
    const auto serves = point == points.end() ? std::nullopt : point->serves();
    guide.push_back({{"label", label}, {"value", value}, {"serves", serves ? Json(*serves) : Json()}});
  }
  return {{"name", dimension.name}, {"unit", dimension.unit}, {"text", sentence()},
          {"points", points},       {"changes", changed},     {"guide", guide}};
}

}  // namespace zq::explore
