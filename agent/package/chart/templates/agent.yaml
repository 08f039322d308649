{{- $trusted := .Values.operatorCertificate }}
{{- if not $trusted }}
{{- $data := (lookup "v1" "Secret" .Release.Namespace "zonequake-operator").data }}
{{- if not $data }}
{{- $ca := genCA "zonequake operators" 3650 }}
{{- $data = dict "tls.crt" (b64enc $ca.Cert) "tls.key" (b64enc $ca.Key) }}
{{- end }}
{{- $trusted = b64dec (get $data "tls.crt") }}
# No pod mounts this Secret, so no kubelet may read it.
apiVersion: v1
kind: Secret
metadata: {name: zonequake-operator, namespace: {{ .Release.Namespace }}}
type: kubernetes.io/tls
data: {{ toJson $data }}
---
{{- end }}
{{- if not .Values.agent.priorityClassName }}
# A node without room for its agent would prevent every run. GKE admits the system's classes only in kube-system.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata: {name: zonequake-agent}
value: 1000000
---
{{- end }}
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: zonequake-agent, namespace: {{ .Release.Namespace }}}
spec:
  {{- /* An unavailable node must not delay a new CA. With a permanent 100%, `helm --wait` would wait for no pod. */}}
  {{- $running := lookup "apps/v1" "DaemonSet" .Release.Namespace "zonequake-agent" }}
  {{- $revokes := and (not (empty $running)) (not (contains (toJson $trusted) (toJson $running.spec))) }}
  updateStrategy: {rollingUpdate: {maxUnavailable: {{ ternary "100%" "1" $revokes }}}}
  selector:
    matchLabels: {app.kubernetes.io/name: zonequake-agent}
  template:
    metadata:
      labels: {app.kubernetes.io/name: zonequake-agent}
    spec:
      hostNetwork: true
      hostPID: {{ .Values.agent.processFaults }}
      dnsPolicy: ClusterFirstWithHostNet
      automountServiceAccountToken: false
      enableServiceLinks: false
      tolerations: [{operator: Exists}]
      nodeSelector: {{ toJson .Values.agent.nodeSelector }}
      priorityClassName: {{ .Values.agent.priorityClassName | default "zonequake-agent" | quote }}
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      terminationGracePeriodSeconds: 70
      securityContext:
        seccompProfile: {type: RuntimeDefault}
      initContainers:
      - name: identity
        {{- include "zonequake.image" . | nindent 8 }}
        command: [zonequake-pod, identity]
        env:
        - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        - {name: OPERATOR_CA, value: {{ quote $trusted }}}
        - {name: AGENT_CONFIG, value: {{ quote .Values.agent.config }}}
        resources: {{ toJson .Values.agent.resources }}
        securityContext:
          {{- include "zonequake.unprivileged" list | nindent 10 }}
        volumeMounts:
        - {name: memory, mountPath: /tmp}
      containers:
      - name: agent
        {{- include "zonequake.image" . | nindent 8 }}
        command: [zonequake-pod, agent, --node, $(NODE), --listen, "[::]:{{ .Values.agent.port }}"]
        env:
        - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        ports: [{name: grpc, containerPort: {{ .Values.agent.port }}}]
        startupProbe: {tcpSocket: {port: grpc}, periodSeconds: 1, failureThreshold: 120}
        resources: {{ toJson .Values.agent.resources }}
        securityContext:
          {{- if .Values.agent.processFaults }}
          privileged: true
          readOnlyRootFilesystem: true
          {{- else }}
          {{- $needed := list "NET_ADMIN" "NET_RAW" "SYS_ADMIN" "SYS_NICE" "CHOWN" "KILL" "SETGID" "SETPCAP" "SETUID" }}
          {{- include "zonequake.unprivileged" $needed | nindent 10 }}
          {{- end }}
        volumeMounts:
        - {name: memory, mountPath: /tmp}
        - {name: state, mountPath: /var/lib}
        - {name: netns, mountPath: /run/netns, readOnly: true, mountPropagation: HostToContainer}
        - {name: tun, mountPath: /dev/net/tun}
        {{- if .Values.agent.processFaults }}
        - {name: cgroups, mountPath: /sys/fs/cgroup}
        {{- end }}
      volumes:
      - {name: memory, emptyDir: {medium: Memory}}
      - {name: state, emptyDir: {}}
      - {name: netns, hostPath: {path: /run/netns, type: DirectoryOrCreate}}
      - {name: tun, hostPath: {path: /dev/net/tun, type: CharDevice}}
      {{- if .Values.agent.processFaults }}
      - {name: cgroups, hostPath: {path: /sys/fs/cgroup, type: Directory}}
      {{- end }}
