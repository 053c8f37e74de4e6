cache:
  ttl: 30s
  ttl: 40s
http: [a, b]
admin:
  tokens: ci
  hosts: [a, {b: c}]
log:
  level: *nobody
registries:
  consul: {type: consul}
---
node: {}
