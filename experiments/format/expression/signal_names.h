// The names of the signals, and what a name says about its signal. Other code spells no name, so that a typo does not
// compile. The table in signal.cpp gives each signal's labels and meaning.
#pragma once

#include <string_view>

namespace zq::signals {

inline constexpr const char* kMasterUp = "master.up";
inline constexpr const char* kMasterLeads = "master.leads";
inline constexpr const char* kMasterServes = "master.serves";
inline constexpr const char* kMasterAccepts = "master.accepts";
inline constexpr const char* kMasterLease = "master.lease";
inline constexpr const char* kMemberState = "member.state";
inline constexpr const char* kMemberUnreachable = "member.unreachable";
inline constexpr const char* kMemberVoters = "member.voters";
inline constexpr const char* kMemberTainted = "member.tainted";
inline constexpr const char* kAppInstances = "app.instances";
inline constexpr const char* kAppAnswers = "app.answers";
inline constexpr const char* kAppReady = "app.ready";
inline constexpr const char* kAppLease = "app.lease";
inline constexpr const char* kAppStarting = "app.starting";
inline constexpr const char* kAppDesired = "app.desired";
inline constexpr const char* kAppRestarts = "app.restarts";
inline constexpr const char* kAppRoom = "app.room";
inline constexpr const char* kAppWaiting = "app.waiting";
inline constexpr const char* kAppBlocked = "app.blocked";
inline constexpr const char* kAppEndpoints = "app.endpoints";
inline constexpr const char* kAppReachable = "app.reachable";
inline constexpr const char* kSchedulerUp = "scheduler.up";
inline constexpr const char* kSchedulerLeads = "scheduler.leads";
inline constexpr const char* kSchedulerAccepts = "scheduler.accepts";
inline constexpr const char* kSchedulerLease = "scheduler.lease";
inline constexpr const char* kCoordinatorUp = "coordinator.up";
inline constexpr const char* kCoordinatorServes = "coordinator.serves";
inline constexpr const char* kCoordinatorLeads = "coordinator.leads";
inline constexpr const char* kCoordinatorTerm = "coordinator.term";
inline constexpr const char* kProcessUp = "process.up";
inline constexpr const char* kProcessRestarts = "process.restarts";
inline constexpr const char* kComponentServes = "component.serves";
inline constexpr const char* kWriteAttempted = "write.attempted";
inline constexpr const char* kWriteAcknowledged = "write.acknowledged";
inline constexpr const char* kWriteLatency = "write.latency_ms";
inline constexpr const char* kWriteSucceeds = "write.succeeds";
inline constexpr const char* kReadSucceeds = "write.read_succeeds";
inline constexpr const char* kWriteFlooded = "write.flooded";
inline constexpr const char* kWriteReadBack = "write.read_back";
inline constexpr const char* kWriteLost = "write.lost";
inline constexpr const char* kLaunchAccepts = "launch.accepts";
inline constexpr const char* kLaunchStarted = "launch.started";
inline constexpr const char* kLaunchUntracked = "launch.untracked";
inline constexpr const char* kNetReachable = "net.reachable";
inline constexpr const char* kNetRtt = "net.rtt_ms";
inline constexpr const char* kNetLoss = "net.loss";
inline constexpr const char* kNetThroughput = "net.throughput_mbps";
inline constexpr const char* kProbeLatency = "probe.latency_ms";
inline constexpr const char* kCpuWait = "testbed.cpu_wait";

// A [[service]] or [[signal]] yields signals that consist of its name and one of these suffixes.
inline constexpr const char* kOwnOk = ".ok";
inline constexpr const char* kOwnValue = ".value";
inline constexpr const char* kOwnLatency = ".latency_ms";
inline constexpr const char* kOwnSuccess = ".success";
inline constexpr const char* kOwnMedian = ".p50_ms";
inline constexpr const char* kOwnP99 = ".p99_ms";
inline constexpr const char* kAlertFiring = ".firing";
inline constexpr const char* kAlertPreexisting = ".preexisting";

// The built-in signals about one subject. No [[signal]] can have the name of a family.
struct Family {
  std::string_view prefix;

  [[nodiscard]] constexpr bool has(std::string_view signal) const { return signal.starts_with(prefix); }
};
inline constexpr Family kMasterFamily{"master."};
inline constexpr Family kMemberFamily{"member."};
inline constexpr Family kAppFamily{"app."};
inline constexpr Family kSchedulerFamily{"scheduler."};
inline constexpr Family kCoordinatorFamily{"coordinator."};
inline constexpr Family kProcessFamily{"process."};
inline constexpr Family kWriteFamily{"write."};
inline constexpr Family kLaunchFamily{"launch."};
inline constexpr Family kNetFamily{"net."};

// Whether the signal is 1 while its subject, of whichever family, answers, leads, serves clients or accepts changes.
constexpr bool is_liveness(std::string_view signal) { return signal.ends_with(".up"); }
constexpr bool is_leadership(std::string_view signal) { return signal.ends_with(".leads"); }
constexpr bool is_service(std::string_view signal) { return signal.ends_with(".serves"); }
constexpr bool is_acceptance(std::string_view signal) { return signal.ends_with(".accepts"); }
// Whether the signal is 0 after a request that a system did not serve.
constexpr bool is_request_result(std::string_view signal) {
  return is_service(signal) || is_acceptance(signal) || signal == kWriteSucceeds || signal == kReadSucceeds;
}

// Whether the signal is the health of a [[service]] or [[signal]], or the number that a [[signal]] measures.
constexpr bool is_health_check(std::string_view signal) { return signal.ends_with(kOwnOk); }
constexpr bool is_own_value(std::string_view signal) { return signal.ends_with(kOwnValue); }

constexpr bool is_in_milliseconds(std::string_view signal) { return signal.ends_with("_ms"); }
// Returns the unit that the signal's name states, as it is printed after a value, or "".
constexpr std::string_view unit_symbol(std::string_view signal) {
  if (is_in_milliseconds(signal)) return "ms";
  return signal.ends_with("_mbps") ? "Mbit/s" : "";
}

}  // namespace zq::signals
