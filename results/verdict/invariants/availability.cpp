#include "results/verdict/invariants/availability.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <tuple>

#include "results/records/rounded.h"
#include "results/verdict/invariants/members.h"
#include "results/verdict/invariants/traffic.h"

namespace zq::invariants {
namespace {

using namespace std::chrono_literals;

// A failure that takes this long is a timeout and not a refusal.
constexpr Nanos kShortestHang = 500ms;

// A time in which clients that should have been served were not, or only slowly.
struct Shortfall {
  Invariant code{};
  std::string node;  // empty for all nodes with a majority
  Stretches time;
  const Traffic* example = nullptr;         // null if the system's own signals showed it
  std::set<OperationKind> operations = {};  // see ViolationCause
};

class Availability {
 public:
  Availability(Evaluation& run, const RecordedSystem& system)
      : run_(run), system_(system), traffic_(traffic_of(run, system)) {
    for (const Series& series : run.recorded.series) {
      if (label_of(series, "system") == system.name)
        by_node_[{series.signal, label_of(series, "node")}].push_back(&series);
    }
  }

  void check_outages(Nanos election) {
    Group serving;
    for (const auto& [node, writes] : traffic_[kSteadyWrites]) serving.push_back(&writes.served);
    if (serving.empty())
      serving =
          run_.first_known(system_, {signals::kSchedulerAccepts, signals::kMasterServes, signals::kCoordinatorServes});
    if (serving.empty() || !is_up(TallyLine(serving, false).at(run_.before_faults()))) return;
    for (const Stretch& period : periods()) {
      check_serving(serving, period, election);
      for (const auto& [kind, nodes] : traffic_) {
        if (kind != kSteadyWrites) check_traffic(kind, &Traffic::served, period, election);
        check_traffic(kind, &Traffic::quick, period, election);
      }
    }
    for (const auto& [key, shortfall] : shortfalls_) report(shortfall, election);
  }

  void check_elections(Nanos election) {
    const Group leaders = leadership_of(run_, system_);
    if (leaders.empty()) return;
    const TallyLine any(leaders, false);
    run_.observed(Invariant::kNeedlessElection,
                  is_up(any.at(run_.before_faults())) && is_up(any.at(run_.whole.until - 1ms)));
    for (const Series* series : leaders) {
      const std::string node = label_of(*series, "node");
      for (const Stretch& led : where(*series, is_up, run_.whole)) {
        const std::optional<MonoTime> at = needless_end(*series, led, election);
        if (!at) continue;
        const std::string text = fmt::format("{} held an election {}, although its leader {} had kept its majority",
                                             system_.name, run_.when(*at), node);
        ViolationCause cause = cause_at(run_, system_, node, *at);
        cause.role = ViolationCause::Role::kLeader;  // its successor may have been seen already
        // Only a leader that once lacked its majority may just have been slower to notice that than its bound says.
        if (has_quorum(node, {run_.before_faults(), *at})) {
          run_.add(Invariant::kNeedlessElection, text, {{*at, *at}}, system_).cause = cause;
        } else {
          run_.add_late(Invariant::kNeedlessElection, text, {{*at, *at}}, system_).cause = cause;
        }
        return;
      }
    }
  }

  void check_recovery(Nanos election) {
    const MonoTime end = run_.whole.until - 1ms;
    const bool is_due =
        std::ranges::all_of(run_.faults, [&](const auto& fault) { return run_.lingering(fault, system_).until < end; });
    for (const auto& [group, verb] :
         {std::pair{run_.first_known(system_, {signals::kCoordinatorServes, signals::kMasterServes}), "served clients"},
          {leadership_of(run_, system_), "led"}}) {
      const TallyLine line(group, false);
      const int before = line.at(run_.before_faults()).positive, after = line.at(end).positive;
      if (before == 0) continue;
      const bool must_equal = signals::is_leadership(group.front()->signal);
      const auto differs = [&](const Tally& now) {
        return now.positive + now.unknown < before || (must_equal && now.positive > before);
      };
      run_.observed(Invariant::kNotRecovered, after >= before && !differs(line.at(end)));
      const Stretches bad = line.where_certain(differs, run_.whole, election, run_.uncertainty());
      if (!is_due || bad.empty() || bad.back().until < end) continue;
      run_.add_late(Invariant::kNotRecovered,
                    fmt::format("{} of the nodes of {} {} at the end, {}, instead of {}", after, system_.name, verb,
                                run_.when(end), before),
                    {bad.back()}, system_);
      return;
    }
    check_catching_up(election, is_due);
  }

 private:
  void check_serving(const Group& serving, Stretch period, Nanos election) {
    // In some systems only the leader serves.
    const bool all_serve = !is_down(TallyLine(serving, false).at(run_.before_faults()));
    Group due = serving;
    std::erase_if(due, [&](const Series* series) { return !has_quorum(label_of(*series, "node"), period); });
    if (due.empty()) return;
    const TallyLine line(all_serve ? due : serving, false);
    const Stretches none =
        line.where_certain([](const Tally& now) { return is_down(now) && !is_up(now) && now.unknown == 0; }, period, {},
                           run_.uncertainty());
    const auto unproven = [&](const TallyLine& tallied) {
      return period.length() - total(tallied.where(is_up, period, {}));
    };
    run_.observed(Invariant::kNeedlessOutage, unproven(line) <= election);
    if (total(none) > election) note({Invariant::kNeedlessOutage, "", none, writes_on(label_of(*due.front(), "node"))});
    const Stretches unserved = line.where(std::not_fn(is_up), period, {});
    for (const Series* series : all_serve ? due : Group()) {
      const std::string node = label_of(*series, "node");
      run_.observed(Invariant::kMemberNotServed, unproven(TallyLine({series}, false)) <= election);
      Stretches alone = where(*series, is_down, period);
      for (const Stretch& shared : unserved) alone = without(alone, shared);
      if (total(alone) > election) note({Invariant::kMemberNotServed, node, alone, writes_on(node)});
    }
  }

  // Checks the availability or the latency of one kind of operation on each node that has a quorum.
  void check_traffic(TrafficKind kind, Series Traffic::* quality, Stretch period, Nanos election) {
    const bool is_latency = quality == &Traffic::quick;
    std::vector<Shortfall> found;
    std::size_t due = 0;
    for (const auto& [node, traffic] : traffic_.at(kind)) {
      const Traffic* const writes = writes_on(node);
      if (writes == nullptr || traffic.served.at(run_.before_faults()) == 0.0 || !has_quorum(node, period)) continue;
      ++due;
      Stretches bad = where(traffic.*quality, is_down, period);
      // A slow link to the leader is the fault itself.
      if (is_latency) bad = unless_cut_from_leader(run_, system_, node, bad);
      Shortfall shortfall{is_latency ? Invariant::kSlowService : Invariant::kMemberNotServed, node, bad, &traffic};
      if (kind == kSteadyWrites) {
        const Nanos unproven = period.length() - total(where(traffic.quick, is_up, period));
        run_.observed(Invariant::kSlowService, traffic.usual.has_value() && unproven <= election);
      } else {
        shortfall.operations.insert(kind.second);
        for (const Stretch& shared : TallyLine({&(writes->*quality)}, false).where(std::not_fn(is_up), period, {}))
          bad = without(bad, shared);
      }
      if (total(shortfall.time) <= election) continue;
      run_.observed(shortfall.code, false);
      // What mostly hit the writes too is not a finding of its own.
      if (total(bad) > election / 2) found.push_back(std::move(shortfall));
    }
    if (due > 0 && found.size() == due) {
      found.resize(1);
      found[0].node.clear();
      if (!is_latency) found[0].code = Invariant::kNeedlessOutage;
    }
    for (const Shortfall& shortfall : found) note(shortfall);
  }

  // Joins the shortfall with any that has the same cause.
  void note(const Shortfall& more) {
    const ViolationCause cause = cause_at(run_, system_, more.node, more.time.front().from);
    Shortfall& all =
        shortfalls_.try_emplace(std::tuple(more.code, more.node, cause.words(), more.operations.empty()), more)
            .first->second;
    all.operations.insert(more.operations.begin(), more.operations.end());
    if (more.time.front().from >= all.time.back().until)
      all.time.insert(all.time.end(), more.time.begin(), more.time.end());
  }

  void report(const Shortfall& shortfall, Nanos election) {
    using Symptom = ViolationCause::Symptom;
    const auto& [code, node, time, example, operations] = shortfall;
    std::vector<std::string_view> names;
    std::ranges::transform(operations, std::back_inserter(names), [](OperationKind kind) { return to_string(kind); });
    if (names.empty()) names.emplace_back(example == nullptr ? "client" : "write");
    std::string text = node.empty() ? fmt::format("The nodes of {} that reached a majority", system_.name)
                                    : fmt::format("{} reached a majority of {}, but", node, system_.name);
    Symptom symptom = Symptom::kNone;
    if (example != nullptr) symptom = example->median_in(time) < kShortestHang ? Symptom::kErrors : Symptom::kHangs;
    if (example != nullptr && code == Invariant::kSlowService) {
      symptom = Symptom::kSlow;
      text += fmt::format(" took {:.0f} ms instead of {:.0f} ms per {}", 1000 * to_seconds(example->median_in(time)),
                          1000 * to_seconds(example->usual.value_or(Nanos{})),
                          to_string(example->operations.front()->kind));
    } else {
      text += fmt::format(" served no {}", fmt::join(names, " or "));
    }
    text += run_.how_long(time);
    if (node.empty()) text += "; an election takes up to " + rounded(election);
    ViolationCause& cause = run_.add_late(code, text, time, system_, node).cause;
    cause.operations = operations;
    cause.symptom = symptom;
  }

  [[nodiscard]] const Traffic* writes_on(const std::string& node) const {
    const TrafficByNode& writers = traffic_.at(kSteadyWrites);
    return writers.contains(node) ? &writers.at(node) : nullptr;
  }

  // A node whose write.lost is known has read its writes from the quorum, so it can only be waiting for its member.
  void check_catching_up(Nanos election, bool is_due) {
    const Stretch last{run_.whole.until - election, run_.whole.until - 1ms};
    for (const Series* series : run_.first_known(system_, {signals::kWriteReadBack})) {
      const std::string node = label_of(*series, "node");
      const Series* const lost = beside(*series, signals::kWriteLost);
      if (lost == nullptr || !lost->at(last.from) || series->at(last.until) != 0.0) continue;
      run_.observed(Invariant::kNotRecovered, false);
      if (!is_due) continue;
      run_.add_late(Invariant::kNotRecovered,
                    fmt::format("{} had not caught up with the writes to {} at the end", node, system_.name), {last},
                    system_, node);
    }
  }

  [[nodiscard]] Group on_node(const char* signal, const std::string& node) const {
    const auto found = by_node_.find({signal, node});
    return found == by_node_.end() ? Group() : found->second;
  }

  // Returns another signal of the same server, or null.
  [[nodiscard]] const Series* beside(const Series& series, const char* signal) const {
    for (const Series* other : on_node(signal, label_of(series, "node"))) {
      if (label_of(*other, "pod") == label_of(series, "pod")) return other;
    }
    return nullptr;
  }

  [[nodiscard]] bool has_quorum(const std::string& node, Stretch time) const {
    const auto reaches = [&](const std::string& voter) {
      for (const Series* up : on_node(signals::kProcessUp, voter)) {
        if (!where(*up, is_down, time).empty()) return false;
        if (where(*up, is_up, {run_.before_faults(), time.until}).empty()) return false;  // it hangs
      }
      return std::ranges::none_of(run_.faults, [&](const FaultProof& fault) {
        return run_.lingering(fault, system_).from < time.until && time.from < run_.lingering(fault, system_).until &&
               separates(fault, node, voter);
      });
    };
    const auto reached = static_cast<std::size_t>(std::ranges::count_if(system_.voters, reaches));
    return 2 * reached > system_.voters.size() + system_.unobserved_voters;
  }

  // Returns when a leader that had kept its majority was first seen to have lost its lead or its term.
  std::optional<MonoTime> needless_end(const Series& leads, Stretch led, Nanos election) {
    const std::string node = label_of(leads, "node");
    // Some servers do not answer during an election, so its result shows only after a time without data.
    const auto next = std::ranges::find_if(
        leads.segments, [&](const Segment& segment) { return segment.from >= led.until && segment.value; });
    const MonoTime known = std::min(run_.whole.until, next == leads.segments.end() ? MonoTime::max() : next->from);
    const Series* const up = beside(leads, signals::kProcessUp);
    const auto kept_majority = [&](MonoTime at) {
      // Another probe may see the leader's exit a little later than the end of its lead.
      if (up != nullptr && !where(*up, is_down, {std::min(at, led.until), at + up->stale_after}).empty()) return false;
      return has_quorum(node, {std::min(at, led.until) - election, at});
    };
    const Series* terms = beside(leads, signals::kCoordinatorTerm);
    if (known > led.until && kept_majority(known)) {
      run_.observed(Invariant::kNeedlessElection,
                    terms != nullptr && terms->at(known) && terms->at(known) == terms->at(led.until - 1ms));
    }
    std::vector<MonoTime> ends = terms == nullptr ? std::vector<MonoTime>() : rises(*terms);
    if (leads.at(known) == 0.0) ends.push_back(known);
    // A leader that has only just been elected may still lose to a rival.
    const MonoTime settled = led.from <= run_.before_faults() ? led.from : led.from + election;
    for (const MonoTime at : ends) {
      if (std::min(at, led.until) > settled && at <= known && kept_majority(at)) return at;
    }
    return std::nullopt;
  }

  // Divides the run wherever a fault or a server's downtime begins or ends, because each may justify one election.
  [[nodiscard]] Stretches periods() const {
    std::set<MonoTime> edges{run_.before_faults(), run_.whole.until};
    for (const FaultProof& fault : run_.faults)
      edges.insert({in_force(fault).from, in_force(fault).until, run_.lingering(fault, system_).until});
    for (const Series* up : run_.first_known(system_, {signals::kProcessUp})) {
      for (const Stretch& down : where(*up, is_down, {run_.before_faults(), run_.whole.until}))
        edges.insert({down.from, down.until});
    }
    Stretches all;
    for (auto edge = edges.begin(); *edge < run_.whole.until; ++edge) all.push_back({*edge, *std::next(edge)});
    return all;
  }

  Evaluation& run_;
  const RecordedSystem& system_;
  std::map<TrafficKind, TrafficByNode> traffic_;
  // By invariant, node and cause, and by whether they hit all operations.
  std::map<std::tuple<Invariant, std::string, std::vector<std::string>, bool>, Shortfall> shortfalls_;
  std::map<std::pair<std::string_view, std::string>, Group> by_node_;  // signal, node
};

}  // namespace

void check_availability(Evaluation& run, const RecordedSystem& system) {
  Availability availability(run, system);
  const auto election = run.bound(system, "election_max");
  if (!election || system.voters.empty()) return;
  availability.check_outages(*election);
  availability.check_elections(*election);
  if (!run.recorded.run.goes_on()) availability.check_recovery(*election);
}

}  // namespace zq::invariants
