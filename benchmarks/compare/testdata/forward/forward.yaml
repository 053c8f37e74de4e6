name: forward
version: 0.1.0
kind: handler
abi: "1.5"
needs: {headers: []}
