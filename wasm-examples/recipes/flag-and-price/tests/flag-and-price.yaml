bindings: {FLAGS: {sale: "on"}, PRICES: {}}
exchanges:
  - {request: "GET http://PRICES/prices?id=1", answer: '{"price":7,"cost":4}'}
  - {request: "GET http://PRICES/prices?id=2", answer: '{"price":8}', answer_headers: {edgecache-stale: "true"}}
  - {request: "GET http://PRICES/prices?id=3", status: 401, answer: "the key is wrong"}
cases:
  - {name: a product, request: "GET /product?id=1", answer: "<h1>Sale</h1><p>7</p>", cacheable: true}
  - {name: an old price, request: "GET /product?id=2", contains: "may be out of date"}
  - {name: no word of the API reaches the client, request: "GET /product?id=3", status: 502, answer: no price}
