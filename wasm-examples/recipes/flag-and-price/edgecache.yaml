# /product?id=1 is a public page with a flag from Consul, and a price from an API whose key only the node has. It
# outlasts both. This changes the page on all nodes, with no purge:
#   consul kv put flags/sale on
filters:
  - name: flag-and-price
    plugin: ./flag-and-price.js
    registries: [api]
    services: [product]
    bindings: {FLAGS: "consul.kv/flags/*", PRICES: prices}
registries:
  - name: api
    type: http
    address: https://api.example
    listen: 127.0.0.1:8081
  - name: prices
    type: http
    address: https://prices.example
    token: CHANGE-ME
  - name: consul
    type: consul
    address: http://127.0.0.1:8500
    kv: [flags/]
