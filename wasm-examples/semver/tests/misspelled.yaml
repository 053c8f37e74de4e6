config: {newest: 1}
init: "config: newest: unknown; newest_first expected"
service: {name: web, instances: []}
