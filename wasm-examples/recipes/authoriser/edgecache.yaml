# The authoriser judges each request, so its mirror stores nothing. Admitted clients share the entries of api,
# whose origin gets no credential and must trust the node.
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
  - {name: auth, type: http, address: "https://auth.example", listen: "127.0.0.1:8082", rules: [{path: "/*", pass: true}]}
