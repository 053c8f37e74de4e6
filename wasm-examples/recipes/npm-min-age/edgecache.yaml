# npm sees no version that is younger than a week, so a hijacked release is usually withdrawn before a
# build picks it. A version that a lockfile already names is still installed.
filters:
  - name: npm-min-age
    plugin: ./npm-min-age.js
    registries: [api]
    config: {days: 7}
registries:
  - name: api
    type: http
    profile: npm
    address: https://api.example
    listen: 127.0.0.1:8081
    ttl: 1m
