---
# Source: edgecache/templates/network.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: edgecache
  namespace: "default"
  labels:
    app.kubernetes.io/name: edgecache
    app.kubernetes.io/instance: "edgecache"
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: edgecache
      app.kubernetes.io/instance: "edgecache"
  policyTypes: [Ingress]
  ingress:
    - ports:
        - {port: http}
    - ports:
        - {port: peers}
        - {port: second}
        - {port: second-udp, protocol: UDP}
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: edgecache
              app.kubernetes.io/instance: "edgecache"

---
# Source: edgecache/templates/disruption.yaml
# A majority of the nodes must be up, so no more than one may be taken away at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: edgecache
  namespace: "default"
  labels:
    app.kubernetes.io/name: edgecache
    app.kubernetes.io/instance: "edgecache"
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: edgecache
      app.kubernetes.io/instance: "edgecache"

---
# Source: edgecache/templates/access.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: edgecache
  namespace: "default"
  labels:
    app.kubernetes.io/name: edgecache
    app.kubernetes.io/instance: "edgecache"
automountServiceAccountToken: false
---
# Source: edgecache/templates/config.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: edgecache
  namespace: "default"
  labels:
    app.kubernetes.io/name: edgecache
    app.kubernetes.io/instance: "edgecache"
data:
  edgecache.yaml: |
    gossip:
      expect: 2
      join:
      - edgecache-peers:7402
      leave_on_terminate: true
      listen: :7403
      peer_listen: :7402
      secret_file: /etc/edgecache/gossip/secret
    http:
      drain: 10s
      listen: :7400
    node:
      data_dir: /var/lib/edgecache/data
    registries:
    - name: kubernetes
      type: kubernetes

---
# Source: edgecache/templates/access.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: default-edgecache
  labels:
    app.kubernetes.io/name: edgecache
    app.kubernetes.io/instance: "edgecache"
rules:
  - {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
  - {apiGroups: [""], resources: [services], verbs: [list, watch]}
---
# Source: edgecache/templates/access.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: default-edgecache
  labels:
    app.kubernetes.io/name: edgecache
    app.kubernetes.io/instance: "edgecache"
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: default-edgecache}
subjects:
  - {kind: ServiceAccount, name: edgecache, namespace: "default"}

---
# Source: edgecache/templates/services.yaml
apiVersion: v1
kind: Service
metadata:
  name: edgecache
  namespace: "default"
  labels:
    app.kubernetes.io/name: edgecache
    app.kubernetes.io/instance: "edgecache"
spec:
  selector:
    app.kubernetes.io/name: edgecache
    app.kubernetes.io/instance: "edgecache"
  ports:
    - {name: http, port: 7400, targetPort: http}
---
# Source: edgecache/templates/services.yaml
# The nodes find each other by this name, also before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: edgecache-peers
  namespace: "default"
  labels:
    app.kubernetes.io/name: edgecache
    app.kubernetes.io/instance: "edgecache"
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: edgecache
    app.kubernetes.io/instance: "edgecache"
  ports:
    - {name: peers, port: 7402, targetPort: peers}

---
# Source: edgecache/templates/nodes.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: edgecache
  namespace: "default"
  labels:
    app.kubernetes.io/name: edgecache
    app.kubernetes.io/instance: "edgecache"
spec:
  # A node that is back needs some seconds to get the invalidations that it missed.
  # Until then the next one must not stop.
  minReadySeconds: 10
  replicas: 3
  serviceName: edgecache-peers
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: edgecache
      app.kubernetes.io/instance: "edgecache"
  template:
    metadata:
      labels:
        app.kubernetes.io/name: edgecache
        app.kubernetes.io/instance: "edgecache"
      annotations:
        # Another configuration restarts the nodes, one after the other.
        checksum/config: 80f62e53b7d94373b18100fe3d1e1be7489cae41c14f2e52b711ea414ff25923
    spec:
      serviceAccountName: edgecache
      automountServiceAccountToken: true
      enableServiceLinks: false
      # The node answers for 10 s after SIGTERM, and then closes its disk.
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: edgecache
              app.kubernetes.io/instance: "edgecache"
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: edgecache
              app.kubernetes.io/instance: "edgecache"
      containers:
        - name: edgecache
          image: edgecache:latest
          imagePullPolicy: IfNotPresent
          args: [serve, --config, /etc/edgecache/config/edgecache.yaml]
          env:
            - name: EDGECACHE_NODE_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
          ports:
            - {name: http, containerPort: 7400}
            - {name: peers, containerPort: 7402}
            - {name: second, containerPort: 7403}
            - {name: second-udp, containerPort: 7403, protocol: UDP}
          startupProbe:
            httpGet: {path: /healthz, port: http, scheme: HTTP}
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: {path: /healthz, port: http, scheme: HTTP}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
              scheme: HTTP
              # A new pod waits up to five minutes for its copies of responses, and so does a rolling update.
              httpHeaders: [{name: Edgecache-Copied, value: once}]
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            limits:
              memory: 1Gi
            requests:
              cpu: 100m
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/edgecache}
            # `edgecache doctor` and `check` compile plugins there.
            - {name: edgecache-tmp, mountPath: /tmp}
            - {name: config, mountPath: /etc/edgecache/config, readOnly: true}
            - {name: gossip, mountPath: /etc/edgecache/gossip, readOnly: true}
      volumes:
        - name: edgecache-tmp
          emptyDir: {}
        - name: config
          configMap: {name: edgecache}
        - name: gossip
          secret: {secretName: "edgecache-gossip", defaultMode: 0440}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 8Gi}}
