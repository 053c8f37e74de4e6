# Edgecache-Client has the client's address, whatever the client has sent. Behind a proxy, set http.trusted_proxies.
# A client chooses its Referer, so that check only keeps other sites from embedding your files.
filters:
  - name: block
    plugin: ./block.js
    registries: [api]
    config: {addresses: [192.0.2.7], referrers: [other.example]}
registries:
  - name: api
    type: http
    address: https://api.example
    listen: 127.0.0.1:8081
    rules: [{path: "/*", ttl: 1m}]
