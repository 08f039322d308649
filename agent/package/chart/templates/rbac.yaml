{{- $own := .Release.Namespace }}
{{- $all := append .Values.operators (dict "kind" "ServiceAccount" "name" "zonequake-controller" "namespace" $own) }}
{{- $observer := dict "kind" "ServiceAccount" "name" "zonequake-observer" "namespace" $own }}
{{- $metrics := dict "kind" "ServiceAccount" "name" "zonequake-metrics" "namespace" $own }}
{{- $clusterObserver := dict "kind" "ServiceAccount" "name" "zonequake-cluster-observer" "namespace" $own }}
{{- $watchers := concat $all (list $observer $clusterObserver) }}

{{- /* The agents on masters get tokens of these accounts; see controller/platforms/kubernetes/api/agent_accounts.h. */}}
{{- range list $observer $clusterObserver $metrics }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {{ omit . "kind" | toJson }}
{{- end }}

{{- include "zonequake.grant" (dict "name" "zonequake-metrics" "subjects" (list $metrics)) }}
- {nonResourceURLs: [/configz, /metrics], verbs: [get]}

{{- include "zonequake.grant" (dict "name" "zonequake-update" "namespace" $own "subjects" $watchers) }}
- {apiGroups: [""], resources: [configmaps], resourceNames: [zonequake-run], verbs: [patch]}

{{- include "zonequake.grant" (dict "name" "zonequake-leaders" "namespace" "kube-system" "subjects" $watchers) }}
- {apiGroups: [coordination.k8s.io], resources: [leases], resourceNames: [kube-controller-manager, kube-scheduler], verbs: [get]}

{{- include "zonequake.grant" (dict "name" "zonequake" "subjects" $watchers) }}
- {apiGroups: [""], resources: [nodes], verbs: [list, watch]}
- {apiGroups: [""], resources: [namespaces], resourceNames: [kube-system, {{ $own }}], verbs: [get]}
- {apiGroups: [discovery.k8s.io], resources: [endpointslices], resourceNames: [kubernetes], verbs: [get]}

{{- include "zonequake.grant" (dict "name" "zonequake" "namespace" $own "subjects" $all) }}
- {apiGroups: [""], resources: [secrets], resourceNames: [zonequake-operator], verbs: [get]}
- {apiGroups: [apps], resources: [daemonsets], resourceNames: [zonequake-agent], verbs: [get]}
- {apiGroups: [""], resources: [pods], verbs: [get]}
- {apiGroups: [""], resources: [serviceaccounts/token], resourceNames: [zonequake-observer, zonequake-metrics], verbs: [create]}
# The canaries, and the ConfigMap that shows whether writes commit.
- {apiGroups: [apps], resources: [deployments, statefulsets], verbs: [get, list, create, delete]}
- {apiGroups: [""], resources: [services], verbs: [get, create, delete]}
- {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [get, list, create, delete]}
- {apiGroups: [""], resources: [configmaps], verbs: [create]}
- {apiGroups: [""], resources: [configmaps], resourceNames: [zonequake-run], verbs: [get, delete]}

{{- /* The cluster's DNS is in kube-system. */}}
{{- range concat .Values.appNamespaces (list $own "kube-system") | uniq }}
{{- include "zonequake.grant" (dict "name" "zonequake-apps" "namespace" . "subjects" $watchers) }}
{{- include "zonequake.watchApps" . }}
{{- end }}

{{- /* Operators and Jobs get no token of this account, or they could read the pods of all namespaces. */}}
{{- include "zonequake.grant" (dict "name" "zonequake-all-apps" "subjects" (list $clusterObserver)) }}
{{- include "zonequake.watchApps" . }}

{{- range uniq .Values.appNamespaces }}
{{- include "zonequake.grant" (dict "name" "zonequake-workloads" "namespace" . "subjects" $all) }}
- {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [list]}
- {apiGroups: [networking.k8s.io], resources: [networkpolicies, ingresses], verbs: [list]}
- {apiGroups: [gateway.networking.k8s.io], resources: [httproutes, gateways, listenersets], verbs: [get, list]}
- {apiGroups: [gateway.networking.k8s.io], resources: [grpcroutes, tlsroutes, tcproutes, udproutes], verbs: [list]}
- {apiGroups: [networking.istio.io], resources: [virtualservices], verbs: [list]}
- {apiGroups: [projectcontour.io], resources: [httpproxies], verbs: [list]}
- {apiGroups: [route.openshift.io], resources: [routes], verbs: [list]}
- {apiGroups: [traefik.io], resources: [ingressroutes, ingressroutetcps, ingressrouteudps], verbs: [list]}
- {apiGroups: [batch], resources: [cronjobs], verbs: [list]}
- {apiGroups: [""], resources: [events], verbs: [list]}
- {apiGroups: [""], resources: [pods/log, namespaces], verbs: [get]}
{{- if $.Values.clientPods }}
- {apiGroups: [batch], resources: [jobs], verbs: [list, create, delete]}
{{- end }}
{{- end }}

{{- include "zonequake.grant" (dict "name" "zonequake-system" "namespace" "kube-system" "subjects" $all) }}
- {apiGroups: [""], resources: [configmaps], resourceNames: [kube-proxy], verbs: [get]}

{{- include "zonequake.grant" (dict "name" "zonequake" "namespace" "kube-public" "subjects" $all) }}
- {apiGroups: [""], resources: [configmaps], resourceNames: [cluster-info], verbs: [get]}

{{- include "zonequake.grant" (dict "name" "zonequake" "namespace" "kube-node-lease" "subjects" $watchers) }}
- {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [list, watch]}

{{- if .Values.listAllPods }}
{{- include "zonequake.grant" (dict "name" "zonequake-pods" "subjects" $all) }}
- {apiGroups: [""], resources: [pods, services, persistentvolumes], verbs: [list]}
{{- end }}

{{- with .Values.operators }}
{{- include "zonequake.grant" (dict "name" "zonequake-forward" "namespace" $own "subjects" .) }}
- {apiGroups: [""], resources: [pods/portforward], verbs: [get, create]}
{{- end }}
