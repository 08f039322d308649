// What the rules of the diagnosis know about one failure: when it was, and what each link did before and during it.
#pragma once

#include "results/traffic/instance_index.h"
#include "results/verdict/services/objective.h"
#include "results/verdict/workloads/readiness.h"

namespace zq {

// The fields of ConnectionGroup over a time: the mean numbers of sockets, and the counters as rates a second. A
// connected UDP socket counts as connecting, as it may never have had a reply.
struct LinkLoad {
  double established = 0, connecting = 0, stalled = 0, awaiting = 0;
  double opened = 0, sent = 0, received = 0, dropped = 0, attempts = 0;

  // These estimate the requests a second that the client made, and those that got a reply.
  [[nodiscard]] double offered() const;
  [[nodiscard]] double answered() const;
  // Like answered(), but also counts what a subscriber gets without a request.
  [[nodiscard]] double delivered() const;
};

// A link is busy with this many replies a second, as that of a worker that polls its queue.
inline constexpr double kBusyReplies = 0.5;
// A mean of this many sockets says that half of the samples had one.
inline constexpr double kMostlyOneSocket = 0.5;

struct LinkFacts {
  PartyLink link;
  std::string program = {};                      // of its party
  LinkLoad before = {}, between = {}, now = {};  // in the baseline, in earlier stages, and while the service failed
  bool is_sampled = false;                       // `now` is known
  bool is_counted = false;                       // so are its rates
  bool is_entry = false;                         // see entry_links()
  bool crosses_fault = false;                    // while the service failed
  bool crossed_fault = false;                    // then or earlier
  const InstanceRecord* server = nullptr;        // that of the peer
  const VirtualAddress* via = nullptr;           // the Service that the party dialed
  bool is_of_clients = false;                    // of the service, whose entry is `via`
  std::vector<NewLeader> successors = {};        // of the peer, if it led a system before the faults

  // Returns whether data flowed only one way in the baseline, as metrics and logs do.
  [[nodiscard]] bool only_sends() const { return before.sent > 0 && before.received == 0; }
};

// The mean number of connections that waited for a server to accept or read them.
struct ServerQueue {
  std::string program;
  double before = 0, now = 0;
  bool was_full = false;    // while the service failed
  bool is_present = false;  // it listened then
};

struct FailureScene {
  // The result points into `recorded`.
  [[nodiscard]] static FailureScene of(const RecordedRun& recorded, const PlannedService& planned,
                                       const StageResult& missed);
  [[nodiscard]] static FailureScene of(const RecordedRun& recorded, const PlannedApp& planned, const AppStage& missed);
  // For the last third of a stage, and the time from then to `until`, whether or not anything failed. It has no
  // service, and so no entries.
  [[nodiscard]] static FailureScene at_end_of(const RecordedRun& recorded, const ServiceStage& stage, MonoTime until);
  // Likewise for the end of the stage from `from`, with the entries of all services and the instances of all workloads.
  [[nodiscard]] static FailureScene of_all_requests(const RecordedRun& recorded, const ServiceStage& stage,
                                                    MonoTime from);

  InstanceIndex index;
  std::string service;
  ServiceStage stage;
  MonoTime from = {}, until = {};       // when the service failed although it should have recovered
  MonoTime start = {};                  // of the faults
  std::set<std::string> returned = {};  // the nodes that were lost before, and are back
  double failure_rate = 0;              // failed requests a second in that time
  bool is_impaired = false;             // a fault leaves servers half working, so a link that answers may be affected
  bool has_samples = false;
  std::vector<LinkFacts> links = {};         // ordered by party, without those of lost nodes
  std::map<Party, PartyReach> reached = {};  // empty if it is unknown where requests enter the surviving nodes
  std::map<std::pair<SocketKind, std::uint16_t>, std::map<Party, ServerQueue>> servers = {};  // by port
  std::vector<std::string> apps = {};  // the workloads of the service, or the one that failed
  InstanceList backends = {};          // the instances that served it in the baseline
  std::string backends_via = {};       // the Service that selects exactly those
  bool lacks_instances = false;        // a workload served, but with too few
  unsigned restarts = 0;               // of that workload's surviving instances, in the whole stage

  // Returns whether a program of the user counts as reached only because it might consume what the requests produce.
  [[nodiscard]] bool is_only_guessed(const Party& party) const;
  // Returns whether the list has instances, and all are on lost nodes.
  [[nodiscard]] bool are_all_lost(const InstanceList& instances) const;
  // Returns the instances that the link's party could have used, including its peer; none if that is no instance.
  [[nodiscard]] InstanceList servers_like(const LinkFacts& facts) const;
  // Returns the party's links to other servers on the same port, except those across the fault.
  [[nodiscard]] std::vector<const LinkFacts*> siblings(const LinkFacts& facts) const;
  // Returns the surviving nodes on which the peer's workload runs, or else its program listens on the same port, or to
  // which a sibling leads.
  [[nodiscard]] std::vector<std::string> alternatives(const LinkFacts& facts) const;
  // Returns whether a program of the user has had no reply from the link's server, nor from any like it.
  [[nodiscard]] bool has_lost_its_server(const LinkFacts& facts) const;
  // Returns whether that is so for a link that was busy before a fault crossed it, although its party is still at work.
  [[nodiscard]] bool has_never_returned(const LinkFacts& facts) const;
  // Returns whether a link between two peers was busy before a fault crossed it, and `member`, one of its ends, now
  // neither calls nor is called by any such server.
  [[nodiscard]] bool stays_apart(const LinkFacts& facts, const Party& member) const;
  // Returns whether both ends listen on the link's port with the same program, as the members of a store do.
  [[nodiscard]] bool joins_peers(const PartyLink& link) const;
  // Returns whether any link of either direction joins the two as peers.
  [[nodiscard]] bool are_peers(const Party& party, const Party& other) const;
  // Returns the queue of the link's server, which is empty if that was not seen.
  [[nodiscard]] ServerQueue queue_of(const PartyLink& link) const;
};

}  // namespace zq
