# /product?id=1 has the item and its stock. This purge changes the joined answer on all nodes:
#   edgecache invalidate --url '/stock?id=1'
filters:
  - name: join
    plugin: ./join.js
    registries: [api]
    services: [product]
registries:
  - name: api
    type: http
    address: https://api.example
    listen: 127.0.0.1:8081
    rules: [{path: "/*", ttl: 1m}]
