# Run `edgecache plugin build .` first.
# A variable belongs to one module instance, and a node starts another for each request that runs meanwhile. So a count
# is true only with pool: 1, and only for this node and until a reload. Requests then take turns, and one that waits
# for 1 s gets 503. Without the count, leave pool out. ../rate-limit counts in the node itself, and needs no pool.
http:
  cors: ["https://app.example"] # the node refuses pages that this does not name
registries:
  - name: api
    type: http
    address: https://api.example
    listen: 127.0.0.1:8081
    rules: [{path: "/*", ttl: 1m}]
    handlers:
      - plugin: ./middleware.wasm
        pool: 1
        config: {origins: ["https://app.example"], per_minute: 600}
