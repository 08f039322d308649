// The requests that count in one stage of one service, sorted by client.
#pragma once

#include <list>

#include "results/verdict/services/request_counts.h"

namespace zq {

// What to make of the requests that a client could not send or time, or did not report.
enum class UnknownRequests { kLeftOut, kFailed };

// The same requests in three ways.
struct GroupedRequests {
  RequestCount total;
  std::vector<RequestCount> groups;    // in the order of StageRequests::groups()
  std::vector<RequestCount> sessions;  // of all clients, without unknown requests
};

// An interval belongs to the slot in which it begins, so no slot has a request from before the stage.
class StageRequests {
 public:
  // The arguments must outlive the object.
  StageRequests(const PlannedService& service, const ServiceStage& stage, std::span<const RequestInterval> requests);
  StageRequests(const StageRequests&) = delete;

  [[nodiscard]] const std::vector<ClientGroup>& groups() const { return groups_; }
  // Returns a result with only the stage and its totals.
  [[nodiscard]] const StageResult& totals() const { return totals_; }
  // Returns the end of the slots to judge. Later requests may have been under way when the stage ended, and so have
  // been saved by the heal or hit by the next fault.
  [[nodiscard]] std::size_t end() const { return end_; }

  [[nodiscard]] std::vector<RequestCount> by_slot(UnknownRequests unknown) const;
  // These cover the slots from `from` to end().
  [[nodiscard]] GroupedRequests since(std::size_t from, UnknownRequests unknown) const;
  [[nodiscard]] std::set<std::string> clients_with_unknown(std::size_t from) const;
  // Returns a percentile of the successes' latencies, if there is a success.
  [[nodiscard]] std::optional<Nanos> latency(std::size_t from, double share) const;

 private:
  // One client's requests on one kind of connection.
  struct Stream {
    std::string_view node;
    bool kept = false;
    double rate = 0;
    std::size_t group = 0, first_session = 0, sessions = 0;
    std::vector<const RequestInterval*> intervals = {};
  };

  void add_stream(const PlannedClient& client, bool kept);
  void add(const RequestInterval& interval);
  void fill_gaps(Stream& stream, double rate);
  // Calls `visit` with the stream, the slot and each interval from `from` to end().
  void for_each_since(std::size_t from, const auto& visit) const;

  const Objective& objective_;
  const ServiceStage& stage_;
  std::size_t end_;
  std::vector<ClientGroup> groups_;
  std::vector<Stream> streams_;
  std::list<RequestInterval> unreported_;
  StageResult totals_;
};

}  // namespace zq
