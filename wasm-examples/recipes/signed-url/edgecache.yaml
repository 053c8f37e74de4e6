# A link is PATH?expires=SECONDS&signature=HEX. `openssl rand -hex 32` makes a key, and this makes a signature:
#   printf %s '/a.zip?expires=1800000000' | openssl dgst -sha256 -hmac "$KEY"
filters:
  - name: signed-url
    plugin: ./signed-url.js
    registries: [api]
    config: {key: CHANGE-ME}
registries:
  - name: api
    type: http
    address: https://api.example
    listen: 127.0.0.1:8081
    rules:
      - path: "/*"
        ttl: 1m
        drop_parameters: [expires, signature]        # all links to a file share its entry
        response_headers: {Cache-Control: no-cache}  # no browser may use a link after it has expired
