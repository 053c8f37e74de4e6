# services selects the paths of a handler, without their first slash. Other requests cost what they did.
filters:
  - name: own-response
    plugin: ./own-response.js
    registries: [api]
    services: [robots.txt]
registries:
  - name: api
    type: http
    address: https://api.example
    listen: 127.0.0.1:8081
    rules: [{path: "/*", ttl: 1m}]
