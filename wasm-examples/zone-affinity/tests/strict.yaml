config: {strict: true}
min_keep: 0
service:
  name: web
  instances:
    - {id: w1, address: 10.0.0.1, port: 80, zone: eu-1a}
    - {id: w2, address: 10.0.0.2, port: 80, zone: eu-1b}
    - {id: w3, address: 10.0.0.3, port: 80, zone: eu-1a}
    - {id: w4, address: 10.0.0.4, port: 80}
cases:
  - {name: in a zone, zone: eu-1a, keep: [w1, w3]}
  - {name: in another, zone: eu-1b, keep: [w2]}
  - {name: where there are none, zone: us-1a, keep: []}
  - {name: no zone is known, keep: []}
  - {name: a zone that begins alike, zone: eu-1, keep: []}
