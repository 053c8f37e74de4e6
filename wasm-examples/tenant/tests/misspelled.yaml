config: {mising: 1}
init: "config: mising: unknown; missing expected"
service: {name: web, instances: []}
