# The first rule that matches counts.
registries:
  - name: api
    type: http
    address: https://api.example
    listen: 127.0.0.1:8081
    rules:
      - {path: "/live/*", ttl: 0s}
      - {path: "/*", ttl: 1h, status_ttl: {404: 1m}}
