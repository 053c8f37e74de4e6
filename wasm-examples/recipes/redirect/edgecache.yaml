# All targets come from the script's table, so no link can send a client to another site.
filters:
  - name: redirect
    plugin: ./redirect.js
    registries: [api]
registries:
  - name: api
    type: http
    address: https://api.example
    listen: 127.0.0.1:8081
    rules: [{path: "/*", ttl: 1m}]
