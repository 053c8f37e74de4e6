config: {addresses: [192.0.2.7], referrers: [other.example]}
cases:
  - {name: anybody, request: GET /a, ip: 192.0.2.8, headers: {referer: "https://app.example/other.example"}, admits: {all_urls: true}, cacheable: true}
  - {name: a blocked address, request: GET /a, ip: 192.0.2.7, status: 403}
  - {name: a blocked referrer, request: GET /a, headers: {referer: "https://other.example/page"}, status: 403}
