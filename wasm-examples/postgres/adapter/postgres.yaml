# services from a table in PostgreSQL, with changes by LISTEN
name: postgres
version: 1.0.0
kind: adapter
abi: "1.3"
sockets: [tcp, tls, unix]
settings: [address, database, user, table, plaintext]
