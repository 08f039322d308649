{{- $own := .Release.Namespace }}
{{- $all := append .Values.operators (dict "kind" "ServiceAccount" "name" "zonequake-controller" "namespace" $own) }}

{{- include "zonequake.grant" (dict "name" "zonequake" "subjects" $all) }}
- {apiGroups: [""], resources: [nodes], verbs: [list, watch]}
- {apiGroups: [""], resources: [namespaces], resourceNames: [kube-system, {{ $own }}], verbs: [get]}
- {apiGroups: [discovery.k8s.io], resources: [endpointslices], resourceNames: [kubernetes], verbs: [get]}
- {nonResourceURLs: [/configz, /metrics], verbs: [get]}

{{- include "zonequake.grant" (dict "name" "zonequake" "namespace" $own "subjects" $all) }}
- {apiGroups: [""], resources: [secrets], resourceNames: [zonequake-operator], verbs: [get]}
- {apiGroups: [apps], resources: [daemonsets], resourceNames: [zonequake-agent], verbs: [get]}
- {apiGroups: [""], resources: [pods], verbs: [get]}
# The canaries, and the ConfigMap that shows whether writes commit.
- {apiGroups: [apps], resources: [deployments, statefulsets], verbs: [get, list, create, delete]}
- {apiGroups: [""], resources: [services], verbs: [get, create, delete]}
- {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [get, list, create, delete]}
- {apiGroups: [""], resources: [configmaps], verbs: [get, create, patch, delete]}

{{- range append .Values.appNamespaces $own | uniq }}
{{- include "zonequake.grant" (dict "name" "zonequake-apps" "namespace" . "subjects" $all) }}
- {apiGroups: [""], resources: [pods, services], verbs: [list, watch]}
- {apiGroups: [apps], resources: [replicasets], verbs: [list, watch]}
- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
{{- end }}

{{- include "zonequake.grant" (dict "name" "zonequake-system" "namespace" "kube-system" "subjects" $all) }}
- {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [kube-controller-manager, kube-scheduler], verbs: [get]}
- {apiGroups: [""], resources: [configmaps], resourceNames: [kube-proxy], verbs: [get]}
- {apiGroups: [""], resources: [pods], verbs: [list]}

{{- include "zonequake.grant" (dict "name" "zonequake" "namespace" "kube-public" "subjects" $all) }}
- {apiGroups: [""], resources: [configmaps], resourceNames: [cluster-info], verbs: [get]}

{{- include "zonequake.grant" (dict "name" "zonequake" "namespace" "kube-node-lease" "subjects" $all) }}
- {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [list, watch]}

{{- with .Values.operators }}
{{- include "zonequake.grant" (dict "name" "zonequake-forward" "namespace" $own "subjects" .) }}
- {apiGroups: [""], resources: [pods/portforward], verbs: [get, create]}
{{- end }}
