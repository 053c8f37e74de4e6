{{- define "edgecache.services" -}}
apiVersion: v1
kind: Service
metadata:
  {{- include "edgecache.metadata" . | nindent 2 }}
spec:
  {{- with without (list (.Values.service | default dict).type) "ClusterIP" | compact }}
  type: {{ first . }}
  {{- end }}
  selector:
    {{- include "edgecache.selector" . | nindent 4 }}
  {{- if eq .Values.kind "DaemonSet" }}
  {{- if semverCompare ">=1.34.0-0" .Capabilities.KubeVersion.Version }}
  # Clients ask the node on their machine, and another one while that restarts.
  trafficDistribution: PreferSameNode
  {{- else }}
  # Clients ask the node on their machine, and get no answer while that restarts.
  internalTrafficPolicy: Local
  {{- end }}
  {{- end }}
  ports:
    - {name: http, port: 7400, targetPort: http}
    {{- if .Values.admin }}
    - {name: admin, port: 7401, targetPort: admin}
    {{- end }}
    {{- if .Values.dns }}
    {{- include "edgecache.dnsPorts" . | nindent 4 }}
    {{- end }}
    {{- range include "edgecache.mirrors" . | splitList " " | compact }}
    - {name: mirror-{{ . }}, port: {{ . }}, targetPort: mirror-{{ . }}}
    {{- end }}
{{- if not .Parent }}
{{- with include "edgecache.sites" . | splitList " " | compact }}
{{- $type := ($.Values.service | default dict).sitesType | default "LoadBalancer" }}
---
# Sites have a Service of their own, so that the data port stays within the cluster.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "edgecache.name" $ }}-sites
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "edgecache.selector" $ | nindent 4 }}
spec:
  type: {{ $type }}
  {{- if ne $type "ClusterIP" }}
  # The nodes see the addresses of visitors, and limit each by itself.
  externalTrafficPolicy: Local
  {{- end }}
  selector:
    {{- include "edgecache.selector" $ | nindent 4 }}
  ports:
    {{- range . }}
    - {name: mirror-{{ . }}, port: {{ . }}, targetPort: mirror-{{ . }}}
    {{- end }}
{{- end }}
---
# The nodes find each other by this name, also before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "edgecache.name" . }}-peers
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "edgecache.selector" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "edgecache.selector" . | nindent 4 }}
  ports:
    - {name: peers, port: 7402, targetPort: peers}
{{- end }}
{{- end }}
{{- include "edgecache.each" (list "edgecache.services" .) }}
