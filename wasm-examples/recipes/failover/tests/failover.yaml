allow: [backup]
exchanges:
  - {request: GET /up, answer: main}
  - {request: GET /down, status: 503}
  - {request: POST /down, status: 503}
  - {request: "GET http://backup/down", answer: backup}
cases:
  - {name: the origin works, request: GET /up, answer: main, fetches: [GET /up]}
  - {name: the origin fails, request: GET /down, answer: backup}
  - {name: a write, request: POST /down, body: order, status: 503, fetches: [POST /down]}
