registries:
  - &base {name: a, type: eureka, ttl: 5s}
  - {<<: *base, name: b, type: consul, address: 8500, watch: yes, rate: fast}
  - {name: c, type: file, path: [1, two], format: toml, of: [a]}
  - type: file
  - plain
