#include "controller/explore/search.h"

#include <cmath>

#include "agent/base/list.h"
#include "agent/base/text.h"
#include "controller/explore/findings.h"
#include "controller/explore/space.h"

namespace zq::explore {
namespace {

constexpr std::size_t kMostUnusable = 2;  // of one key, beyond its usable runs
constexpr std::size_t kMostTriggers = 3;  // trials with which a finding is tried to be confirmed
constexpr std::size_t kRateRuns = 10;

// Laplace's estimate, which is never 0 or 1.
double estimate(const Rate& rate) { return static_cast<double>(rate.shown + 1) / static_cast<double>(rate.usable + 2); }

// Returns how many runs show a finding of this rate with a probability of 95 %.
std::size_t runs_to_see(const Rate& rate) {
  return static_cast<std::size_t>(std::ceil(std::log(0.05) / std::log(1 - estimate(rate))));
}

class Search {
 public:
  Search(Subject subject, const SearchOptions& options, Lab& lab)
      : subject_(std::move(subject)), options_(options), lab_(lab), end_(lab.now() + options.time) {}

  Status run() {
    ZQ_RETURN_IF_ERROR(options_.only.empty() ? run_in_order() : run_chosen());
    return follow_up_all();
  }

 private:
  struct Task {
    Purpose purpose;
    Trial trial;
    const Discovery* finding = nullptr;

    [[nodiscard]] TrialKey key() const { return {purpose, name_of(trial), finding == nullptr ? "" : finding->symptom}; }
  };

  [[nodiscard]] Rate rate(const Task& task) const { return rate_of(lab_.records(), task.key()); }
  [[nodiscard]] bool fits(const Trial& trial, MonoTime deadline) const {
    return lab_.now() < deadline && lab_.now() + length_of(subject_, trial) < end_;
  }

  Status run_chosen() {
    for (std::size_t i = options_.shard; !is_done_; i += options_.shards) {
      const Trial& trial = options_.only[i % options_.only.size()];
      if (!fits(trial, end_)) break;
      ZQ_RETURN_IF_ERROR(run_once({trial.empty() ? Purpose::kControl : Purpose::kSearch, trial}));
      ZQ_RETURN_IF_ERROR(follow_up_if_due());
    }
    return {};
  }

  Status run_in_order() {
    ZQ_RETURN_IF_ERROR(repeat({Purpose::kControl, {}}, end_, [](const Rate& now) { return now.usable == 0; }));
    take_ports(subject_, lab_.records());
    ZQ_RETURN_IF_ERROR(follow_up_if_due());
    for (const Trial& trial : search_order(subject_, options_.seed)) {
      if (is_done_) break;
      // By name, because shards that have seen different ports have different orders.
      if (short_hash(name_of(trial)) % options_.shards != options_.shard) continue;
      if (is_tried(trial) || !may_run(trial)) continue;
      ZQ_RETURN_IF_ERROR(repeat({Purpose::kSearch, trial}, end_, [&](const Rate&) { return !is_tried(trial); }));
      ZQ_RETURN_IF_ERROR(follow_up_if_due());
    }
    return {};
  }

  [[nodiscard]] bool may_run(const Trial& trial) const {
    return fits(trial, end_) && check_allowed(subject_, lab_, trial).has_value();
  }

  [[nodiscard]] bool is_tried(const Trial& trial) const {
    return std::ranges::any_of(lab_.records(), [name = name_of(trial)](const TrialRecord& record) {
      return record.key.purpose == Purpose::kSearch && record.key.trial == name &&
             (record.unusable.empty() || record.was_idle);
    });
  }

  Status follow_up_if_due() {
    return options_.until || lab_.now() >= end_ - options_.time / 3 ? follow_up_all() : Status();
  }

  Status run_once(const Task& task) {
    const Invariant expected = task.finding == nullptr ? Invariant::kNotRecovered : task.finding->violation.code;
    // Haste may be why the previous trial was unusable.
    const bool brisk =
        !needs_measuring(task.trial) && (lab_.records().empty() || lab_.records().back().unusable.empty());
    return lab_.run(task.key(), trial_file(subject_, task.trial, expected, task.purpose != Purpose::kControl), brisk);
  }

  // Runs the task while its rate so far `needs_more` runs.
  Status repeat(const Task& task, MonoTime deadline, const std::function<bool(const Rate&)>& needs_more) {
    for (Rate now = rate(task);
         needs_more(now) && now.unusable < kMostUnusable + now.usable && fits(task.trial, deadline); now = rate(task))
      ZQ_RETURN_IF_ERROR(run_once(task));
    return {};
  }

  // Confirms all findings before it shrinks any. Each gets an equal share of the remaining time for the latter.
  Status follow_up_all() {
    if (is_done_) return {};
    for (const Discovery& finding : open_findings()) {
      if (finding.certainty == Certainty::kUnconfirmed) ZQ_RETURN_IF_ERROR(confirm(finding));
    }
    std::vector<Discovery> open = open_findings();
    std::erase_if(open, [](const Discovery& discovery) { return discovery.certainty > Certainty::kConfirmed; });
    auto left = std::ssize(open);
    for (const Discovery& finding : open) {
      ZQ_RETURN_IF_ERROR(shrink(finding, lab_.now() + (end_ - lab_.now()) / left--));
      shrunk_.emplace(finding.symptom, finding.faults);
      is_done_ = options_.until.has_value();
    }
    return {};
  }

  [[nodiscard]] std::vector<Discovery> open_findings() const {
    std::vector<Discovery> all = findings_of(lab_.records());
    std::erase_if(all, [this](const Discovery& discovery) {
      const Invariant code = discovery.violation.code;
      const bool has_family = options_.until_family.empty() || discovery.faults.contains(options_.until_family);
      // The time for a known weakness is better spent on further trials, unless the user asks for it.
      const bool is_wanted = options_.until ? *options_.until == code && has_family : !discovery.is_known();
      return !is_wanted || discovery.seen_in.empty() || shrunk_.contains({discovery.symptom, discovery.faults}) ||
             (!options_.may_damage && type_of(code).of != InvariantClass::kOutage);
    });
    return all;
  }

  // The limits of a resumed search may be narrower than those under which a trial was recorded.
  [[nodiscard]] std::optional<Trial> allowed_trial(const std::string& name) const {
    const auto trial = parse_trial(subject_, name);
    return trial && check_allowed(subject_, lab_, *trial) ? std::optional(*trial) : std::nullopt;
  }

  Status confirm(const Discovery& finding) {
    for (const std::string& name : std::span(finding.seen_in).first(std::min(finding.seen_in.size(), kMostTriggers))) {
      for (const auto trial = allowed_trial(name); trial && fits(*trial, end_);) {
        const Confirmation so_far = confirmation_of(lab_.records(), name, finding.symptom);
        if (so_far.has_succeeded()) return {};
        if (so_far.has_failed()) break;
        const bool needs_control = so_far.control.usable < so_far.faulty.usable && so_far.faulty.shown > 0;
        ZQ_RETURN_IF_ERROR(run_once({needs_control ? Purpose::kControl : Purpose::kConfirm, *trial, &finding}));
      }
    }
    return {};
  }

  Status shrink(const Discovery& finding, MonoTime deadline) {
    const auto first = allowed_trial(finding.reproducer);
    if (!first || rate({Purpose::kRate, *first, &finding}).usable >= kRateRuns) return {};
    const MonoTime halfway = lab_.now() + (deadline - lab_.now()) / 2;
    std::vector<Trial> path{*first};
    for (std::size_t done = 0; done < path.size(); ++done) {
      for (const Trial& smaller : smaller_than(subject_, path.back())) {
        if (!check_allowed(subject_, lab_, smaller)) continue;
        const Task task{Purpose::kShrink, smaller, &finding};
        ZQ_RETURN_IF_ERROR(repeat(
            task, halfway, [&](const Rate& now) { return now.shown == 0 && now.usable < runs_to_see(finding.rate); }));
        if (rate(task).shown == 0) continue;
        path.push_back(smaller);
        break;
      }
    }
    // A smaller trial may have shown the finding by luck. Go back until the rate has not fallen by half.
    for (; !path.empty(); path.pop_back()) {
      const Task task{Purpose::kRate, path.back(), &finding};
      ZQ_RETURN_IF_ERROR(repeat(task, deadline, [](const Rate& now) { return now.usable < kRateRuns; }));
      if (2 * estimate(rate(task)) > estimate(finding.rate)) break;
    }
    return {};
  }

  Subject subject_;
  const SearchOptions& options_;
  Lab& lab_;
  const MonoTime end_;
  std::set<std::pair<std::string, FaultFamilies>> shrunk_;
  bool is_done_ = false;
};

}  // namespace

Status check_allowed(const Subject& subject, const Lab& lab, const Trial& trial) {
  for (const Step& step : trial) {
    if (!subject.allowed_kinds.empty() && !contains(subject.allowed_kinds, step.kind))
      return fail(ErrorCode::kRefused, "--fault does not allow '{}'", step.kind);
  }
  return lab.check(trial_file(subject, trial, Invariant::kNotRecovered));
}

Status search(const Subject& subject, const SearchOptions& options, Lab& lab) {
  for (const Trial& trial : options.only) {
    ZQ_RETURN_IF_ERROR(parse_trial(subject, name_of(trial)));  // the survey may have found fewer voters, or no disks
    if (const Status allowed = check_allowed(subject, lab, trial); !allowed)
      return fail(ErrorCode::kInput, "cannot run the trial '{}': {}", name_of(trial), allowed.error().message);
  }
  return Search(subject, options, lab).run();
}

}  // namespace zq::explore
