#include "controller/plan/flatten.h"

#include <algorithm>
#include <functional>
#include <set>
#include <tuple>

#include "controller/plan/scopes.h"
#include "experiments/format/refusal.h"

namespace zq {

namespace {

using Kind = LossModel::Kind;

bool is_plain(const LossModel& loss) { return loss.kind == Kind::kRandom && loss.parameters[1] == 0; }

Result<LossModel> combine_losses(const LossModel& first, const LossModel& second) {
  if (first.kind == Kind::kNone) return second;
  if (second.kind == Kind::kNone) return first;
  const bool first_plain = is_plain(first);
  if (!first_plain && !is_plain(second)) {
    return fail(RefusalCode::kFaultsConflict, "both faults use a stateful or correlated loss model");
  }
  LossModel both = first_plain ? second : first;
  const double share = first_plain ? first.parameters[0] : second.parameters[0];
  switch (both.kind) {
    case Kind::kRandom:
      if (!is_plain(both)) {
        return fail(RefusalCode::kFaultsConflict,
                    "the packet loss of one fault is correlated, and that of the other is not");
      }
      both.parameters[0] = together::either(both.parameters[0], share);
      return both;
    case Kind::kGilbertElliott:
      both.parameters[2] = together::either(both.parameters[2], share);
      both.parameters[3] = together::either(both.parameters[3], share);
      return both;
    default:
      return fail(RefusalCode::kFaultsConflict,
                  "one fault uses netem's 4-state loss model, and the other fault also drops packets");
  }
}

constexpr Nanos kAlways{0};

std::vector<Window> merge(std::vector<Window> windows) {
  std::ranges::sort(windows);
  std::vector<Window> merged;
  for (const Window& window : windows) {
    if (!merged.empty() && window.from <= merged.back().until) {
      merged.back().until = std::max(merged.back().until, window.until);
    } else {
      merged.push_back(window);
    }
  }
  return merged;
}

// Adds the timed filter rules that drop packets, or those that reject them. Rules with equal effect may overlap.
void add_drops_or_rejects(const std::vector<FaultDemand>& demands, Treatment treatment,
                          std::vector<FaultSegment>& segments) {
  std::map<Scope, std::vector<Window>> steady;
  std::set<std::tuple<Scope, Window, Nanos, Nanos>> flapping;
  for (const FaultDemand& demand : demands) {
    if (demand.treatment != treatment) continue;
    if (demand.fault->period == kAlways) {
      steady[demand.scope].push_back(demand.window);
    } else {
      flapping.insert({demand.scope, demand.window, demand.fault->period, demand.fault->on});
    }
  }
  for (auto& [scope, windows] : steady) {
    for (const Window& window : merge(std::move(windows))) {
      segments.push_back({.window = window, .scope = scope, .treatment = treatment});
    }
  }
  for (const auto& [scope, window, period, on] : flapping) {
    segments.push_back({.window = window, .period = period, .on = on, .scope = scope, .treatment = treatment});
  }
}

// The combined impairment of one scope (a selection of packets) during an interval in which no fault starts or ends.
struct Stretch {
  Scope scope;
  const FaultDemand* flapping = nullptr;  // if set, the fault whose flapping toggles this
  Window window;
  std::uint32_t impairment = 0;

  // Orders narrow scopes before the scope of all packets, and flapping impairments before steady ones. Intervals of
  // equal rank do not overlap in time.
  [[nodiscard]] auto rank() const { return std::tuple(scope.everything(), scope, flapping == nullptr); }
  [[nodiscard]] bool continues(const Stretch& before) const {
    return rank() == before.rank() && flapping_of() == before.flapping_of() && impairment == before.impairment &&
           window.from == before.window.until;
  }

 private:
  // Returns the start, period and on-time of the flapping.
  [[nodiscard]] std::tuple<Nanos, Nanos, Nanos> flapping_of() const {
    if (flapping == nullptr) return {};
    return {flapping->begin, flapping->fault->period, flapping->fault->on};
  }
};

// A filter rule counts flapping cycles from its own start, but a fault counts them from the fault's start. If the
// interval begins in the middle of a cycle, the rest of that cycle becomes a separate rule.
void add_stretch(const Stretch& stretch, std::vector<FaultSegment>& segments) {
  FaultSegment segment{.window = stretch.window,
                       .scope = stretch.scope,
                       .treatment = Treatment::kImpair,
                       .impairment = stretch.impairment};
  if (stretch.flapping == nullptr) {
    segments.push_back(std::move(segment));
    return;
  }
  const Nanos period = stretch.flapping->fault->period;
  const Nanos on = stretch.flapping->fault->on;
  const Nanos into = (stretch.window.from - stretch.flapping->begin) % period;
  if (into > Nanos{0} && into < on) {
    FaultSegment rest = segment;
    rest.window.until = std::min(stretch.window.until, stretch.window.from + on - into);
    segments.push_back(std::move(rest));
  }
  if (into > Nanos{0}) segment.window.from += period - into;
  segment.period = period;
  segment.on = on;
  if (segment.window.from < segment.window.until) segments.push_back(std::move(segment));
}

// Returns whether a flapping fault is on at any time in the window.
bool ever_on(const FaultDemand& flapping, const Window& window) {
  const Nanos into = (window.from - flapping.begin) % flapping.fault->period;
  return into < flapping.fault->on || window.until - window.from > flapping.fault->period - into;
}

// Merges the impairments from one node group to another into timed filter rules (segments).
class Impairments {
 public:
  Impairments(const std::vector<FaultDemand>& demands, std::vector<Window> cuts, ImpairmentTable& table)
      : cuts_(std::move(cuts)), table_(table) {
    for (const FaultDemand& demand : demands) {
      if (demand.treatment == Treatment::kImpair) demands_.push_back(&demand);
    }
  }

  Status add_to(std::vector<FaultSegment>& segments) {
    std::set<Nanos> edges;
    for (const FaultDemand* demand : demands_) edges.insert({demand->window.from, demand->window.until});
    for (auto edge = edges.begin(); edge != edges.end() && std::next(edge) != edges.end(); ++edge) {
      ZQ_RETURN_IF_ERROR(add_window({*edge, *std::next(edge)}));
    }
    std::ranges::stable_sort(stretches_, {},
                             [](const Stretch& stretch) { return std::tuple(stretch.rank(), stretch.window.from); });
    std::vector<Stretch> joined;
    for (Stretch& stretch : stretches_) {
      if (!joined.empty() && stretch.continues(joined.back())) {
        joined.back().window.until = stretch.window.until;
      } else {
        joined.push_back(std::move(stretch));
      }
    }
    for (const Stretch& stretch : joined) add_stretch(stretch, segments);
    return {};
  }

 private:
  using List = std::vector<const FaultDemand*>;  // in order of the faults

  // Adds the combined impairments for a period of time in which no fault starts or ends.
  Status add_window(const Window& window) {
    // An impairment has no effect while all packets are dropped or rejected.
    const auto covers = [&](const Window& cut) { return cut.from <= window.from && window.until <= cut.until; };
    if (std::ranges::any_of(cuts_, covers)) return {};
    List general;
    std::map<Scope, List> narrow;
    for (const FaultDemand* demand : demands_) {
      if (window.from < demand->window.from || demand->window.until < window.until) continue;
      (demand->scope.everything() ? general : narrow[demand->scope]).push_back(demand);
    }
    ZQ_RETURN_IF_ERROR(check_scopes(narrow));
    for (auto& [scope, list] : narrow) {
      list.insert(list.end(), general.begin(), general.end());
      std::ranges::sort(list);
      ZQ_RETURN_IF_ERROR(add(window, scope, list));
    }
    return add(window, Scope{}, general);
  }

  static Status check_scopes(const std::map<Scope, List>& narrow) {
    for (auto current = narrow.begin(); current != narrow.end(); ++current) {
      for (auto two = std::next(current); two != narrow.end(); ++two) {
        if (!overlap(current->first, two->first)) continue;
        return fail(RefusalCode::kFaultsConflict,
                    "{} impairs '{}', and {} impairs '{}' at the same time; a packet can match "
                    "both, but only one can apply; make one of them match all packets, make both "
                    "match the same packets, or give them different times",
                    current->second.front()->fault->position.to_string(), to_string(current->first),
                    two->second.front()->fault->position.to_string(), to_string(two->first));
      }
    }
    return {};
  }

  Status add(const Window& window, const Scope& scope, const List& list) {
    List steady;
    const FaultDemand* flapping = nullptr;
    bool own = scope.everything();  // whether this scope needs a filter rule of its own
    for (const FaultDemand* demand : list) {
      if (demand->fault->period == kAlways) {
        steady.push_back(demand);
        own = own || !demand->scope.everything();
      } else if (flapping == nullptr) {
        flapping = demand;
      } else {
        return fail(RefusalCode::kFaultsConflict,
                    "{} flaps while {} flaps for the same packets; only one impairment of a "
                    "packet can flap at a time",
                    flapping->fault->position.to_string(), demand->fault->position.to_string());
      }
    }
    if (flapping != nullptr && ever_on(*flapping, window)) {
      ZQ_TRY(const std::uint32_t all, combine_all(list));
      stretches_.push_back({scope, flapping, window, all});
    }
    if (steady.empty() || !own) return {};
    ZQ_TRY(const std::uint32_t all, combine_all(steady));
    stretches_.push_back({scope, nullptr, window, all});
    return {};
  }

  Result<std::uint32_t> combine_all(const List& list) {
    Impairment all = list.front()->impairment;
    for (std::size_t i = 1; i < list.size(); ++i) {
      auto both = combine(all, list[i]->impairment);
      if (!both) {
        return fail(RefusalCode::kFaultsConflict,
                    "{} and {} impair the same packets at the same time and cannot be combined: {}; "
                    "give them different times",
                    list[i - 1]->fault->position.to_string(), list[i]->fault->position.to_string(),
                    both.error().message);
      }
      all = *std::move(both);
    }
    return table_.add(all);
  }

  const std::vector<Window> cuts_;
  ImpairmentTable& table_;
  List demands_;
  std::vector<Stretch> stretches_;
};

std::size_t hash_of(const Impairment& impairment) {
  std::size_t hash = 0;
  const auto mix = [&](auto value) { hash = hash * 1'000'003 + std::hash<decltype(value)>{}(value); };
  for_each_field([&](const auto& field) { mix(to_number(impairment.*field.member)); });
  for (const double parameter : impairment.loss.parameters) mix(parameter);
  return hash;
}

}  // namespace

Result<Impairment> combine(const Impairment& first, const Impairment& second) {
  Impairment both = first.jitter > Nanos{0} ? first : second;  // keeps the jitter's distribution
  const Impairment& rest = first.jitter > Nanos{0} ? second : first;
  if (rest.jitter > Nanos{0} && (both.distribution != rest.distribution || both.table != rest.table ||
                                 both.delay_correlation != rest.delay_correlation)) {
    return fail(RefusalCode::kFaultsConflict,
                "the jitter settings of the two faults differ in distribution or correlation");
  }
  for_each_field(
      [&](const auto& field) { both.*field.member = field.combine(first.*field.member, second.*field.member); });
  ZQ_TRY(both.loss, combine_losses(first.loss, second.loss));
  ZQ_RETURN_IF_ERROR(check(both));
  return both;
}

std::uint32_t ImpairmentTable::add(const Impairment& impairment) {
  const std::size_t hash = hash_of(impairment);
  const auto [first, last] = by_hash_.equal_range(hash);
  for (auto it = first; it != last; ++it) {
    if (impairments_[it->second] == impairment) return it->second;
  }
  const auto index = static_cast<std::uint32_t>(impairments_.size());
  by_hash_.emplace(hash, index);
  impairments_.push_back(impairment);
  return index;
}

Result<std::vector<FaultSegment>> flatten(const std::vector<FaultDemand>& demands, ImpairmentTable& table) {
  std::vector<FaultSegment> segments;
  add_drops_or_rejects(demands, Treatment::kDrop, segments);
  add_drops_or_rejects(demands, Treatment::kReject, segments);
  for (const FaultDemand& demand : demands) {
    if (demand.treatment != Treatment::kForget) continue;
    segments.push_back({.window = demand.window,
                        .scope = demand.scope,
                        .treatment = Treatment::kForget,
                        .away = *demand.fault->lasts,
                        .resets = demand.fault->failover->resets_connections});
  }
  ZQ_RETURN_IF_ERROR(Impairments(demands, cut_windows(segments), table).add_to(segments));
  return segments;
}

std::vector<Window> cut_windows(const std::vector<FaultSegment>& segments) {
  std::vector<Window> windows;
  for (const FaultSegment& segment : segments) {
    if (segment.treatment != Treatment::kImpair && segment.period == kAlways && segment.scope.everything()) {
      windows.push_back(segment.window);
    }
  }
  return merge(std::move(windows));
}

}  // namespace zq
