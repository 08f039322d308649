#include "results/verdict/invariants/availability.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <tuple>

#include "experiments/format/expression/polling_delay.h"
#include "results/records/rounded.h"
#include "results/verdict/invariants/members.h"
#include "results/verdict/invariants/store_clients.h"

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
  TrafficResult seen = {};  // by one client in the first period; no failure if the system's own signals showed it
  std::set<OperationKind> operations = {};  // see ViolationCause
};

class Availability {
 public:
  Availability(Evaluation& run, const RecordedSystem& system) : run_(run), system_(system) {
    for (const Series& series : run.recorded.series) {
      if (label_of(series, "system") == system.name)
        by_node_[{series.signal, label_of(series, "node")}].push_back(&series);
    }
  }

  void check_outages(Nanos election) {
    const StoreClients clients(run_, system_, election);
    const bool has_clients = !clients.by_kind().empty();
    if (has_clients) {
      check_clients(clients);
    } else {
      const Group serving =
          run_.first_known(system_, {signals::kSchedulerAccepts, signals::kMasterServes, signals::kCoordinatorServes});
      if (!is_up(TallyLine(serving, false).at(run_.before_faults()))) return;
      for (const Stretch& period : periods()) check_serving(serving, period, election);
    }
    for (const auto& [key, shortfall] : shortfalls_)
      report(shortfall, has_clients ? clients.recover_within() : election);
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
  // Judges a system without clients by its own signals.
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
    const bool must_end_served = ends_short_faults(period, election);
    const auto is_proven = [&](const TallyLine& tallied) {
      return period.length() - total(tallied.where(is_up, period, {})) <= election &&
             (!must_end_served || is_up(tallied.at(period.until - 1ms)));
    };
    run_.observed(Invariant::kNeedlessOutage, is_proven(line));
    if (total(none) > election) note({Invariant::kNeedlessOutage, "", none});
    const Stretches unserved = line.where(std::not_fn(is_up), period, {});
    for (const Series* series : all_serve ? due : Group()) {
      const std::string node = label_of(*series, "node");
      run_.observed(Invariant::kMemberNotServed, is_proven(TallyLine({series}, false)));
      Stretches alone = where(*series, is_down, period);
      for (const Stretch& shared : unserved) alone = without(alone, shared);
      if (total(alone) > election) note({Invariant::kMemberNotServed, node, alone});
    }
  }

  void check_clients(const StoreClients& clients) {
    Nanos owed{};
    std::size_t acknowledged = 0;
    bool was_cut_short = false;
    for (Stretch period : periods()) {
      if (ends_short_faults(period, clients.recover_within())) was_cut_short = fails_to_the_end(clients, period);
      period.until = std::min(period.until, clients.end());  // from then on, the invariant not-recovered applies
      if (period.length() <= clients.recover_within()) continue;
      const std::size_t served = check_period(clients, period);
      if (period.from >= run_.faulty.until) continue;
      owed += period.length() - clients.recover_within();
      acknowledged += served;
    }
    for (const Invariant code : {Invariant::kNeedlessOutage, Invariant::kMemberNotServed, Invariant::kSlowService})
      run_.observed(code, !was_cut_short && acknowledged >= clients.writes_needed(owed));
  }

  // Returns whether the faults end with this period, and never stayed the same for longer than the time to recover.
  // They cannot show whether a node that is still failing would have recovered.
  [[nodiscard]] bool ends_short_faults(Stretch period, Nanos recover_within) const {
    if (period.until != run_.faulty.until) return false;
    return std::ranges::none_of(
        periods(), [&](Stretch other) { return other.until <= period.until && other.length() > recover_within; });
  }

  // Returns whether the last write of the period failed on a node that has a quorum.
  [[nodiscard]] bool fails_to_the_end(const StoreClients& clients, Stretch period) const {
    return std::ranges::any_of(clients.by_kind().at(kSteadyWrites), [&](const auto& writer) {
      const auto& [node, traffic] = writer;
      return has_quorum(node, period) && clients.judge_availability(traffic, period).failing.until == period.until;
    });
  }

  // Judges each kind of operation on each node that has a quorum. Returns how many writes those acknowledged.
  std::size_t check_period(const StoreClients& clients, Stretch period) {
    std::size_t acknowledged = 0;
    std::set<std::string> unserved_writers, slow_writers;
    for (const auto& [kind, nodes] : clients.by_kind()) {
      std::vector<Shortfall> unserved, slow;
      std::size_t due = 0, held = 0;
      for (const auto& [node, traffic] : nodes) {
        if (!has_quorum(node, period)) continue;
        const TrafficResult served = clients.judge_availability(traffic, period);
        const TrafficResult quick = served.has_missed ? TrafficResult() : clients.judge_latency(traffic, period);
        ++due;
        if (served.has_held) ++held;
        if (served.has_missed) unserved.push_back({Invariant::kMemberNotServed, node, {served.failing}, served});
        // A slow link to the leader is the fault itself.
        const Stretches needless = unless_cut_from_leader(run_, system_, node, {quick.failing});
        if (quick.has_missed && total(needless) > clients.recover_within())
          slow.push_back({Invariant::kSlowService, node, needless, quick});
        if (kind != kSteadyWrites) continue;
        acknowledged += served.succeeded;
        run_.observed(Invariant::kSlowService, quick.has_held);
      }
      run_.observed(Invariant::kNeedlessOutage, due == 0 || held > 0);
      run_.observed(Invariant::kMemberNotServed, held == due);
      note_all(kind, std::move(unserved), due, unserved_writers);
      note_all(kind, std::move(slow), due, slow_writers);
    }
    return acknowledged;
  }

  // Notes the shortfalls of one kind, as one if all `due` nodes have it. What hit a node's writes too is no finding of
  // its own: they are the first kind, and `writers` collects those nodes.
  void note_all(TrafficKind kind, std::vector<Shortfall> found, std::size_t due, std::set<std::string>& writers) {
    std::erase_if(found, [&](const Shortfall& shortfall) { return writers.contains(shortfall.node); });
    for (Shortfall& shortfall : found) {
      if (kind == kSteadyWrites) {
        writers.insert(shortfall.node);
      } else {
        shortfall.operations.insert(kind.second);
      }
    }
    if (due > 0 && found.size() == due) {
      found.resize(1);
      found[0].node.clear();
      if (found[0].code == Invariant::kMemberNotServed) found[0].code = Invariant::kNeedlessOutage;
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

  void report(const Shortfall& shortfall, Nanos allowed) {
    using Symptom = ViolationCause::Symptom;
    const auto& [code, node, time, seen, operations] = shortfall;
    std::vector<std::string_view> names;
    std::ranges::transform(operations, std::back_inserter(names), [](OperationKind kind) { return to_string(kind); });
    if (names.empty()) names.emplace_back("write");
    std::string text = node.empty() ? fmt::format("The nodes of {} that reached a majority", system_.name)
                                    : fmt::format("{} reached a majority of {}, but", node, system_.name);
    Symptom symptom = Symptom::kNone;
    if (seen.failed == 0) {
      text += " served no client";
    } else if (code == Invariant::kSlowService) {
      symptom = Symptom::kSlow;
      text += fmt::format(" took {:.0f} ms per {}", 1000 * to_seconds(seen.failure_took), fmt::join(names, " or "));
    } else {
      symptom = seen.failure_took < kShortestHang ? Symptom::kErrors : Symptom::kHangs;
      text += fmt::format(" failed to {} ({} of one client's {} attempts)", fmt::join(names, " or "), seen.failed,
                          seen.failed + seen.succeeded);
    }
    text += fmt::format("{}; an election explains up to {}", run_.how_long(time), rounded(allowed));
    ViolationCause& cause = run_.add_late(code, text, time, system_, node).cause;
    cause.operations = operations;
    cause.symptom = symptom;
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
      // Another query may see the leader's exit a little later than the end of its lead.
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
    // A fault that the next phase repeats is no change.
    const auto continues = [](const FaultProof& first, const FaultProof& second) {
      return first.until_mono_ns == second.from_mono_ns && first.kind == second.kind && first.sides == second.sides &&
             first.requests.empty();
    };
    for (const FaultProof& fault : run_.faults) {
      if (std::ranges::none_of(run_.faults, [&](const FaultProof& other) { return continues(other, fault); }))
        edges.insert(in_force(fault).from);
      if (std::ranges::none_of(run_.faults, [&](const FaultProof& other) { return continues(fault, other); }))
        edges.insert({in_force(fault).until, run_.lingering(fault, system_).until});
    }
    for (const Series* up : run_.first_known(system_, {signals::kProcessUp})) {
      for (const Stretch& down : where(*up, is_down, {run_.before_faults(), run_.whole.until})) {
        // Nor is the late news of a kill.
        if (cause_at(run_, system_, label_of(*up, "node"), down.from).side != ViolationCause::Side::kNodeFault)
          edges.insert(down.from);
        edges.insert(down.until);
      }
    }
    Stretches all;
    for (auto edge = edges.begin(); *edge < run_.whole.until; ++edge) all.push_back({*edge, *std::next(edge)});
    return all;
  }

  Evaluation& run_;
  const RecordedSystem& system_;
  // By invariant, node and cause, and by whether they hit all operations.
  std::map<std::tuple<Invariant, std::string, std::vector<std::string>, bool>, Shortfall> shortfalls_;
  std::map<std::pair<std::string_view, std::string>, Group> by_node_;  // signal, node
};

}  // namespace

void check_availability(Evaluation& run, const RecordedSystem& system) {
  Availability availability(run, system);
  const auto election = run.bound(system, "election_max");
  if (system.voters.empty()) return;
  // A control run needs no election, and a standalone server has no bound for one.
  if (election || run.faults.empty()) availability.check_outages(election.value_or(from_seconds(kQueryDelay)));
  if (!election) return;
  availability.check_elections(*election);
  if (!run.recorded.run.goes_on()) availability.check_recovery(*election);
}

}  // namespace zq::invariants
