# Reads ZooKeeper, as Curator, Spring Cloud and Dubbo use it
name: zookeeper
version: 1.0.0
kind: adapter
abi: "1.3"
sockets: [tcp, tls]
kv: true
settings: [servers, layout, path, user]
