# A request for a folder gets the folder's index.json.
filters:
  - name: rewrite-url
    plugin: ./rewrite-url.js
    registries: [api]
registries:
  - name: api
    type: http
    address: https://api.example
    listen: 127.0.0.1:8081
    rules: [{path: "/*", ttl: 1m}]
