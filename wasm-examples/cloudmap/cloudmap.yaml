# Reads a namespace of AWS Cloud Map
name: cloudmap
version: 1.0.0
kind: adapter
abi: "1.0"
http: ["*"]
settings: [url, data_url, namespace]
