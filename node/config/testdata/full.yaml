node: {name: edge-1, region: eu, zone: eu-1a, data_dir: /var/lib/edgecache, ready_after: 10s}
http:
  listen: "0.0.0.0:8400"
  tokens: [{name: app, sha256: "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08", scopes: [read]}]
  cors: ["https://app.example.com"]
  zones: {eu-1a: [10.1.0.0/16], eu-1b: ["10.2.0.0/16", "fd00::/8"]}
  trusted_proxies: [10.0.0.1]
  limits: {per_ip: 100, idle: 0s}
cache: {memory: 1GiB, ttl: 1m, verify: 0s, recheck: {max: 1m}}
store: {max_bytes: 20GiB, min_free: 12.5%}
log: {level: debug, format: json}
tracing: {endpoint: "http://127.0.0.1:4318", sample: 0.5%}
registries:
  - name: consul
    type: consul
    address: [http://10.0.0.5:8500, http://10.0.0.6:8500]
    datacenter: eu
    tags: [prod]
    node_meta: {rack: a}
    warm: [web, billing]
    ttl: 2m
    recheck: {min: 2s, max: 10s}
    empty: {confirm: 5, grace: 1m}
  - {name: files, type: file, path: /etc/edgecache/*.yaml, rate: 0.5, on_down: fail}
  - name: catalog
    type: httpjson
    address: https://catalog.example.com
    list: /v2/services
    items: /data
    next: link
    instances: /nodes
    fields: {address: /host, port: /port, health: /state}
    health_values: {up: passing, "*": critical}
    max_bytes: 1MiB
  - {name: both, type: merge, of: [consul, files]}
