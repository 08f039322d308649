// The requests that count in one stage of one service, sorted by client.
#pragma once

#include "results/verdict/services/request_counts.h"

namespace zq {

// An interval belongs to the slot in which it begins, so no slot has a request from before the stage.
class StageRequests {
 public:
  // The arguments must outlive the object.
  StageRequests(const PlannedService& service, const ServiceStage& stage, std::span<const RequestInterval> requests);

  [[nodiscard]] const std::vector<ClientGroup>& groups() const { return groups_; }  // in the order of counts()
  [[nodiscard]] RequestCounts counts() const;
  // Returns a result with only the stage and its totals.
  [[nodiscard]] const StageResult& totals() const { return totals_; }
  // Returns the end of the slots to judge. Later requests may have been under way when the stage ended, and so have
  // been saved by the heal or hit by the next fault.
  [[nodiscard]] std::size_t judged_until() const;
  // Returns a percentile of the successes' latencies, if there is a success.
  [[nodiscard]] std::optional<Nanos> latency(SlotRange range, double share) const;
  // Returns the clients with gaps or too many unknown requests.
  [[nodiscard]] std::set<std::string> unobserved() const;
  // Returns the most requests that the clients schedule in a time.
  [[nodiscard]] double most_requests_in(Nanos duration) const;

 private:
  // One client's requests on one kind of connection.
  struct Stream {
    std::string_view node;
    bool kept = false;
    double rate = 0;
    std::size_t group = 0;
    std::vector<const RequestInterval*> intervals = {};
  };

  void add_stream(const PlannedClient& client, bool kept);
  void add(const RequestInterval& interval);
  [[nodiscard]] std::size_t slot_of(const RequestInterval& interval) const;
  [[nodiscard]] bool is_observed(const Stream& stream) const;

  const Objective& objective_;
  const ServiceStage& stage_;
  std::size_t slots_;
  std::vector<ClientGroup> groups_;
  std::vector<Stream> streams_;
  StageResult totals_;
};

}  // namespace zq
