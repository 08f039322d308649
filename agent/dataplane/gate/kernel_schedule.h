// Loads the fault schedule into the gate's BPF maps, and reads back the packet counters and timestamps of each fault.
#pragma once

#include <cstdint>
#include <map>
#include <tuple>
#include <vector>

#include "agent/base/error.h"
#include "agent/base/time.h"
#include "agent/dataplane/gate/gate.h"
#include "agent/os/unique_fd.h"

namespace zq {

// The loss settings and the queue that one segment (a time window of the fault schedule) uses; 0 = none.
struct SegmentLinks {
  std::uint32_t probability = 0;  // 1 + key in zq_loss_models
  std::uint16_t queue = 0;        // class id
};

// The tc class ids of a fault schedule's queues, by direction, group of nodes and impairment index.
using QueueIds = std::map<std::tuple<Direction, std::uint32_t, std::uint32_t>, std::uint16_t>;

class KernelSchedule {
 public:
  struct Maps {  // owned by the caller; must outlive this object
    int schedules_fd = -1;
    int evidences_fd = -1;
    int loss_models_fd = -1;
    std::uint8_t* scheduled = nullptr;  // see gate_maps.h
  };

  explicit KernelSchedule(const Maps& maps) : maps_(maps) {}

  // Activates a validated fault schedule atomically and resets the packet counters. A schedule with the same start as
  // the active one is a revision of it, and fault windows that are in both keep their counters and timestamps.
  Status load(const FaultSchedule& schedule, const QueueIds& queues);
  // Ends all faults at `now`. Their packet counters remain, and the gate still records when packets pass again.
  Status heal(MonoTime now);

  // Returns the packet counters and timestamps of each time window of the last loaded fault schedule, in order.
  [[nodiscard]] Result<std::vector<WindowEvidence>> evidence() const;

 private:
  struct LinkedEntry {
    ScheduleEntry entry;
    std::vector<SegmentLinks> links;
  };
  struct LinkedSchedule {
    std::vector<LinkedEntry> entries;
    MonoTime start{};        // the time that the faults' time windows are relative to
    std::uint32_t load = 0;  // sequence number of this load of a fault schedule
  };
  // Writes the loss settings of each schedule entry's impairments into half `slot` (0 or 1) of BPF map zq_loss_models.
  Result<LinkedSchedule> link(const FaultSchedule& schedule, const QueueIds& queues, std::uint32_t slot) const;
  // Returns the packet counters that each fault window of an updated schedule inherits from the active schedule.
  [[nodiscard]] Result<std::vector<zq_evidence>> hand_over(const FaultSchedule& schedule) const;
  // Activates the schedule's entries, which count packets in BPF map `slot` (0 or 1). No fault window lasts past `end`.
  Status put(const LinkedSchedule& linked, std::uint32_t slot, MonoTime end);

  Maps maps_;
  LinkedSchedule linked_;
  UniqueFd evidence_;
  std::vector<zq_evidence> earlier_;  // per fault: packet counts before a schedule update
  bool healed_ = false;
  std::uint32_t slot_ = 0;  // which of two packet counter maps the active fault schedule uses
};

}  // namespace zq
