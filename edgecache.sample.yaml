# Every key of edgecache with its default. Unknown keys and wrong values are errors.
# docs/reference/configuration.md explains the keys, and docs/reference/freshness.md how the times work together.
#
# The environment overrides this file (EDGECACHE_HTTP_LISTEN sets http.listen), and `--set http.listen=…` overrides both.
# `edgecache check --config FILE` validates a file and prints what takes effect.
# A reload (SIGHUP) applies the keys marked "live". Changes of other keys need a restart.

node:
  name: ""            # "": the host name
  region: ""          # no effect in this version
  zone: ""            # zone of this node, and of clients whose zone is not known otherwise
  data_dir: ./data    # entries and invalidations, for one node alone; "": no disk, so a restart forgets everything
  ready_after: 30s    # the node reports ready after this time even if its first load still runs
  relative_to: working-dir # file: relative paths start at the folder of this file

http:                 # the data port, which answers lookups and changes nothing
  listen: "127.0.0.1:7400"
  tls:                # PEM files; the node notices renewed files by itself
    cert: ""
    key: ""
    client_ca: ""     # if set, clients must show a certificate of one of these authorities
  http2: false        # live; with tls, clients may choose HTTP/2
  # live; {name: ci, sha256: "…", scopes: [read], read: ["consul/team-a/*"]}
  tokens: []
  without_tokens: ""  # live; open or closed; "": open to all until the port has had a token
  faces: [a2a, catalog, consul, mcp, mcp-server, prometheus] # other protocols that the port speaks
  anonymous: []       # those of faces that need no token
  public_url: ""      # how clients reach this node, for links in catalogues
  hosts: []           # names by which clients reach this port; needed behind a proxy on the same machine
  cors: []            # live; origins whose web pages may read answers, like https://app.example.com
  max_age: 0s         # live; clients may cache answers for this long
  timeout: 5s         # the longest time that one request waits for registries
  standard_sockets: false  # on Linux, use the sockets of other systems, which take more time and memory
  drain: 5s           # after SIGTERM, /readyz answers 503 for this long before the node closes
  zones: {}           # live; zones of clients by network: {eu-1a: [10.1.0.0/16]}
  trusted_proxies: [] # live; proxies whose X-Forwarded-For the node believes
  limits:             # live; 0 turns a limit off
    connections: 50000      # open connections; the admin port counts its own
    per_ip: 0               # open connections of one client
    requests_per_second: 0  # requests of one client
    waiters: 20000          # blocking lookups and watches at a time
    wait: 10m               # the longest time that a lookup may block
    header: 8KiB            # request line and headers; cannot be off
    mirror_header: 40KiB    # the same on the ports of mirrors, for large cookies
    body: 1MiB
    read: 5s                # from the first byte of a request to its last
    idle: 75s               # before the first request of a connection, and between requests

admin:                # the admin port: invalidations, status, metrics, profiles
  listen: "127.0.0.1:7401"  # other machines can only be let in with tls and tokens, or with insecure: true
  tls:
    cert: ""
    key: ""
    client_ca: ""
  # live; scopes: read, metrics, invalidate (only in `registries`, if given), admin (everything).
  # {name: ci, sha256: "as edgecache token new prints it", scopes: [invalidate], registries: [consul]}
  tokens: []
  without_tokens: ""  # live; as in http, but with "" the port takes http.tokens if the data port has some
  hosts: []           # live; names and addresses by which other machines reach this port, besides those in tls.cert
  insecure: false

cli:                  # for commands that get this file with --config; the node does not use it
  address: ""         # the admin port; "": admin.listen on this machine
  ca: ""              # PEM file; "": the port at admin.listen must show admin.tls.cert
  token_file: ""

oidc:                 # tokens that an issuer of OpenID Connect signs, beside those of http and admin
  issuer: ""          # exactly as its tokens name it, like https://login.example.com; "": none
  audience: edgecache # the tokens must be for this audience
  jwks: ""            # address of the issuer's keys; "": as its discovery document says
  ca_file: ""         # authorities for its certificate, a PEM file; "": those of the system
  algorithms: [RS256, ES256]
  ports: [http, admin] # the ports that accept these tokens, and then need one
  name_claim: sub     # live; the claim that names the caller in the log
  end_at_expiry: true # live; end watches and blocking requests when their token expires
  # live; the first role that matches counts: {claim: groups, value: sre, scopes: [admin]}
  roles: []

consul:               # for clients of Consul's API
  datacenter: ""      # empty: that of the node's Consul, or else dc1
  proxy: off          # the registry whose Consul answers what the node does not, like registrations; on: the only one
  allow_stale: []     # where `consistent` is ignored, like [services, kv/traefik]; never name keys with locks

dns:
  listen: ""          # like 127.0.0.1:7453, for UDP and TCP; "": there is no DNS server
  domains: [consul., edgecache.] # web.service.consul is the service web
  ttl: 5s             # of fresh answers
  only_passing: false # leave out instances whose checks warn; the key is also Consul's
  udp_answer_limit: 3 # random addresses of a service over UDP without EDNS; 0: all
  a_record_limit: 0 # the same for every transport
  consul: []          # Consul's DNS port, like 127.0.0.1:8600, for prepared queries and other names that only Consul knows
  forward: []         # resolvers for all other names, like 192.0.2.53:53; none: those are refused
  forward_for: []     # networks of clients for whom names are forwarded, besides those of this machine

nacos:                # for clients of Nacos
  listen: ""          # like 127.0.0.1:8848; gRPC is on that port plus 1000; "": there is no such server
  tls: {cert: "", key: "", client_ca: ""}
  namespace: public   # where clients find the registries of other types than nacos
  group: DEFAULT_GROUP
  proxy: off          # the registry whose Nacos gets registrations and requests for configurations; on: the only one
  keep_configs: false # keep each client's last configurations for an outage
  handover: 27s       # how long after SIGTERM the clients' instances may stay in Nacos

acme:                 # the authority that issues the certificates for the domains of mirrors
  directory: https://acme-v02.api.letsencrypt.org/directory
  email: ""           # of the account
  ca: ""              # authorities that sign the certificate of directory; "": the system's

cache:                # live; each registry may set these keys for itself, except memory and negative_share
  memory: 256MiB              # for entries; the process needs more
  negative_share: 10%         # the most of memory for names that do not exist
  ttl: 30s                    # an answer is fresh for this long
  jitter: 10%                 # each TTL is shortened by a share up to this
  stale_while_revalidate: 5m  # after the TTL, the old answer may be served for this long while a new one is fetched
  stale_if_error: 24h         # greatest age of any answer; 0s: its TTL
  negative_ttl: 5s            # how long the node caches that a name does not exist
  fallback_ttl: 5s            # replaces a longer TTL while nobody follows a watch or a feed
  verify: 50ms                # a lookup of a stale answer waits this long for the new one
  refresh_ahead: 10%          # an answer in use is fetched again when this share of its TTL is left
  idle: 1h                    # the node stops watching a name that nobody asked for in this time
  recheck:                    # pauses before a failing registry is asked again
    min: 1s
    max: 30s
  empty:                      # an empty answer replaces instances only after
    confirm: 3                # this many in a row
    grace: 30s                # and this long

store:                # entries and invalidations on disk, in node.data_dir
  max_bytes: 4GiB     # at least 16MiB; the oldest entries go first, invalidations are kept
  min_free: 5%        # share of the file system that is left free; 5% amounts to 1 GiB at most

gossip:               # the cluster; with these defaults the node is alone
  peer_listen: ""     # host:port for other nodes; ":7402" if another key here is set
  advertise: ""       # host:port by which other nodes reach peer_listen; "": found by itself
  listen: ""          # host:port for memberlist gossip, UDP and TCP; ":7403" in a cluster
  join: []            # host:port of some members
  label: ""           # nodes with different labels never form a cluster
  secret_file: ""     # keys of 16 characters or more, one a line, the key in use first; changes are noticed
  tls:                # mutual TLS; without it, the secret proves who is a member
    cert: ""
    key: ""
    ca: ""            # authorities that sign all nodes
  forget: 72h         # a member that does not answer for this long is forgotten; 0s: only by `edgecache forget`
  expect: 0           # a new cluster begins only once so many nodes have met; 0: once they outnumber the silent addresses of join
  leave_on_terminate: false  # leave the cluster on SIGTERM, for nodes that may never come back
  lease: 15s          # a leaf that is cut off calls nothing fresh after so long
  raise_every: 1s     # if missed invalidations are gone, everything is invalidated instead, at most this often
  unsynced: serve-stale  # what a node does that may lack invalidations: serve-stale, revalidate, refuse
  insecure: false     # allow other machines as peers without secret_file and tls

parent:               # makes the node a leaf, which has no registries, feeds or gossip; see docs/operate/leaves.md
  address: []         # gossip.peer_listen of some members, or leaves.listen of other leaves
  token_file: ""      # one of the parent's http.tokens
  ca: ""              # authorities that sign the parents; "": those of the system
  server_name: ""     # expected in the parent's certificate; "": the host of the address
  proxy: ""           # http://USER:PASSWORD@HOST:PORT, environment or off; "": HTTPS_PROXY, or else directly
  proxy_file: ""      # a file with the same
  unsynced: serve-stale  # as gossip.unsynced
  warm: all           # none: the leaf does not keep what its parent keeps warm
  insecure: false     # do not check the parent's certificate

leaves:               # this node as a parent
  listen: ""          # host:port at which a leaf takes leaves; members use gossip.peer_listen
  tls:                # the certificate that leaves are shown; without it, that of gossip.tls
    cert: ""
    key: ""
  tokens: []          # names of the tokens that leaves may use; none: the one named leaf
  max: 4096           # 0: the node takes no leaves
  per_token: 0        # 0: no limit
  insecure: false     # take leaves from other machines although there are no http.tokens
  optional_filters: []  # filters without which leaves may answer; otherwise a leaf refuses what a filter that it lacks may hide

history:              # live; see docs/operate/freeze.md
  keep: 1h            # how far back `edgecache freeze` can go; 0s: there is no history
  freeze_on_collapse: false   # freeze a registry that loses over half of its healthy instances

audit:                # who changed what; see docs/operate/audit.md
  path: ""            # a file of JSON lines, for one node alone; "": there is no audit log
  max_size: 100MiB    # a file of this size is renamed, and a new one begins
  keep: 10            # how many renamed files are kept

log:                  # live
  level: info         # debug, info, warn, error
  format: text        # text, json
  access: false       # true: a line for each request to a mirror

tracing:
  endpoint: ""        # base URL of an OTLP/HTTP receiver, like http://127.0.0.1:4318; "": no traces
  sample: 1%          # share of lookups that are traced

plugins:              # which modules may run
  trust: []           # ed25519 public keys in base64; the signature of x.wasm is in x.wasm.sig
  require: none       # none; digest: a sha256 in this file, or a signature; signature
  download:           # of modules at oci://… and https://…; see docs/extend/rollout.md
    credentials_file: ""  # logins, as in Docker's config.json
    plain_http: []    # hosts that are reached without TLS, such as registry.internal:5000
    timeout: 1m       # for one plugin
    tls:
      ca: ""          # PEM file with further certificate authorities
      ca_mode: ""     # replace: those of the system do not count
      cert: ""        # a client certificate
      key: ""
      server_name: ""

# Live. WebAssembly modules that decide which instances an answer holds, in this order. See docs/extend/plugins.md.
# An entry may also be a handler, which answers the requests of mirrors. See docs/extend/handlers.md.
filters:
#  - name: zone
#    plugin: builtin:zone-affinity  # or the path of a module; edgecache plugin list --builtin has the names
#    manifest: ""        # "": the built-in one; of x.wasm, x.yaml beside it or a section inside it
#    sha256: ""          # hash that the module must have
#    managed: false      # follow edgecache plugin deploy, see docs/extend/rollout.md
#    registries: ["*"]   # globs
#    services: ["*"]     # globs
#    config: {strict: true}
#    allow: []           # of a handler: further mirrors that it may fetch from
#    may: [drop, reorder]  # and deny, rewrite
#    min_keep: 0         # a verdict that leaves fewer instances is ignored; 1 for a filter that only prefers
#    on_failure: closed  # while the filter fails: closed answers 503, open answers unfiltered
#    pool: 0             # instances of the module at most; 0: four for each processor

# Live. Only on a leaf: the ports for mirrors of its parent. See docs/connect/http.md.
mirrors:
# - {name: schemas, listen: "127.0.0.1:8081", address: "https://schemas.example"}

# Live. Topics whose messages say what has changed in the registries. See docs/connect/feeds.md.
feeds:
#  - name: user-events
#    type: kafka
#    address: ["127.0.0.1:9092"]
#    topic: users
#    group: edgecache-eu-users  # holds the offsets; each cluster needs its own
#    registry: services  # whose entries the messages are about; "": all
#    mode: verify        # of the invalidations
#    key: [/id, key]     # field paths of the key in a message; each one counts
#    changes: "user:{key}"  # the name that has changed
#    action: /op         # where a message says what happened; "": every message is a change
#    actions: {d: delete, "*": change}
#    value: /after       # where the new content is; "": it is not read
#    time: /ts_ms        # where the time of the change is; "": the time of the message
#  - name: order-events
#    type: nats
#    address: "nats://127.0.0.1:4222"
#    stream: ORDERS
#    subject: "orders.>"

# Live. The first registry in this order that has a service answers. Remove the # to use an example. docs/connect/registries.md
# has the keys of each type.
registries:
  - name: services
    type: file
    path: ./services.yaml
    warm: all
    # These are the defaults of every registry:
    kind: service       # service, agent, mcp, tools, value
    services: ["*"]     # globs of the names that the registry is asked for
    ask: "{name}"       # the name that the registry is asked for, as in default/{name}
    watch: true         # follow changes
    timeout: 2s         # of one call
    retries: 2
    rate: 200           # calls a second; 0: unlimited
    on_down: auto       # if the registry is down: next asks the next registry, fail ends the lookup, auto only for its known names
    documents: true     # keep the registry's own JSON, which about doubles the memory
#  - name: consul
#    type: consul
#    address: ["http://127.0.0.1:8500"]  # one or several, tried in order
#    token_file: ""                      # or token
#    tls: {ca: "", cert: "", key: ""}
#    warm: auto                          # load unasked: auto (prefetch for an outage), all, watched (in use before the restart), or names
#    warm_rate: 0.9                      # calls a second for prefetching, of all members together
#    kv: [config/]                       # prefixes of the keys to cache
#    ttl: 60s                            # any key of cache
#  - name: kubernetes
#    type: kubernetes                    # in a pod this is all, see docs/connect/kubernetes.md
#    address: https://10.0.0.1:6443      # or kubeconfig and context
#    token_file: ""                      # or token
#    namespaces: [shop]                  # all, if this is left out
#  - name: catalog
#    type: httpjson
#    address: http://127.0.0.1:9000
#    path: /services/{name}
#    headers: {X-Team: platform}
#  - name: schemas
#    type: http                          # a mirror of any HTTP API, see docs/connect/http.md
#    address: https://schemas.example.com  # or a list, or service://NAME, see docs/connect/balancing.md
#    balance: false                      # spread requests over a list in address
#    profile: api                        # sets the keys that are left out, see docs/connect/profiles.md
#    hosts: []                           # base URLs to which the origin links or redirects
#    listen: 127.0.0.1:8081              # clients take this as their base URL
#    listen_tls: {cert: "", key: "", client_ca: ""}
#    http2: false    # with TLS, clients may choose HTTP/2
#    vary: [Accept]                      # request headers whose values the name of an entry shows
#    forward: []                         # those that never change a response, such as a request id
#    credentials: pass                   # or private: entries for each credential
#    require_token: false                # set it if the origin trusts the node's address
#    strict: false
#    max_body: 1GiB                      # larger responses stream through; by default the disk sets the limit
#    max_upload: 64MiB
#    rules: [{path: "/subjects*", ttl: 10s, invalidate: ["/subjects"]}]
#  - name: agents
#    type: wasm                          # a plugin, see docs/extend/plugins.md
#    kind: agent
#    plugin: ./agents.wasm
#    config: {url: "https://agents.example.com"}
#    allow: ["https://agents.example.com"]    # "http://agents.internal:8080 10.0.0.0/8" for private addresses
#    secrets: {API_KEY: {file: ./key}}        # for ${secret.API_KEY} in headers
#    tls: {ca: "", cert: "", key: ""}         # PEM files for https; without ca, the system's authorities
#    proxy: ""                           # http://HOST:PORT, or environment for HTTPS_PROXY and NO_PROXY
#    poll: 10s
#    pool: 16
#  - name: mcp-registry
#    type: mcp                           # a replica of a registry of MCP servers, see docs/connect/mcp.md
#    address: https://registry.modelcontextprotocol.io
#  - name: trip-agents
#    type: a2a                           # cards of A2A agents, see docs/connect/a2a.md
#    agents: ["https://trip.example.com"]
#    catalogs: ["https://partner.example.com"]
#  - name: mcp-tools
#    type: tools                         # the tools of MCP servers, see docs/connect/tools.md
#    from: mcp-registry
#    services: ["com.example/*"]         # the servers that are asked for their tools
#  - name: nacos
#    type: nacos                         # see docs/connect/nacos.md; kind: mcp and kind: agent for its MCP servers and agents
#    address: http://127.0.0.1:8848
#    username: reader
#    password: secret                    # or password_file
#  - name: users
#    type: redis                         # values of Redis or Valkey, see docs/connect/redis.md; kind: service for instances
#    address: 127.0.0.1:6379
#    prefix: "user:"
#  - name: etcd
#    type: etcd                          # see docs/connect/etcd.md
#    address: ["http://127.0.0.1:2379"]
#    layout: go-micro                    # or go-zero, grpc, kitex, kratos, skydns, json
#  - name: everything
#    type: merge
#    of: [consul, catalog]
