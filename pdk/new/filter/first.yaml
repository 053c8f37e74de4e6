service:
  name: web
  instances:
    - {id: w1, address: 10.0.0.1, port: 80, metadata: {tier: gold}}
    - {id: w2, address: 10.0.0.2, port: 80, metadata: {tier: silver}}
    - {id: w3, address: 10.0.0.3, port: 80}
cases:
  - {name: a tier, headers: {x-tier: gold}, keep: [w1]}
  - {name: no header, keep: [w1, w2, w3]}
  - {name: an unknown tier, headers: {x-tier: tin}, keep: []}
