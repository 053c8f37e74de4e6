name: expiring
kind: adapter
abi: "1.0"
