# Queries are cached for `ttl` seconds, also those whose answer has `errors`, and are served in an outage. A mutation
# purges, on all nodes, the queries that name one of the fields in its `changes`. Any other mutation purges all queries.
filters:
  - name: graphql
    plugin: ./graphql.js
    registries: [api]
    services: [graphql]
    config:
      ttl: 60
      changes: {renameProduct: [product, products]}
registries:
  - name: api
    type: http
    address: https://api.example
    listen: 127.0.0.1:8081
    credentials: private
