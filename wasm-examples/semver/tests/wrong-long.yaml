config: {newest_first: true true true true true true true true true true true true true true}
init: "newest_first: true or false expected"
service: {name: web, instances: []}
