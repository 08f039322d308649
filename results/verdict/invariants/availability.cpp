#include "results/verdict/invariants/availability.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "results/records/rounded.h"
#include "results/verdict/invariants/members.h"

namespace zq::invariants {
namespace {

using namespace std::chrono_literals;

class Availability {
 public:
  Availability(Evaluation& run, const RecordedSystem& system) : run_(run), system_(system) {
    for (const Series& series : run.recorded.series) {
      if (label_of(series, "system") == system.name)
        by_node_[{series.signal, label_of(series, "node")}].push_back(&series);
    }
  }

  void check_outages(Nanos election) {
    const std::vector<Series> clients = client_results();
    Group serving;
    for (const Series& client : clients) serving.push_back(&client);
    if (serving.empty())
      serving =
          run_.first_known(system_, {signals::kSchedulerAccepts, signals::kMasterServes, signals::kCoordinatorServes});
    if (serving.empty() || !is_up(TallyLine(serving, false).at(run_.before_faults()))) return;
    // In some systems only the leader serves.
    const bool all_serve = !is_down(TallyLine(serving, false).at(run_.before_faults()));
    Stretches outage;
    std::map<std::string, Stretches> left_out;
    for (const Stretch& period : periods()) {
      Group due = serving;
      std::erase_if(due, [&](const Series* series) { return !has_quorum(label_of(*series, "node"), period); });
      if (due.empty()) continue;
      const TallyLine line(all_serve ? due : serving, false);
      const Stretches none =
          line.where_certain([](const Tally& now) { return is_down(now) && !is_up(now) && now.unknown == 0; }, period,
                             {}, run_.uncertainty());
      const auto unproven = [&](const TallyLine& tallied) {
        return period.until - period.from - total(tallied.where(is_up, period, {}));
      };
      run_.observed(Invariant::kNeedlessOutage, unproven(line) <= election);
      if (total(none) > election) outage.insert(outage.end(), none.begin(), none.end());
      const Stretches unserved = line.where(std::not_fn(is_up), period, {});
      for (const Series* series : all_serve ? due : Group()) {
        run_.observed(Invariant::kMemberNotServed, unproven(TallyLine({series}, false)) <= election);
        Stretches alone = where(*series, is_down, period);
        for (const Stretch& shared : unserved) alone = without(alone, shared);
        if (total(alone) > election) left_out.emplace(label_of(*series, "node"), alone);
      }
    }
    if (!outage.empty()) {
      run_.add_late(
          Invariant::kNeedlessOutage,
          fmt::format("The nodes of {} that reached a majority served no client{}; an election takes up to {}",
                      system_.name, run_.how_long(outage), rounded(election)),
          outage, system_);
    }
    for (const auto& [node, time] : left_out) {
      run_.add_late(
          Invariant::kMemberNotServed,
          fmt::format("{} reached a majority of {}, but served no client{}", node, system_.name, run_.how_long(time)),
          time, system_, node);
    }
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
                    fmt::format("{} nodes of {} {} at the end, {}, instead of {}", after, system_.name, verb,
                                run_.when(end), before),
                    {bad.back()}, system_);
      return;
    }
    check_catching_up(election, is_due);
  }

 private:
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

  // Returns a series for each writer, which is 0 between the starts of two failed writes in a row and 1 otherwise. The
  // last failure does not count, since the store may have recovered during its timeout.
  [[nodiscard]] std::vector<Series> client_results() const {
    std::vector<Series> all;
    const Operation* previous = nullptr;
    for (const Operation& operation : run_.recorded.operations) {
      if (operation.system != system_.name || operation.client != ClientKind::kWrites ||
          operation.kind != OperationKind::kWrite || !operation.end_mono_ns)
        continue;
      if (previous == nullptr || previous->node != operation.node) {
        all.push_back({.signal = {}, .labels = {{"node", operation.node}}, .stale_after = {}, .segments = {}});
      } else {
        const bool served = previous->outcome == OperationOutcome::kOk || operation.outcome == OperationOutcome::kOk;
        all.back().segments.push_back(
            {mono_from_ns(previous->start_mono_ns), mono_from_ns(operation.start_mono_ns), served ? 1 : 0});
      }
      // Writers stop when the cluster is steady. From then on, check_recovery() applies.
      all.back().stale_after =
          operation.outcome == OperationOutcome::kOk && mono_from_ns(operation.start_mono_ns) > last_heal()
              ? run_.whole.until - run_.whole.from
              : Nanos{};
      previous = &operation;
    }
    return all;
  }

  [[nodiscard]] MonoTime last_heal() const { return run_.faults.empty() ? run_.before_faults() : run_.faulty.until; }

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
