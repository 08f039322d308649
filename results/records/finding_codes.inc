// The table of finding codes, which `zonequake help CODE` prints. Adding a code takes one row:
//   ZQ_FINDING(enumerator, code, FindingEffect, FindingSubject, cause, remedy)
// Codes are stored with runs and appear in JSON and JUnit, so they are never reused. Problems that call for the
// same action share a code. If a code goes, results/store/events.cpp must name its replacement.
// clang-format off

// Findings of the path probes, which agents send to each other.
ZQ_FINDING(kPartitionLeak, "partition-leak", kInvalid, kPackets,
  "Path probes or a system's messages crossed a partition, or no packet filter saw them. Some path bypasses the filters.",
  "Look for an interface, tunnel, proxy or address that the cluster file does not list, and for an exemption that covers the traffic.")
ZQ_FINDING(kPathBroken, "path-broken", kInvalid, kPackets,
  "A path lost most of its probes while the experiment left it open.",
  "Check the nodes' addresses in the cluster file, and allow the probe port in firewalls between the nodes. Give a flapping fault a longer open part.")
ZQ_FINDING(kPathNotMeasured, "path-not-measured", kInconclusive, kPackets,
  "A phase had too few probes to verify a path, or its throughput could not be measured.",
  "Make the phase longer, check the load on the path's nodes, and allow TCP to their probe port.")
ZQ_FINDING(kImpairmentOutOfTolerance, "impairment-out-of-tolerance", kInvalid, kPackets,
  "The measured delay, loss or rate of a path is outside the tolerance around the requested value.",
  "Check for other traffic shaping and for overloaded nodes. On a network with jitter, raise delay_tolerance in [verify].")

// Findings from the counters of the gates (the BPF packet filters on the nodes).
ZQ_FINDING(kGateFailed, "gate-failed", kInvalid, kPackets,
  "A node's packet filter did not drop or delay packets as planned, or its agent did not report the counters. Usually the node was overloaded.",
  "Check the load on that node, and read its agent's log. If the node was idle, report a bug and attach the exported run.")
ZQ_FINDING(kNodeLost, "node-lost", kNote, kRun,
  "A node's agent was lost within max_churn, and the other nodes enforced its faults. The verdict is about the remaining nodes.",
  "Check that the fault did not cause the loss. If the node still exists, restart its agent, which removes its packet filter.")
ZQ_FINDING(kNodeJoined, "node-joined", kNote, kRun,
  "A node joined within max_churn, and the other nodes enforced the faults of its zone for it.",
  "Add the node to the cluster file before the next run.")
ZQ_FINDING(kChurnRefused, "churn-not-tolerated", kInvalid, kFaults,
  "With the nodes that joined or were lost, the run exceeds max_churn or cannot enforce all of its faults.",
  "Declare the subnets of the zone that grows, raise max_churn, or pause the autoscaler during the run.")
ZQ_FINDING(kFaultNotHit, "fault-not-hit", kUnproven, kPackets,
  "No packet or connection matched the fault in at least one direction, so its effect was not observed.",
  "Check the fault's ports and protocol, make it longer, or add a [[client]] that sends such traffic.")

// Traffic that no fault could be applied to.
ZQ_FINDING(kTrafficNotCovered, "traffic-not-covered", kUnproven, kPackets,
  "Traffic passed during the fault because the cluster file gives its sender or receiver no side, or because that has no packet filter.",
  "Declare what the message names in the cluster file, as a node or an [[external]]. If no system needs it, add an [[exempt]].")
ZQ_FINDING(kTrafficLeftOut, "traffic-left-out", kNote, kRun,
  "An undeclared or exempt address exchanged packets with both sides of a fault, as the cluster file allows.",
  "Nothing is needed for DNS, NTP and monitoring servers. Otherwise declare the address as [[external]], or narrow the exemption.")
ZQ_FINDING(kPathAroundFault, "path-around-fault", kInconclusive, kPackets,
  "A check, a system's endpoint or a route uses an address that both sides of a fault still reach, so its answers may have bypassed the fault.",
  "Declare the address as [[external]], or put it on a side of the fault, as the message says.")
ZQ_FINDING(kServiceAroundFault, "service-around-fault", kInconclusive, kRun,
  "A service may have used something that the loss of the zone would take, but that the fault did not reach: an address without a zone, a path with an agent at neither end, an exemption, or a pod on a node that was left out.",
  "See the message, and `zonequake help survive`. Declare the address as [[external]] with its `zone` and `backends`, limit the [[exempt]] to an address outside the cluster, or run an agent on that host.")
ZQ_FINDING(kNeverLost, "never-lost", kNote, kRun,
  "No fault took this away, so the verdict says nothing about losing it.",
  "If it is in a zone, list it as a node with an agent, or as an [[external]] with that zone. For a control plane, see `zonequake help survive`.")
ZQ_FINDING(kCallBlocked, "call-blocked", kNote, kRun,
  "The copy of a Compose project tried to call this host outside the project, and its sandbox refused that.",
  "If the requests need the host, and the test may change data there, declare it with --exclude, --place or an [[external]].")
ZQ_FINDING(kNothingLost, "nothing-lost", kInconclusive, kRun,
  "All containers that a fault was to take away had exited before it began.",
  "Exclude the services that are jobs, or find out why the containers exit.")
ZQ_FINDING(kTrafficNotReadable, "traffic-not-readable", kUnproven, kPackets,
  "Packets passed during the fault that do not show their ports or their receiver, as in a tunnel or to an address that several nodes share.",
  "Apply the fault to all ports, and list the nodes' tunnel addresses as a network. Keep nodes that share an address on one side.")
ZQ_FINDING(kLossUnderOffload, "loss-under-offload", kUnproven, kPackets,
  "With segmentation offload the kernel carries many packets as one unit. Loss dropped whole units, which harms TCP much less than the same loss of single packets.",
  "Turn the offload off for the run: `ip link set DEVICE gso_max_segs 1` on senders, and `ethtool -K DEVICE gro off lro off` on receivers whose peers have no agent.")
ZQ_FINDING(kQueueNotInForce, "queue-not-in-force", kUnproven, kPackets,
  "The kernel's counters do not show the delay or rate: a queue sent none of its packets, or more than its rate allows.",
  "Check whether other software changes the node's qdiscs, and make the phase longer than the delay.")

// Process faults and hooks.
ZQ_FINDING(kStepFailed, "step-failed", kInvalid, kProcesses,
  "A kill, stop, pause, restart or hook failed, or did not run to its end.",
  "Check the unit, cgroup or command in the cluster file. `zonequake show --all` lists each action's error.")
ZQ_FINDING(kStepNotConfirmed, "step-not-confirmed", kInvalid, kProcesses,
  "An agent did not confirm that it began a process action within 0.5 s of its planned time.",
  "Check the load on that node and that its services run, and read its agent's log.")
ZQ_FINDING(kTargetStillAnswers, "target-still-answers", kInvalid, kProcesses,
  "A system answered its queries on a node while it should have been killed, stopped or paused there. The unit may be only a client, as with `ExecStart=docker run`.",
  "Name the unit or cgroup that holds the server's processes, or use a hook. Let the system's endpoint name the node itself.")
ZQ_FINDING(kNoProcessWitness, "no-process-witness", kUnproven, kProcesses,
  "A system's queries did not show that it was down during a kill, stop or pause, or the stop took more than half of the fault.",
  "Make the fault longer, and let the system's endpoint reach the server without a proxy.")
ZQ_FINDING(kNoHookWitness, "no-hook-witness", kUnproven, kProcesses,
  "A hook's command succeeded, but no system on the node stopped answering and no path of the node stopped passing probes.",
  "Add a `witness` command to the [[hook]] that exits with 0 once the hook has had its effect.")
ZQ_FINDING(kMilderThanPowerLoss, "milder-than-power-loss", kNote, kRun,
  "The fault kept a node's page cache, or started a unit that a boot would not start. The run does not show that the node survives a power failure.",
  "Enable the unit with systemctl. To lose the page cache, use a testbed whose recipe has disks, or cut the power with a hook.")

// Imitated failovers.
ZQ_FINDING(kNotImitated, "not-imitated", kUnproven, kFaults,
  "The store did not behave as after the planned failover: an address or a name answered wrongly, or the old primary accepted a write or turned a client away.",
  "See the message. If it is about the old primary, choose the other failovers with --fault.")
ZQ_FINDING(kNothingWritten, "nothing-written", kNote, kRun,
  "The requests wrote nothing to the store, so a read-only old primary could not harm them.",
  "Add a request that writes to it; see `zonequake help steps`.")
ZQ_FINDING(kNoExchange, "no-exchange", kNote, kRun,
  "A journey exchanged no message with the store, so none could be lost.",
  "Add a step that uses the store; see `zonequake help steps`.")
// Signals and the observation of the cluster.
ZQ_FINDING(kObservationsLost, "observations-lost", kInconclusive, kRun,
  "Some measurements did not reach the controller, because a buffer was full or an agent was disconnected, or a client could not read its writes back.",
  "Check the load on the controller and the nodes, and that the service answers after the heal. Then repeat the run.")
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
  "Make the last phase longer, as with `--measure`, or find out why the cluster did not recover.")
ZQ_FINDING(kKeysLeft, "keys-left", kNote, kRun,
  "Test writes of a service were not removed, or a system's client did not confirm that it has deleted its test keys.",
  "Delete a service's writes yourself; the message says how to find them. The next run with a write client deletes a system's keys, unless its client has no operation `clean`. In Redis, both expire.")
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
ZQ_FINDING(kNotReady, "not-ready", kInvalid, kRun,
  "Before the faults, a system, a service or a health check did not work, or too few voters were up for the fault to leave a majority. No fault was injected.",
  "Repair what the message names, or correct its table in the cluster file. `zonequake try` and `zonequake systems try` show the responses.")
ZQ_FINDING(kNotSteady, "not-steady", kInvalid, kRun,
  "The cluster did not reach its steady state, or a guard did not hold, so no fault was injected.",
  "Repair the cluster, or correct the condition that the message names.")

// Agents and clocks.
ZQ_FINDING(kAgentLost, "agent-lost", kInvalid, kFaults,
  "An agent stopped answering, or its node could no longer be observed. Its packet filter passes all traffic once its lease expires.",
  "Read the agent's log, and check the node's load and its connection to the controller.")
ZQ_FINDING(kNodeDisturbed, "node-disturbed", kInvalid, kFaults,
  "Something else changed a node during the run, which is an unplanned fault: a program changed an interface, a clock jumped, or the machine was suspended.",
  "Remove the cause that the message names, and run the experiment again. Make the time service slew the clock instead of stepping it.")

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
ZQ_FINDING(kRunError, "run-error", kInvalid, kFaults,
  "A stage of the run failed, such as reaching the agents, querying a system or installing a node's packet filter.",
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
  "The experiment's abort_if or a guard was violated for longer than it allows, or had no data. The faults were healed early.",
  "Treat it as a result: the fault did more harm than is allowed. If the condition had no data, repair its signal.")
ZQ_FINDING(kFaultRefused, "fault-refused", kAborted, kRun,
  "A later fault of the run was refused, for example because it would exceed [limits] with the current leader.",
  "See the finding's message.")
// clang-format on
