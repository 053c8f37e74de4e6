# Sends a share of the clients to canary instances
name: canary
version: 1.0.0
kind: filter
abi: "1.0"
needs: {headers: [x-canary, x-user-id], attrs: [client.ip], meta: [canary]}
may: [drop]
hides: false
settings: [percent, by]
