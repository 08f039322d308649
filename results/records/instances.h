// What a scheduler reported about its instances, such as Kubernetes' pods, before and after the faults of a run. It
// explains failures, and can prevent a pass. Texts are redacted. Times are on the controller's monotonic clock.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "results/records/enum_names.h"

namespace zq {

// A workload that has one of these records has them for all of its instances.
struct InstanceRecord {
  std::string name;
  std::string scope = {};                         // the namespace of all names here
  std::string workload_kind = {}, workload = {};  // see AppOwner
  std::vector<std::string> apps = {};             // the [[app]]s to which it belongs; on Kubernetes, no canaries
  std::string node = {};                          // empty if it was never placed
  std::string owner = {};                         // of its sockets and logs (connections.h); its name if unknown
  std::vector<std::string> addresses = {};        // none if it uses those of its node
  std::vector<std::string> services = {};         // the VirtualAddress::name of those that lead to it
  bool was_ready = false;                         // in the baseline
  bool is_new = false;                            // it was created after the baseline

  [[nodiscard]] bool is_replica_of(const InstanceRecord& other) const {
    return scope == other.scope && workload_kind == other.workload_kind && workload == other.workload;
  }
  bool operator==(const InstanceRecord&) const = default;
};

// An address that nodes translate to those of instances, such as the cluster IP of a Kubernetes Service.
struct VirtualAddress {
  std::string name, scope, address;

  bool operator==(const VirtualAddress&) const = default;
};

// Those that explain more come first: a failed liveness probe causes a restart, which makes the instance unready.
enum class InstanceTrouble {
  kNotCreated,
  kNotPlaced,
  kNotDue,
  kCrash,  // it has ended with an error, and was still down at the end of the run
  kExit,   // likewise, but with the exit code 0
  kLiveness,
  kRestart,
  kReadiness,
  kWarning,
};
[[nodiscard]] inline std::string_view to_string(InstanceTrouble trouble) { return enum_name(trouble); }

// Something that happened to an instance since the baseline, at unknown times from the first to the last. With
// `seen_by`, it is a state that lasted all that time, as far as that scheduler's app.waiting has data.
struct InstanceEvent {
  std::uint32_t instance = 0;  // its position; that of any replica if the scheduler lists no such instance
  InstanceTrouble trouble = InstanceTrouble::kWarning;
  std::int64_t first_mono_ns = 0, last_mono_ns = 0;
  std::uint32_t count = 0;                // occurrences, or instances in the state; 0 if only a status shows it
  std::string reason = {}, message = {};  // in the words of the scheduler or its adapter; either may be empty
  std::string seen_by = {};               // the node of the scheduler that was polled
  std::string remedy = {};                // names the scheduler's setting that helps; may be empty

  [[nodiscard]] bool is_state() const { return !seen_by.empty(); }
  bool operator==(const InstanceEvent&) const = default;
};

struct RecordedInstances {
  std::vector<InstanceRecord> all = {};
  std::vector<VirtualAddress> addresses = {};
  std::vector<InstanceEvent> events = {};

  bool operator==(const RecordedInstances&) const = default;
};

}  // namespace zq
