# Reads and follows the containers of a Docker engine
name: docker
version: 1.0.0
kind: adapter
abi: "1.3"
http: ["*"]
settings: [url, label, project, network, published, host, port, metadata]
