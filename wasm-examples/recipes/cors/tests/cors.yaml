config: {origins: ["https://app.example"]}
exchanges:
  - {request: GET /a, answer: data}
cases:
  - name: a preflight
    request: OPTIONS /a
    headers: {origin: "https://app.example", access-control-request-method: GET}
    status: 204
    answer_headers: {access-control-allow-origin: "https://app.example"}
    fetches: []
  - {name: a read, request: GET /a, headers: {origin: "https://app.example"}, answer_headers: {access-control-allow-origin: "https://app.example"}}
  - {name: another page, request: GET /a, headers: {origin: "https://other.example"}, answer_headers: {access-control-allow-origin: ""}}
