exchanges:
  - {request: GET /item, answer_headers: {content-type: application/json}, answer: '{"id":1,"cost":7,"parts":[{"cost":2}]}'}
  - {request: GET /text, answer_headers: {content-type: text/plain}, answer: cost}
cases:
  - {name: JSON, request: GET /item, answer: '{"id":1,"parts":[{}]}', cacheable: true}
  - {name: another type, request: GET /text, answer: cost}
