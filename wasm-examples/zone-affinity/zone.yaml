# Prefers the instances in the client's zone
name: zone
version: 1.0.0
kind: filter
abi: "1.0"
needs: {attrs: [client.zone]}
may: [drop, reorder]
hides: config.strict
settings: [strict]
