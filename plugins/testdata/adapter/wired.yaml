name: echo
version: 1.0.0
kind: adapter
abi: "1.3"
sockets: [tcp, tls, unix]
