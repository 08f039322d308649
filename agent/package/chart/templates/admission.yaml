{{- /* By version, because `helm template` knows no kinds without a cluster. The -0 admits versions like 1.30.2-eks-1. */}}
{{- if semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version }}
# The namespace admits privileged pods. Without this policy, the right to create canaries would be root on every node.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: zonequake-canaries}
spec:
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: {{ quote .Release.Namespace }}}}
    resourceRules:
    - {apiGroups: [apps], apiVersions: [v1], operations: [CREATE], resources: [deployments, statefulsets]}
  matchConditions:
  - name: may-not-create-pods
    expression: "!authorizer.group('').resource('pods').namespace(request.namespace).check('create').allowed()"
  variables:
  - {name: pod, expression: object.spec.template.spec}
  validations:
  - message: a canary may not use the host, volumes or a service account
    expression: >-
      !variables.pod.?hostNetwork.orValue(false) && !variables.pod.?hostPID.orValue(false) &&
      !variables.pod.?hostIPC.orValue(false) && !has(variables.pod.volumes) && !has(variables.pod.initContainers) &&
      !variables.pod.?automountServiceAccountToken.orValue(true) && !has(dyn(object.spec).volumeClaimTemplates)
  - message: a canary may not have privileges, ports or Secrets
    expression: >-
      variables.pod.containers.all(c,
        c.?securityContext.?runAsNonRoot.orValue(false) && !c.?securityContext.?privileged.orValue(false) &&
        !c.?securityContext.?allowPrivilegeEscalation.orValue(true) && !c.?securityContext.?capabilities.?add.hasValue() &&
        !has(c.ports) && !has(c.envFrom) && c.?env.orValue([]).all(e, !e.?valueFrom.?secretKeyRef.hasValue()))
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: zonequake-canaries}
spec: {policyName: zonequake-canaries, validationActions: [Deny]}
{{- end }}
