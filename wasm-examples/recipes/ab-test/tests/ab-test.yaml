exchanges:
  - {request: GET /a/home, answer: page a}
  - {request: GET /b/home, answer: page b}
cases:
  - {name: a known client, request: GET /home, headers: {cookie: "plane=a; lane=b"}, answer: page b, answer_headers: {set-cookie: ""}}
  - {name: a new client, request: GET /home, contains: page}
  - {name: an unknown lane, request: GET /home, headers: {cookie: lane=../admin}, contains: page}
