exchanges:
  - {request: "GET /docs/index.json?a=1", answer: index}
  - {request: GET /docs/a, answer: page}
cases:
  - {name: a folder, request: "GET /docs/?a=1", answer: index, cacheable: true}
  - {name: a file, request: GET /docs/a, answer: page}
