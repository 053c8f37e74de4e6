# The origin tags its responses with Surrogate-Key. This purges a tag on all nodes:
#   edgecache invalidate --tag orders --mode hard
registries:
  - name: api
    type: http
    address: https://api.example
    listen: 127.0.0.1:8081
    rules: [{path: "/*", ttl: 24h}]
