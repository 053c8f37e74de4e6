# A client that sends more gets 429. The limit holds for all mirrors and the data port.
http:
  limits: {requests_per_second: 10}
registries:
  - name: api
    type: http
    address: https://api.example
    listen: 127.0.0.1:8081
    rules: [{path: "/*", ttl: 1m}]
