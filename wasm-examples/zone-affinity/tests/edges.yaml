# Zones that share a hash of 32 bits: us-east-22c0 and us-2feb, us-east-22c1 and us-2fec.
config: {strict: true}
min_keep: 0
service:
  name: web
  instances:
    - {id: w1, address: 10.0.0.1, port: 80, zone: us-east-22c0}
    - {id: w2, address: 10.0.0.2, port: 80, zone: us-2feb}
    - {id: w3, address: 10.0.0.3, port: 80, zone: us-east-22c1}
    - {id: w4, address: 10.0.0.4, port: 80, zone: "zürich-1"}
    - {id: w5, address: 10.0.0.5, port: 80}
cases:
  - {name: one of the two, zone: us-east-22c0, keep: [w1]}
  - {name: the other, zone: us-2feb, keep: [w2]}
  - {name: the other is not there, zone: us-2fec, keep: []}
  - {name: other letters, zone: US-2FEB, keep: []}
  - {name: beyond ASCII, zone: "zürich-1", keep: [w4]}
  - {name: a byte of zero behind it, zone: "us-2feb\0", keep: []}
  - {name: a space, zone: " ", keep: []}
