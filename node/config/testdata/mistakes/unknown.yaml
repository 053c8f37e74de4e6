nod:
  name: x
http:
  listen: 7400
  limits: {conections: 5, wait: soon}
dns: {}
cache:
  ttl: 30
  memory: lots
  jitter: 95
registries:
  - {name: consul, type: consul, adress: ["http://x"], retries: two, ttl: -1s}
  - {name: Bad Name, type: konsul}
  - name: x
store: {max_byte: 1GiB}
log:
  level: info
