# Links to the origin lead to the mirror.
registries:
  - name: api
    type: http
    address: https://api.example
    listen: 127.0.0.1:8081
    rules: [{path: "/*", ttl: 1m, replace_links: true}]
