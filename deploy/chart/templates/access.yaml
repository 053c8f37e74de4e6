{{- define "edgecache.access" -}}
{{- $reads := include "edgecache.reads" . -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "edgecache.metadata" . | nindent 2 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
{{- if and $reads .Values.serviceAccount.role }}
{{- $namespaces := include "edgecache.namespaces" . | trim | splitList " " | uniq }}
{{- $all := has "*" $namespaces }}
{{- $kind := ternary "ClusterRole" "Role" $all }}
{{- $name := printf "%s-%s" .Release.Namespace (include "edgecache.name" .) }}
{{- range ternary (list "") $namespaces $all }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}
metadata:
  name: {{ $name }}
  {{- with . }}
  namespace: {{ quote . }}
  {{- end }}
  labels:
    {{- include "edgecache.selector" $ | nindent 4 }}
rules:
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
  - {apiGroups: [""], resources: [services], verbs: [list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ $kind }}Binding
metadata:
  name: {{ $name }}
  {{- with . }}
  namespace: {{ quote . }}
  {{- end }}
  labels:
    {{- include "edgecache.selector" $ | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: {{ $kind }}, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ include "edgecache.name" $ }}, namespace: {{ quote $.Release.Namespace }}}
{{- end }}
{{- end }}
{{- end }}
{{- include "edgecache.each" (list "edgecache.access" .) }}
