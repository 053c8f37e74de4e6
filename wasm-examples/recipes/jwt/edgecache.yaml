# For one OIDC issuer, `oidc` with the mirror's `require_token` needs no script: see docs/extend/guards.md.
# The script runs once for a token. All clients with a valid token share the entries.
# The origin gets no token, so it must trust the node.
# x and y are from the issuer's public key (ES256). For key sets and other algorithms, bundle a library such as jose.
filters:
  - name: jwt
    plugin: ./jwt.js
    registries: [api]
    config:
      issuer: https://idp.example
      audience: api
      key: {kty: EC, crv: P-256, x: CHANGE-X, y: CHANGE-Y}
registries:
  - name: api
    type: http
    address: https://api.example
    listen: 127.0.0.1:8081
    rules: [{path: "/*", ttl: 1m}]
