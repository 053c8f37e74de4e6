# services from a table in PostgreSQL, with changes by LISTEN
name: postgres
version: 1.0.0
kind: adapter
abi: "1.3"
sockets: [tcp, tls, unix]
settings: [address, database, user, table, plaintext]
limits: {memory_pages: 1024, fuel: 2000000000}
