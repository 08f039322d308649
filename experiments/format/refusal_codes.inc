// The table of refusal codes. Adding a code takes one row:
//   ZQ_REFUSAL(enumerator, code, ErrorCode, cause, remedy)
// Users' scripts depend on the codes, so they are never renamed or reused.
// clang-format off

ZQ_REFUSAL(kNeedsNotMet, "needs-not-met", kInput,
  "The cluster does not meet the experiment's `needs`, or lacks a node, system, signal or hook that the experiment names.",
  "Correct the name, or list the experiments that fit with `zonequake catalogue --cluster FILE`.")
ZQ_REFUSAL(kTooManyZones, "too-many-zones", kRefused,
  "The faults cut off more zones than max_zones_cut of the cluster or of the experiment allows.",
  "Affect fewer zones, or raise the limit if that is intended.")
ZQ_REFUSAL(kQuorumAtRisk, "quorum-at-risk", kRefused,
  "The faults leave no majority of a system's voters alive and connected.",
  "Affect fewer voters, or set quorum_loss = true in [limits] of both the experiment and the cluster file.")
ZQ_REFUSAL(kNodeKillsForbidden, "node-kills-forbidden", kRefused,
  "A fault takes whole nodes down, or lasts long enough for node repair to do so, which the cluster's limits do not allow.",
  "Limit the fault to one `system`, shorten it, or set node_kills = true in [limits] of the cluster file.")
ZQ_REFUSAL(kEvictionsForbidden, "evictions-forbidden", kRefused,
  "The faults last long enough for pods to be evicted, which the cluster's limits do not allow.",
  "Shorten the faults, or set evictions = true in [limits] of the cluster file.")
ZQ_REFUSAL(kBystandersForbidden, "bystanders-forbidden", kRefused,
  "The faults would take down a replicated workload that is not being tested, or the only name server of surviving nodes.",
  "Spread that workload over the zones, declare a regional name server as an [[external]] without a zone, or set bystanders = true in [limits] of the cluster file.")
ZQ_REFUSAL(kFaultTooLong, "fault-too-long", kRefused,
  "The faults last longer than the cluster's limits allow.",
  "Shorten the faults, or raise max_fault_length in [limits] of the cluster file.")
ZQ_REFUSAL(kSparingForbidden, "sparing-forbidden", kRefused,
  "A fault would spare the traffic of a suspect, which the cluster's limits do not allow.",
  "Use a testbed, or set sparing = true in [limits] of the cluster file if losing writes is acceptable.")
ZQ_REFUSAL(kControllerAffected, "controller-affected", kRefused,
  "A fault could stop the controller, or cut its path to the agents.",
  "Run the controller on a machine or node that the faults spare.")
ZQ_REFUSAL(kPodProtected, "pod-protected", kRefused,
  "A fault selects a pod of zonequake or of the control plane, or one whose packets the gates cannot tell from others.",
  "Exclude the pod with a label selector in `pods`.")
ZQ_REFUSAL(kNodeInUse, "node-in-use", kRefused,
  "Another run holds a node.",
  "Wait until that run has ended.")
ZQ_REFUSAL(kCapabilityMissing, "capability-missing", kRefused,
  "A node's kernel or agent lacks a feature that a fault or a client needs.",
  "Install the feature that the message names, or select other nodes.")
ZQ_REFUSAL(kAddressMisplaced, "address-misplaced", kRefused,
  "The cluster file lists an address for one node, and another node has it.",
  "Correct the cluster file, and omit floating and shared addresses.")
ZQ_REFUSAL(kTopologyMismatch, "topology-mismatch", kRefused,
  "A system's own labels place a node in another zone or region than the cluster file does.",
  "Correct the cluster file or the labels.")
ZQ_REFUSAL(kScheduleTooLarge, "schedule-too-large", kRefused,
  "A node would need more fault windows or queues than a gate supports.",
  "Use fewer phases or ramp steps, or split the experiment.")
ZQ_REFUSAL(kScopeTooLarge, "scope-too-large", kInput,
  "The faults select more sets of pods or ranges of ports than a gate supports.",
  "Use fewer of them, or split the experiment.")
ZQ_REFUSAL(kTlsUnsupported, "tls-unsupported", kInput,
  "The cluster file has TLS settings for a kind of system whose client has no TLS.",
  "Use a port without TLS, and remove the settings.")
ZQ_REFUSAL(kAddressesOverlap, "addresses-overlap", kInput,
  "Two nodes of the cluster file have overlapping addresses.",
  "List every address for one node only.")
ZQ_REFUSAL(kNothingSelected, "nothing-selected", kInput,
  "A selection or a fault matches no node, address, pod or process, so it would have no effect.",
  "Correct the selector, or the cluster file.")
ZQ_REFUSAL(kSidesOverlap, "sides-overlap", kInput,
  "Two sides of a fault have a node or an address in common.",
  "Narrow one of their selectors.")
ZQ_REFUSAL(kExternalSideUnknown, "external-side-unknown", kInput,
  "The planner cannot tell which side of a fault loses an [[external]].",
  "Give the [[external]] a zone, or name it correctly in the fault's key `externals`.")
ZQ_REFUSAL(kFaultNotEnforceable, "fault-not-enforceable", kInput,
  "No agent can inject a fault: its nodes have none, or their processes are unknown.",
  "Install an agent, name the system's unit, or use a hook.")
ZQ_REFUSAL(kProviderNotTold, "provider-not-told", kRefused,
  "A fault takes the zone of a part that its provider fails over. The provider would notice nothing, so the fault would be worse than an outage.",
  "Add a [[hook]] for zones that covers the part, and use a fault that runs it, such as isolate.")
ZQ_REFUSAL(kFaultsConflict, "faults-conflict", kInput,
  "Two faults act on the same packets or processes at the same time, and cannot be combined.",
  "Give them different times or targets.")
ZQ_REFUSAL(kRateTooLow, "rate-too-low", kInput,
  "A cross_section leaves each node less than the lowest rate that it can enforce.",
  "Raise the rate, or select fewer nodes.")
ZQ_REFUSAL(kFaultOutsidePhase, "fault-outside-phase", kInput,
  "A fault starts or ends after its phase, or does not end before the run does.",
  "Correct its `after`, `lasts` or `through`, or lengthen the phase.")
ZQ_REFUSAL(kPhaseLength, "phase-length", kInput,
  "With the cluster's bounds, a phase is too short to verify its faults, or the run is too long.",
  "Change the phase's `lasts`.")
ZQ_REFUSAL(kNeedsConnection, "needs-connection", kInput,
  "A fault depends on a leader or on pods, which a disconnected agent cannot learn.",
  "Put faults on a leader first, or remove the key `control`.")
ZQ_REFUSAL(kNeverRefutable, "never-refutable", kInput,
  "An expectation could pass whatever the cluster does: it tolerates its whole phase, or its signal is too slow for the fault.",
  "Lengthen the phase or the fault, lower `tolerate`, or query the signal more often.")
