name: blocks
kind: handler
abi: "1.5"
limits: {memory_pages: 1024}
