// Explains why a service or workload failed, from the connections, logs, instances and leaders that the run recorded.
// It has no side effects, and no verdict depends on it. docs/reference/causes.md describes the rules.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "results/records/fix.h"
#include "results/records/instances.h"
#include "results/traffic/links.h"
#include "results/verdict/services/objective.h"

namespace zq {

struct RecordedRun;  // results/store/recorded_run.h

inline constexpr std::size_t kMaxSuspects = 3;

enum class CauseKind {
  kDeadConnection,
  kLostAddress,
  kSingleZone,
  kLostNameServer,
  kDemotedLeader,
  kOverload,
  kStaleEndpoint,
  kNoReconnect,
  kImpairedServer,
  kOldAddress,
  kOldPrimary,
  kEjectedServers,
  kLostQuorum,
  kNotRejoined,
  kNotPromoted,
  kNoTakeover,
  kNotResumed,
  kLostSessions,
  kOwnErrors,
  // These explain wrong writes.
  kLostWork,
  kUnreplicatedWrites,
  kUnconfirmedWrites,
  kMisreadError,
  kMissedMessages,
  kRepeatedRequest,
  kOldState,
  // These are about the instances of a workload, and have no peer.
  kLostPods,
  kFailingPods,
  kNoReplacement,
};

// What a suspect's parties did while the service failed.
enum class Symptom {
  kWaits,     // sent data and got no reply
  kHolds,     // kept connections that had been busy, and were now idle
  kConnects,  // sent SYNs or datagrams in vain
  kStopped,   // had no traffic to the peer, or to a replacement
  kUses,      // went on sending requests
  kLogs,      // kept logging new errors
};

// What the fault took from a program that goes on without waiting for it.
struct Loss {
  enum class Role { kPeer, kServer, kClient, kItself };

  Role role = Role::kPeer;  // of `lost`; with kItself, the program was lost and is back
  Party of = {}, lost = {};
  std::uint32_t connections = 0;  // that a lost client still has
};

// A new log pattern, with the number of its lines while the service failed.
struct QuotedLog {
  std::string node, source, example;
  std::uint64_t count = 0;
  bool is_from_loss = false;  // the lines are instead those that the node wrote while it was lost
  MonoTime first = {};        // of all such lines
};

// One event in the story of a failure. The quoted logs have their own times.
struct Happening {
  enum class Kind { kFirstFailure, kFirstWrongWrite, kExit, kRestart, kNewLeader };

  Kind kind = Kind::kFirstFailure;
  MonoTime at = {};
  std::vector<std::string> who = {};  // instances or nodes
  std::string detail = {};            // such as "status 503"; may be empty
};

// The traffic to one port of one server, and those who depended on it; or the instances of one workload.
struct Suspect {
  CauseKind kind = CauseKind::kDeadConnection;
  std::vector<Party> parties = {};  // never empty; the most affected is first; without a node: the service's clients
  std::string program = {};         // of the first party, if known
  Party peer = {};
  bool inbound = false;  // the parties are servers that wait for a lost client, whose address is in `to`
  ServerPort to = {};
  bool crosses_fault = false;  // a fault was between the parties and the peer while the service failed
  bool is_reached = false;     // observed connections lead from the service's clients to the first party
  bool is_weak = false;  // it is not reached, or has too little traffic to explain the failure; it is then the only one

  // The evidence, for all parties together.
  Symptom symptom = Symptom::kWaits;
  std::uint32_t connections = 0;  // established ones; for kOverload, those that waited for the server
  double attempts_per_second = 0;
  std::vector<std::string> alternatives = {};  // surviving nodes with the same server
  std::optional<NewLeader> new_leader = {};
  std::optional<QuotedLog> log = {};
  bool lacks_evidence = false;                 // what the remedy of its kind repairs was not observed
  bool is_between_peers = false;               // the parties and the peer are members of one store
  bool is_party_impaired = false;              // the fault slows the parties' zone, and not that of the peer
  Party balancer = {};                         // for kEjectedServers: it no longer uses the parties
  std::vector<std::string> lost_members = {};  // for kLostQuorum: the nodes; the parties are the other members
  std::optional<Loss> loss = {};               // of the parties, or of a server behind them
  bool is_peer_consumer = false;               // the lost client was no replica, but got work from the parties
  std::optional<FixNeed> need = {};            // of the first party, if its client could be set up better

  // What a scheduler adds.
  std::vector<InstanceRecord> instances = {};  // those of the parties; never empty if it is about instances
  std::optional<InstanceRecord> server = {};   // that of the peer
  std::string via = {};  // the Service that led to the peer; for kLostPods, one whose instances are not one workload's
  std::size_t lost_replicas = 0;            // all ready instances of the peer's workload, or 0 if any survived
  std::optional<InstanceEvent> event = {};  // of the first instance, for kFailingPods and kNoReplacement
  std::uint32_t restarts = 0;               // of all instances
  Nanos observed = {};                      // how long `event` was seen in the stage, if it is a state

  [[nodiscard]] bool is_about_instances() const { return kind >= CauseKind::kLostPods; }
  [[nodiscard]] bool has_peer() const { return to != ServerPort(); }
  [[nodiscard]] bool has_exited() const {
    return event && (event->trouble == InstanceTrouble::kCrash || event->trouble == InstanceTrouble::kExit);
  }
};

struct Diagnosis {
  std::string service;                 // without `has_requests`: a workload, canary or restart
  ServiceStage stage;                  // the first in which it missed its objective
  std::vector<Suspect> suspects = {};  // the likeliest first
  std::vector<QuotedLog> logs = {};    // the best new patterns that no suspect quotes
  bool has_samples = false;            // connections were sampled while the service failed
  bool has_requests = true;
  bool is_about_damage = false;                // it explains why a node is not whole again
  bool is_about_writes = false;                // it explains wrong writes instead of a missed objective
  std::set<MonoTime> wrong_writes = {};        // when those with the gravest flaw were accepted
  std::vector<Happening> story = {};           // in no order
  std::vector<std::string> apps = {};          // the workloads that it explains
  std::vector<std::string> expectations = {};  // the refuted ones that it explains, if `service` is a canary

  [[nodiscard]] bool has_cause() const { return !suspects.empty() && !suspects.front().is_weak; }
};

// Returns a diagnosis for each service whose recorded verdict is a failure, and for each failed workload that has no
// such service. A canary gets one if an expectation missed instances of it, and its scheduler shows why. So does each
// restarted instance that did not serve again, each service with wrong writes, and each program that is not whole
// again. Of the series, it reads those of leaders and of readiness_signals().
[[nodiscard]] std::vector<Diagnosis> diagnose_services(const RecordedRun& recorded);

}  // namespace zq
