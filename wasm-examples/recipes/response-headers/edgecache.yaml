# Clients get one more header, and do not learn the origin's Server.
registries:
  - name: api
    type: http
    address: https://api.example
    listen: 127.0.0.1:8081
    rules:
      - {path: "/*", ttl: 1m, response_headers: {X-Frame-Options: DENY, Server: ""}}
