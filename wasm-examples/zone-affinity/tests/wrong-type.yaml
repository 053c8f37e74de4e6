config: {strict: "yes"}
init: "strict: true or false expected"
service: {name: web, instances: []}
