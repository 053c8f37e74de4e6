config: {servers: zk, path: services}
init: "the path of a node below the root expected, such as /services"
