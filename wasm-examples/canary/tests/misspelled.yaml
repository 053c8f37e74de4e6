config: {precent: 1}
init: "config: precent: unknown; one of percent, by expected"
service: {name: web, instances: []}
