// The table of refusal codes. Adding a code takes one row:
//   ZQ_REFUSAL(enumerator, code, ErrorCode, cause, remedy)
// Users' scripts depend on the codes, so they are never reused. Refusals that call for the same action share a code.
// clang-format off

ZQ_REFUSAL(kNeedsNotMet, "needs-not-met", kInput,
  "The cluster does not meet the experiment's `needs`, or lacks a node, system, signal or hook that the experiment names.",
  "Correct the name, or list the experiments that fit with `zonequake catalogue --cluster FILE`.")
ZQ_REFUSAL(kBeyondLimits, "beyond-limits", kRefused,
  "The faults would do more than the [limits] of the cluster or of the experiment allow: in zones, in length, or by node kills, evictions, harm to bystanders or sparing.",
  "Use milder faults, or set the key that the message names if that is intended. See `zonequake help cluster`.")
ZQ_REFUSAL(kQuorumAtRisk, "quorum-at-risk", kRefused,
  "The faults leave no majority of a system's voters alive and connected.",
  "Affect fewer voters, or set quorum_loss = true in [limits] of both the experiment and the cluster file.")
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
ZQ_REFUSAL(kClusterDiffers, "cluster-differs", kRefused,
  "The live cluster contradicts the cluster file: a node has another node's address, or a system's labels place it in another zone or region.",
  "Correct the cluster file or the labels, and omit floating and shared addresses.")
ZQ_REFUSAL(kExperimentTooLarge, "experiment-too-large", kRefused,
  "A node would need more fault windows, queues, sets of pods or ranges of ports than a gate supports.",
  "Use fewer of them, or split the experiment.")
ZQ_REFUSAL(kClusterUnusable, "cluster-unusable", kInput,
  "The cluster file lists an address for two nodes, has TLS settings that a system's client lacks, or leaves open which side of a fault loses an [[external]].",
  "Correct the cluster file, as the message says.")
ZQ_REFUSAL(kWrongSelection, "wrong-selection", kInput,
  "A selection or a fault matches no node, address, pod or process, or two sides of a fault have one in common.",
  "Correct the selector, or the cluster file.")
ZQ_REFUSAL(kFaultNotEnforceable, "fault-not-enforceable", kInput,
  "No agent can inject a fault: its nodes have none, their processes are unknown, a rate is too low, or a disconnected agent cannot learn the leader or the pods.",
  "Install an agent, name the system's unit, or change the fault, as the message says.")
ZQ_REFUSAL(kProviderNotTold, "provider-not-told", kRefused,
  "A fault takes the zone of a part that its provider fails over. The provider would notice nothing, so the fault would be worse than an outage.",
  "Add a [[hook]] for zones that covers the part, and use a fault that runs it, such as isolate.")
ZQ_REFUSAL(kFaultsConflict, "faults-conflict", kInput,
  "Two faults act on the same packets or processes at the same time, and cannot be combined.",
  "Give them different times or targets.")
ZQ_REFUSAL(kWrongTiming, "wrong-timing", kInput,
  "A fault does not fit into its phase or the run, a phase is too short to verify its faults, or the run is too long.",
  "Correct `after`, `lasts` or `through` of the fault, or `lasts` of the phase.")
ZQ_REFUSAL(kNeverRefutable, "never-refutable", kInput,
  "An expectation could pass whatever the cluster does: it tolerates its whole phase, or its signal is too slow for the fault.",
  "Lengthen the phase or the fault, lower `tolerate`, or query the signal more often.")
