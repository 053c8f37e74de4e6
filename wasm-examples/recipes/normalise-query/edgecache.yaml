# URLs that differ only in tracking parameters or in their order share one entry.
registries:
  - name: api
    type: http
    address: https://api.example
    listen: 127.0.0.1:8081
    rules:
      - {path: "/*", ttl: 1m, drop_parameters: ["utm_*"], sort_parameters: true}
