name: {{name}}
version: 0.1.0
kind: adapter
abi: "1.0"
http: ["*"]   # what it wants to reach: here, what the operator allows
