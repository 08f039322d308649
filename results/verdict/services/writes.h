// Decides whether a service has kept its writes. docs/steps.md has the rules.
#pragma once

#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "results/records/requests.h"

namespace zq {

enum class WriteFlaw {
  kLost,
  kDoubled,      // it took effect more than once
  kUnwanted,     // it took effect although it was refused
  kRepeated,     // see ServiceWrite::repeats
  kWrongData,    // see WriteOutcome
  kOutOfReach,   // it is from before a fault, and the survivors said that they do not have it
  kPartlyFound,  // see ServiceWrite
};
[[nodiscard]] inline std::string_view to_string(WriteFlaw flaw) { return enum_name(flaw); }

struct WrongWrite {
  WriteFlaw flaw{};
  std::string unique = {}, step = {};  // identify its ServiceWrite
};

struct WriteResult {
  std::uint64_t acknowledged = 0;
  std::uint64_t unread = 0;                // those that had to be read back, and were not
  std::vector<WrongWrite> wrong = {};      // in the order of the writes; one may have two flaws
  std::uint64_t lost_by_lost_clients = 0;  // the lost writes of clients that a fault had lost with their zone
  Nanos window_of_loss{};                  // from the start of the first lost write to the end of the last
  bool were_in_reach = false;    // a survivor of the first fault has found all earlier writes that it was given
  std::uint64_t unanswered = 0;  // the earlier writes whose reads only failed, although the service had recovered

  [[nodiscard]] std::size_t count(WriteFlaw flaw) const;
  // Only then may a report speak of writes that were not kept.
  [[nodiscard]] bool has_missing() const { return count(WriteFlaw::kLost) + count(WriteFlaw::kOutOfReach) > 0; }
};

// `writes` are ordered by time, and may include those of other services. `lost_clients` are their nodes.
// `has_served` says that the service met its objective in the first fault; one that was down has failed for that.
[[nodiscard]] WriteResult judge_writes(const PlannedService& service, std::span<const ServiceWrite> writes,
                                       const std::set<std::string>& lost_clients, bool has_served);

// Returns whether the writes fail the run: any wrong one does, except those lost within the allowed window.
[[nodiscard]] bool fails_by_writes(const PlannedService& service, const WriteResult& result);

// Returns "7 of 2,704 acknowledged writes were gone after the heal", and such a sentence for each further flaw, in the
// order of WriteFlaw.
[[nodiscard]] std::vector<std::string> describe_writes(const PlannedService& service, const WriteResult& result);

}  // namespace zq
