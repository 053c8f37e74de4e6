{{- define "edgecache.dnsPorts" -}}
- {name: dns, port: 53, targetPort: dns, protocol: UDP}
- {name: dns-tcp, port: 53, targetPort: dns-tcp}
{{- end }}

{{- /*
Unless the server applies the changes, Helm sends a patch that tells ports apart only by their numbers
(kubernetes/kubernetes#105610). Such a patch cannot give a Service the port 53 twice. So this hook makes a
Service that lacks one of them anew, with the same addresses. A load balancer would lose its address by that.
*/}}
{{- define "edgecache.dns" -}}
{{- $name := include "edgecache.name" . }}
{{- with and .Values.dns .Release.IsUpgrade (lookup "v1" "Service" .Release.Namespace $name) }}
{{- $others := list }}
{{- range .spec.ports }}{{ if ne (int .port) 53 }}{{ $others = append $others . }}{{ end }}{{ end }}
{{- $ports := concat $others (include "edgecache.dnsPorts" $ | fromYamlArray) }}
{{- $patched := true }}
{{- range .metadata.managedFields }}{{ if and (eq .manager "helm") (eq .operation "Apply") }}{{ $patched = false }}{{ end }}{{ end }}
{{- if and $patched (lt (len .spec.ports) (len $ports)) }}
{{- if eq .spec.type "LoadBalancer" }}
{{- $patch := dict "spec" (dict "ports" $ports) | toJson }}
{{- fail (printf "dns: Helm cannot add port 53 for both UDP and TCP to a load balancer; run this, and upgrade again: kubectl patch service %s --namespace %s --type merge --patch '%s'" $name $.Release.Namespace $patch) }}
{{- end }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{ toJson .metadata.labels }}
  annotations: {{ set (.metadata.annotations | default dict) "helm.sh/hook" "pre-upgrade" | toJson }}
spec: {{ set .spec "ports" $ports | toJson }}
{{- end }}
{{- end }}
{{- end }}
{{- include "edgecache.each" (list "edgecache.dns" .) }}
