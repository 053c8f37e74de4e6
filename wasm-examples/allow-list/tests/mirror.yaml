# Without paths, the list is not about mirrors.
config: {}
service: {name: simple/demo/, kind: response}
cases:
  - {name: a request to a mirror, keep: []}
