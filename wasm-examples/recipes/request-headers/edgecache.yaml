# The origin gets this header with each request.
registries:
  - name: api
    type: http
    address: https://api.example
    listen: 127.0.0.1:8081
    headers: {X-Site: eu}
    rules: [{path: "/*", ttl: 1m}]
