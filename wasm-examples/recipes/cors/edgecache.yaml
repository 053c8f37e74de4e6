# The node refuses pages that http.cors does not name. The script answers their preflights in the origin's place.
http:
  cors: ["https://app.example"]
filters:
  - name: cors
    plugin: ./cors.js
    registries: [api]
    config: {origins: ["https://app.example"]}
registries:
  - name: api
    type: http
    address: https://api.example
    listen: 127.0.0.1:8081
    rules: [{path: "/*", ttl: 1m}]
