{{/*
The name of everything in the release, without a repetition in "edgecache-edgecache". Unlike that of a release,
the name of a Service has no dots, and only recent clusters let it begin with a digit. A release keeps a name that it has.
*/}}
{{- define "edgecache.name" -}}
{{- $name := printf "%s-edgecache" (.Release.Name | trunc 40 | trimSuffix "-") }}
{{- if contains "edgecache" .Release.Name }}{{ $name = trunc 50 .Release.Name }}{{ end }}
{{- $name = replace "." "-" $name | trimAll "-" }}
{{- if and (regexMatch "^[0-9]" $name) (not (and .Release.IsUpgrade (lookup "v1" "Service" .Release.Namespace $name))) }}
{{- $name = printf "edgecache-%s" .Release.Name | replace "." "-" | trunc 50 | trimAll "-" }}
{{- end }}
{{- $name }}
{{- if .Parent }}-leaves{{ end }}
{{- end }}

{{/*
Renders a template for the members, and with leaves.enabled once more for the leaves. They are a DaemonSet
with values of its own, and .Parent is the name by which they find the members.
*/}}
{{- define "edgecache.each" -}}
{{- $template := first . }}
{{- $root := last . }}
{{- include $template $root }}
{{- $leaves := $root.Values.leaves | default dict }}
{{- if $leaves.enabled }}
{{- $config := deepCopy (pick $root.Values.config "node" "http" "admin" "oidc" "dns" "cache" "store" "log" "filters" "plugins") }}
{{- /* Leaves take the other keys of this section from their parent. */}}
{{- with pick ($config.cache | default dict) "memory" "negative_share" }}{{ $_ := set $config "cache" . }}{{ else }}{{ $_ := unset $config "cache" }}{{ end }}
{{- range $section, $own := $leaves.config }}
{{- if and (kindIs "map" $own) (hasKey $config $section) }}
{{- range $key, $value := $own }}{{ $_ := set (get $config $section) $key $value }}{{ end }}
{{- else }}{{ $_ := set $config $section $own }}{{ end }}
{{- end }}
{{- $values := omit $root.Values "kind" "config" "mounts" "env" "service" "serviceAccount" }}
{{- $_ := set $values "kind" "DaemonSet" }}
{{- $_ := set $values "config" $config }}
{{- $_ := set $values "mounts" $leaves.mounts }}
{{- $_ := set $values "env" $leaves.env }}
{{- $_ := set $values "serviceAccount" dict }}
{{- range list "resources" "pod" }}{{ if get $leaves . }}{{ $_ := set $values . (get $leaves .) }}{{ end }}{{ end }}
---
{{ include $template (dict "Values" $values "Release" $root.Release "Capabilities" $root.Capabilities "Parent" (printf "%s-peers" (include "edgecache.name" $root))) }}
{{- end }}
{{- end }}

{{/* A value as text. Helm reads a number in a file as a float, and would write 20261231 as 2.0261231e+07. */}}
{{- define "edgecache.text" -}}
{{- if kindIs "float64" . }}{{ int64 . }}{{ else }}{{ . }}{{ end }}
{{- end }}

{{- define "edgecache.selector" -}}
app.kubernetes.io/name: edgecache{{ if .Parent }}-leaf{{ end }}
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{- define "edgecache.metadata" -}}
name: {{ include "edgecache.name" . }}
namespace: {{ quote .Release.Namespace }}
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
{{- if and (eq .type "kubernetes") (not .address) (not .kubeconfig) }}
{{- $namespaces := .namespaces | default "*" }}
{{- range ternary $namespaces (list $namespaces) (kindIs "slice" $namespaces) }} {{ include "edgecache.text" . }}{{ end }}
{{- end }}
{{- end }}
{{- end }}

{{/* The ports of the mirrors that have domains, separated by spaces. */}}
{{- define "edgecache.sites" -}}
{{- include "edgecache.mirrors" (dict "Values" .Values "Parent" .Parent "OnlySites" true) }}
{{- end }}

{{/* The ports of the mirrors, separated by spaces. Mirrors may share a port, which Kubernetes allows only once in a list. */}}
{{- define "edgecache.mirrors" -}}
{{- $ports := list }}
{{- range $mirror := ternary .Values.config.mirrors .Values.config.registries (not (empty .Parent)) }}
{{- if and (or $.Parent (eq .type "http")) (or .domains (not $.OnlySites)) }}
{{- $addresses := dict "listen" .listen }}
{{- if .domains }}
{{- $addresses = dict "listen" (.listen | default ":443") "listen_redirect" (.listen_redirect | default ":80") }}
{{- if and (eq $.Values.kind "DaemonSet") (not .listen_tls) }}
{{- fail (printf "config: mirror %s: domains: each new pod of a DaemonSet would order certificates, until the authority refuses; set listen_tls, or use the StatefulSet" .name) }}
{{- end }}
{{- end }}
{{- range $key, $address := $addresses }}
{{- if not (regexMatch `^(0\.0\.0\.0|\[::\])?:[1-9][0-9]*$` (toString $address)) }}
{{- fail (printf "config: mirror %s: %s: a port that other pods reach expected, as in \":8081\"" $mirror.name $key) }}
{{- end }}
{{- $port := splitList ":" $address | last }}
{{- if has $port (list "7400" "7401" "7402" "7403") }}
{{- fail (printf "config: mirror %s: %s: the node has the ports 7400 to 7403, so choose another, as in \":8081\"" $mirror.name $key) }}
{{- end }}
{{- if and $.Values.dns (has $port (list "53" "7453")) }}
{{- fail (printf "config: mirror %s: %s: DNS has the ports 53 and 7453, so choose another, as in \":8081\"" $mirror.name $key) }}
{{- end }}
{{- $ports = append $ports $port }}
{{- end }}
{{- end }}
{{- end }}
{{- uniq $ports | join " " }}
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
{{- range list "app.kubernetes.io/name" "app.kubernetes.io/instance" }}
{{- if hasKey ($.Values.podLabels | default dict) . }}
{{- fail (printf "podLabels: %s: the chart finds its pods by this label, so leave it out" .) }}
{{- end }}
{{- end }}
{{- if hasKey (.Values.podAnnotations | default dict) "checksum/config" }}
{{- fail "podAnnotations: checksum/config: the chart sets this annotation, so leave it out" }}
{{- end }}
{{- range .Values.env }}
{{- if has .name (ternary (list "EDGECACHE_NODE_NAME" "POD_IP" "EDGECACHE_ADMIN_HOSTS") (list "EDGECACHE_NODE_NAME") (not (empty $.Values.admin))) }}
{{- fail (printf "env: %s: the chart sets this variable, so leave it out" .name) }}
{{- end }}
{{- end }}
{{- range .Values.mounts }}
{{- if has .name (concat (list "config" "data" "edgecache-tmp" "gossip" "tls") (ternary (list "leaves-token" "leaves-tls") (list) (not (empty ($.Values.leaves | default dict).enabled)))) }}
{{- fail (printf "mounts: %s: the chart has a volume of this name: choose another" .name) }}
{{- end }}
{{- end }}
{{- $leaves := .Values.leaves | default dict }}
{{- if and $leaves.enabled (not .Parent) }}
{{- if ne .Values.kind "StatefulSet" }}
{{- fail "leaves.enabled: the leaves are the DaemonSet, and their parents need kind: StatefulSet" }}
{{- end }}
{{- if not (or $leaves.insecure (and $leaves.tokenSecret $leaves.tlsSecret (.Values.config.http | default dict).tokens)) }}
{{- fail "leaves.enabled: set leaves.tokenSecret, that token in config.http.tokens, and leaves.tlsSecret; or leaves.insecure: true" }}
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
{{- $leaves := .Values.leaves | default dict }}
{{- if .Parent }}
{{- $parent := dict "address" (list (printf "%s:7402" .Parent)) }}
{{- if $leaves.tokenSecret }}{{ $_ := set $parent "token_file" "/etc/edgecache/leaves-token/token" }}{{ end }}
{{- if $leaves.tlsSecret }}{{ $_ := set $parent "ca" "/etc/edgecache/leaves-tls/ca.crt" }}{{ else }}{{ $_ := set $parent "insecure" true }}{{ end }}
{{- $_ := set $config "parent" (merge $parent ($config.parent | default dict)) }}
{{- else }}
{{- if $leaves.enabled }}
{{- $section := $config.leaves | default dict }}
{{- if $leaves.tlsSecret }}{{ $_ := set $section "tls" (dict "cert" "/etc/edgecache/leaves-tls/tls.crt" "key" "/etc/edgecache/leaves-tls/tls.key") }}{{ end }}
{{- if not $leaves.tokenSecret }}{{ $_ := set $section "insecure" true }}{{ end }}
{{- /* The chart cannot see which token the Secret has, unless there is only one. */}}
{{- if and $leaves.tokenSecret (not $section.tokens) }}
{{- $names := list }}{{ range ($config.http | default dict).tokens }}{{ $names = append $names .name }}{{ end }}
{{- if eq (len $names) 1 }}{{ $_ := set $section "tokens" $names }}
{{- else if and $names (not (has "leaf" $names)) }}{{ fail "leaves.tokenSecret: name its token in config.leaves.tokens, because no other may connect a leaf" }}{{ end }}
{{- end }}
{{- $_ := set $config "leaves" $section }}
{{- end }}
{{- $gossip := dict "peer_listen" ":7402" "listen" ":7403" "secret_file" "/etc/edgecache/gossip/secret" }}
{{- if eq .Values.kind "DaemonSet" }}{{ $_ := set $gossip "forget" "1h" }}{{ end }}
{{- $given := $config.gossip | default dict }}
{{- if not (hasKey $given "leave_on_terminate") }}{{ $_ := set $gossip "leave_on_terminate" true }}{{ end }}
{{- /* Not the number of replicas, since each change of the configuration restarts the pods. */}}
{{- if and (eq .Values.kind "StatefulSet") (gt (int .Values.replicas) 1) (not (hasKey $given "expect")) }}{{ $_ := set $gossip "expect" 2 }}{{ end }}
{{- $join := concat (list (printf "%s-peers:7402" (include "edgecache.name" .))) ($given.join | default list) }}
{{- $_ := set $config "gossip" (merge (dict "join" $join) $given $gossip) }}
{{- end }}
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
