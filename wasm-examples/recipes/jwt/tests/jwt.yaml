config:
  issuer: https://idp.example
  audience: api
  key: {kty: EC, crv: P-256, x: "d5sw56PmysoEZOtmpqC-N1IqfrOU7Sk_vqJ0nxm4xbY", y: "1eouDreZXxlSN1W3K-V1F-Dpz1DK8SvwzB0Hf7GKzYo"}
cases:
  - name: a valid token
    now: 2027-01-01T00:00:00Z
    request: GET /a
    headers: &token {authorization: Bearer eyJhbGciOiJFUzI1NiJ9.eyJpc3MiOiJodHRwczovL2lkcC5leGFtcGxlIiwiYXVkIjoiYXBpIiwiZXhwIjoxODAwMDAwMDAwfQ.eGmN9A_z8ytDf29leywc7C3TuVpRnVrkNa8ooD_nB7AczlRXg985bhUGc6YDRQaFE8bDL6Y47aUO_OS1w6slIg}
    admits: {until: 2027-01-15T08:00:00Z, all_urls: true, headers: {authorization: ""}}
    cacheable: true
  - {name: an expired token, now: 2028-01-01T00:00:00Z, request: GET /a, headers: *token, status: 401}
  - {name: no token, request: GET /a, status: 401}
  - name: no signature
    now: 2027-01-01T00:00:00Z
    request: GET /a
    headers: {authorization: Bearer eyJhbGciOiJub25lIn0.eyJpc3MiOiJodHRwczovL2lkcC5leGFtcGxlIiwiYXVkIjoiYXBpIiwiZXhwIjoxODAwMDAwMDAwfQ.}
    status: 401
