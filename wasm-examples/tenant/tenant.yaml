# Shows each tenant only its own instances
name: tenant
version: 1.0.0
kind: filter
abi: "1.0"
needs: {headers: [x-tenant], meta: [tenant]}
may: [drop, deny]
settings: [missing]
