name: middleware
version: 0.1.0
kind: handler
abi: "1.8" # the handler gets all headers, and the client's address
