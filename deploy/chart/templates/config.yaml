{{- define "edgecache.file" -}}
{{- $confidential := include "edgecache.confidential" . -}}
apiVersion: v1
kind: {{ if $confidential }}Secret{{ else }}ConfigMap{{ end }}
metadata:
  {{- include "edgecache.metadata" . | nindent 2 }}
{{ if $confidential }}stringData{{ else }}data{{ end }}:
  edgecache.yaml: |
    {{- include "edgecache.config" . | nindent 4 }}
{{- end }}
{{- include "edgecache.each" (list "edgecache.file" .) }}
