#include "results/verdict/invariants/surplus.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>

#include "agent/base/list.h"
#include "results/store/recorded_run.h"

namespace zq {
namespace {

using Fate = Surplus::Fate;
using AppInZone = std::pair<std::string, std::string>;

// The masters learn of a new instance within a few polls.
constexpr Nanos kSurplusLasts = std::chrono::seconds(8);
constexpr Nanos kBeforeEndOfRun = std::chrono::milliseconds(10);
// The states of app.instances in the schedulers' own words.
constexpr std::array kEndingStates{"killing", "stopping", "terminating"};
constexpr std::array kStatesOnLostNodes{"unreachable", "lost", "gone", "unknown"};

// The most instances that any master or scheduler listed.
struct ListedInZone {
  double held = 0, ending = 0;  // the second is a part of the first
};

class SurplusFinder {
 public:
  explicit SurplusFinder(const RecordedRun& recorded)
      : recorded_(recorded), end_(mono_from_ns(recorded.end_of_phases_mono_ns()) - kBeforeEndOfRun) {}

  [[nodiscard]] std::vector<Surplus> find() const {
    Surplus unknown{.fate = Fate::kUnknown}, ending{.fate = Fate::kBeingKilled};
    const std::map<AppInZone, ListedInZone> listed = find_listed();
    double answering = 0;
    for (auto [place, instances] : find_answering()) {
      // Without the scheduler's list, nothing explains the instances.
      if (!listed.contains(place)) return {};
      answering += static_cast<double>(instances.size());
      const auto [held, to_end] = listed.at(place);
      const double staying = static_cast<double>(instances.size()) - (held - to_end);
      ending.count += static_cast<unsigned>(std::clamp(staying, 0.0, to_end));
      std::erase_if(instances, [&](const Surplus::Instance& instance) { return !is_member(instance.node); });
      if (static_cast<double>(instances.size()) > held)
        add_unknown(instances, instances.size() - static_cast<std::size_t>(held), unknown);
    }
    const auto replicas = recorded_.run.variables.find("replicas");
    const double excess = replicas == recorded_.run.variables.end() ? 0 : answering - replicas->second;
    if (excess <= 0) ending.count = 0;
    std::vector<Surplus> all{
        unknown, ending, {.count = static_cast<unsigned>(std::max(0.0, excess - unknown.count - ending.count))}};
    std::erase_if(all, [](const Surplus& surplus) { return surplus.count == 0; });
    return all;
  }

 private:
  [[nodiscard]] bool stays_true(const Series& series) const {
    return series.at(end_) == 1 && series.at(end_ - kSurplusLasts) == 1;
  }

  [[nodiscard]] bool is_member(const std::string& node) const {
    return std::ranges::any_of(recorded_.series, [&](const Series& series) {
      return series.signal == signals::kMemberState && label_of(series, "node") == node && stays_true(series);
    });
  }

  [[nodiscard]] std::map<AppInZone, std::vector<Surplus::Instance>> find_answering() const {
    // The user's workloads have verdicts of their own.
    const std::vector<std::string> workloads = names_of(recorded_.plan.apps);
    std::map<AppInZone, std::vector<Surplus::Instance>> all;
    for (const Series& series : recorded_.series) {
      if (series.signal != signals::kAppAnswers || contains(workloads, label_of(series, "app")) || !stays_true(series))
        continue;
      all[{label_of(series, "app"), label_of(series, "zone")}].push_back(
          {label_of(series, "instance"), label_of(series, "node")});
    }
    return all;
  }

  [[nodiscard]] std::map<AppInZone, ListedInZone> find_listed() const {
    std::map<AppInZone, ListedInZone> most;
    for (const MonoTime at : {end_ - kSurplusLasts, end_}) {
      std::map<std::pair<AppInZone, std::string>, ListedInZone> by_observer;
      for (const Series& series : recorded_.series) {
        if (series.signal != signals::kAppInstances || label_of(series, "source") == "node") continue;
        const std::optional<double> count = series.at(at);
        const std::string state = label_of(series, "state");
        if (!count || contains(kStatesOnLostNodes, state)) continue;
        ListedInZone& listed = by_observer[{{label_of(series, "app"), label_of(series, "zone")},
                                            label_of(series, "source") + label_of(series, "seen_by")}];
        listed.held += *count;
        if (contains(kEndingStates, state)) listed.ending += *count;
      }
      for (const auto& [key, listed] : by_observer) {
        ListedInZone& known = most[key.first];
        known = {std::max(known.held, listed.held), std::max(known.ending, listed.ending)};
      }
    }
    return most;
  }

  // Some schedulers' instances are recorded by name, which may show that they never listed these.
  void add_unknown(const std::vector<Surplus::Instance>& candidates, std::size_t count, Surplus& unknown) const {
    std::vector<Surplus::Instance> unlisted = candidates;
    std::erase_if(unlisted, [&](const Surplus::Instance& instance) {
      return std::ranges::count(recorded_.instances.all, instance.id, &InstanceRecord::name) > 0;
    });
    unknown.count += static_cast<unsigned>(count);
    std::ranges::copy(unlisted.size() == count ? unlisted : candidates, std::back_inserter(unknown.among));
  }

  const RecordedRun& recorded_;
  const MonoTime end_;
};

std::string nodes_of_surplus(const Surplus& surplus) {
  std::set<std::string> nodes;
  for (const Surplus::Instance& instance : surplus.among) nodes.insert(instance.node);
  return fmt::to_string(fmt::join(nodes, surplus.among.size() == surplus.count ? " and " : " or "));
}

}  // namespace

std::vector<Surplus> find_surplus(const RecordedRun& recorded) {
  if (recorded.run.goes_on() || recorded.run.is_cut_short() || recorded.run.end_cause) return {};
  return SurplusFinder(recorded).find();
}

std::string summarize_surplus(const Surplus& surplus) {
  const char* const was = surplus.count == 1 ? "was" : "were";
  if (surplus.fate == Fate::kListed) return fmt::format("{} {} still listed by the scheduler", surplus.count, was);
  if (surplus.fate == Fate::kBeingKilled) return fmt::format("{} {} being killed", surplus.count, was);
  return fmt::format("{} on {} {} unknown to the masters", surplus.count, nodes_of_surplus(surplus), was);
}

std::string remedy_of_surplus(const Surplus& surplus) {
  if (surplus.fate == Fate::kListed)
    return "The scheduler had not begun to remove them. Check that their nodes are back, and its settings for "
           "returning instances.";
  if (surplus.fate == Fate::kBeingKilled)
    return "Check that they obey SIGTERM, their grace period, and that their nodes reach the masters.";
  return fmt::format(
      "No command of the scheduler reaches them, so they stay until you end their processes on {}. There, "
      "`grep -l ID /proc/[0-9]*/environ` finds those of an instance.{}",
      nodes_of_surplus(surplus), surplus.among.size() == surplus.count ? "" : " Leave those that the scheduler lists.");
}

nlohmann::json surplus_json(const Surplus& surplus) {
  constexpr std::array kFateNames{"listed", "being-killed", "unknown-to-masters"};
  nlohmann::json among = nlohmann::json::array();
  for (const auto& [id, node] : surplus.among) among.push_back({{"instance", id}, {"node", node}});
  return {{"fate", kFateNames.at(static_cast<std::size_t>(surplus.fate))}, {"count", surplus.count}, {"among", among}};
}

}  // namespace zq
