config: {strict: longer than any right value}
init: "strict: true or false expected"
service: {name: web, instances: []}
