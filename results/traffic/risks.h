// What the connections of a run show that its requests did not notice.
#pragma once

#include <set>
#include <string>
#include <vector>

namespace zq {

struct RecordedRun;  // results/store/recorded_run.h

inline constexpr std::size_t kMaxRisks = 3;

// The weightiest comes first.
enum class RiskKind {
  kOnlyWaited,      // like the next, but the requests reach it, and it did nothing but wait on one connection
  kStillWaiting,    // at the end of a fault, a program waited for a lost server and used no other
  kKeptFailing,     // a program first needed a lost server during the fault, and tried to its end
  kRepeatedError,   // a program logged a new error until the heal
  kUsedServerLost,  // all instances of a server were lost, and a survivor had used it
  kRestarted,       // an instance that no fault had hit ended, and was started again
  kStillStuck,      // after a failover, some connections to the store still hung
  kNeverReturned,   // a busy connection across the fault had no successor after the heal
  kNeverRejoined,   // a server exchanged no data with its replicas after the heal
  kLastingError,    // like kRepeatedError, but it went on long after the heal, so it does not need the fault
  kServerLost,      // all instances of a server were lost
};

struct Risk {
  RiskKind kind = RiskKind::kStillWaiting;
  std::string program;  // "worker on b1"; for a lost server, its name
  std::string server;   // "a1:6379"; empty for errors and restarts

  // Returns whether a survivor needed the lost zone, so that a longer fault may harm the requests.
  [[nodiscard]] bool may_fail_later() const { return kind <= RiskKind::kUsedServerLost; }
  // Returns a sentence without a final period.
  [[nodiscard]] std::string text() const;
  auto operator<=>(const Risk&) const = default;
};

// Returns the risks of the kind kNeverRejoined. The run needs neither a verdict nor a result.
[[nodiscard]] std::set<Risk> find_servers_apart(const RecordedRun& recorded);

// Returns up to kMaxRisks, in order. A run has none unless it passed and measured a service or a workload.
[[nodiscard]] std::vector<Risk> find_risks(const RecordedRun& recorded);

}  // namespace zq
