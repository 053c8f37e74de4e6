# Each request reaches the origin. While the origin fails, clients get the last copy for a day.
registries:
  - name: api
    type: http
    address: https://api.example
    listen: 127.0.0.1:8081
    rules: [{path: "/*", ttl: 0s, stale_if_error: 24h}]
