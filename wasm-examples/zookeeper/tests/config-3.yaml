config: {servers: "a:2181/app,b:2181"}
init: "servers: only the last one can be followed by a chroot"
