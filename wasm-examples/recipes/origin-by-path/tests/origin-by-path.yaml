allow: [next]
exchanges:
  - {request: "GET http://next/v2/a", answer: new}
  - {request: GET /v1/a, answer: old}
cases:
  - {name: the new API, request: GET /v2/a, answer: new, cacheable: true}
  - {name: the old API, request: GET /v1/a, answer: old}
