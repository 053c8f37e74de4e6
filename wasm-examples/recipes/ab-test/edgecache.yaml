# A new client gets a lane by chance, and keeps it in a cookie. The lanes are the origin's folders /a and /b.
# Reads reach the origin without cookies, so all clients of a lane share its entries.
filters:
  - name: ab-test
    plugin: ./ab-test.js
    registries: [api]
registries:
  - name: api
    type: http
    address: https://api.example
    listen: 127.0.0.1:8081
    rules: [{path: "/*", ttl: 1m}]
