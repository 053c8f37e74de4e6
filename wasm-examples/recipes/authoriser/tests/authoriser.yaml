allow: [auth]
cases:
  - name: an admitted client
    request: GET /paid
    headers: {authorization: Bearer alice}
    exchanges: [{request: "GET http://auth/check", headers: {authorization: Bearer alice, x-original-uri: /paid}}]
    admits: {all_urls: false, headers: {authorization: ""}}
  - {name: a refused client, request: GET /paid, exchanges: [{request: "GET http://auth/check", status: 401}], status: 403}
  - {name: the authoriser fails, request: GET /paid, exchanges: [{request: "GET http://auth/check", status: 502}], status: 503}
