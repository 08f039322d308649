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
{{- if and $job.schedule (not (or $values.results.volume $values.results.postgresql)) }}
{{- fail (printf "cannot schedule job '%s': its results would be lost; set controller.results" $name) }}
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
      backoffLimit: 0
      template:
        metadata:
          labels: {app.kubernetes.io/name: zonequake-controller}
          annotations: {cluster-autoscaler.kubernetes.io/safe-to-evict: "false"}
        spec:
          restartPolicy: Never
          serviceAccountName: zonequake-controller
          enableServiceLinks: false
          tolerations: {{ prepend $values.tolerations (dict "operator" "Exists" "effect" "NoExecute") | toJson }}
          nodeSelector: {{ toJson $values.nodeSelector }}
          priorityClassName: {{ quote $values.priorityClassName }}
          imagePullSecrets: {{ toJson $.Values.imagePullSecrets }}
          terminationGracePeriodSeconds: 120
          securityContext:
            runAsNonRoot: true
            runAsUser: 65534
            runAsGroup: 65534
            fsGroup: 65534
            seccompProfile: {type: RuntimeDefault}
          containers:
          - name: controller
            {{- include "zonequake.image" $ | nindent 12 }}
            command: [zonequake-pod, controller]
            args: {{ toStrings $job.args | toJson }}
            env:
            - {name: NAMESPACE, value: {{ quote $.Release.Namespace }}}
            - {name: PUSH_TO, value: {{ quote $values.results.postgresql }}}
            {{- range $values.env }}
            - {{ toJson . }}
            {{- end }}
            resources: {{ toJson $values.resources }}
            securityContext:
              {{- include "zonequake.unprivileged" list | nindent 14 }}
            volumeMounts:
            - {name: memory, mountPath: /tmp}
            - {name: files, mountPath: /files}
            - {name: results, mountPath: /results}
          volumes:
          - {name: memory, emptyDir: {medium: Memory}}
          - {name: files, configMap: {name: zonequake-files}}
          - {{ $values.results.volume | default (dict "emptyDir" dict) | merge (dict "name" "results") | toJson }}
{{- end }}
