# Reads SRV records from the DNS
name: dns
version: 1.0.0
kind: adapter
abi: "1.3"
dns: true
settings: [query, addresses]
