#include "controller/run/signals/voter_reader.h"

#include <algorithm>
#include <array>
#include <span>

#include "controller/systems/member_roles.h"

namespace zq {
namespace {

// Listing thousands of members takes several milliseconds.
constexpr Nanos kMemberListInterval = std::chrono::seconds(2);
constexpr double kMostReportedVoters = 1000;  // bounds the memory that a wrong member.voters takes

// Each is in the order of preference. master.up comes last, because it is also 0 after a single slow answer.
constexpr std::array kVoterRuns{signals::kProcessUp, signals::kMasterUp};
constexpr std::array kVoterVotes{signals::kCoordinatorUp};
constexpr std::array kVoterServes{signals::kCoordinatorServes, signals::kMasterServes};
constexpr std::array kVoterLeads{signals::kCoordinatorLeads, signals::kMasterLeads};

// Returns when the series last ceased to be 1, or nothing if it never was.
std::optional<MonoTime> ceased_at(const Series* series) {
  if (series == nullptr) return std::nullopt;
  MonoTime next = MonoTime::max();
  for (auto segment = series->segments.rbegin(); segment != series->segments.rend(); ++segment) {
    if (segment->value == 1) return std::min(next, segment->last + series->stale_after);
    next = segment->from;
  }
  return std::nullopt;
}

// The signals of one system at one instant.
struct VoterSignals {
  const std::vector<Series>& all;
  const std::map<std::string, std::map<std::string, std::size_t>>& positions;  // by signal, and node or pod
  MonoTime now;

  [[nodiscard]] bool has(std::span<const char* const> names) const {
    return std::ranges::any_of(names, [this](const char* name) { return positions.contains(name); });
  }

  [[nodiscard]] const Series* find(std::span<const char* const> names, const std::string& node) const {
    for (const char* const name : names) {
      if (positions.contains(name) && positions.at(name).contains(node)) return &all[positions.at(name).at(node)];
    }
    return nullptr;
  }

  [[nodiscard]] std::optional<double> value(const Series* series) const {
    return series == nullptr ? std::nullopt : series->at(now);
  }

  void read_state(const std::string& node, Voter& voter) const {
    // Without any such signal, all that can be known is that the node's agent answers.
    if (!has(kVoterRuns) && !has(kVoterServes)) return;
    const Series* const runs = find(kVoterRuns, node);
    const Series* const serves = has(kVoterServes) ? find(kVoterServes, node) : runs;
    if (value(runs) == 0) {
      voter.state = Voter::State::kExited;
      voter.since = ceased_at(runs);
    } else if (const Series* const votes = find(kVoterVotes, node); votes != nullptr && value(votes) != 1) {
      voter.state = value(votes) ? Voter::State::kExited : Voter::State::kSilent;
      voter.since = ceased_at(votes);
    } else if (value(serves) == 1) {
      voter.state = Voter::State::kUp;
    } else if (value(runs) == 1 || value(find(kVoterLeads, node))) {
      voter.state = Voter::State::kNotServing;
      voter.since = ceased_at(serves);
    } else {
      voter.state = Voter::State::kSilent;
      voter.since = std::max(ceased_at(runs), ceased_at(serves));
    }
  }

  [[nodiscard]] std::size_t reported_voters() const {
    if (!positions.contains(signals::kMemberVoters)) return 0;
    double most = 0;
    for (const auto& [node, position] : positions.at(signals::kMemberVoters))
      most = std::max(most, all[position].at(now).value_or(0));
    return static_cast<std::size_t>(std::min(most, kMostReportedVoters));
  }
};

}  // namespace

void VoterReader::read_members() {
  for (const SystemSpec& system : cluster_.systems) {
    if (system.traits.voters == Voters::kNone) continue;
    listed_[system.name] = voters_among(cluster_, system, hub_.members().of(system.name, waits_));
  }
}

void VoterReader::index_new_series(const std::vector<Series>& series) {
  for (; indexed_ < series.size(); ++indexed_) {
    const Labels& labels = series[indexed_].labels;
    if (labels.contains("system") && labels.contains("node") && !labels.contains("seen_by"))
      positions_[labels.at("system")][series[indexed_].signal][labels.at(labels.contains("pod") ? "pod" : "node")] =
          indexed_;
  }
}

SystemVoters VoterReader::read(MonoTime now) {
  if (waits_ || now >= members_due_) {
    read_members();
    members_due_ = now + kMemberListInterval;
  }
  const std::vector<Series>& series = hub_.series().recent();
  index_new_series(series);
  SystemVoters all = listed_;
  for (auto& [system, voters] : all) {
    const VoterSignals seen{series, positions_[system], now};
    for (Voter& voter : voters) {
      if (voter.node && voter.state != Voter::State::kUnobserved)
        seen.read_state(voter.pod.empty() ? cluster_.nodes[*voter.node].name : voter.pod, voter);
    }
    voters.resize(std::max(voters.size(), seen.reported_voters()),
                  Voter{.name = "a further voter", .state = Voter::State::kUnobserved});
  }
  return all;
}

}  // namespace zq
