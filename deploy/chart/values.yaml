# The manual explains each value: docs/operate/deploy.md

# StatefulSet: a cluster of some nodes for all clients.
# DaemonSet: a node on each machine, beside its clients.
kind: StatefulSet
replicas: 3

# A name with its tag, or {repository: …, tag: …, pullPolicy: …}. The default is edgecache:latest.
image:

# The configuration of the nodes, as in edgecache.sample.yaml. The chart adds
# addresses, the data directory and the cluster.
# A change restarts the members in turn, and stops at one whose plugin then loses its services.
config:
  registries:
    - {name: kubernetes, type: kubernetes}

# The Secret with the key of the cluster, in the entry "secret". Each release needs its own.
# The default is the name of the StatefulSet or DaemonSet, followed by "-gossip".
gossipSecret: ""

# A Secret of the type kubernetes.io/tls, for both ports.
tlsSecret: ""

# Further volumes, each mounted at /etc/edgecache/NAME: tokens, certificates, plugins.
mounts: []

# Lets others reach the admin port, such as Prometheus.
admin: false

# Answers DNS queries on port 53 of the service.
dns: false

# How long a node goes on answering after it was told to end.
drainSeconds: 10

storage:
  size: 8Gi
  class: ""

resources:
  requests: {cpu: 100m, memory: 512Mi}
  limits: {memory: 1Gi}

networkPolicy:
  enabled: true
  clients: []
  admins: []

serviceAccount:
  annotations: {}
  role: true

# The types of the Service for clients, and of that for the mirrors that have domains.
service:
  type: ClusterIP
  sitesType: LoadBalancer

# Further environment variables of the nodes, as in a container's specification.
env: []

podAnnotations: {}
podLabels: {}

# Further fields of the pods' specification, such as tolerations.
pod: {}

# Beside a StatefulSet: a leaf on each machine, for the clients on that machine.
leaves:
  enabled: false
  # The Secret with a token of config.http.tokens, in the entry "token".
  tokenSecret: ""
  # A Secret with tls.crt and tls.key for the name RELEASE-peers, and ca.crt.
  tlsSecret: ""
  # Do without one of them, or both.
  insecure: false
  # What differs from the members.
  config: {}
  mounts: []
  env: []
  resources: {}
  pod: {}
