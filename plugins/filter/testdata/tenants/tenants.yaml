name: tenants
version: 1.0.0
kind: filter
abi: "1.1"
needs: {headers: [x-key]}
may: [drop, deny]
