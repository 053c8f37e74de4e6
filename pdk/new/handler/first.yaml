exchanges: # what the mirror answers
  - {request: "GET /item?id=1", answer: '{"id": 1, "name": "lamp"}'}
  - {request: "GET /stock?id=1", answer: '{"count": 3}'}
  - {request: "GET /item?id=2", status: 404}
  - {request: "GET /stock?id=2", status: 404}
  - {request: GET /about, answer_headers: {content-type: text/plain}, answer: a shop}
cases:
  - name: a join
    request: GET /product?id=1
    fetches: ["GET /item?id=1", "GET /stock?id=1"]
    answer: '{"id": 1, "name": "lamp", "stock": {"count": 3}}'
  - {name: no such item, request: "GET /product?id=2", status: 404}
  - name: the stock is down
    request: GET /product?id=1
    exchanges: [{request: "GET /stock?id=1", status: 502}]
    status: 502
  - {name: a redirect, request: GET /old, fetches: [], status: 301, answer_headers: {location: /new}}
  - {name: any other path, request: GET /about, answer_headers: {content-type: text/plain}, answer: a shop}
