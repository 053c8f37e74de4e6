# The backup answers if the origin fails and the mirror has no copy. A write is never sent twice.
# For servers with the same content, a list in address is enough.
filters:
  - name: failover
    plugin: ./failover.js
    registries: [api]
    allow: [backup]
registries:
  - name: api
    type: http
    address: https://api.example
    listen: 127.0.0.1:8081
    rules: [{path: "/*", ttl: 1m}]
  - {name: backup, type: http, address: "https://backup.example", listen: "127.0.0.1:8082", rules: [{path: "/*", ttl: 1m}]}
