{{- $values := .Values.controller }}
apiVersion: v1
kind: ServiceAccount
metadata: {name: zonequake-controller, namespace: {{ .Release.Namespace }}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: zonequake-files, namespace: {{ .Release.Namespace }}}
data: {{ toJson $values.files }}
{{- range $name, $job := $values.jobs }}
{{- if and (or $job.schedule $job.shards) (not (or $values.results.volume $values.results.postgresql)) }}
{{- fail (printf "cannot create job '%s': its results would be lost; set controller.results" $name) }}
{{- end }}
{{- if or $job.shards $job.testbed }}
{{- if or (lt (int $job.shards) 1) (ne (first $job.args) "explore") }}
{{- fail (printf "cannot shard job '%s': set 'shards' to 1 or more, and begin 'args' with explore" $name) }}
{{- end }}
{{- end }}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: zonequake-{{ $name }}, namespace: {{ $.Release.Namespace }}}
spec:
  schedule: {{ $job.schedule | default "@yearly" | quote }}
  suspend: {{ empty $job.schedule }}
  timeZone: {{ $job.timeZone | default "Etc/UTC" }}
  concurrencyPolicy: Forbid
  # A fault must not start long after the agreed time, or a second time because the experiment failed.
  startingDeadlineSeconds: 300
  jobTemplate:
    spec:
      {{- if $job.shards }}
      completionMode: Indexed
      completions: {{ int $job.shards }}
      {{- end }}
      {{- if $job.testbed }}
      parallelism: {{ $job.testbed.parallelism | default $job.shards | int }}
      backoffLimitPerIndex: 0
      {{- else }}
      # An agent serves one run at a time, and no shard may start on a cluster that another has damaged.
      parallelism: 1
      backoffLimit: 0
      {{- end }}
      template:
        metadata:
          labels: {app.kubernetes.io/name: zonequake-{{ empty $job.testbed | ternary "controller" "testbed" }}}
          annotations: {cluster-autoscaler.kubernetes.io/safe-to-evict: "false"}
        spec:
          restartPolicy: Never
          enableServiceLinks: false
          tolerations: {{ prepend $values.tolerations (dict "operator" "Exists" "effect" "NoExecute") | toJson }}
          nodeSelector: {{ toJson $values.nodeSelector }}
          priorityClassName: {{ quote $values.priorityClassName }}
          imagePullSecrets: {{ toJson $.Values.imagePullSecrets }}
          terminationGracePeriodSeconds: 120
          {{- if $job.testbed }}
          automountServiceAccountToken: false
          # A testbed's cgroups belong to the node, so two testbeds would share their names and compete for its CPUs.
          affinity:
            podAntiAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
              - topologyKey: kubernetes.io/hostname
                labelSelector: {matchLabels: {app.kubernetes.io/name: zonequake-testbed}}
          {{- else }}
          serviceAccountName: zonequake-controller
          securityContext:
            runAsNonRoot: true
            runAsUser: 65534
            runAsGroup: 65534
            fsGroup: 65534
            seccompProfile: {type: RuntimeDefault}
          {{- end }}
          containers:
          - name: controller
            {{- if $job.testbed }}
            image: {{ required (printf "set testbed.image of job '%s' to an image with the system" $name) $job.testbed.image | quote }}
            imagePullPolicy: {{ $.Values.imagePullPolicy }}
            securityContext: {privileged: true, runAsUser: 0}
            {{- else }}
            {{- include "zonequake.image" $ | nindent 12 }}
            securityContext:
              {{- include "zonequake.unprivileged" list | nindent 14 }}
            {{- end }}
            command: [zonequake-pod, controller]
            args: {{ toStrings $job.args | toJson }}
            env:
            - {name: NAMESPACE, value: {{ quote $.Release.Namespace }}}
            - {name: PUSH_TO, value: {{ quote $values.results.postgresql }}}
            {{- if $job.shards }}
            - {name: SHARDS, value: {{ int $job.shards | quote }}}
            - {name: JOB, valueFrom: {fieldRef: {fieldPath: "metadata.labels['batch.kubernetes.io/job-name']"}}}
            {{- end }}
            {{- if $job.testbed }}
            - {name: TESTBED, value: "yes"}
            {{- end }}
            {{- range $values.env }}
            - {{ toJson . }}
            {{- end }}
            resources: {{ toJson $values.resources }}
            volumeMounts:
            - {name: memory, mountPath: /tmp}
            - {name: files, mountPath: /files}
            - {name: results, mountPath: /results}
          volumes:
          - {name: memory, emptyDir: {medium: Memory}}
          - {name: files, configMap: {name: zonequake-files}}
          - {{ $values.results.volume | default (dict "emptyDir" dict) | merge (dict "name" "results") | toJson }}
{{- end }}
