config: {servers: zk, layout: spring}
init: "curator or dubbo expected"
