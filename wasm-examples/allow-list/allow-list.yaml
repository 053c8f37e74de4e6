# Shows only the MCP servers and agents on your list
name: allow-list
version: 1.0.0
kind: filter
abi: "1.2"
needs:
  attrs: [client.token]
  record: [kind, status, packages]
may: [deny, rewrite]
