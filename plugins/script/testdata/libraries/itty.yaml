exchanges:
  - {request: GET /plain, headers: {x-a: b}, answer: plain}
cases:
  - {request: "GET /users/7?q=a", answer: '{"id": "7", "q": "a"}'}
  - {request: POST /echo, body: '{"a": 1}', answer: '{"a": 1}'}
  - {request: GET /plain, headers: {x-a: b}, answer: plain, answer_headers: {access-control-allow-origin: "*"}}
  - {request: OPTIONS /plain, status: 204, fetches: []}
