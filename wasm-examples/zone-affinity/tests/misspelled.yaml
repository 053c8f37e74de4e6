config: {strcit: 1}
init: "config: strcit: unknown; strict expected"
service: {name: web, instances: []}
