# Clients do not see the field cost, at any depth of any JSON. The handler has all paths,
# because an origin may know further spellings of one.
filters:
  - name: edit-body
    plugin: ./edit-body.js
    registries: [api]
registries:
  - name: api
    type: http
    address: https://api.example
    listen: 127.0.0.1:8081
    rules: [{path: "/*", ttl: 1m}]
