# Reads package registries with npm's protocol
name: npm
version: 1.0.0
kind: adapter
abi: "1.0"
http: ["*"]
kv: true
settings: [url, tags, versions, token_secret]
limits: {memory_pages: 256}  # so that a packument of more than 8 MiB is not read
