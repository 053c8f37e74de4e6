name: partial
kind: adapter
abi: "1.0"
