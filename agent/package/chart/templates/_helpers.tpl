{{- define "zonequake.image" -}}
image: {{ required "set 'image' to the name under which you pushed zonequake-image.tar" .Values.image | quote }}
imagePullPolicy: {{ .Values.imagePullPolicy }}
{{- end }}

{{- define "zonequake.unprivileged" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL], add: {{ toJson . }}}
{{- end }}

{{/* A binding and its role, whose rules follow. Without a namespace, they are cluster-wide. */}}
{{- define "zonequake.grant" }}
{{- $kind := ternary "ClusterRole" "Role" (empty .namespace) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata: {{ pick . "name" "namespace" | toJson }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: {{ $kind }}, name: {{ .name }}}
subjects: {{ toJson .subjects }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata: {{ pick . "name" "namespace" | toJson }}
rules:
{{- end }}

{{/* The rules for what the adapter watches in the namespaces of apps. */}}
{{- define "zonequake.watchApps" }}
- {apiGroups: [""], resources: [pods, services], verbs: [list, watch]}
- {apiGroups: [apps], resources: [daemonsets, deployments, replicasets, statefulsets], verbs: [list, watch]}
- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
- {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [list, watch]}
{{- end }}
