config: {servers: "me:sesame@zk:2181"}
init: "servers: a login does not belong here"
