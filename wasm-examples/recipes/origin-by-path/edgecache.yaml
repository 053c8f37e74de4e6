# The host of a URL names a mirror, which allow must list. That mirror gets the client's headers, with its credentials.
filters:
  - name: origin-by-path
    plugin: ./origin-by-path.js
    registries: [api]
    allow: [next]
registries:
  - name: api
    type: http
    address: https://api.example
    listen: 127.0.0.1:8081
    rules: [{path: "/*", ttl: 1m}]
  - {name: next, type: http, address: "https://next.example", listen: "127.0.0.1:8082", rules: [{path: "/*", ttl: 1m}]}
