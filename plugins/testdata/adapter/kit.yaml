name: echo
kind: adapter
abi: "1.3"
http: ["*"]
sockets: [tcp, tls]
dns: true
