#include "results/verdict/history/linearizability.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "agent/base/list.h"

namespace zq::history {
namespace {

constexpr std::size_t kNoAccess = std::numeric_limits<std::size_t>::max();
constexpr std::int64_t kBeforeAll = std::numeric_limits<std::int64_t>::min();
constexpr std::size_t kAccessesPerState = 1024;

// A write and the reads of its value.
struct ValueZone {
  std::int64_t first_end = kOpenEnd, last_start = kBeforeAll;
  std::size_t write = kNoAccess, ends_first = kNoAccess, starts_last = kNoAccess;

  // The register must have had the value during all of a forward zone, and at some instant of a backward one.
  [[nodiscard]] bool is_forward() const { return first_end < last_start; }
};

Linearization refuted_by(std::initializer_list<ValueZone> zones) {
  Linearization result{.holds = Holds::kNo};
  for (const ValueZone& zone : zones) {
    for (const std::size_t index : {zone.write, zone.ends_first, zone.starts_last}) {
      if (index != kNoAccess) add_once(result.witness, index);
    }
  }
  return result;
}

// Returns the zones by value, or nothing if the zones test does not apply.
std::optional<std::vector<ValueZone>> zones_of(std::span<const RegisterAccess> accesses) {
  std::vector<ValueZone> zones{{.first_end = kBeforeAll}};
  for (std::size_t i = 0; i < accesses.size(); ++i) {
    const RegisterAccess& access = accesses[i];
    if (access.value >= zones.size()) zones.resize(access.value + std::size_t{1});
    ValueZone& zone = zones[access.value];
    if (access.kind != OperationKind::kRead) {
      if (access.value == kInitial || zone.write != kNoAccess) return std::nullopt;
      zone.write = i;
    }
    if (access.end < zone.first_end) {
      zone.first_end = access.end;
      zone.ends_first = i;
    }
    if (access.start > zone.last_start) {
      zone.last_start = access.start;
      zone.starts_last = i;
    }
  }
  return zones;
}

// A prefix of an order. Accesses are numbered by their start; all before `next` are in it, except for `skipped`.
struct OrderState {
  std::size_t next = 0;
  ValueId value = kInitial;
  std::vector<std::size_t> skipped = {};
  auto operator<=>(const OrderState&) const = default;
};

class OrderSearch {
 public:
  explicit OrderSearch(std::span<const RegisterAccess> accesses) : accesses_(accesses) {
    std::set<ValueId> needed;
    for (const RegisterAccess& access : accesses) {
      if (access.kind != OperationKind::kWrite)
        needed.insert(access.kind == OperationKind::kRead ? access.value : access.old);
    }
    // Each open access doubles the states. One whose value no other needs may as well have had no effect.
    for (std::size_t i = 0; i < accesses.size(); ++i) {
      if (accesses[i].end != kOpenEnd || needed.contains(accesses[i].value)) by_start_.push_back(i);
    }
    std::ranges::stable_sort(by_start_, {}, [&](std::size_t i) { return accesses[i].start; });
  }

  Linearization run(std::size_t budget) {
    std::vector<Attempt> stack{{}};
    Attempt furthest;
    std::size_t spent = 0;
    while (!stack.empty()) {
      Attempt attempt = std::move(stack.back());
      stack.pop_back();
      admit(attempt);
      if (attempt.due == kNoAccess) return {};
      if (!visited_.insert(attempt.state).second) continue;
      // A state and each of its successors list all concurrent accesses, so counting states would not bound the memory.
      const std::size_t width = attempt.state.skipped.size();
      spent += 1 + width * width / kAccessesPerState;
      if (spent > budget + by_start_.size()) return {.holds = Holds::kUnknown};
      if (furthest.due == kNoAccess || at(attempt.due).end > at(furthest.due).end) furthest = attempt;
      extend(attempt, stack);
    }
    Linearization result{.holds = Holds::kNo};
    for (const std::size_t i : {furthest.change_before, furthest.change, furthest.due}) {
      if (i != kNoAccess) result.witness.push_back(by_start_[i]);
    }
    return result;
  }

 private:
  struct Attempt {
    OrderState state = {};
    std::size_t change = kNoAccess, change_before = kNoAccess;  // the last two writes
    std::size_t due = kNoAccess;  // of the accesses that are not in the order, the first to end
  };

  [[nodiscard]] const RegisterAccess& at(std::size_t i) const { return accesses_[by_start_[i]]; }

  // Makes `skipped` the accesses that may come next, which are those that start before any remaining one has ended.
  void admit(Attempt& attempt) const {
    OrderState& state = attempt.state;
    std::int64_t deadline = kOpenEnd;
    attempt.due = kNoAccess;
    const auto consider = [&](std::size_t i) {
      if (at(i).end < deadline) attempt.due = i;
      deadline = std::min(deadline, at(i).end);
    };
    std::ranges::for_each(state.skipped, consider);
    while (state.next < by_start_.size() && at(state.next).start <= deadline)
      consider(state.skipped.emplace_back(state.next++));
  }

  void extend(const Attempt& attempt, std::vector<Attempt>& stack) const {
    std::vector<std::size_t> choices;
    for (const std::size_t i : attempt.state.skipped) {
      const RegisterAccess& access = at(i);
      if (access.kind == OperationKind::kRead) {
        if (access.value != attempt.state.value) continue;
        choices = {i};  // a read changes nothing, so postponing it cannot help
        break;
      }
      if (access.kind == OperationKind::kWrite || access.old == attempt.state.value) choices.push_back(i);
    }
    // The access that ends first is tried first.
    std::ranges::sort(choices, std::greater{}, [this](std::size_t i) { return at(i).end; });
    for (const std::size_t i : choices) {
      Attempt& next = stack.emplace_back(attempt);
      std::erase(next.state.skipped, i);
      next.state.value = at(i).value;
      if (at(i).kind != OperationKind::kRead) next.change_before = std::exchange(next.change, i);
    }
  }

  const std::span<const RegisterAccess> accesses_;
  std::vector<std::size_t> by_start_;
  std::set<OrderState> visited_;
};

}  // namespace

Linearization test_zones(std::span<const RegisterAccess> accesses) {
  const auto zones = zones_of(accesses);
  if (!zones) return {.holds = Holds::kUnknown};
  for (const ValueZone& zone : std::span(*zones).subspan(1)) {
    const std::int64_t written = zone.write == kNoAccess ? kOpenEnd : accesses[zone.write].start;
    if (zone.first_end < written) return refuted_by({zone});
  }
  std::vector<ValueZone> forward;
  std::ranges::copy_if(*zones, std::back_inserter(forward), &ValueZone::is_forward);
  std::ranges::sort(forward, {}, &ValueZone::first_end);
  for (std::size_t i = 1; i < forward.size(); ++i) {
    if (forward[i].first_end < forward[i - 1].last_start) return refuted_by({forward[i - 1], forward[i]});
  }
  for (const ValueZone& zone : *zones) {
    if (zone.is_forward()) continue;
    const auto after = std::ranges::lower_bound(forward, zone.last_start, {}, &ValueZone::first_end);
    if (after != forward.begin() && zone.first_end < std::prev(after)->last_start)
      return refuted_by({*std::prev(after), zone});
  }
  const bool has_cas = std::ranges::count(accesses, OperationKind::kCas, &RegisterAccess::kind) > 0;
  return {has_cas ? Holds::kUnknown : Holds::kYes};
}

Linearization search_order(std::span<const RegisterAccess> accesses, std::size_t budget) {
  return OrderSearch(accesses).run(budget);
}

}  // namespace zq::history
