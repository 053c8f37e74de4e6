# Reads any registry that answers JSON over HTTP
name: json-over-http
version: 1.0.0
kind: adapter
abi: "1.0"
http: ["*"]
