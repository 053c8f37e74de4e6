config: {}
init: "servers: a list of HOST:PORT"
