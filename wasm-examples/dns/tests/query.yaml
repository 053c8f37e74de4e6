config: {query: example.com}
init: "a DNS name with {name} in it expected"
