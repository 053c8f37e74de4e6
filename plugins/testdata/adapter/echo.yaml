name: echo
kind: adapter
abi: "1.0"
http: ["*"]
kv: true
limits: {memory_pages: 256, fuel: 500000000}
