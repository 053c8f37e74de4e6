{{/* The name of everything in the release, without a repetition in "edgecache-edgecache". */}}
{{- define "edgecache.name" -}}
{{- if contains "edgecache" .Release.Name }}{{ .Release.Name | trunc 50 | trimSuffix "-" }}{{ else }}{{ printf "%s-edgecache" (.Release.Name | trunc 40 | trimSuffix "-") }}{{ end }}
{{- end }}

{{- define "edgecache.selector" -}}
app.kubernetes.io/name: edgecache
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "edgecache.metadata" -}}
name: {{ include "edgecache.name" . }}
namespace: {{ .Release.Namespace }}
labels:
  {{- include "edgecache.selector" . | nindent 2 }}
{{- end }}

{{/* Contains "true" if a registry of the type kubernetes reads the cluster that the pod is in. */}}
{{- define "edgecache.reads" -}}
{{- range .Values.config.registries }}
{{- if and (eq .type "kubernetes") (not .address) (not .kubeconfig) }}true{{ end }}
{{- end }}
{{- end }}

{{/* The namespaces that such registries read, separated by spaces. "*" stands for all. */}}
{{- define "edgecache.namespaces" -}}
{{- range .Values.config.registries }}
{{- if and (eq .type "kubernetes") (not .address) (not .kubeconfig) }} {{ .namespaces | default "*" | join " " }}{{ end }}
{{- end }}
{{- end }}

{{/* Contains "true" if the configuration has headers, a login in an address, or a key that is named like a secret. */}}
{{- define "edgecache.confidential" -}}
{{- if regexMatch `(?im)^[ -]*\S*(password|passwd|token|secret|key|credentials|headers):|^[ -]*((address|url|endpoint): +)?\S+@\S+$|[?&]\w+=` (toYaml (pick .Values.config "registries" "feeds" "filters" "tracing")) }}true{{ end }}
{{- end }}

{{/* Refuses values that would contradict what the chart sets. */}}
{{- define "edgecache.refuse" -}}
{{- range list "node.name" "node.data_dir" "http.listen" "http.drain" "http.tls" "admin.listen" "admin.tls" "dns.listen" "gossip.peer_listen" "gossip.listen" "gossip.secret_file" }}
{{- $key := splitList "." . }}
{{- if hasKey (index $.Values.config (first $key) | default dict) (last $key) }}
{{- fail (printf "config.%s: the chart sets this key, so leave it out; docs/operate/deploy.md has the values that change it" .) }}
{{- end }}
{{- end }}
{{- range list "automountServiceAccountToken" "containers" "enableServiceLinks" "securityContext" "serviceAccountName" "terminationGracePeriodSeconds" "volumes" }}
{{- if hasKey $.Values.pod . }}
{{- fail (printf "pod.%s: the chart sets this field, so leave it out" .) }}
{{- end }}
{{- end }}
{{- range .Values.mounts }}
{{- if has .name (list "config" "data" "gossip" "tls") }}
{{- fail (printf "mounts: %s: the chart has a volume of this name: choose another" .name) }}
{{- end }}
{{- end }}
{{- $admin := .Values.config.admin | default dict }}
{{- if and .Values.admin (not $admin.insecure) (not (and .Values.tlsSecret (or $admin.tokens (.Values.config.oidc | default dict).issuer))) }}
{{- fail "admin: whoever reaches the admin port can change the cluster: set tlsSecret and config.admin.tokens, or config.admin.insecure: true; config.oidc can replace the tokens" }}
{{- end }}
{{- end }}

{{/* The configuration of the values, with what the chart knows better. */}}
{{- define "edgecache.config" -}}
{{- $config := deepCopy .Values.config }}
{{- $gossip := dict "peer_listen" ":7402" "listen" ":7403" "secret_file" "/etc/edgecache/gossip/secret" }}
{{- if eq .Values.kind "DaemonSet" }}{{ $_ := set $gossip "forget" "1h" }}{{ end }}
{{- $given := $config.gossip | default dict }}
{{- $join := concat (list (printf "%s-peers:7402" (include "edgecache.name" .))) ($given.join | default list) }}
{{- $_ := set $config "gossip" (merge (dict "join" $join) $given $gossip) }}
{{- $http := dict "listen" ":7400" "drain" (printf "%ds" (int .Values.drainSeconds)) }}
{{- $admin := dict }}
{{- if .Values.admin }}{{ $_ := set $admin "listen" ":7401" }}{{ end }}
{{- if .Values.tlsSecret }}
{{- $tls := dict "cert" "/etc/edgecache/tls/tls.crt" "key" "/etc/edgecache/tls/tls.key" }}
{{- $_ := set $http "tls" $tls }}
{{- if .Values.admin }}{{ $_ := set $admin "tls" $tls }}{{ end }}
{{- end }}
{{- if .Values.dns }}{{ $_ := set $config "dns" (merge (dict "listen" ":7453") ($config.dns | default dict)) }}{{ end }}
{{- $_ := set $config "node" (merge (dict "data_dir" "/var/lib/edgecache/data") ($config.node | default dict)) }}
{{- $_ := set $config "http" (merge $http ($config.http | default dict)) }}
{{- $_ := set $config "admin" (merge $admin ($config.admin | default dict)) }}
{{- if not $config.admin }}{{ $_ := unset $config "admin" }}{{ end }}
{{- toYaml $config }}
{{- end }}
