registries:
  - {name: users, type: file, path: ./users.yaml}
feeds:
  - {type: kafka, topic: users}
  - {name: typo, type: kafak, topic: users}
  - {name: untyped, topic: users}
  - {name: users, type: kafka, topic: users}
  - {name: nothing, type: kafka}
  - {name: keys, type: kafka, topik: users, topic: "users 2"}
  - {name: mapping, type: kafka, topic: users, registry: user, key: id, changes: user, mode: drop, value: /after}
  - {name: words, type: kafka, topic: users, actions: {d: remove}}
  - {name: login, type: kafka, topic: users, address: "http://127.0.0.1:9092", username: reader, password: x}
  - {name: limits, type: kafka, topic: users, begin: latest, max_bytes: 10GiB, sasl: scram}
  - {name: writes, type: kafka, topic: users, registry: users, write: true, ttl: ttl, ttl_unit: 0s, history: 1s, results: {topic: users, change: done}}
  - {name: reads, type: kafka, topic: users, results: {topic: done}}
