config: {ttl: 60, changes: {renameProduct: [product]}}
exchanges:
  - {request: "POST /graphql", answer: '{"data":{}}'}
cases:
  - {name: a query, request: "POST /graphql", body: '{"query":"{ product { name } }"}', answer: '{"data":{}}'}
  - {name: a mutation, request: "POST /graphql", body: '{"query":"mutation { renameProduct(name: \"a\") { name } }"}', answer: '{"data":{}}'}
  - {name: no JSON, request: "POST /graphql", body: "{", answer: '{"data":{}}'}
