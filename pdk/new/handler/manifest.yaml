name: {{name}}
version: 0.1.0
kind: handler
abi: "1.5"
needs: {headers: []}   # the client's headers that it reads, in lower case; a kept result depends on them
