exchanges:
  - {request: "GET /item?id=1", answer: '{"name":"tea"}'}
  - {request: "GET /stock?id=1", answer: '{"left":3}'}
  - {request: "GET /item?id=2", status: 404}
  - {request: "GET /stock?id=2", answer: '{"left":0}'}
cases:
  - {name: a product, request: "GET /product?id=1", answer: '{"name":"tea","stock":{"left":3}}', cacheable: true}
  - {name: no such item, request: "GET /product?id=2", status: 404}
