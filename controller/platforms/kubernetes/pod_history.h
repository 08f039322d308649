// Turns Kubernetes' objects from before and after the faults of a run into records. It does no I/O.
#pragma once

#include <map>
#include <nlohmann/json.hpp>

#include "agent/api/log_tally.h"
#include "experiments/format/cluster/cluster.h"
#include "results/records/instances.h"

namespace zq {

// Arrays of objects. Any may be left empty.
struct PodListing {
  nlohmann::json pods = {}, services = {}, events = {};
};

// The log of one container of one of the user's apps.
struct ContainerLog {
  std::uint32_t instance = 0;  // a position in RecordedInstances::all
  std::string container;
  bool has_restarted = false;
};

class PodHistory {
 public:
  static constexpr std::size_t kMostWarnings = 5;  // of one pod with one kind of trouble

  // `before` was listed at `since`. `epoch` is the instant at which the wall clock read 0. The cluster must outlive
  // this.
  PodHistory(const Cluster& cluster, const PodListing& before, MonoTime since, MonoTime epoch);

  // Adds the new pods, and what happened to any pod. Call it once.
  void finish(const PodListing& after, MonoTime now);

  [[nodiscard]] const RecordedInstances& records() const { return records_; }
  [[nodiscard]] MonoTime since() const { return since_; }
  // Returns the logs of the containers that finish() saw, those of each workload in turn.
  [[nodiscard]] std::vector<ContainerLog> logs() const;
  // Counts the lines of a log that was read with `timestamps=true`.
  [[nodiscard]] LogTally tally(std::string_view text) const;

 private:
  // Returns the position of the pod's record.
  std::uint32_t add_pod(const nlohmann::json& pod, const nlohmann::json& services, bool is_new);
  void add_restarts(std::uint32_t instance, const nlohmann::json& pod);
  void add_unready_time(std::uint32_t instance, const nlohmann::json& pod, MonoTime now);
  void add_warning(const nlohmann::json& event);
  [[nodiscard]] std::optional<MonoTime> instant(const std::string& timestamp) const;

  const Cluster& cluster_;
  MonoTime since_, epoch_;
  RecordedInstances records_;
  std::map<std::string, std::uint32_t> positions_;  // by the UID of the pod, and of its controller
  std::map<std::string, double> counts_before_;     // of events by their UID, and of restarts by UID and container
  std::map<std::pair<std::uint32_t, InstanceTrouble>, std::size_t> warnings_;  // how many are recorded
  std::vector<ContainerLog> logs_;
};

}  // namespace zq
