config: {servers: zk, user: "me:sesame"}
init: "user: a name without a colon expected"
