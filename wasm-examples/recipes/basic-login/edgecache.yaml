# Clients log in with any user, and the token as the password. `edgecache token new team` makes a token
# and its hash. Beyond the loopback, also set listen_tls.
http:
  tokens:
    - {name: team, sha256: CHANGE-ME, scopes: [read]}
registries:
  - name: api
    type: http
    address: https://api.example
    listen: 127.0.0.1:8081
    require_token: true
    rules: [{path: "/*", ttl: 1m}]
