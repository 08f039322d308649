# The service accounts as which zonequake's agents on masters query the control plane, for clusters without the Helm chart.
# Operators need the right to create tokens for both (serviceaccounts/token).
apiVersion: v1
kind: ServiceAccount
metadata: {name: zonequake-observer, namespace: kube-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: "zonequake:observer"}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "zonequake:observer"}
subjects: [{kind: ServiceAccount, name: zonequake-observer, namespace: kube-system}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: "zonequake:observer"}
rules:
- {apiGroups: [""], resources: [nodes, pods, services], verbs: [list, watch]}
- {apiGroups: [apps], resources: [daemonsets, deployments, replicasets, statefulsets], verbs: [list, watch]}
- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
- {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [get, list, watch]}
- {apiGroups: [""], resources: [configmaps], resourceNames: [zonequake-run], verbs: [patch]}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: zonequake-metrics, namespace: kube-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: "zonequake:metrics"}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "zonequake:metrics"}
subjects: [{kind: ServiceAccount, name: zonequake-metrics, namespace: kube-system}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: "zonequake:metrics"}
rules:
- {nonResourceURLs: [/configz, /metrics], verbs: [get]}
