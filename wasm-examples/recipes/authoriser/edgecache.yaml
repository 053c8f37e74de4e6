# The authoriser's consent holds for one credential and URL, for 10 s or until a purge of its mirror, and not in an outage.
# With `pass: true` in its rule, it judges each request.
# Admitted clients share the entries of api, whose origin gets no credential and must trust the node.
filters:
  - name: authoriser
    plugin: ./authoriser.js
    registries: [api]
    allow: [auth]
registries:
  - name: api
    type: http
    address: https://api.example
    listen: 127.0.0.1:8081
    rules: [{path: "/*", ttl: 1m}]
  - name: auth
    type: http
    address: https://auth.example
    listen: 127.0.0.1:8082
    credentials: private
    stale_while_revalidate: 0s
    rules: [{path: "/*", ttl: 10s}]
