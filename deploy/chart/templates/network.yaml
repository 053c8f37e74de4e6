{{- define "edgecache.network" -}}
{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "edgecache.metadata" . | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "edgecache.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - {port: http}
        {{- if .Values.dns }}
        - {port: dns, protocol: UDP}
        - {port: dns-tcp}
        {{- end }}
        {{- range include "edgecache.mirrors" . | splitList " " | compact }}
        - {port: mirror-{{ . }}}
        {{- end }}
      {{- with .Values.networkPolicy.clients }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- with include "edgecache.sites" . | splitList " " | compact }}
    # Visitors and the certificate authority come from anywhere.
    - ports:
        {{- range . }}
        - {port: mirror-{{ . }}}
        {{- end }}
    {{- end }}
    {{- if .Values.admin }}
    - ports:
        - {port: admin}
      {{- with .Values.networkPolicy.admins }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
    {{- if not .Parent }}
    {{- if (.Values.leaves | default dict).enabled }}
    - ports:
        - {port: peers}
      from:
        - podSelector:
            matchLabels:
              {{- include "edgecache.selector" (dict "Release" .Release "Parent" true) | nindent 14 }}
    {{- end }}
    - ports:
        - {port: peers}
        - {port: second}
        - {port: second-udp, protocol: UDP}
      from:
        - podSelector:
            matchLabels:
              {{- include "edgecache.selector" . | nindent 14 }}
    {{- end }}
{{- end }}
{{- end }}
{{- include "edgecache.each" (list "edgecache.network" .) }}
