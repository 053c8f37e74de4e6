config: {shop: mine}
allow: [next]
exchanges:
  - {request: GET /plain, headers: {x-a: b}, answer: plain}
  - {request: GET /cors, answer: shared, answer_headers: {x-origin: "1"}}
  - {request: GET /etag, answer: abc}
  - {request: GET /b, answer: lane b}
  - {request: POST http://next/v2/a, headers: {x-a: b}, body: sent, status: 201}
cases:
  - {request: GET /plain, headers: {x-a: b}, answer: plain, cacheable: true}
  - {request: GET /old, status: 301, answer_headers: {location: /new}}
  - {request: "GET /users/7?q=a+b", answer: 7 a b mine}
  - {request: POST /v2/a, headers: {x-a: b}, body: sent, status: 201}
  - {request: POST /form, headers: {content-type: application/x-www-form-urlencoded}, body: a=b+c, answer: '{"a": "b c"}'}
  - request: GET /cors
    headers: {origin: "https://shop.example"}
    answer: shared
    answer_headers: {access-control-allow-origin: "https://shop.example", x-origin: "1"}
    cacheable: true
  - {request: OPTIONS /cors, headers: {origin: "https://other.example"}, status: 204, answer_headers: {access-control-allow-origin: ""}, fetches: []}
  - {request: GET /etag, answer: abc, answer_headers: {etag: '"a9993e364706816aba3e25717850c26c9cd0d89d"'}}
  - {request: GET /cookie, headers: {cookie: "a=1; lane=b"}, answer: lane b, answer_headers: {set-cookie: "seen=1; Path=/"}}
  - {request: GET /jwt, status: 401}
  - request: GET /jwt
    headers: {authorization: Bearer eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.eyJzdWIiOiJhbm4ifQ.ODTiuNNQ1Uv3SVUXH5afuEaHw8jxlE6cJBqsHZ2oU8Q}
    answer: '{"user": "ann"}'
    cacheable: false
