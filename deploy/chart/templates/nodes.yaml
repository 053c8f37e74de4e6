{{- define "edgecache.nodes" -}}
{{- include "edgecache.refuse" . -}}
{{- $name := include "edgecache.name" . -}}
{{- $daemon := eq .Values.kind "DaemonSet" -}}
{{- $leaves := .Values.leaves | default dict -}}
{{- $scheme := ternary "HTTPS" "HTTP" (ne .Values.tlsSecret "") -}}
{{- $image := ternary .Values.image dict (kindIs "map" .Values.image) -}}
apiVersion: apps/v1
kind: {{ .Values.kind }}
metadata:
  {{- include "edgecache.metadata" . | nindent 2 }}
spec:
  # A node that is back needs some seconds to get the invalidations that it missed.
  # Until then the next one must not stop.
  minReadySeconds: 10
  {{- if $daemon }}
  updateStrategy: {type: RollingUpdate, rollingUpdate: {maxUnavailable: {{ if .Parent }}10%{{ else }}1{{ end }}}}
  {{- else }}
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-peers
  podManagementPolicy: Parallel
  {{- end }}
  selector:
    matchLabels:
      {{- include "edgecache.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "edgecache.selector" . | nindent 8 }}
        {{- range $key, $value := .Values.podLabels }}
        {{ $key | quote }}: {{ include "edgecache.text" $value | quote }}
        {{- end }}
      annotations:
        {{- range $key, $value := .Values.podAnnotations }}
        {{ $key | quote }}: {{ include "edgecache.text" $value | quote }}
        {{- end }}
        # Another configuration restarts the nodes, one after the other.
        checksum/config: {{ include "edgecache.config" . | sha256sum }}
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: {{ contains "true" (include "edgecache.reads" .) }}
      enableServiceLinks: false
      # The node answers for {{ .Values.drainSeconds }} s after SIGTERM, and then closes its disk.
      terminationGracePeriodSeconds: {{ add .Values.drainSeconds 20 }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
        {{- $lowest := 1024 }}
        {{- range include "edgecache.mirrors" . | splitList " " | compact }}{{ $lowest = min $lowest . }}{{ end }}
        {{- if and (lt (int $lowest) 1024) (not .Values.pod.hostNetwork) }}
        # A user other than root gets no capability, but may listen on these ports of the pod's own network.
        sysctls: [{name: net.ipv4.ip_unprivileged_port_start, value: "{{ $lowest }}"}]
        {{- end }}
      {{- if not (or $daemon (hasKey .Values.pod "topologySpreadConstraints")) }}
      topologySpreadConstraints:
        {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
        - maxSkew: 1
          topologyKey: {{ . }}
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "edgecache.selector" $ | nindent 14 }}
        {{- end }}
      {{- end }}
      {{- with .Values.pod }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
      containers:
        {{- /* A patch would merge the two ports of DNS, see dns.yaml. It replaces a container of another name as a whole. */}}
        - name: edgecache{{ if .Values.dns }}-dns{{ end }}
          {{- if kindIs "string" .Values.image }}
          image: {{ .Values.image }}
          {{- else }}
          image: {{ $image.repository | default "edgecache" }}:{{ include "edgecache.text" ($image.tag | default "latest") }}
          {{- end }}
          imagePullPolicy: {{ $image.pullPolicy | default "IfNotPresent" }}
          args: [serve, --config, /etc/edgecache/config/edgecache.yaml]
          env:
            - name: EDGECACHE_NODE_NAME
              valueFrom: {fieldRef: {fieldPath: {{ ternary "spec.nodeName" "metadata.name" $daemon }}}}
            {{- if .Values.admin }}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: EDGECACHE_ADMIN_HOSTS
              value: {{ concat (list "$(POD_IP)" $name (printf "%s.%s" $name .Release.Namespace) (printf "%s.%s.svc" $name .Release.Namespace)) ((.Values.config.admin | default dict).hosts | default list) | join ", " | quote }}
            {{- end }}
            {{- with .Values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: http, containerPort: 7400}
            {{- if .Values.admin }}
            - {name: admin, containerPort: 7401}
            {{- end }}
            {{- if not .Parent }}
            - {name: peers, containerPort: 7402}
            - {name: second, containerPort: 7403}
            - {name: second-udp, containerPort: 7403, protocol: UDP}
            {{- end }}
            {{- if .Values.dns }}
            - {name: dns, containerPort: 7453, protocol: UDP}
            - {name: dns-tcp, containerPort: 7453}
            {{- end }}
            {{- range include "edgecache.mirrors" . | splitList " " | compact }}
            - {name: mirror-{{ . }}, containerPort: {{ . }}}
            {{- end }}
          startupProbe:
            httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: {path: /healthz, port: http, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
              scheme: {{ $scheme }}
              {{- /* Before 1.34, the clients of a DaemonSet would have no node during the wait. */}}
              {{- if and (not .Parent) (or (not $daemon) (semverCompare ">=1.34.0-0" .Capabilities.KubeVersion.Version)) }}
              # A new pod waits up to five minutes for its copies of responses, and so does a rolling update.
              httpHeaders: [{name: Edgecache-Copied, value: once}]
              {{- end }}
            periodSeconds: 2
            timeoutSeconds: 2
            {{- if or $daemon (eq (int .Values.replicas) 1) }}
            # Clients that have only this node may ask it until it ends.
            failureThreshold: {{ max 3 (add (div .Values.drainSeconds 2) 2) }}
            {{- end }}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/edgecache}
            # `edgecache doctor` and `check` compile plugins there.
            - {name: edgecache-tmp, mountPath: /tmp}
            - {name: config, mountPath: /etc/edgecache/config, readOnly: true}
            {{- if not .Parent }}
            - {name: gossip, mountPath: /etc/edgecache/gossip, readOnly: true}
            {{- else if $leaves.tokenSecret }}
            - {name: leaves-token, mountPath: /etc/edgecache/leaves-token, readOnly: true}
            {{- end }}
            {{- if and $leaves.enabled $leaves.tlsSecret }}
            - {name: leaves-tls, mountPath: /etc/edgecache/leaves-tls, readOnly: true}
            {{- end }}
            {{- if .Values.tlsSecret }}
            - {name: tls, mountPath: /etc/edgecache/tls, readOnly: true}
            {{- end }}
            {{- range .Values.mounts }}
            - {name: {{ quote .name }}, mountPath: /etc/edgecache/{{ .name }}, readOnly: true}
            {{- end }}
      volumes:
        - name: edgecache-tmp
          emptyDir: {}
        - name: config
          {{- if include "edgecache.confidential" . }}
          secret: {secretName: {{ $name }}, defaultMode: 0440}
          {{- else }}
          configMap: {name: {{ $name }}}
          {{- end }}
        {{- if not .Parent }}
        - name: gossip
          secret: {secretName: {{ .Values.gossipSecret | default (printf "%s-gossip" $name) | quote }}, defaultMode: 0440}
        {{- else if $leaves.tokenSecret }}
        - name: leaves-token
          secret: {secretName: {{ quote $leaves.tokenSecret }}, defaultMode: 0440}
        {{- end }}
        {{- if and $leaves.enabled $leaves.tlsSecret }}
        - name: leaves-tls
          secret: {secretName: {{ quote $leaves.tlsSecret }}, defaultMode: 0440{{ if .Parent }}, items: [{key: ca.crt, path: ca.crt}]{{ end }}}
        {{- end }}
        {{- if .Values.tlsSecret }}
        - name: tls
          secret: {secretName: {{ quote .Values.tlsSecret }}, defaultMode: 0440}
        {{- end }}
        {{- with .Values.mounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if $daemon }}
        - name: data
          emptyDir: {sizeLimit: {{ .Values.storage.size }}}
        {{- end }}
  {{- if not $daemon }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.class }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.storage.size }}}}
  {{- end }}
{{- end }}
{{- include "edgecache.each" (list "edgecache.nodes" .) }}
