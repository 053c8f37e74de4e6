exchanges:
  - {request: GET /a, answer: page}
cases:
  - {name: a moved page, request: "GET /old?a=1", status: 301, answer_headers: {location: "/new?a=1"}, fetches: [], cacheable: true}
  - {name: another page, request: GET /a, answer: page}
