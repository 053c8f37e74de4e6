# Canaries only.
config: {}
min_keep: 0
service:
  name: shop
  instances:
    - {id: a, address: 10.0.0.1, port: 80, metadata: {canary: "true"}}
    - {id: b, address: 10.0.0.2, port: 80, metadata: {canary: "true"}}
cases:
  - {name: never, headers: {x-canary: never}, keep: []}
  - {name: always, headers: {x-canary: always}, keep: [a, b]}
