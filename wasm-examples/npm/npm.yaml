# Reads package registries with npm's protocol
name: npm
version: 1.0.0
kind: adapter
abi: "1.0"
http: ["*"]
kv: true
settings: [url, tags, versions, token_secret]
limits: {memory_pages: 256, fuel: 1000000000}  # a packument of 8 MiB takes half of it
