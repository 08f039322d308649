// The table of finding codes, which `zonequake help CODE` prints. Adding a code takes one row:
//   ZQ_FINDING(enumerator, code, FindingEffect, FindingSubject, cause, remedy)
// Codes are stored with runs and appear in JSON and JUnit, so they are never renamed or reused.
// clang-format off

// Findings of the path probes, which agents send to each other.
ZQ_FINDING(kProbeLeak, "probe-leak", kInvalid, kPackets,
  "Path probes arrived across a partition, so some packets bypass the packet filters.",
  "Look for an interface, tunnel or address that the cluster file does not list, and for an exemption that covers the probes.")
ZQ_FINDING(kPathBroken, "path-broken", kInvalid, kPackets,
  "A path that the experiment leaves open lost most of its probes.",
  "Check the nodes' addresses in the cluster file, and allow the probe port in firewalls between the nodes.")
ZQ_FINDING(kPathNotProbed, "path-not-probed", kInconclusive, kPackets,
  "No probe was counted on a path during one stage, because none was sent or an agent reported too late.",
  "Make the phase longer, and check the load on the path's nodes.")
ZQ_FINDING(kImpairmentOutOfTolerance, "impairment-out-of-tolerance", kInvalid, kPackets,
  "The measured delay, loss or rate of a path is outside the tolerance around the requested value.",
  "Check for other traffic shaping and for overloaded nodes. On a network with jitter, raise delay_tolerance in [verify].")
ZQ_FINDING(kTooFewSamples, "too-few-samples", kInconclusive, kPackets,
  "Too few probes arrived to compare a measured impairment with the requested one.",
  "Make the phase longer.")
ZQ_FINDING(kThroughputNotMeasured, "throughput-not-measured", kInconclusive, kPackets,
  "The experiment requests a throughput measurement, and it failed or did not fit into the phase.",
  "Make the phase longer, and allow TCP to the probe port between the nodes.")

// Findings from the counters of the gates (the BPF packet filters on the nodes).
ZQ_FINDING(kCountersMissing, "counters-missing", kInvalid, kPackets,
  "An agent did not report its packet filter's counters for every fault window.",
  "Read that agent's log; it may have restarted during the run.")
ZQ_FINDING(kGateLeak, "gate-leak", kInvalid, kPackets,
  "A packet filter passed packets that it should have dropped. Usually its lease expired because the agent did not renew it in time.",
  "Check the load on the node and its connection to the controller.")
ZQ_FINDING(kNodeLost, "node-lost", kNote, kRun,
  "A node's agent was lost within max_churn, and the other nodes enforced its faults. The verdict is about the remaining nodes.",
  "Check that the fault did not cause the loss. If the node still exists, restart its agent, which removes its packet filter.")
ZQ_FINDING(kNodeJoined, "node-joined", kNote, kRun,
  "A node joined within max_churn, and the other nodes enforced the faults of its zone for it.",
  "Add the node to the cluster file before the next run.")
ZQ_FINDING(kChurnRefused, "churn-not-tolerated", kInvalid, kFaults,
  "With the nodes that joined or were lost, the run exceeds max_churn or cannot enforce all of its faults.",
  "Declare the subnets of the zone that grows, raise max_churn, or pause the autoscaler during the run.")
ZQ_FINDING(kFaultMistimed, "fault-mistimed", kInvalid, kPackets,
  "A packet filter dropped a packet before the fault's start, or passed one after it.",
  "Run the experiment again. If it recurs, report a bug and attach the exported run.")
ZQ_FINDING(kNothingDropped, "nothing-dropped", kInvalid, kPackets,
  "Probes were sent into a partition, but no packet filter dropped a packet in that direction.",
  "Check that the cluster file lists the addresses and interfaces that the nodes use.")
ZQ_FINDING(kFlapNeverOpened, "flap-never-opened", kInvalid, kPackets,
  "A flapping partition passed no probe during the part of its period in which traffic should flow.",
  "Make the open part of the period longer, and check that the path works without a fault.")
ZQ_FINDING(kFaultNotHit, "fault-not-hit", kUnproven, kPackets,
  "No packet or connection matched the fault in at least one direction, so its effect was not observed.",
  "Check the fault's ports and protocol, make it longer, or add a [[client]] that sends such traffic.")
ZQ_FINDING(kPacketsNotDelayed, "packets-not-delayed", kInvalid, kPackets,
  "An agent did not process its delay queues in time, so packets passed without the requested delay.",
  "Give the agent more CPU, or send less traffic through the node.")
ZQ_FINDING(kQueueOverflow, "queue-overflow", kInvalid, kPackets,
  "A delay queue overflowed and dropped packets, although no loss was requested.",
  "Send less traffic through the node, or request less delay.")

// Traffic that no fault could be applied to.
ZQ_FINDING(kUnlistedMember, "unlisted-member", kUnproven, kPackets,
  "A system has a member that the cluster file does not list, and its traffic passed during the fault.",
  "Add the member to the cluster file, or exempt its address.")
ZQ_FINDING(kUndeclaredAddress, "undeclared-address", kNote, kRun,
  "An address that belongs to no node, zone or external exchanged packets with both sides of a fault, and the fault was not applied to them.",
  "Nothing is needed for DNS, NTP and monitoring servers. Declare a load balancer, gateway or proxy as [[external]].")
ZQ_FINDING(kUndeclaredTarget, "undeclared-target", kInconclusive, kPackets,
  "A check or a system's endpoint uses an undeclared address that exchanges packets with both sides of a fault, so its answers may have bypassed the fault.",
  "Declare the address as [[external]], or add its subnet to a zone. If both sides should still reach it, set externals = \"reachable\" in the fault.")
ZQ_FINDING(kUndeclaredRelay, "undeclared-relay", kUnproven, kPackets,
  "A payload that one side of a fault sent to an undeclared address reached the other side from that address.",
  "Declare the address as [[external]], or add its subnet to a zone. If both sides should still reach it, set externals = \"reachable\" in the fault.")
ZQ_FINDING(kGatewayNotLost, "gateway-not-lost", kInconclusive, kPackets,
  "A node's route leads through a gateway on the other side of a partition, which kept forwarding its packets. A real failure would have stopped them.",
  "Put the destination on the gateway's side of the fault, such as `outside` for all undeclared addresses.")
ZQ_FINDING(kServiceAroundFault, "service-around-fault", kInconclusive, kRun,
  "A service may have used something that the loss of the zone would take, but that the fault did not reach: an address without a zone, a path with an agent at neither end, an exemption, or a pod on a node that was left out.",
  "See the message, and `zonequake help survive`. Declare the address as [[external]] with its `zone` and `backends`, limit the [[exempt]] to an address outside the cluster, or run an agent on that host.")
ZQ_FINDING(kNeverLost, "never-lost", kNote, kRun,
  "No fault took this away, so the verdict says nothing about losing it.",
  "If it is in a zone, list it as a node with an agent, or as an [[external]] with that zone. For a control plane, see `zonequake help survive`.")
ZQ_FINDING(kNothingLost, "nothing-lost", kInconclusive, kRun,
  "All containers that a fault was to take away had exited before it began.",
  "Exclude the services that are jobs, or find out why the containers exit.")
ZQ_FINDING(kFreshContact, "fresh-contact", kInvalid, kPackets,
  "A system kept receiving new messages across a complete partition, so some path bypasses the packet filters.",
  "Look for a proxy, gateway or tunnel among the undeclared addresses of the run, and declare it as [[external]].")
ZQ_FINDING(kExemptContact, "exempt-contact", kNote, kRun,
  "A system kept receiving new messages across a partition, and an exemption of the cluster file can explain that.",
  "Narrow the exemption if the partition should separate that system too.")
ZQ_FINDING(kUnreadablePackets, "unreadable-packets", kUnproven, kPackets,
  "Packets passed during the fault whose addresses or ports the packet filters cannot read.",
  "Find the sender of the protocol that the message names. If only ports are hidden, apply the fault to all ports.")
ZQ_FINDING(kTunnelNotImpaired, "tunnel-not-impaired", kUnproven, kPackets,
  "Packets that should have been impaired went through a tunnel that hides their ports or their destination.",
  "List the nodes' tunnel addresses as a network in the cluster file, and apply the fault to all ports.")
ZQ_FINDING(kMulticastNotFiltered, "multicast-not-filtered", kUnproven, kPackets,
  "Multicast or broadcast packets were sent during the fault, and some receivers cannot filter them.",
  "Run an agent on those receivers, or exempt the ports if no system needs them.")
ZQ_FINDING(kAmbiguousAddress, "ambiguous-address", kUnproven, kPackets,
  "Traffic of a network that exists on several nodes passed during the fault and cannot be assigned to a node.",
  "List each node's part of that network in the cluster file.")
ZQ_FINDING(kSharedAddressNotImpaired, "shared-address-not-impaired", kUnproven, kPackets,
  "Packets went to an address that nodes on different sides share. The sender cannot determine the receiving node, so it did not impair them.",
  "Put the nodes that share the address on the same side of every fault, or exempt the address.")
ZQ_FINDING(kLossUnderOffload, "loss-under-offload", kUnproven, kPackets,
  "With segmentation offload the kernel carries many packets as one unit. Loss dropped whole units, which harms TCP much less than the same loss of single packets.",
  "Turn the offload off for the run: `ip link set DEVICE gso_max_segs 1` on senders, and `ethtool -K DEVICE gro off lro off` on receivers whose peers have no agent.")
ZQ_FINDING(kQueueNotInForce, "queue-not-in-force", kUnproven, kPackets,
  "The kernel's counters do not show the delay or rate: a queue sent none of its packets, or more than its rate allows.",
  "Check whether other software changes the node's qdiscs, and make the phase longer than the delay.")
ZQ_FINDING(kInterfaceWithoutGate, "interface-without-gate", kUnproven, kPackets,
  "A container has its own network interface, on which there is no packet filter.",
  "Make the container a node with an agent, or exempt its addresses if no system needs them.")

// Process faults and hooks.
ZQ_FINDING(kStepFailed, "step-failed", kInvalid, kProcesses,
  "A kill, stop, pause, restart or hook failed, or did not run to its end.",
  "Check the unit, cgroup or command in the cluster file. `zonequake show --all` lists each step's error.")
ZQ_FINDING(kStepLate, "step-late", kInvalid, kProcesses,
  "An agent began a process step more than 0.5 s after its planned time.",
  "Check the load on the node.")
ZQ_FINDING(kSlowStop, "slow-stop", kUnproven, kProcesses,
  "Stopping a service took more than half of the fault's duration, and it may have served requests meanwhile.",
  "Make the fault longer, or use kill.")
ZQ_FINDING(kTargetStillAnswers, "target-still-answers", kInvalid, kProcesses,
  "A system answered its queries on a node while it should have been killed, stopped or paused there. The unit may be only a client, as with `ExecStart=docker run`.",
  "Name the unit or cgroup that holds the server's processes, or use a hook. Let the system's endpoint name the node itself.")
ZQ_FINDING(kNoProcessWitness, "no-process-witness", kUnproven, kProcesses,
  "A system's queries did not show whether it stopped answering during a kill, stop or pause.",
  "Make the fault longer, and let the system's endpoint reach the server without a proxy.")
ZQ_FINDING(kNoHookWitness, "no-hook-witness", kUnproven, kProcesses,
  "A hook's command succeeded, but no system on the node stopped answering and no path of the node stopped passing probes.",
  "Add a `witness` command to the [[hook]] that exits with 0 once the hook has had its effect.")
ZQ_FINDING(kUnitNotEnabled, "unit-not-enabled", kNote, kRun,
  "The fault kills a whole node and starts its units again, but a boot would not start one of them. The run does not show that the node recovers from a power failure.",
  "Enable the unit with systemctl, unless a cluster manager or an operator is meant to start it.")
ZQ_FINDING(kUnsyncedWritesKept, "unsynced-writes-kept", kNote, kRun,
  "A zone-down killed the processes, but the page cache survived. The run does not show that data survives a power failure.",
  "Use a testbed whose recipe has disks, on a machine with loop devices. On real nodes, cut the power with a hook.")
ZQ_FINDING(kStepsNotReported, "steps-not-reported", kInvalid, kProcesses,
  "An agent did not report the results of its process steps.",
  "Read that agent's log, and check that the node's services run.")

// Signals and the observation of the cluster.
ZQ_FINDING(kObservationsLost, "observations-lost", kInconclusive, kRun,
  "Observations were dropped from a full buffer, a disconnected agent did not deliver all of its own, or a client could not read its writes back.",
  "Poll less often, and check the load on the controller and the nodes.")
ZQ_FINDING(kObserverBroken, "observer-broken", kInvalid, kRun,
  "An expression of a system file exceeded its limits, a client broke the protocol or was too slow to read its writes back, or the history of a client has a gap.",
  "Correct what the message names; `zonequake systems try --write` tests a system file and its client.")
ZQ_FINDING(kMemberNotFollowed, "member-not-followed", kInvalid, kRun,
  "A system in pods got a pod with a new name, or a pod moved to another side of a fault or to an unknown node.",
  "Repeat the run when no rollout is in progress; it finds the pods anew.")
ZQ_FINDING(kMemberReplaced, "member-replaced", kNote, kRun,
  "Kubernetes replaced a pod of a system. The queries and clients followed it, and its signals keep their first node and zone.",
  "If the fault evicted the pod, shorten the fault or raise the pod's tolerationSeconds.")
ZQ_FINDING(kSlowProbes, "slow-probes", kUnproven, kRun,
  "A system marked a node unreachable that no fault affected, while zonequake's own queries of that node were slow. The queries may have overloaded it, so the run does not blame the cluster.",
  "Read that node's log, and check the signal probe.latency_ms. Check whether the queried endpoint waits for a name server or a disk.")
ZQ_FINDING(kAlertInLostZone, "alert-in-lost-zone", kNote, kRun,
  "An alert fired in a Prometheus that the fault had isolated, so it confirms no expectation.",
  "Evaluate the rule in another zone too, and add a signal for that Prometheus.")
ZQ_FINDING(kWritersStoppedEarly, "writers-stopped-early", kNote, kRun,
  "The cluster was not steady again when the writers had to stop and read back, so later writes might have been lost too.",
  "Make the last phase longer, or find out why the cluster did not recover.")
ZQ_FINDING(kKeysLeft, "keys-left", kNote, kRun,
  "A client did not confirm that it has deleted its test keys. After an early end, it still tries to.",
  "The next run with a write client deletes them, and in Redis they expire. If a system file's client has no operation `clean`, delete them yourself.")
ZQ_FINDING(kNoticeFailed, "notice-failed", kNote, kRun,
  "A receiver in a [[notice]] table did not accept a message, an annotation or a silence for a fault in time. The fault went on as planned.",
  "Check the receiver's address and credentials, and that the fault does not separate it from the controller.")
ZQ_FINDING(kRepeatedRun, "repeated-run", kInconclusive, kRun,
  "The run repeats a failed one to test its suspects, so it cannot pass.",
  "Run `zonequake why` on the failed run for the result.")
ZQ_FINDING(kNothingSpared, "nothing-spared", kUnproven, kRun,
  "No packet used the paths that the run spared for its suspects.",
  "Check that the suspect still has that address and its clients, and that no encrypted tunnel hides its port.")
ZQ_FINDING(kRolesChanged, "roles-changed", kInvalid, kRun,
  "A repeat found other leaders or another placement than the failed run, so no fault was injected.",
  "Move them back, and pass --resume.")
ZQ_FINDING(kQuorumNotSeen, "quorum-not-seen", kInvalid, kRun,
  "The fault would have left no majority of a system's voters that were seen to be up, so it was not injected.",
  "Restore the voters that the message names.")
ZQ_FINDING(kNotSteady, "not-steady", kInvalid, kRun,
  "The cluster did not reach its steady state, or a guard did not hold, so no fault was injected.",
  "Repair the cluster, or correct the condition that the message names.")
ZQ_FINDING(kServiceNotReady, "service-not-ready", kInvalid, kRun,
  "A service did not serve its clients, missed its objective or had a path around them before the faults, so none was injected.",
  "See the message. Repair the service, correct the request or the objective in its [[service]], or declare the addresses that it uses as [[external]].")
ZQ_FINDING(kCheckNeverHealthy, "check-never-healthy", kInvalid, kRun,
  "An expectation uses a health check that was healthy on no node during the baseline, so no fault was injected.",
  "Repair the service or correct the [[signal]]. If 0 is a normal result of it, give it kind = \"measurement\" and use NAME.value.")

// Agents and clocks.
ZQ_FINDING(kAgentLost, "agent-lost", kInvalid, kFaults,
  "An agent stopped answering, or its node could no longer be observed. Its packet filter passes all traffic once its lease expires.",
  "Read the agent's log, and check the node's load and its connection to the controller.")
ZQ_FINDING(kAgentViolation, "agent-violation", kInvalid, kFaults,
  "An agent detected that the fault on its node was no longer as planned, for example because another program changed an interface.",
  "Remove the cause that the message names, and run the experiment again.")
ZQ_FINDING(kClockJump, "clock-jump", kInvalid, kFaults,
  "A clock jumped or a machine was suspended during the run, which is an unplanned fault.",
  "Make the time service slew the clock instead of stepping it, and do not suspend or migrate machines during a run.")

// Healing and cleaning up.
ZQ_FINDING(kHealFailed, "heal-failed", kInvalid, kRun,
  "The controller could not heal a node or remove its packet filter in time. Its packet faults end when its lease or its schedule expires.",
  "When the node is reachable again, check its services. If its agent has crashed, run `zonequake-agent clean` there.")
ZQ_FINDING(kNotRestored, "not-restored", kInvalid, kRun,
  "After the run a service may still be stopped, or a node's network configuration has a leftover of zonequake.",
  "Start or remove what the message names. `zonequake-agent clean` on the node removes the leftovers of a crashed agent.")

// The run itself.
ZQ_FINDING(kStoreFailed, "store-failed", kInvalid, kRun,
  "The results could not be written to the store, or could not be read back and judged.",
  "Check the free space and permissions of the store's file, and that no other program locks it.")
ZQ_FINDING(kExperimentUnfit, "experiment-unfit", kInvalid, kRun,
  "The experiment does not apply to the live cluster: it cannot be planned for it, or its premise is false. No fault was injected.",
  "Correct what the message names. `zonequake canary deploy` moves canaries back into an empty zone.")
ZQ_FINDING(kSystemNotReady, "system-not-ready", kInvalid, kRun,
  "A system of the cluster file did not report its version and timeouts, or had no leader, before the run; or a query or a client did not work. No fault was injected.",
  "Check that the system runs, and that its endpoint and login work on its own nodes. `zonequake systems try` shows the answers to a system file.")
ZQ_FINDING(kRunError, "run-error", kInvalid, kFaults,
  "A step of the run failed, such as reaching the agents, querying a system or installing a node's packet filter.",
  "See the finding's message. `zonequake agents doctor` checks the agents and their nodes.")
ZQ_FINDING(kUnknownFinding, "unknown-finding", kUnproven, kFaults,
  "Another version of zonequake recorded a finding for which this version has no code.",
  "See the finding's message.")
ZQ_FINDING(kStopped, "stopped", kAborted, kRun,
  "A user stopped the run with Ctrl-C, a signal or `zonequake halt`.",
  "Run the experiment again; after a halt, lift it first.")
ZQ_FINDING(kQuorumLost, "quorum-lost", kAborted, kRun,
  "A further voter was lost, so that the faults left no majority of a system. They were healed early.",
  "Read the log of the voter that the message names: the fault may have caused its loss.")
ZQ_FINDING(kAbortLimit, "abort-limit", kAborted, kRun,
  "The experiment's abort_if condition was true for longer than it allows, or had no data. The faults were healed early.",
  "Treat it as a result: the fault did more harm than the experiment allows. If the condition had no data, repair its signal.")
ZQ_FINDING(kGuardBroken, "guard-broken", kAborted, kRun,
  "A guard of the game day stopped holding, or had no data. The faults were healed early.",
  "Find out why the guarded service suffered before running the game day again.")
ZQ_FINDING(kFaultRefused, "fault-refused", kAborted, kRun,
  "A later fault of the run was refused, for example because it would exceed [limits] with the current leader.",
  "See the finding's message.")
// clang-format on
