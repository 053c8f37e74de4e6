# Drop only cookies that the origin ignores. A request with any other cookie passes.
registries:
  - name: api
    type: http
    address: https://api.example
    listen: 127.0.0.1:8081
    rules:
      - {path: "/*", ttl: 1m, drop_cookies: ["_ga*"]}
