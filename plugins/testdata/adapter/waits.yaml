name: waits
kind: adapter
abi: "1.5"
http: ["*"]
limits: {memory_pages: 1024}
