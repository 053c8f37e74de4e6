node:
  name: Edge One
  data_dir: testdata/full.yaml/data
http:
  listen: "7400"
  zones:
    eu-1a: [10.1.0.0/16, 10.2.0.0/40]
  limits:
    header: 10B
admin:
  listen: "0.0.0.0:7401"
  tokens:
    - {name: ci, sha256: "abc", scopes: [sudo], registries: [nowhere]}
cache:
  recheck: {min: 10s, max: 1s}
  memory: 1KiB
store: {max_bytes: 1MiB, min_free: 60%}
log: {level: loud, format: xml}
tracing:
  endpoint: 127.0.0.1
registries:
  - name: consul
    type: consul
    on_down: wait
    retries: 99
    jitter: 95%
    empty: {confirm: 0}
  - name: consul
    type: merge
    of: [consul, other]
  - name: all
    type: merge
    of: []
